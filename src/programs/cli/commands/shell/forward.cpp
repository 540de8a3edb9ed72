// forward: makes a TCP port of a node available on this machine, or connects standard input and output to it.
#include <atomic>
#include <charconv>
#include <list>
#include <mutex>
#include <thread>

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "base/files/file_io.hpp"
#include "base/log/log_line.hpp"
#include "channel/sockets.hpp"
#include "cli/command_line/invocation.hpp"
#include "cli/connection/channel_watch.hpp"
#include "cli/connection/node_session.hpp"
#include "cli/connection/one_node.hpp"
#include "cli/output/errors.hpp"
#include "client/own_token.hpp"
#include "gateway/forwarded_bytes.hpp"
#include "net/addresses/host_port.hpp"
#include "net/loop/fd_watch.hpp"

namespace p2p {
namespace {

Result<std::uint16_t> read_port(std::string_view name, const std::string& text, unsigned lowest) {
  std::uint16_t port = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), port);
  if (error == std::errc() && end == text.data() + text.size() && port >= lowest) return port;
  return fail(Errc::invalid_params, fmt::format("{}: expected a port from {} to 65535", name, lowest));
}

/// The `params` of the channel, from PORT or HOST:PORT.
Result<Value> forward_params(const std::string& text) {
  if (!text.contains(':')) {
    const Result<std::uint16_t> port = read_port("PORT", text, 1);
    if (!port) return fail(port.error());
    return Value{{"port", *port}};
  }
  const Result<HostPort> place = split_host_port(text, 0);
  if (!place) return fail(place.error());
  return Value{{"host", place->host}, {"port", place->port}};
}

/// Returns once the node has connected to the port.
Result<Channel> open_forward(ChannelWatch& watch, const ChannelAccess& access, const ChannelAddress& to,
                             int interrupt) {
  Result<Channel> channel = open_channel(access, to);
  if (!channel) return channel;
  channel->set_interrupt(interrupt);
  const Result<void> connected = watch.during(access, *channel, [&] {
    const Result<Value> message = channel->receive_message();
    return message ? Result<void>() : fail(message.error());
  });
  if (connected) return channel;
  const Error& error = connected.error();
  return fail(error.code(), to.node + ": " + error.message(), error.detail());
}

/// Other processes may share the stream, so its mode is restored.
class NonBlockingStream {
 public:
  explicit NonBlockingStream(int fd) : fd_(fd), flags_(::fcntl(fd, F_GETFL)) {
    (void)::fcntl(fd, F_SETFL, flags_ | O_NONBLOCK);
  }
  NonBlockingStream(const NonBlockingStream&) = delete;
  NonBlockingStream& operator=(const NonBlockingStream&) = delete;
  ~NonBlockingStream() { (void)::fcntl(fd_, F_SETFL, flags_); }

 private:
  const int fd_, flags_;
};

void close_standard_output() {
  const UniqueFd nothing(::open("/dev/null", O_WRONLY | O_CLOEXEC));
  (void)::dup2(nothing.get(), STDOUT_FILENO);
}

/// The bytes are copied on a thread, because the client's loop must run to notice Ctrl-C.
Result<int> forward_standard_streams(CliContext& cli, P2PClient& client, const ChannelAddress& to,
                                     int interrupt) {
  const Result<ChannelAccess> access = client.channel_access(to.node);
  if (!access) return fail(access.error());
  Result<void> done;
  ChannelWatch watch(cli.clock);
  std::jthread copying([&] {
    Result<Channel> channel = open_forward(watch, *access, to, interrupt);
    const NonBlockingStream in(STDIN_FILENO);
    std::optional<NonBlockingStream> out(std::in_place, STDOUT_FILENO);
    const auto end_output = [&out] {
      out.reset();
      close_standard_output();
    };
    const auto forward = [&] {
      return forward_bytes(*channel, {STDIN_FILENO, STDOUT_FILENO, end_output,
                                      !cli.terminal.info().in_is_terminal, interrupt});
    };
    done = channel ? watch.during(*access, *channel, forward) : fail(channel.error());
    client.loop().post([&client] { client.loop().stop(); });
  });
  client.run_loop([interrupt] { (void)::eventfd_write(interrupt, 1); });
  copying.join();
  if (done) return 0;
  return fail(client.cancelled() ? done.error() : find_ended_login(*access).value_or(done.error()));
}

/// The connections of a local port, each with a thread. Destroying it breaks them.
class ForwardedConnections {
 public:
  ForwardedConnections(CliContext& cli, ChannelAddress to, int interrupt)
      : terminal_(cli.terminal), to_(std::move(to)), interrupt_(interrupt), watch_(cli.clock) {}
  ForwardedConnections(const ForwardedConnections&) = delete;
  ForwardedConnections& operator=(const ForwardedConnections&) = delete;
  ~ForwardedConnections() { (void)::eventfd_write(interrupt_, 1); }

  void add(StreamSocket socket, Result<ChannelAccess> access) {
    running_.remove_if([](const Running& each) { return each.is_done.load(); });
    Running& added = running_.emplace_back();
    added.thread =
        std::jthread([this, &added, socket = std::move(socket), access = std::move(access)]() mutable {
          Result<Channel> channel =
              access ? open_forward(watch_, *access, to_, interrupt_) : fail(access.error());
          if (!channel) socket.break_at_close();
          const auto forward = [&] { return forward_socket(*channel, std::move(socket), interrupt_); };
          const Result<void> done =
              channel ? watch_.during(*access, *channel, forward) : fail(channel.error());
          if (!done && done.error().code() != Errc::cancelled) warn(done.error());
          added.is_done = true;
        });
  }

