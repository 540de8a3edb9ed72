// ShellProcess: a login shell in a session of its own, on a pseudo-terminal or on pipes.
//
// Threads:  the process must have only one, because it forks.
// Lifetime: the shell is never reaped, so that its pid, which names the session, cannot be reused while the task runs.
#pragma once

#include <optional>
#include <string>

#include "base/files/unique_fd.hpp"
#include "channel/login_user.hpp"
#include "shell/recorder.hpp"

namespace p2p {

class ShellProcess {
 public:
  /// `term`: the value of TERM. If it is empty, the shell gets pipes, with one for both stdout and stderr.
  /// Without `is_login`, it starts in this process's folder.
  [[nodiscard]] static Result<ShellProcess> start(const LoginUser& user, const std::string& term,
                                                  TerminalSize size, bool is_login = true);

  /// Not blocking; -1 once it is closed.
  [[nodiscard]] int input() const { return input_.get(); }
  [[nodiscard]] int output() const { return output_.get(); }
  [[nodiscard]] bool has_terminal() const { return terminal_.get() >= 0; }
  /// Without a terminal, the shell then reads the end of its input.
  void close_input();
  void close_output() { output_.reset(); }
  void resize(TerminalSize size) const;
  /// None while it runs; 128 plus the number of the signal that has killed it.
  [[nodiscard]] std::optional<int> exit_status() const;

  /// As when a terminal is closed. Jobs that ignore SIGHUP continue.
  void hang_up();
  void kill_shell() const;
  /// Kills every process of the session that this account may signal.
  void kill_session() const;

 private:
  [[nodiscard]] Result<void> open_terminal(TerminalSize size);

  pid_t pid_ = 0;
  UniqueFd input_, output_;
  UniqueFd terminal_;  // the shell's side; kept open, because the other side would else report a hang-up
};

}  // namespace p2p
