// ChunkExtensions: checks the extensions after a chunk's size, byte by byte (RFC 9112, section 7.1.1):
//
//   *( BWS ";" BWS name [ BWS "=" BWS ( token / quoted-string ) ] )        BWS: any number of blanks and tabs
//
// What they say is ignored. But a text that two parsers read differently could hide a request in a body.
#pragma once

namespace p2p {

class ChunkExtensions {
 public:
  /// Starts with the first byte after the size, which is a blank or `;`.
  void begin() noexcept { position_ = Position::before_semicolon; }
  /// False when `c` cannot stand here.
  [[nodiscard]] bool take(char c) noexcept;
  /// Whether the line may end here.
  [[nodiscard]] bool may_end() const noexcept {
    return position_ == Position::name || position_ == Position::token || position_ == Position::after_quotes;
  }

 private:
  enum class Position {
    before_semicolon,
    before_name,
    name,
    after_name,
    before_value,
    token,
    quotes,
    escape,
    after_quotes
  };
  [[nodiscard]] bool move_to(Position next) noexcept {
    position_ = next;
    return true;
  }

  Position position_ = Position::before_semicolon;
};

}  // namespace p2p
