#include "cli/commands/vars/var_input.hpp"

#include <poll.h>
#include <termios.h>
#include <unistd.h>

#include "base/files/file_io.hpp"
#include "base/interrupted.hpp"
#include "base/text/text_encoding.hpp"
#include "cli/connection/secret_file.hpp"

namespace p2p {
namespace {

constexpr std::size_t max_var_input = std::size_t{256} * 1024;  // the node checks the limit of a value

/// It also consumes the rest of a pasted text, which the shell would otherwise show and run.
Result<std::string> read_typed_value(const termios& keys) {
  constexpr int paste_pause_ms = 100;
  std::string line;
  bool has_ended = false, is_plain = true;
  for (pollfd input{STDIN_FILENO, POLLIN, 0}; !has_ended || ::poll(&input, 1, paste_pause_ms) > 0;) {
    cc_t key = 0;
    if (::read(STDIN_FILENO, &key, 1) != 1 || key == keys.c_cc[VINTR]) return fail(interrupted_error());
    if (key == '\n' || key == '\r' || key == keys.c_cc[VEOF]) {
      has_ended = true;
    } else if (key == keys.c_cc[VKILL]) {
      line.clear();
    } else if (key == '\b' || key == '\x7F') {
      while (!line.empty() && (static_cast<unsigned char>(line.back()) & 0xC0U) == 0x80) line.pop_back();
      if (!line.empty()) line.pop_back();
    } else if (has_ended || (key < ' ' && key != '\t') || line.size() == max_var_input) {
      is_plain = false;
    } else {
      line += static_cast<char>(key);
    }
  }
  if (is_plain) return line;
  return fail(Errc::invalid_params,
              "the prompt takes one line without cursor keys; type it again, or add < FILE to the command");
}

/// The terminal's own line editing would silently cut the value at 4095 bytes.
Result<std::string> prompt_for_value(Terminal& terminal, const std::string& name) {
  termios usual{};
  if (::tcgetattr(STDIN_FILENO, &usual) != 0) return system_failure("the terminal", "tcgetattr");
  termios hidden = usual;
  hidden.c_lflag &= ~static_cast<tcflag_t>(ECHO | ICANON | ISIG);
  hidden.c_cc[VMIN] = 1;
  if (::tcsetattr(STDIN_FILENO, TCSANOW, &hidden) != 0) return system_failure("the terminal", "tcsetattr");
  terminal.err("Value of " + name + " (not shown): ");
  Result<std::string> value = read_typed_value(usual);
  (void)::tcsetattr(STDIN_FILENO, TCSAFLUSH, &usual);
  terminal.err("\n");
  return value;
}

}  // namespace

Result<std::string> read_var_input(Terminal& terminal, const std::string& name) {
  const Result<std::string> bytes = terminal.info().in_is_terminal ? prompt_for_value(terminal, name)
                                                                   : read_file_or_stdin("-", max_var_input);
  if (!bytes) return bytes;
  std::string value(is_utf16(*bytes) ? decode_text(*bytes).value_or(*bytes)
                                     : without_byte_order_mark(*bytes));
  if (value.ends_with('\n') && value.find('\n') == value.size() - 1)
    value.resize(value.size() - (value.ends_with("\r\n") ? 2 : 1));
  if (value.find_first_not_of("\r\n") != value.npos) return value;
  return fail(Errc::invalid_params, name + ": the input is empty; nothing was changed");
}

}  // namespace p2p
