// ShellClient: connects this process's standard streams to a shell on a node, and reconnects when the connection is lost.
//
// Threads: one; `run` blocks.
#pragma once

#include "cli/cli_context.hpp"
#include "cli/commands/shell/escape_keys.hpp"
#include "cli/commands/shell/local_terminal.hpp"
#include "cli/commands/shell/reconnection.hpp"
#include "shell/shell_stream.hpp"

namespace p2p {

class ShellClient {
 public:
  /// The exit status when the shell has started, but its own status is not known.
  static constexpr int exit_without_status = 255;

  /// `term`: the value of TERM for the shell, which is used if stdin is a terminal.
  ShellClient(CliContext& cli, NodeSession& session, ChannelAddress to, std::string term)
      : cli_(cli), session_(session), to_(std::move(to)), term_(std::move(term)), terminal_(cli.terminal) {}

  /// Returns the exit status for this program. An error when the shell did not start.
  [[nodiscard]] Result<int> run(Channel channel);

 private:
  // Each step returns the error that ends the session.
  [[nodiscard]] Result<void> step();
  void greet(Channel channel);
  [[nodiscard]] Result<void> take_welcome(const Value& welcome);
  [[nodiscard]] Result<void> receive();
  [[nodiscard]] Result<void> take(const ChannelFrame& frame);
  [[nodiscard]] Result<void> lose_connection(const Error& why);
  [[nodiscard]] Result<void> finish_reconnection();
  [[nodiscard]] Result<void> check_silence();
  [[nodiscard]] Result<void> read_keys();
  [[nodiscard]] Result<void> write_output();
  [[nodiscard]] Result<void> take_signals();
  [[nodiscard]] Result<void> send();
  /// Whether the shell has confirmed its end.
  bool close_shell();
  void explain_end(const Error& why);

  CliContext& cli_;
  NodeSession& session_;
  ChannelAddress to_;
  const std::string term_;
  const LocalTerminal terminal_;
  ShellStream stream_;
  EscapeKeys escape_;
  std::optional<Channel> channel_;
  std::optional<Reconnection> reconnection_;  // while there is no channel
  bool is_welcomed_ = false;                  // on this channel
  std::string id_;                            // empty until the shell has started
  Value attachment_;
  std::optional<int> status_;
  Instant heard_at_{}, greeted_at_{};
  std::string keys_ = std::string(std::size_t{64} << 10, '\0');
};

}  // namespace p2p
