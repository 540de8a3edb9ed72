#include "cli/commands/services/archive_stream.hpp"

#include <array>

#include <fcntl.h>
#include <poll.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/files/file_io.hpp"
#include "base/interrupted.hpp"
#include "base/log/log_line.hpp"
#include "cli/connection/interruptible.hpp"
#include "cli/output/cells.hpp"

namespace p2p {
namespace {

constexpr std::size_t archive_upload_piece = std::size_t{256} * 1024;
constexpr std::chrono::milliseconds archive_progress_interval{200};

}  // namespace

Result<ArchiveTarget> ArchiveTarget::open(const std::string& path) {
  ArchiveTarget target;
  target.path_ = path;
  if (path == "-") return target;
  struct stat facts{};
  const bool exists = ::stat(path.c_str(), &facts) == 0;
  if (exists && !S_ISREG(facts.st_mode)) {
    target.device_.reset(::open(path.c_str(), O_WRONLY | O_NOCTTY | O_CLOEXEC));
    if (!target.device_) return system_failure(path, "open");
    return target;
  }
  std::error_code error;
  const std::filesystem::path behind_links = std::filesystem::canonical(path, error);
  Result<StagedFile> file = StagedFile::create(error ? std::filesystem::path(path) : behind_links);
  if (!file) return fail(file.error());
  target.staged_.emplace(*std::move(file));
  return target;
}

bool ArchiveTarget::is_new(const std::string& path) {
  struct stat facts{};
  return path != "-" && ::stat(path.c_str(), &facts) != 0 && errno == ENOENT;
}

Result<void> ArchiveTarget::write(std::string_view bytes, int interrupt) {
  if (staged_) return write_all(staged_->descriptor(), bytes, path_);
  return device_ ? write_all(device_.get(), bytes, path_) : write_stdout(bytes, interrupt);
}

Result<void> ArchiveTarget::complete() {
  if (staged_) return staged_->publish();
  // Pipes and terminals cannot be synced.
  if (::fsync(device_ ? device_.get() : STDOUT_FILENO) == 0 || errno == EINVAL || errno == EROFS) return {};
  return system_failure(device_ ? path_ : "standard output", "sync");
}

ArchiveStream::ArchiveStream(CliContext& cli, Channel& channel, int interrupt)
    : cli_(cli), channel_(channel), interrupt_(interrupt) {}

void ArchiveStream::show_progress(const std::string& text) {
  if (!cli_.terminal.info().err_is_terminal) return;
  cli_.terminal.note("\r" + text + "\x1b[K");
  shows_progress_ = true;
}

void ArchiveStream::clear_progress() {
  if (std::exchange(shows_progress_, false)) cli_.terminal.note("\r\x1b[K");
}

void ArchiveStream::count(std::size_t bytes) {
  bytes_ += bytes;
  const Instant now = cli_.clock.now();
  if (now - shown_at_ < archive_progress_interval) return;
  shown_at_ = now;
  const std::string total =
      expected_bytes_ > bytes_ ? " of " + text_of_bytes(static_cast<double>(expected_bytes_)) : "";
  show_progress(text_of_bytes(static_cast<double>(bytes_)) + total);
}

Result<void> ArchiveStream::take(const ChannelFrame& frame) {
  const Result<Value> message = frame.message();
  if (!message) return fail(message.error());
  const std::string op = string_or_empty((*message)["op"]);
  if (const Value& size = (*message)["size"]; op == "begin" && size.kind() == Value::Kind::integer)
    expected_bytes_ = static_cast<std::uint64_t>(size.as_int());
  if (op == "stopping") show_progress("waiting for the copy to stop");
  if (op == "starting") show_progress("waiting for the copy to start");
  if (op == "warning") {
    const std::string text = string_or_empty((*message)["text"]);
    clear_progress();
    cli_.terminal.err("warning: " + escape_control(text) + '\n');
    warnings_.push_back(text);
  }
  if (op != "done") return {};
  if (!is_complete_) return fail(Errc::parse_error, "the node has reported success before the archive's end");
  done_ = Value{{"warnings", warnings_}};
  for (const char* const name : {"entries", "bytes", "state", "former", "archive"})
    done_->set(name, (*message)[name]);
  return {};
}

Result<Value> ArchiveStream::download(ArchiveTarget& target) {
  while (!done_) {
    const Result<ChannelFrame> frame = channel_.receive();
    if (!frame) return fail(frame.error());
    Result<void> taken;
    if (frame->type == Channel::Type::data && !is_complete_) {
      taken = target.write(frame->body, interrupt_);
      count(frame->body.size());
    } else if (frame->type == Channel::Type::end && !is_complete_) {
      taken = target.complete();
      is_complete_ = taken.has_value();
      if (is_complete_) (void)channel_.send(Channel::Type::end);  // receiving gives the reason for a failure
    } else {
      taken = take(*frame);
    }
    if (!taken) return fail(taken.error());
  }
  return *done_;
}

Result<void> ArchiveStream::take_arrived() {
  for (;;) {
    const Result<std::optional<ChannelFrame>> received = channel_.try_receive();
    if (!received) return fail(received.error());
    const std::optional<ChannelFrame>& frame = *received;
    if (!frame) return {};
    if (auto taken = take(*frame); !taken) return taken;
  }
}

/// Reads from the node meanwhile, so that an error ends the upload at once.
Result<void> ArchiveStream::send_file(int file, const std::string& path) {
  std::string piece(archive_upload_piece, '\0');
  for (;;) {
    const Result<void> flushed = channel_.flush_some();
    if (auto taken = take_arrived(); !taken) return taken;
    if (!flushed) return flushed;
    const bool is_full = channel_.queued() > 0;
    std::array<pollfd, 3> watched{
        {{interrupt_, POLLIN, 0},
         {is_full ? -1 : file, POLLIN, 0},
         {channel_.fd(), static_cast<short>(is_full ? POLLIN | POLLOUT : POLLIN), 0}}};
    if (::poll(watched.data(), watched.size(), -1) < 0 && errno != EINTR) return system_failure(path, "poll");
    if (watched[0].revents != 0) return fail(interrupted_error());
    if (watched[1].revents == 0) continue;
    const ssize_t size = ::read(file, piece.data(), piece.size());
    if (size < 0 && errno != EINTR && errno != EAGAIN) return system_failure(path, "read");
    if (size == 0) return {};
    if (size < 0) continue;
    channel_.queue_bulk(std::string_view(piece).substr(0, static_cast<std::size_t>(size)));
    count(static_cast<std::size_t>(size));
  }
}

Result<Value> ArchiveStream::upload(int file, const std::string& path) {
  if (struct stat facts{}; ::fstat(file, &facts) == 0 && S_ISREG(facts.st_mode))
    expected_bytes_ = static_cast<std::uint64_t>(facts.st_size);
  if (auto sent = send_file(file, path); !sent) return fail(sent.error());
  is_complete_ = true;
  (void)channel_.send(Channel::Type::end);  // receiving gives the reason for a failure
  while (!done_) {
    const Result<ChannelFrame> frame = channel_.receive();
    if (auto taken = frame ? take(*frame) : fail(frame.error()); !taken) return fail(taken.error());
  }
  return *done_;
}

}  // namespace p2p
