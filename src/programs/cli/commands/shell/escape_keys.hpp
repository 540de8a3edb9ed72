// EscapeKeys: finds ssh's escape in what the user types. At the beginning of a line, `~.` leaves and `~~` is one tilde.
// No I/O.
#pragma once

#include <string>
#include <string_view>

namespace p2p {

class EscapeKeys {
 public:
  /// The keys for the shell. A tilde is held back until the next key.
  [[nodiscard]] std::string filter(std::string_view typed) {
    std::string keys;
    for (const char key : typed) {
      if (state_ == State::left) break;
      if (state_ == State::line_start && key == '~') {
        state_ = State::after_tilde;
      } else if (state_ == State::after_tilde && key == '.') {
        state_ = State::left;
      } else {
        if (state_ == State::after_tilde && key != '~') keys += '~';
        keys += key;
        state_ = key == '\r' || key == '\n' ? State::line_start : State::in_line;
      }
    }
    return keys;
  }
  [[nodiscard]] bool has_left() const { return state_ == State::left; }

 private:
  enum class State { line_start, in_line, after_tilde, left };
  State state_ = State::line_start;
};

}  // namespace p2p
