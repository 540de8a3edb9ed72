// RunningShell: the loop of a shell's task. It copies between the shell and its client, records the output, and lets a
// client that has lost its connection attach again. The node has checked who may connect.
//
// Threads: one; `run` blocks until the shell has ended.
#pragma once

#include <deque>

#include "base/secrets/secret_mask.hpp"
#include "channel/blocked_signals.hpp"
#include "channel/channel.hpp"
#include "channel/leftovers.hpp"
#include "channel/service_environment.hpp"
#include "shell/shell_process.hpp"
#include "shell/shell_stream.hpp"

namespace p2p {

/// The members `columns` and `rows` of a message, if both are valid.
[[nodiscard]] std::optional<TerminalSize> read_terminal_size(const Value& message);

class RunningShell {
 public:
  struct Parts {
    std::string id;
    ShellProcess& process;
    Recorder& recorder;
    UniqueFd listener;
    const BlockedSignals& signals;  ///< SIGCHLD, and those that end the task
    const Clock& clock;
    const ServiceEnvironment* service = nullptr;  ///< if it runs in one; its secrets are masked
    const Leftovers* leftovers = nullptr;         ///< likewise
  };
  explicit RunningShell(Parts parts);

  /// `first`: the client that has opened the shell, after its first message.
  void run(Channel first, const std::string& warning = {});

 private:
  enum class End { none, closed, abandoned, revoked, login_expired, terminated };

  void wait_and_read();
  void take_signals();
  void report_status();
  void greet_newcomers();
  [[nodiscard]] Result<void> attach(Channel& channel, const Value& hello);
  void welcome(Channel channel);
  void receive();
  void obey(const Value& message);
  void write_input();
  [[nodiscard]] bool wants_output() const;
  std::size_t read_output();
  void pass_on(std::string_view output, bool is_end);
  [[nodiscard]] bool holds_echo() const;
  void send();
  [[nodiscard]] std::string end_reason() const;
  void end();

  Parts parts_;
  ShellStream stream_;
  SecretMask mask_;
  SecretMask::Stream shown_, recorded_;
  std::optional<Channel> client_;
  std::deque<Channel> newcomers_;  // connections whose first message has not arrived
  std::uint64_t attachment_ = 1;   // counts the clients, not their connections
  Instant heard_at_;
  std::optional<int> status_;
  std::string limit_reason_;         // why the service's limits have killed the shell
  std::vector<std::string> losses_;  // warnings about what ends with the shell
  std::string told_problem_;         // of the recorder, on this connection
  End end_ = End::none;
  std::string buffer_ = std::string(std::size_t{64} << 10, '\0');
};

}  // namespace p2p