  [[nodiscard]] bool take_failure() { return has_failed_.exchange(false); }

 private:
  struct Running {
    std::atomic<bool> is_done = false;
    std::jthread thread;
  };
  void warn(const Error& error) {
    has_failed_ = true;
    const std::scoped_lock lock(terminal_mutex_);
    terminal_.err("a forwarded connection failed: " + escape_control(error.message()) + '\n');
  }

  Terminal& terminal_;
  std::mutex terminal_mutex_;
  const ChannelAddress to_;
  const int interrupt_;
  std::atomic<bool> has_failed_ = false;
  ChannelWatch watch_;
  std::list<Running> running_;
};

constexpr std::chrono::seconds login_check_interval{1};

/// `is_brief`: it also returns after login_check_interval.
void wait_for_connection(P2PClient& client, int listener, bool is_brief) {
  Loop& loop = client.loop();
  const auto stop = [&loop] { loop.stop(); };
  const FdWatch watch(loop, listener, stop);
  const Executor::TimerId timer =
      is_brief ? loop.post_at(loop.clock().now() + login_check_interval, stop) : 0;
  client.run_loop(stop);
  loop.cancel(timer);
}

/// Runs until Ctrl-C, or until the user may no longer open channels.
Result<int> forward_local_port(const Invocation& args, CliContext& cli, NodeSession& session,
                               const ChannelAddress& to, int interrupt) {
  P2PClient& client = session.client();
  const Result<std::uint16_t> wanted = args.has("local") ? read_port("--local", args.text("local"), 0)
                                                         : to.params["port"].get<std::uint16_t>();
  if (!wanted) return fail(wanted.error());
  if (const Result<ChannelAccess> access = client.channel_access(to.node); !access)
    return fail(access.error());
  Result<LoopbackListener> listener = listen_on_loopback(*wanted);
  if (!listener)
    return fail(
        listener.error().with("hint", "choose another port with --local PORT, or a free one with --local 0"));
  cli.terminal.out(fmt::format("127.0.0.1:{}\n", listener->port));
  cli.terminal.note(fmt::format("forwarding to {} on {}; press Ctrl-C to stop\n",
                                escape_control(args.text("PORT")), to.node));
  ForwardedConnections connections(cli, to, interrupt);
  std::optional<WallTime> checked_end;
  while (true) {
    const std::optional<WallTime> login_end = login_end_of(client.unchecked_channel_access().token);
    wait_for_connection(client, listener->socket.get(), login_end.has_value());
    if (client.cancelled()) return 0;
    const bool is_due =
        login_end && login_end != checked_end && cli.clock.wall() > *login_end + login_check_interval;
    if (is_due) checked_end = login_end;
    if (is_due || connections.take_failure())
      if (auto ended = find_ended_login(client.unchecked_channel_access())) return fail(*std::move(ended));
    UniqueFd accepted = accept_connection(listener->socket.get());
    if (!accepted || ::fcntl(accepted.get(), F_SETFL, O_NONBLOCK) != 0) continue;
    Result<ChannelAccess> access = session.channel_access(to.node, session.timeout());
    if (!access &&
        (access.error().code() == Errc::unauthenticated || access.error().code() == Errc::forbidden))
      return fail(access.error());
    connections.add(std::move(accepted), std::move(access));
  }
}

Result<int> run_forward(const Invocation& args, CliContext& cli, NodeSession& session) {
  if (args.has("stdio") && args.has("local"))
    return fail(Errc::invalid_params, "--stdio and --local cannot be combined: use one of them");
  Result<Value> params = forward_params(args.text("PORT"));
  if (!params) return fail(params.error());
  Result<std::string> node = one_live_node(session.client(), args.text("NODE"));
  if (!node) return fail(node.error());
  const UniqueFd interrupt(::eventfd(0, EFD_CLOEXEC));
  if (!interrupt) return system_failure("forward", "eventfd");
  const ChannelAddress to{.node = *std::move(node), .kind = "forward", .params = *std::move(params)};
  return args.has("stdio") ? forward_standard_streams(cli, session.client(), to, interrupt.get())
                           : forward_local_port(args, cli, session, to, interrupt.get());
}

}  // namespace

Command forward_command() {
  return {
      .name = "forward",
      .purpose = "make a TCP port of a node available on this machine",
      .run = &connected<run_forward, false>,
      .arguments = {{.name = "NODE",
                     .purpose = "the id or host name of the node",
                     .required = true,
                     .value_kind = ValueKind::node},
                    {.name = "PORT",
                     .purpose = "a port on the node's loopback address, or HOST:PORT as the node sees it",
                     .required = true}},
      .options = {{"--local", "PORT", "listen on this port of 127.0.0.1; 0 chooses a free one",
                   "the same number as the forwarded port"},
                  {.names = "--stdio",
                   .purpose =
                       "forward standard input and output instead of a local port, for ssh's ProxyCommand"}},
      .option_sets = message_options | connection_options,
      .examples = {"p2p_admin forward db-1 5432 --local 15432",
                   "ssh -o ProxyCommand='p2p_admin forward %h 22 --stdio' db-1"},
      .description =
          "Prints the local address, and forwards each connection to it until you press Ctrl-C. Every "
          "user of "
          "this machine can connect to that address.\n"
          "A node connects only to its own loopback addresses, unless its setting forward.allow lists "
          "others. Requires the admin role, or a rule that allows it (see `allow`)."};
}

}  // namespace p2p
