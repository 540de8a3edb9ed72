// ProgramCheck: asks whether a program works, by a connection, an HTTP request or a command.
//
// Lifetime: until the loop has stopped.
#pragma once

#include <functional>

#include "base/secrets/secret_mask.hpp"
#include "net/http_client/http_fetch.hpp"
#include "net/processes/child_process.hpp"
#include "runner/program_command.hpp"

namespace p2p {

/// Where the program will be checked. conflict if another process listens there.
[[nodiscard]] Result<Endpoint> free_program_address(const ProgramOrder& order);
/// The path to which these response headers redirect; empty unless it is on `server`.
[[nodiscard]] std::string redirected_path(std::string_view headers, const Endpoint& server,
                                          std::string_view requested = "/");

class ProgramCheck {
 public:
  /// The error is node_unreachable if no connection was made.
  using Done = std::function<void(const Result<void>&)>;

  ProgramCheck(Loop& loop, const ProgramOrder& order, const ProgramCommand& command, const Endpoint& address);

  /// Without a port and a command, every check passes.
  [[nodiscard]] bool is_empty() const { return address_.port == 0 && command_.argv.empty(); }
  /// Shares a check that is already running.
  void run(Done done);
  /// No callback follows.
  void cancel();
  /// Of the running command, which this object reaps; otherwise 0.
  [[nodiscard]] pid_t pid() const { return child_ ? child_->pid() : 0; }
  /// "; it listens on ...", if the program listens only where it is not expected, or only with UDP.
  [[nodiscard]] std::string address_hint() const;
  /// Hides all the program's variables, for texts that the node does not mask.
  [[nodiscard]] std::string masked(std::string_view text, bool is_whole = true) const;

 private:
  void run_command();
  void get(const std::string& path, int redirects_left, Instant deadline);
  void finish(const Result<void>& result);

  Loop& loop_;
  const Endpoint address_;
  const std::string path_;
  const std::chrono::milliseconds timeout_;
  ChildSpec command_;
  SecretMask mask_;
  std::unique_ptr<ChildProcess> child_;
  std::vector<Done> waiting_;
  bool wants_https_ = false;
};

}  // namespace p2p
