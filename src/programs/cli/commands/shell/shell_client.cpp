#include "cli/commands/shell/shell_client.hpp"

#include <array>
#include <cerrno>
#include <climits>

#include <fmt/format.h>
#include <poll.h>

#include "base/files/file_io.hpp"
#include "cli/output/cells.hpp"
#include "client/own_token.hpp"
#include "shell/recording_files.hpp"

namespace p2p {
namespace {

constexpr std::chrono::seconds shell_close_time{5};

Value local_size_message() {
  const TerminalSize size = LocalTerminal::size();
  return Value{{"columns", size.columns}, {"rows", size.rows}};
}

}  // namespace

Result<int> ShellClient::run(Channel channel) {
  heard_at_ = cli_.clock.now();
  greet(std::move(channel));
  Result<void> running;
  while (running && !(status_ && stream_.has_input_ended())) running = step();
  if (running) {
    close_shell();
    return status_.value_or(exit_without_status);
  }
  if (id_.empty()) {
    close_shell();
    return fail(running.error());
  }
  explain_end(running.error());
  return exit_without_status;
}

Result<void> ShellClient::step() {
  if (auto sent = send(); !sent) return sent;
  const bool wants_keys =
      !id_.empty() && !stream_.is_finished() && stream_.unconfirmed() < ShellStream::max_unconfirmed;
  const auto events = static_cast<short>(POLLIN | (channel_ && channel_->queued() > 0 ? POLLOUT : 0));
  std::array<pollfd, 5> watched{{{terminal_.signals(), POLLIN, 0},
                                 {channel_ ? channel_->fd() : -1, events, 0},
                                 {reconnection_ ? reconnection_->fd() : -1, POLLIN, 0},
                                 {wants_keys ? STDIN_FILENO : -1, POLLIN, 0},
                                 {stream_.input().empty() ? -1 : STDOUT_FILENO, POLLOUT, 0}}};
  (void)::poll(watched.data(), watched.size(), 1000);
  Result<void> done;
  if (watched[0].revents != 0) done = take_signals();
  if (done && watched[1].revents != 0) done = receive();
  if (done && watched[2].revents != 0) done = finish_reconnection();
  if (done) done = check_silence();
  if (done && watched[3].revents != 0) done = read_keys();
  if (done && watched[4].revents != 0) done = write_output();
  return done;
}

void ShellClient::greet(Channel channel) {
  Value hello = terminal_.is_raw() ? local_size_message().set("term", term_) : Value::object();
  if (!id_.empty()) hello.set("attachment", attachment_).set("received", stream_.rewind_input());
  channel.queue(hello);
  channel_ = std::move(channel);
  greeted_at_ = cli_.clock.now();
}

Result<void> ShellClient::take_welcome(const Value& welcome) {
  const std::optional<std::uint64_t> position = read_count(welcome["position"]),
                                     received = read_count(welcome["received"]);
  if (!position || !received || !welcome["id"].is_string() || !is_shell_id(welcome["id"].as_string()))
    return fail(Errc::parse_error,
                fmt::format("{} sent an invalid response to the request for a shell; check that it runs the "
                            "same version of p2p_admin as this machine",
                            to_.node));
  is_welcomed_ = true;
  if (!id_.empty()) {
    terminal_.say("reconnected");
    return stream_.rewind_output(welcome["received"]);
  }
  id_ = welcome["id"].as_string();
  attachment_ = welcome["attachment"];
  to_.kind = "shell";
  to_.params = Value{{"attach", id_}};
  stream_ = ShellStream(*position, *received);
  if (terminal_.is_raw())
    cli_.terminal.note(
        fmt::format("connected to shell {}; its output is recorded; to close it, press Enter and type ~. "
                    "(tilde, dot)\r\n",
                    id_));
  return {};
}

Result<void> ShellClient::receive() {
  while (channel_) {
    const auto frame = channel_->try_receive();
    if (!frame) return lose_connection(frame.error());
    const std::optional<ChannelFrame>& whole = *frame;
    if (!whole) break;
    heard_at_ = cli_.clock.now();
    if (auto taken = take(*whole); !taken) return taken;
  }
  return {};
}

Result<void> ShellClient::take(const ChannelFrame& frame) {
  const Result<Value> message = is_welcomed_ ? stream_.take(frame) : frame.message();
  if (!message) return fail(message.error());
  if (!is_welcomed_) return take_welcome(*message);
  if (const Value& warning = (*message)["warning"]; warning.is_string()) terminal_.say(warning.as_string());
  if (const auto status = read_count((*message)["status"]))
    status_ = static_cast<int>(std::min<std::uint64_t>(*status, exit_without_status));
  return {};
}

Result<void> ShellClient::lose_connection(const Error& why) {
  channel_.reset();
  if (id_.empty()) return fail(why);
  if (std::exchange(is_welcomed_, false))
    terminal_.say(fmt::format("the connection to {} was lost; reconnecting for up to 10 minutes", to_.node));
  reconnection_.emplace(session_, to_);
  return {};
}

Result<void> ShellClient::finish_reconnection() {
  if (!reconnection_) return {};
  Result<Channel> channel = reconnection_->take();
  reconnection_.reset();
  if (!channel) return fail(channel.error());
  greet(*std::move(channel));
  return {};
}

Result<void> ShellClient::check_silence() {
  const Instant now = cli_.clock.now();
  if (channel_ && now - std::max(heard_at_, greeted_at_) > ShellStream::max_silence)
    return lose_connection(Error(Errc::timeout, to_.node + ": the shell does not respond"));
  if (!channel_ && now - heard_at_ > shell_grace_period)
    return fail(Errc::timeout, to_.node + " could not be reached for 10 minutes, after which a shell ends");
  return {};
}

Result<void> ShellClient::read_keys() {
  const ssize_t got = ::read(STDIN_FILENO, keys_.data(), keys_.size());
  if (got < 0 && (errno == EAGAIN || errno == EINTR)) return {};
  if (got <= 0 && terminal_.is_raw()) return fail(Errc::cancelled, "the terminal was closed");
  if (got < 0) return fail(Errc::cancelled, system_failure("standard input", "reading").error().message());
  if (got == 0) stream_.finish();
  const std::string_view typed(keys_.data(), static_cast<std::size_t>(got));
  terminal_.is_raw() ? stream_.write(escape_.filter(typed)) : stream_.write(typed);
  if (escape_.has_left()) return fail(Errc::cancelled, "you typed ~.");
  return {};
}

/// Other processes share stdout, so it stays blocking. A pipe that poll reports as writable takes PIPE_BUF bytes at once.
Result<void> ShellClient::write_output() {
  const std::string_view part = stream_.input().substr(0, PIPE_BUF);
  const ssize_t written = ::write(STDOUT_FILENO, part.data(), part.size());
  if (written >= 0) stream_.consume(static_cast<std::size_t>(written));
  if (written >= 0 || errno == EAGAIN || errno == EINTR) return {};
  return fail(Errc::cancelled, system_failure("standard output", "writing").error().message());
}

Result<void> ShellClient::take_signals() {
  while (const int number = terminal_.take_signal()) {
    if (number != SIGWINCH) return fail(Errc::cancelled, fmt::format("received signal {}", number));
    if (channel_ && terminal_.is_raw()) channel_->queue(local_size_message());
  }
  return {};
}

Result<void> ShellClient::send() {
  if (!channel_) return {};
  Channel& channel = *channel_;
  if (is_welcomed_)
    stream_.send_due(cli_.clock.now(),
                     [&channel](Channel::Type type, std::string_view body) { channel.queue(type, body); });
  const Result<void> flushed = channel.flush_some();
  if (flushed) return {};
  if (auto received = receive(); !received || !channel_) return received;  // the last frame may say why
  return lose_connection(flushed.error());
}

bool ShellClient::close_shell() {
  if (!channel_) return false;
  Channel& channel = *channel_;
  channel.set_timeout(shell_close_time);
  if (!channel.send(Value{{"close", true}})) return false;
  const Instant deadline = cli_.clock.now() + shell_close_time;
  while (cli_.clock.now() < deadline) {
    const Result<ChannelFrame> frame = channel.receive();
    if (!frame) return false;
    if (frame->type == Channel::Type::error) return frame->message().error().code() == Errc::not_found;
  }
  return false;
}

/// `cancelled` means that the reason is on this side, so the shell is still running.
void ShellClient::explain_end(const Error& why) {
  std::string text = why.message();
  if (why.code() == Errc::cancelled)
    text += close_shell()
                ? "; the shell was closed"
                : fmt::format(
                      "; {} cannot be reached to close the shell, which ends within 10 minutes unless you "
                      "run: p2p_admin shell {} --attach {}",
                      to_.node, to_.node, id_);
  else if (!is_welcomed_)
    text += fmt::format(
        "; your last keystrokes may not have arrived; to see the last output, run: p2p_admin shell {} "
        "--replay {}",
        to_.node, id_);
  if (terminal_.is_raw()) terminal_.reset_screen();
  terminal_.say(text);
  if (why.code() == Errc::cancelled || reconnection_) return;  // a reconnection is still using the session
  const std::optional<Error> ended =
      is_ended_login(why) ? why : find_ended_login(session_.client().unchecked_channel_access());
  if (ended) terminal_.say(string_or_empty(ended->detail()["hint"]));
}

}  // namespace p2p
