#include "runner/program_output.hpp"

#include <fcntl.h>
#include <poll.h>
#include <sys/ioctl.h>

#include "base/files/file_io.hpp"

namespace p2p {
namespace {

constexpr std::size_t max_buffered_output = 1024 * 1024;
constexpr std::size_t max_output_line = 128 * 1024;  ///< far more than the node logs of a line
constexpr std::chrono::milliseconds output_pause{10};

}  // namespace

Result<ProgramOutput::Pipes> ProgramOutput::open() {
  Pipes pipes;
  for (std::size_t i = 0; i < pipes.size(); ++i) {
    std::array<int, 2> ends{};
    if (::pipe2(ends.data(), O_CLOEXEC) != 0) return system_failure("the program's output", "pipe");
    ::fcntl(ends[0], F_SETFL, O_NONBLOCK);
    pipes[i].reset(ends[1]);
    streams_[i].program.reset(ends[0]);
    streams_[i].watch.emplace(loop_, ends[0], [this, i] { read(streams_[i]); });
  }
  return pipes;
}

void ProgramOutput::attach(Pipes node, SecretMask unknown) {
  mask_ = std::move(unknown);
  excerpt_.edit([this](std::string& line) { mask(line); });
  for (std::size_t i = 0; i < node.size(); ++i) {
    Stream& stream = streams_[i];
    if (int unread = 0; ::ioctl(stream.node.get(), FIONREAD, &unread) == 0)  // by the previous node
      dropped_ += static_cast<std::size_t>(unread);
    stream.node = std::move(node[i]);
    stream.written = 0;
    mask(stream.buffer);
    ::fcntl(stream.node.get(), F_SETFL, O_NONBLOCK);
  }
  flush();
}

void ProgramOutput::mask(std::string& lines) const {
  if (SecretMask::Stream whole; !mask_.empty()) lines = mask_.apply(lines, whole, true);
}

/// False if there is nothing to read now.
bool ProgramOutput::read(Stream& stream) {
  char bytes[16 * 1024];
  const ssize_t size = ::read(stream.program.get(), bytes, sizeof bytes);
  if (size == 0) stream.watch.reset();
  if (size <= 0) return false;
  for (std::string_view rest(bytes, static_cast<std::size_t>(size)); !rest.empty();) {
    const std::size_t end = rest.find('\n');
    stream.line += rest.substr(0, std::min(end, max_output_line - stream.line.size()));
    if (end == rest.npos) break;
    end_line(stream);
    rest.remove_prefix(end + 1);
  }
  flush();
  return true;
}

void ProgramOutput::end_line(Stream& stream) {
  std::string line = std::exchange(stream.line, {}) + '\n';
  mask(line);
  if (streams_[0].buffer.size() + streams_[1].buffer.size() + line.size() <= max_buffered_output)
    stream.buffer += line;
  else
    dropped_ += line.size();
  excerpt_.add(std::move(line));
}

void ProgramOutput::warn(const std::string& text) {
  streams_[1].buffer += text + '\n';
  flush();
}

void ProgramOutput::flush() {
  const bool output_is_full = write(streams_[0]), errors_are_full = write(streams_[1]);
  loop_.cancel(std::exchange(retry_, 0));
  if (output_is_full || errors_are_full)
    retry_ = loop_.post_at(loop_.clock().now() + output_pause, [this] {
      retry_ = 0;
      flush();
    });
}

/// True if the node's pipe is full.
bool ProgramOutput::write(Stream& stream) {
  std::string& buffer = stream.buffer;
  while (!buffer.empty()) {
    const ssize_t size =
        ::write(stream.node.get(), buffer.data() + stream.written, buffer.size() - stream.written);
    if (size <= 0) return errno == EAGAIN;
    stream.written += static_cast<std::size_t>(size);
    const std::size_t whole = buffer.rfind('\n', stream.written - 1) + 1;
    buffer.erase(0, whole);
    stream.written -= whole;
  }
  buffer.shrink_to_fit();
  return false;
}

void ProgramOutput::finish() {
  constexpr int most_reads = 100;
  for (Stream& stream : streams_) {
    for (int i = 0; i < most_reads && read(stream); ++i) {
    }
    if (!stream.line.empty()) end_line(stream);
  }
  flush();
  const Instant deadline = loop_.clock().now() + std::chrono::seconds(1);
  while (retry_ != 0 && loop_.clock().now() < deadline) {
    pollfd room{streams_[streams_[0].buffer.empty() ? 1 : 0].node.get(), POLLOUT, 0};
    ::poll(&room, 1, static_cast<int>(output_pause.count()));
    flush();
  }
  for (Stream& stream : streams_) dropped_ += std::exchange(stream.buffer, {}).size();
}

}  // namespace p2p
