#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <cstring>
#include <utility>

#include "base/json/json.hpp"
#include "base/text/byte_block.hpp"
#include "base/text/utf8.hpp"

namespace p2p::json {
namespace {

// How a byte of a string is written: 0 as it is, 'u' as \u00XX, '8' as part of a longer character, else as a
// backslash and this character.
constexpr auto escape_of = [] {
  std::array<char, 256> table{};
  for (std::size_t i = 0; i < 0x20; ++i) table[i] = 'u';
  for (std::size_t i = 0x80; i < 0x100; ++i) table[i] = '8';
  table['"'] = '"';
  table['\\'] = '\\';
  table['\b'] = 'b';
  table['\f'] = 'f';
  table['\n'] = 'n';
  table['\r'] = 'r';
  table['\t'] = 't';
  return table;
}();

/// Writes into a buffer of its own, which is appended to `out` when it is full: to append each token would cost more
/// than to make it. The position in the buffer is an argument and a result, so that it stays in a register.
class Writer {
 public:
  enum class KeptText { copy, read };

  explicit Writer(std::string& out, KeptText kept = KeptText::copy) : out_(out), kept_(kept) {}

  [[nodiscard]] char* begin() noexcept { return buffer_; }
  char* flush(char* at) {
    out_.append(buffer_, static_cast<std::size_t>(at - buffer_));
    return buffer_;
  }

  [[nodiscard]] char* value(const Value& value, char* at) {
    at = make_room(at);
    if (const std::string_view text = kept_text(value); !text.empty() && kept_ == KeptText::copy)
      return verbatim(text, at);
    switch (value.kind()) {
      case Value::Kind::null: return word("null", at);
      case Value::Kind::boolean: return value.as_bool() ? word("true", at) : word("false", at);
      case Value::Kind::integer: return std::to_chars(at, at + max_number, value.as_int()).ptr;
      case Value::Kind::real: return real(value.as_double(), at);
      case Value::Kind::string: return string(value.as_string(), at);
      case Value::Kind::array: return array(value.as_array(), at);
      case Value::Kind::object: return object(value.as_object(), at);
    }
    return at;
  }

  [[nodiscard]] char* string(std::string_view text, char* at) {
    if (text.size() >= block_size) return long_string(text, at);
    char* const begin = at;
    char escapes = 0;
    *at++ = '"';
    for (const char c : text) {
      escapes |= escape_of[static_cast<unsigned char>(c)];
      *at++ = c;
    }
    *at++ = '"';
    return escapes == 0 ? at : long_string(text, begin);
  }

 private:
  static constexpr std::size_t capacity = 2048, max_number = 32;
  static constexpr std::size_t room = 64;  // for a short token and the punctuation around it
  // What mostly follows a large text, such as the end of an envelope: it must not make `out` grow again.
  static constexpr std::size_t usual_rest = 1024;

  [[nodiscard]] char* make_room(char* at) { return at > buffer_ + capacity - room ? flush(at) : at; }

  static char* word(std::string_view text, char* at) noexcept { return std::ranges::copy(text, at).out; }

  void expect(std::size_t size) {
    if (size > capacity) out_.reserve(out_.size() + capacity + size + usual_rest);
  }

  char* verbatim(std::string_view text, char* at) {
    expect(text.size());
    flush(at);
    out_ += text;
    return buffer_;
  }

  /// The shortest digits that parse to the same double, always with a point or an exponent, so that they are not
  /// parsed as an integer.
  static char* real(double number, char* at) noexcept {
    if (!std::isfinite(number)) return word("null", at);  // a service built with -ffast-math can make one
    char* end = std::to_chars(at, at + max_number, number).ptr;
    return std::none_of(at, end, [](char c) { return c == '.' || c == 'e'; }) ? word(".0", end) : end;
  }

  /// Each item is followed by a comma, and the last comma becomes the bracket.
  char* array(const Array& items, char* at) {
    if (items.empty()) return word("[]", at);
    *at++ = '[';
    for (const Value& item : items) {
      at = make_room(value(item, at));
      *at++ = ',';
    }
    at[-1] = ']';
    return at;
  }

