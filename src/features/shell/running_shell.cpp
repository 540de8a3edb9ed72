#include "shell/running_shell.hpp"

#include <cerrno>

#include <poll.h>

#include "channel/sockets.hpp"

namespace p2p {
namespace {

constexpr std::size_t max_newcomers = 4;
constexpr std::uint64_t max_terminal_side = 10'000;
/// How long a shell may take to exit after the hang-up, and the client to take the last frame.
constexpr std::chrono::milliseconds hang_up_time{2000};
constexpr int idle_wait_ms = 1000, echo_wait_ms = 50;

/// The connection is closed afterwards, so a failure changes nothing.
void refuse(Channel& channel, const Error& error) {
  channel.queue(Channel::Type::error, channel_error_body(error));
  (void)channel.flush_some();
}

Error taken_over() {
  return {Errc::conflict, "you were disconnected, because another client has attached to this shell"};
}

}  // namespace

std::optional<TerminalSize> read_terminal_size(const Value& message) {
  const std::uint64_t columns = read_count(message["columns"]).value_or(0),
                      rows = read_count(message["rows"]).value_or(0);
  if (std::min(columns, rows) == 0 || std::max(columns, rows) > max_terminal_side) return std::nullopt;
  return TerminalSize{static_cast<std::uint16_t>(columns), static_cast<std::uint16_t>(rows)};
}

RunningShell::RunningShell(Parts parts) : parts_(std::move(parts)), heard_at_(parts_.clock.now()) {
  if (parts_.service == nullptr) return;
  for (const std::string& secret : parts_.service->secrets) mask_.add(secret);
}

void RunningShell::run(Channel first, const std::string& warning) {
  welcome(std::move(first));
  if (!warning.empty()) pass_on("warning: " + warning + "\r\n", false);
  while (end_ == End::none) {
    write_input();
    send();
    wait_and_read();
    if (end_ == End::none && parts_.clock.now() - heard_at_ > shell_grace_period) end_ = End::abandoned;
  }
  end();
}

void RunningShell::wait_and_read() {
  const auto client_events = static_cast<short>(POLLIN | (client_ && client_->queued() > 0 ? POLLOUT : 0));
  std::vector<pollfd> watched{{client_ ? client_->fd() : -1, client_events, 0},
                              {wants_output() ? parts_.process.output() : -1, POLLIN, 0},
                              {parts_.signals.fd(), POLLIN, 0},
                              {parts_.listener.get(), POLLIN, 0},
                              {stream_.input().empty() ? -1 : parts_.process.input(), POLLOUT, 0}};
  for (const Channel& newcomer : newcomers_) watched.push_back({newcomer.fd(), POLLIN, 0});
  if (::poll(watched.data(), watched.size(), holds_echo() ? echo_wait_ms : idle_wait_ms) == 0 && holds_echo())
    stream_.write(mask_.apply({}, shown_, true));
  if (watched[0].revents != 0) receive();
  if (watched[1].revents != 0) read_output();
  if (watched[2].revents != 0) take_signals();
  if (watched[3].revents != 0 || !newcomers_.empty()) greet_newcomers();
}

void RunningShell::take_signals() {
  while (const int number = parts_.signals.take())
    if (number != SIGCHLD && end_ == End::none) end_ = End::terminated;
  if (status_ || !(status_ = parts_.process.exit_status())) return;
  // The limit is more than the kernel buffers, and stops a background job that keeps writing.
  for (std::size_t drained = 0, got = 1; got > 0 && drained < ChannelFrame::max_body; drained += got)
    got = read_output();
  pass_on({}, true);
  if (parts_.leftovers != nullptr) losses_ = parts_.leftovers->warnings();
  parts_.process.hang_up();
  stream_.finish();
  if (parts_.service != nullptr) limit_reason_ = parts_.service->limit_reason();
  report_status();
}

void RunningShell::report_status() {
  if (!client_ || !status_) return;
  if (!limit_reason_.empty()) client_->queue(Value{{"warning", "the shell " + limit_reason_}});
  for (const std::string& loss : losses_) client_->queue(Value{{"warning", loss}});
  client_->queue(Value{{"status", *status_}});
}

void RunningShell::greet_newcomers() {
  if (UniqueFd accepted = accept_connection(parts_.listener.get()))
    newcomers_.emplace_back(std::move(accepted));
  for (Channel& channel : std::exchange(newcomers_, {})) {
    const auto frame = channel.try_receive();
    if (!frame) continue;
    const std::optional<ChannelFrame>& whole = *frame;
    if (!whole) {
      newcomers_.push_back(std::move(channel));
      continue;
    }
    const Result<Value> hello = whole->message();
    const Result<void> attached = hello ? attach(channel, *hello) : fail(hello.error());
    if (!attached) refuse(channel, attached.error());
  }
  if (newcomers_.size() > max_newcomers) newcomers_.pop_front();
}

Result<void> RunningShell::attach(Channel& channel, const Value& hello) {
  if (hello["revoked"] == Value(true))
    end_ = hello["why"] == Value("login_expired") ? End::login_expired : End::revoked;
  if (end_ != End::none) return fail(Errc::not_found, "the shell has ended: " + end_reason());
  // A client that was replaced cannot know which of the received keystrokes are its own.
  const bool is_new = hello["attachment"].is_null();
  if (!is_new && hello["attachment"] != Value(attachment_)) return fail(taken_over());
  if (auto rewound = stream_.rewind_output(is_new ? Value(stream_.confirmed()) : hello["received"]); !rewound)
    return rewound;
  if (is_new) ++attachment_;
  if (is_new && client_) refuse(*client_, taken_over());
  obey(hello);
  welcome(std::move(channel));
  return {};
}

void RunningShell::welcome(Channel channel) {
  client_ = std::move(channel);
  client_->queue(Value{{"id", parts_.id},
                       {"attachment", attachment_},
                       {"received", stream_.rewind_input()},
                       {"position", stream_.confirmed()}});
  report_status();
  told_problem_.clear();
  heard_at_ = parts_.clock.now();
  receive();  // frames may have been read together with the first one
}

void RunningShell::receive() {
  while (client_ && end_ == End::none) {
    const auto frame = client_->try_receive();
    if (!frame) return client_.reset();
    const std::optional<ChannelFrame>& whole = *frame;
    if (!whole) return;
    heard_at_ = parts_.clock.now();
    const Result<Value> message = stream_.take(*whole);
    if (!message) {
      refuse(*client_, message.error());
      return client_.reset();
    }
    if (message->is_object()) obey(*message);
  }
}

void RunningShell::obey(const Value& message) {
  if (message["close"] == Value(true)) end_ = End::closed;
  if (const std::optional<TerminalSize> size = read_terminal_size(message)) {
    parts_.process.resize(*size);
    parts_.recorder.add_resize(*size);
  }
}

void RunningShell::write_input() {
  if (const std::string_view input = stream_.input(); !input.empty()) {
    const ssize_t written = ::write(parts_.process.input(), input.data(), input.size());
    if (written >= 0) stream_.consume(static_cast<std::size_t>(written));
    if (written < 0 && errno != EAGAIN) stream_.consume(input.size());  // the shell has stopped reading
  }
  if (stream_.has_input_ended()) parts_.process.close_input();
}

/// With a client, little is read ahead, so that Ctrl-C takes effect at once. Without one, programs continue for longer.
bool RunningShell::wants_output() const {
  const bool has_client = client_ && parts_.clock.now() - heard_at_ < ShellStream::max_silence;
  return stream_.unconfirmed() < (has_client ? ShellStream::window : ShellStream::max_unconfirmed);
}

std::size_t RunningShell::read_output() {
  const ssize_t got = ::read(parts_.process.output(), buffer_.data(), buffer_.size());
  if (got == 0 || (got < 0 && errno != EAGAIN)) parts_.process.close_output();
  if (got <= 0) return 0;
  const std::string_view bytes(buffer_.data(), static_cast<std::size_t>(got));
  pass_on(bytes, false);
  return bytes.size();
}

void RunningShell::pass_on(std::string_view output, bool is_end) {
  const auto masked = [&](SecretMask::Stream& stream) {
    return mask_.empty() ? std::string(output) : mask_.apply(output, stream, is_end);
  };
  stream_.write(masked(shown_));
  if (!is_end) send();  // first, so that an echo does not wait for the disk
  parts_.recorder.add_output(masked(recorded_));
}

/// The mask holds back what may be the beginning of a secret. On a terminal, the client gets that after a pause:
///
///  1. The user types `l`, with which a secret begins. The mask holds the echo back.
///  2. No more output follows, because the user waits to see the letter.
///  3. After `echo_wait_ms`, it is shown. The recording keeps waiting, so it does not get even a secret that is typed.
bool RunningShell::holds_echo() const {
  return !shown_.held.empty() && parts_.process.has_terminal() && wants_output();
}

void RunningShell::send() {
  if (!client_) return;
  Channel& client = *client_;
  if (told_problem_ != parts_.recorder.problem()) {
    told_problem_ = parts_.recorder.problem();
    client.queue(Value{{"warning", "some output is not recorded: " + told_problem_}});
  }
  // Nothing is added for a client that does not read, because it could confirm bytes that it has never taken.
  Result<void> flushed = client.flush_some();
  if (flushed && client.queued() == 0) {
    stream_.send_due(parts_.clock.now(),
                     [&client](Channel::Type type, std::string_view body) { client.queue(type, body); });
    flushed = client.flush_some();
  }
  if (flushed) return;
  receive();  // its last message may say that it has left
  client_.reset();
}

std::string RunningShell::end_reason() const {
  if (!limit_reason_.empty()) return "it " + limit_reason_;
  if (status_) return "exit status " + std::to_string(*status_);
  if (end_ == End::revoked) return "the user's access was revoked";
  if (end_ == End::login_expired) return "the user's login has expired";
  if (end_ == End::abandoned) return "the client was disconnected and did not reconnect within 10 minutes";
  return end_ == End::closed ? "closed by the client"
                             : "stopped by a signal on the machine where the shell ran";
}

void RunningShell::end() {
  parts_.listener.reset();
  newcomers_.clear();
  if (end_ == End::revoked || end_ == End::login_expired) parts_.process.kill_session();
  parts_.process.hang_up();
  const Instant deadline = parts_.clock.now() + hang_up_time;
  while (!parts_.process.exit_status() && parts_.clock.now() < deadline) {
    pollfd signalled{parts_.signals.fd(), POLLIN, 0};
    if (::poll(&signalled, 1, 100) > 0) (void)parts_.signals.take();
  }
  parts_.process.kill_shell();
  parts_.recorder.add_output(mask_.apply({}, recorded_, true));
  parts_.recorder.end(end_reason());
  if (!client_) return;
  client_->set_timeout(hang_up_time);
  (void)client_->send_error(Error(Errc::not_found, "the shell has ended: " + end_reason()));
}

}  // namespace p2p
