#include "net/impl/chunk_extensions.hpp"

#include "net/impl/head_grammar.hpp"

namespace p2p {
namespace {

bool is_blank(char c) noexcept { return c == ' ' || c == '\t'; }
/// What may stand between quotes, or after a backslash there.
bool is_quotable(char c) noexcept { return c == '\t' || (static_cast<unsigned char>(c) >= ' ' && c != 0x7f); }

}  // namespace

bool ChunkExtensions::take(char c) noexcept {
  switch (position_) {
    case Position::before_semicolon: return is_blank(c) || (c == ';' && move_to(Position::before_name));
    case Position::before_name: return is_blank(c) || (is_token_character(c) && move_to(Position::name));
    case Position::name:
      if (is_token_character(c)) return true;
      return (is_blank(c) && move_to(Position::after_name)) || (c == ';' && move_to(Position::before_name)) ||
             (c == '=' && move_to(Position::before_value));
    case Position::after_name:
      return is_blank(c) || (c == ';' && move_to(Position::before_name)) ||
             (c == '=' && move_to(Position::before_value));
    case Position::before_value:
      return is_blank(c) || (c == '"' && move_to(Position::quotes)) ||
             (is_token_character(c) && move_to(Position::token));
    case Position::token:
      if (is_token_character(c)) return true;
      [[fallthrough]];
    case Position::after_quotes:
      return (is_blank(c) && move_to(Position::before_semicolon)) ||
             (c == ';' && move_to(Position::before_name));
    case Position::quotes:
      if (c == '"') return move_to(Position::after_quotes);
      if (c == '\\') return move_to(Position::escape);
      return is_quotable(c);
    case Position::escape: return is_quotable(c) && move_to(Position::quotes);
  }
  return false;
}

}  // namespace p2p