  char* object(const Object& members, char* at) {
    if (members.empty()) return word("{}", at);
    *at++ = '{';
    for (const Member& member : members) {
      at = string(member.first, at);
      *at++ = ':';
      at = make_room(value(member.second, at));
      *at++ = ',';
    }
    at[-1] = '}';
    return at;
  }

  /// Copies a block at a time, and goes back to the first byte in it that needs more. At the first one above ASCII the
  /// rest is validated in one go; if it is UTF-8, such bytes are copied like all others.
  [[gnu::noinline]] char* long_string(std::string_view text, char* at) {
    expect(text.size());
    *at++ = '"';
    unsigned char highest_plain = 0x7F;
    bool is_validated = false;
    while (!text.empty()) {
      at = make_room(at);
      const std::size_t plain = copy_plain(text, highest_plain, at);
      text.remove_prefix(plain);
      at += plain;
      if (plain == block_size || text.empty()) continue;
      if (escape_of[static_cast<unsigned char>(text[0])] == '8' && !std::exchange(is_validated, true) &&
          is_utf8(text))
        highest_plain = 0xFF;
      else
        at = escaped(text, at);
    }
    *at++ = '"';
    return at;
  }

  /// Returns how many bytes of the first block need no escape.
  static std::size_t copy_plain(std::string_view text, unsigned char highest_plain, char* at) noexcept {
    if (text.size() < block_size) {
      std::size_t size = 0;
      for (; size < text.size(); ++size) {
        const auto byte = static_cast<unsigned char>(at[size] = text[size]);
        if (byte < 0x80 ? escape_of[byte] != 0 : byte > highest_plain) break;
      }
      return size;
    }
    const ByteBlock block = load_block(text.data());
    std::memcpy(at, &block, block_size);
    return first_match((block < 0x20) | (block == '"') | (block == '\\') | (block > highest_plain));
  }

  /// Writes the first byte or character of `text`, and removes it.
  static char* escaped(std::string_view& text, char* at) noexcept {
    const auto byte = static_cast<unsigned char>(text[0]);
    const char escape = escape_of[byte];
    if (escape == '8') {
      const std::size_t length = utf8_length(text);
      at = word(length == 0 ? replacement_character : text.substr(0, length), at);
      text.remove_prefix(std::max<std::size_t>(length, 1));
      return at;
    }
    text.remove_prefix(1);
    *at++ = '\\';
    *at++ = escape;
    if (escape != 'u') return at;
    constexpr std::string_view digits = "0123456789abcdef";
    const char number[] = {'0', '0', digits[byte >> 4], digits[byte & 15]};
    return word({number, sizeof number}, at);
  }

  std::string& out_;
  const KeptText kept_;
  char buffer_[capacity];
};

class IndentedWriter {
 public:
  IndentedWriter(std::size_t indent, std::string& out) : indent_(indent), out_(out) {}

  void write(const Value& value) {
    if (value.size() == 0) return write_normalised(value, out_);
    const bool is_object = value.is_object();
    out_ += is_object ? '{' : '[';
    ++level_;
    for (std::size_t i = 0; i < value.size(); ++i) {
      if (i > 0) out_ += ',';
      begin_line();
      if (is_object) write_name(value.as_object()[i].first);
      write(is_object ? value.as_object()[i].second : value.as_array()[i]);
    }
    --level_;
    begin_line();
    out_ += is_object ? '}' : ']';
  }

 private:
  void begin_line() { out_.append("\n").append(level_ * indent_, ' '); }
  void write_name(std::string_view name) {
    write_string(name, out_);
    out_ += ": ";
  }

  std::size_t indent_, level_ = 0;
  std::string& out_;
};

}  // namespace

void write_indented(const Value& value, std::size_t indent, std::string& out) {
  IndentedWriter(indent, out).write(value);
}

void write_string(std::string_view text, std::string& out) {
  Writer writer(out);
  writer.flush(writer.string(text, writer.begin()));
}

void write(const Value& value, std::string& out) {
  Writer writer(out);
  writer.flush(writer.value(value, writer.begin()));
}

void write_normalised(const Value& value, std::string& out) {
  Writer writer(out, Writer::KeptText::read);
  writer.flush(writer.value(value, writer.begin()));
}

std::string dump(const Value& value) {
  std::string out;
  write(value, out);
  return out;
}

}  // namespace p2p::json
