#include "jobs/machine/task_input.hpp"

#include <array>
#include <filesystem>

#include <fcntl.h>
#include <fmt/format.h>
#include <poll.h>
#include <signal.h>
#include <sys/eventfd.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include "base/files/file_io.hpp"

namespace p2p {
namespace {

using system_service::Descriptor;

/// If this process is killed, the holder keeps the pipe open until CommandGuard has killed the command.
constexpr const char* holder_script = "trap '' TERM; read -r _; sleep 2";

bool make_input_pipe(Descriptor& reading, Descriptor& writing) {
  std::array<int, 2> ends{};
  if (::pipe2(ends.data(), O_CLOEXEC) != 0) return false;
  reading = Descriptor(ends[0]);
  writing = Descriptor(ends[1]);
  return true;
}

/// Kills the process groups that have the pipe as their stdin, and returns whether there were any. `su -c`, for example,
/// runs its command in a session of its own, which does not end with the command's process group.
bool kill_readers_of(int pipe) {
  struct stat own{};
  if (::fstat(pipe, &own) != 0) return false;
  const std::filesystem::path name = fmt::format("pipe:[{}]", own.st_ino);
  bool has_found = false;
  std::error_code error, ignored;
  for (std::filesystem::directory_iterator each("/proc", error), end; !error && each != end;
       each.increment(error)) {
    const auto pid = static_cast<pid_t>(std::strtol(each->path().filename().c_str(), nullptr, 10));
    if (pid <= 1 || std::filesystem::read_symlink(each->path() / "fd/0", ignored) != name) continue;
    if (const pid_t group = ::getpgid(pid); group > 1) (void)::kill(-group, SIGKILL);
    has_found = true;
  }
  return has_found;
}

}  // namespace

void TaskInput::enter(State state) {
  const std::lock_guard lock(mutex_);
  state_ = state;
  changed_.notify_all();
}

Result<void> TaskInput::await_client() {
  std::unique_lock lock(mutex_);
  if (!changed_.wait_for(lock, time_to_connect, [this] { return state_ != State::awaited; }))
    state_ = State::given_up;
  if (state_ == State::given_up)
    return fail(Errc::timeout,
                "the command was not started: the client did not send the input for --stdin in time; check "
                "the client's connection, then run the command again");
  if (state_ == State::broken)
    return fail(Errc::cancelled,
                "the command was not started, because the client's input for --stdin was interrupted; run "
                "the command again");
  return {};
}

void TaskInput::give_up() {
  const std::lock_guard lock(mutex_);
  if (state_ == State::awaited) state_ = State::given_up;
  changed_.notify_all();
}

Result<void> TaskInput::open_pipe() {
  Descriptor of_holder;
  is_over_ = UniqueFd(::eventfd(0, EFD_CLOEXEC));
  if (!is_over_ || !make_input_pipe(reading_->pipe, pipe_) || !make_input_pipe(of_holder, holder_input_) ||
      ::fcntl(pipe_.get(), F_SETFL, O_NONBLOCK) != 0)
    return system_failure("input", "creating a pipe");
  auto holder = system_service::spawn_reader({"/bin/sh", "-c", holder_script, "p2p_admin-input-holder"},
                                             of_holder, {"PATH=/usr/bin:/bin"}, pipe_.get());
  if (!holder) {
    errno = holder.error();
    return system_failure("input", "starting /bin/sh");
  }
  holder_ = *std::move(holder);
  return {};
}

void TaskInput::close_pipe() {
  reading_->is_incomplete = false;
  if (const pid_t pid = std::exchange(holder_.pid, -1); pid > 0 && ::kill(pid, SIGKILL) == 0)
    (void)::waitpid(pid, nullptr, 0);
  pipe_.reset();
}

void TaskInput::feed(Channel& channel, const std::function<void()>& kill) {
  {
    const std::lock_guard lock(mutex_);
    const Result<void> opened =
        state_ == State::awaited
            ? open_pipe()
            : fail(Errc::conflict,
                   "the input was refused: the command already has its input, or has stopped waiting for it");
    if (!opened) return (void)channel.send_error(opened.error());
    state_ = State::feeding;
    changed_.notify_all();
  }
  channel.set_timeout({});
  channel.set_interrupt(is_over_.get());
  const Result<bool> is_complete = copy(channel);
  if (is_complete)
    (void)channel.send(Value{{"complete", *is_complete}, {"bytes", bytes_}});
  else
    kill();
  enter(is_complete ? State::fed : State::broken);
}

Result<bool> TaskInput::copy(Channel& channel) {
  if (auto sent = channel.send(Value{{"ready", true}}); !sent) return fail(sent.error());
  while (true) {
    const Result<ChannelFrame> frame = channel.receive();
    if (!frame) return frame.error().code() == Errc::cancelled ? Result<bool>(false) : fail(frame.error());
    if (frame->type == Channel::Type::end) {
      close_pipe();
      return true;
    }
    if (frame->type != Channel::Type::data) return fail(Errc::parse_error, "input: expected data");
    if (!write_to_pipe(frame->body)) return false;
    bytes_ += frame->body.size();
  }
}

/// False when the command has closed its input, or has ended.
bool TaskInput::write_to_pipe(std::string_view bytes) const {
  while (!bytes.empty()) {
    std::array<pollfd, 2> watched{{{pipe_.get(), POLLOUT, 0}, {is_over_.get(), POLLIN, 0}}};
    (void)::poll(watched.data(), watched.size(), -1);
    if (watched[1].revents != 0) return false;
    const ssize_t written = ::write(pipe_.get(), bytes.data(), bytes.size());
    if (written < 0 && errno == EPIPE) return false;
    if (written > 0) bytes.remove_prefix(static_cast<std::size_t>(written));
  }
  return true;
}

std::string TaskInput::finish() {
  std::unique_lock lock(mutex_);
  if (is_over_) (void)::eventfd_write(is_over_.get(), 1);
  changed_.wait(lock, [this] { return state_ != State::feeding; });
  const bool had_readers = pipe_ && kill_readers_of(pipe_.get());
  close_pipe();
  if (state_ == State::broken)
    return fmt::format("the input for --stdin was interrupted after {} bytes, so the command was killed",
                       bytes_);
  return had_readers ? "the command ended before its --stdin input did, so a background process that was "
                       "still reading that input was killed"
                     : "";
}

}  // namespace p2p
