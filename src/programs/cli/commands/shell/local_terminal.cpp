#include "cli/commands/shell/local_terminal.hpp"

#include <sys/ioctl.h>

#include "base/log/log_line.hpp"

namespace p2p {

LocalTerminal::LocalTerminal(Terminal& terminal) : terminal_(terminal) {
  if (termios modes{}; ::tcgetattr(STDIN_FILENO, &modes) == 0) saved_ = modes;
  make_raw();
}

LocalTerminal::~LocalTerminal() {
  if (saved_) (void)::tcsetattr(STDIN_FILENO, TCSADRAIN, &*saved_);
}

void LocalTerminal::make_raw() const {
  if (!saved_) return;
  termios modes = *saved_;
  ::cfmakeraw(&modes);
  (void)::tcsetattr(STDIN_FILENO, TCSADRAIN, &modes);
}

TerminalSize LocalTerminal::size() {
  winsize window{};
  if (::ioctl(STDIN_FILENO, TIOCGWINSZ, &window) != 0 || window.ws_col == 0 || window.ws_row == 0) return {};
  return {window.ws_col, window.ws_row};
}

int LocalTerminal::take_signal() const {
  const int number = signals_.take();
  if (number != SIGCONT) return number;
  make_raw();  // the user's own shell has had the terminal while this process was stopped
  return SIGWINCH;
}

void LocalTerminal::say(std::string_view text) const {
  const std::string line = "p2p_admin: " + escape_control(text);
  terminal_.err(is_raw() && terminal_.info().err_is_terminal ? "\r\n" + line + "\r\n" : line + '\n');
}

void LocalTerminal::reset_screen() const {
  // Plain text, a visible cursor, the main screen, no mouse or focus reports, plain pastes, and normal keys.
  constexpr std::string_view reset =
      "\x1b[0m\x1b[?25h\x1b[?1047l\x1b[?1000l\x1b[?1002l\x1b[?1003l\x1b[?1004l\x1b[?1006l\x1b[?2004l\x1b[?"
      "1l\x1b>";
  if (terminal_.info().out_is_terminal) terminal_.out(std::string(reset) + "\r\n");
  // Keys that were meant for the remote shell, or the terminal's replies to it, must not reach the local one.
  if (saved_) (void)::tcflush(STDIN_FILENO, TCIFLUSH);
}

}  // namespace p2p
