#include "exec/running_command.hpp"

#include <algorithm>
#include <cerrno>

#include <poll.h>
#include <sys/ioctl.h>
#include <sys/signalfd.h>
#include <unistd.h>

namespace p2p {
namespace {

constexpr std::size_t exec_piece_size = std::size_t{64} << 10;
/// The command has to wait when so much of its output has not been sent.
constexpr std::size_t max_queued_output = 4 * exec_piece_size;
constexpr std::chrono::seconds exec_heartbeat{10}, wait_for_background_output{1};

class RunningCommand {
 public:
  RunningCommand(const ExecLinks& links, ExecProcess process)
      : links_(links), process_(std::move(process)), last_frame_(links.clock.now()) {}

  ExecEnd follow() {
    while (true) {
      read_supervisor();
      pass_input();
      for (std::size_t stream = 0; stream < process_.outputs.size(); ++stream)
        if (may_read_output()) (void)pass_output(stream);
      if (has_ended()) return end_;
      if (links_.clock.now() - last_frame_ >= exec_heartbeat) queue_heartbeat();
      if (auto flushed = end_.broken ? Result<void>() : links_.client.flush_some(); !flushed)
        give_up(flushed.error());
      wait();
    }
  }

 private:
  [[nodiscard]] bool may_read_output() const {
    return end_.broken.has_value() || links_.client.queued() < max_queued_output;
  }

  /// The command continues unless its input is incomplete, which it must not take for the whole.
  void give_up(const Error& why) {
    if (!end_.broken) end_.broken = why;
    if (end_.is_input_complete) return;
    process_.kill();
    process_.input.reset();  // a program that cannot be killed, such as sudo, would wait for input forever
    pending_input_.clear();
  }

  void read_supervisor() {
    if (!has_supervisor_) return;
    const Result<std::optional<ChannelFrame>> received = links_.supervisor.try_receive();
    has_supervisor_ = received.has_value();
    if (!received) return;
    const std::optional<ChannelFrame>& frame = *received;
    if (!frame) return;
    if (const Result<Value> message = frame->message(); !message) {
      process_.kill();
      give_up(message.error());
    }
  }

  /// Reads the next frame only when the command has taken the previous one.
  void pass_input() {
    for (int count = 0; count < 4; ++count) {
      write_input();
      has_more_input_ = pending_input_.empty() && wants_frames() && receive_input();
      if (!has_more_input_) break;
    }
    if (pending_input_.empty() && end_.is_input_complete) process_.input.reset();
  }

  [[nodiscard]] bool wants_frames() const { return !end_.broken && !end_.is_input_complete; }

  bool receive_input() {
    const Result<std::optional<ChannelFrame>> received = links_.client.try_receive();
    if (!received) give_up(received.error());
    const std::optional<ChannelFrame> frame = received.value_or(std::nullopt);
    if (!frame) return false;
    if (frame->type == Channel::Type::data)
      pending_input_ = frame->body;
    else if (frame->type == Channel::Type::end)
      end_.is_input_complete = true;
    else
      give_up(unfinished_input_error());
    return true;
  }

  void write_input() {
    while (process_.input && !pending_input_.empty()) {
      const ssize_t written = ::write(process_.input.get(), pending_input_.data(), pending_input_.size());
      if (written < 0 && (errno == EAGAIN || errno == EINTR)) return;
      if (written < 0) process_.input.reset();
      pending_input_.erase(0, static_cast<std::size_t>(std::max<ssize_t>(written, 0)));
    }
    pending_input_.clear();
  }

  /// Returns the number of bytes that it has read.
  std::size_t pass_output(std::size_t stream) {
    UniqueFd& pipe = process_.outputs[stream];
    if (!pipe) return 0;
    const ssize_t got = ::read(pipe.get(), buffer_.data(), buffer_.size());
    if (got == 0 || (got < 0 && errno != EAGAIN && errno != EINTR)) pipe.reset();
    if (got <= 0) return 0;
    const auto size = static_cast<std::size_t>(got);
    if (end_.broken) return size;
    if (std::exchange(stream_, stream) != stream)
      links_.client.queue(Value{{"op", stream == 0 ? "stdout" : "stderr"}});
    links_.client.queue(Channel::Type::data, std::string_view(buffer_).substr(0, size));
    last_frame_ = links_.clock.now();
    return size;
  }

  /// However slowly the client reads, it gets all that the command wrote before it exited.
  void pass_buffered_output() {
    for (std::size_t stream = 0; stream < process_.outputs.size(); ++stream) {
      int buffered = 0;
      if (process_.outputs[stream]) (void)::ioctl(process_.outputs[stream].get(), FIONREAD, &buffered);
      for (std::size_t total = 0, got = 1; got > 0 && total <= static_cast<std::size_t>(buffered);
           total += got)
        got = pass_output(stream);
    }
  }

  bool has_ended() {
    const std::optional<int> status = process_.exit_status();
    if (!status) return false;
    end_.status = *status;
    if (!exited_at_) exited_at_ = links_.clock.now();
    const auto is_open = [this] { return process_.outputs[0] || process_.outputs[1]; };
    if (is_open() && links_.clock.now() - *exited_at_ < wait_for_background_output) return false;
    pass_buffered_output();
    end_.is_output_open = is_open();
    return true;
  }

  void queue_heartbeat() {
    if (!end_.broken && links_.client.queued() == 0) links_.client.queue(Value{{"op", "running"}});
    last_frame_ = links_.clock.now();
  }

  void wait() const {
    const auto client_events = static_cast<short>((wants_frames() && pending_input_.empty() ? POLLIN : 0) |
                                                  (!end_.broken && links_.client.queued() > 0 ? POLLOUT : 0));
    const auto output = [this](std::size_t stream) {
      return pollfd{may_read_output() ? process_.outputs[stream].get() : -1, POLLIN, 0};
    };
    std::array<pollfd, 6> watched{{{links_.child_signals, POLLIN, 0},
                                   {has_supervisor_ ? links_.supervisor.fd() : -1, POLLIN, 0},
                                   {client_events != 0 ? links_.client.fd() : -1, client_events, 0},
                                   {pending_input_.empty() ? -1 : process_.input.get(), POLLOUT, 0},
                                   output(0),
                                   output(1)}};
    const int timeout_ms = has_more_input_ ? 0 : exited_at_ ? 100 : 1000;
    (void)::poll(watched.data(), watched.size(), timeout_ms);
    if (signalfd_siginfo signal{}; watched[0].revents != 0)
      (void)!::read(links_.child_signals, &signal, sizeof signal);
  }

  const ExecLinks& links_;
  ExecProcess process_;
  ExecEnd end_;
  std::string pending_input_, buffer_ = std::string(exec_piece_size, '\0');
  std::size_t stream_ = 0;  // to which the client assigns data frames
  Instant last_frame_;
  std::optional<Instant> exited_at_;
  bool has_supervisor_ = true;
  bool has_more_input_ = false;  // the channel may hold frames that poll does not report
};

}  // namespace

Error unfinished_input_error() {
  return {Errc::invalid_request, "the input of the command is not complete: expected a data frame or end"};
}

ExecEnd follow_exec_command(const ExecLinks& links, ExecProcess process) {
  return RunningCommand(links, std::move(process)).follow();
}

}  // namespace p2p
