#include "base/files/file_io.hpp"
#include "shell/shell_task.hpp"

namespace p2p {
namespace {

/// The file of a running shell grows, so it is sent only up to the size that was announced.
Result<void> send_recording(Channel& channel, int file, std::uint64_t size) {
  for (std::uint64_t at = 0; at < size;) {
    const Result<std::string> part =
        read_at(file, at, std::min<std::uint64_t>(size - at, ChannelFrame::max_body), "the recording");
    if (!part) return fail(part.error());
    if (part->empty())
      return fail(
          Errc::unavailable,
          "the file of the shell's recording was truncated while it was being read; run the command again");
    if (auto sent = channel.send(Channel::Type::data, *part); !sent) return sent;
    at += part->size();
  }
  return channel.send(Channel::Type::end);
}

}  // namespace

int serve_recording(TaskContext& task) {
  if (task.descriptors.size() != 1) return 1;
  Result<void> sent = task.channel.send(task.params);
  if (sent)
    sent = send_recording(task.channel, task.descriptors[0].get(),
                          static_cast<std::uint64_t>(task.params["size"].as_int()));
  if (!sent) (void)task.channel.send_error(sent.error());
  return sent ? 0 : 1;
}

}  // namespace p2p
