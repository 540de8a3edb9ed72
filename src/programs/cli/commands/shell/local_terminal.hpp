// LocalTerminal: the user's terminal while it shows a shell or a recording. It is in raw mode, so that every key reaches
// the shell, until this is destroyed. Signals that would end the program arrive through `signals` instead, so that the
// terminal is always restored. Without a terminal on stdin, only the signals are handled.
//
// Threads: one. Create it before any other thread.
#pragma once

#include <optional>
#include <string_view>

#include <termios.h>

#include "channel/blocked_signals.hpp"
#include "cli/output/terminal.hpp"
#include "shell/recorder.hpp"

namespace p2p {

class LocalTerminal {
 public:
  explicit LocalTerminal(Terminal& terminal);
  LocalTerminal(const LocalTerminal&) = delete;
  LocalTerminal& operator=(const LocalTerminal&) = delete;
  ~LocalTerminal();

  [[nodiscard]] bool is_raw() const { return saved_.has_value(); }
  [[nodiscard]] static TerminalSize size();
  [[nodiscard]] int signals() const { return signals_.fd(); }
  /// The next signal, or 0. SIGWINCH means that the size may have changed; all others ask the program to end.
  [[nodiscard]] int take_signal() const;
  /// Writes a line of our own to stderr, between the shell's output. Control characters are escaped.
  void say(std::string_view text) const;
  /// Undoes what a full-screen program has switched on, and discards unread input. For output that was cut off.
  void reset_screen() const;

 private:
  void make_raw() const;

  Terminal& terminal_;
  const BlockedSignals signals_{SIGWINCH, SIGCONT, SIGINT, SIGTERM, SIGHUP, SIGQUIT};
  std::optional<termios> saved_;
};

}  // namespace p2p
