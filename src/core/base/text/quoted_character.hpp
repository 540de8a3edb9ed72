// QuotedCharacter: all that the beginning of a text can stand for, if Python, JSON, a URL or a shell has quoted it.
//
// The kind of quoting is unknown, so there may be several readings: `\xe9` is a backslash, one byte, or U+00E9. Backslashes may
// be doubled, because errors are often quoted twice. Like secret_mask.hpp, it has no source file.
#pragma once

#include <charconv>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace p2p {

class QuotedCharacter {
 public:
  /// Every escape begins with one of these.
  static constexpr std::string_view marks = "\\%+'";

  struct Reading {
    std::size_t size;  ///< in the text
    std::string bytes;
  };

  explicit QuotedCharacter(std::string_view text) : text_(text) {
    const char first = at(0);
    if (is_cut_) return;
    add_byte(1, first);
    if (first == '+') add_byte(1, ' ');
    if (first == '\'') read_shell_quotes(0);
    if (first == '%')
      if (const auto byte = number(1, 2)) add_byte(3, static_cast<char>(*byte));
    for (std::size_t count = 1; count <= max_backslashes && at(count - 1) == '\\'; ++count)
      read_escape(count);
  }

  [[nodiscard]] const std::vector<Reading>& readings() const noexcept { return readings_; }
  /// Whether more text could add a reading.
  [[nodiscard]] bool is_cut() const noexcept { return is_cut_; }

 private:
  /// Enough for two layers of quoting.
  static constexpr std::size_t max_backslashes = 3, max_shell_quotes = 10;

  char at(std::size_t index) {
    if (index < text_.size()) return text_[index];
    is_cut_ = true;
    return '\0';
  }

  std::optional<std::uint32_t> number(std::size_t from, std::size_t digits, std::uint8_t base = 16) {
    std::uint32_t value = 0;
    for (std::size_t i = 0; i < digits; ++i) {
      const char written = at(from + i);
      std::uint32_t digit = 0;
      if (std::from_chars(&written, &written + 1, digit, base).ec != std::errc()) return std::nullopt;
      value = value * base + digit;
    }
    return value;
  }

  void add_byte(std::size_t size, char byte) { readings_.push_back({size, std::string(1, byte)}); }

  void add_utf8(std::size_t size, std::uint32_t code) {
    if (code < 0x80) return add_byte(size, static_cast<char>(code));
    unsigned following = code < 0x800 ? 1 : 2;
    if (code > 0xFFFF) following = 3;
    std::string bytes(1, static_cast<char>(0xFF80U >> following | code >> 6 * following));
    while (following-- > 0) bytes += static_cast<char>(0x80 | (code >> 6 * following & 0x3F));
    readings_.push_back({size, std::move(bytes)});
  }

  /// Within single quotes, a shell writes a single quote as '\'' or '"'"'.
  void read_shell_quotes(std::size_t from) {
    constexpr std::string_view quotes = "'\"\\";
    for (std::size_t end = from + 1; end < from + max_shell_quotes && quotes.contains(at(end)); ++end)
      if (at(end) == '\'') add_byte(end + 1, '\'');
  }

  /// What follows `from` backslashes.
  void read_escape(std::size_t from) {
    constexpr std::string_view letters = "abeEfnrtv", controls = "\a\b\x1b\x1b\f\n\r\t\v";
    const char kind = at(from);
    if (from == text_.size()) return;
    if (letters.contains(kind)) return add_byte(from + 1, controls[letters.find(kind)]);
    if (const auto byte = number(from, 3, 8)) return add_byte(from + 3, static_cast<char>(*byte));
    if (kind == 'u') return read_utf16(from);
    if (kind == 'U') {
      if (const auto code = number(from + 1, 8)) add_utf8(from + 9, *code);
    } else if (kind == 'x') {
      if (const auto code = number(from + 1, 2)) {
        add_byte(from + 3, static_cast<char>(*code));
        add_utf8(from + 3, *code);
      }
    } else {
      add_byte(from + 1, kind);
      if (kind == '\'') read_shell_quotes(from);
    }
  }

  /// The second half of a surrogate pair has as many backslashes as the first.
  void read_utf16(std::size_t from) {
    const std::size_t size = from + 5;
    const auto high = number(from + 1, 4);
    if (!high) return;
    if ((*high & 0xFC00) != 0xD800) return add_utf8(size, *high);
    for (std::size_t i = 0; i <= from; ++i)
      if (at(size + i) != text_[i]) return;
    if (const auto low = number(size + from + 1, 4))
      add_utf8(2 * size, 0x10000 + ((*high & 0x3FF) << 10 | (*low & 0x3FF)));
  }

  std::string_view text_;
  std::vector<Reading> readings_;
  bool is_cut_ = false;
};

}  // namespace p2p
