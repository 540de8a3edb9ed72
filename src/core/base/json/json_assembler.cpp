#include "base/json/json_assembler.hpp"

#include <algorithm>
#include <charconv>
#include <memory>
#include <new>

#include <p2p/convert.hpp>
#include <simdjson.h>

#include "base/json/json_repeated_keys.hpp"
#include "base/text/byte_block.hpp"

namespace p2p::json {
namespace {

// Bytes from which a string with escapes is worth keeping as text. One without is the same bytes either way.
constexpr std::size_t min_kept_string = 256;

Value parse_kept(std::string_view text) {
  Result<Value> value = parse(text, no_limits);
  if (!value) throw std::bad_alloc();
  return *std::move(value);
}

/// Without its white space, since events and lines of logs must not have line breaks.
Value keep_as_text(std::string_view text) {
  auto bytes = std::make_shared_for_overwrite<char[]>(text.size() + simdjson::SIMDJSON_PADDING);
  std::size_t size = text.size();
  if (text.front() == '"')
    std::ranges::copy(text, bytes.get());
  else if (simdjson::minify(text.data(), text.size(), bytes.get(), size))
    return parse_kept(text);
  return detail::ValueText::make(std::move(bytes), size, &parse_kept);
}

char* write_utf8(unsigned code, char* out) noexcept {
  const int more = code < 0x80 ? 0 : code < 0x800 ? 1 : code < 0x10000 ? 2 : 3;
  constexpr unsigned marks[] = {0x00, 0xC0, 0xE0, 0xF0};
  *out++ = static_cast<char>(marks[more] | code >> (6 * more));
  for (int i = more - 1; i >= 0; --i) *out++ = static_cast<char>(0x80 | (code >> (6 * i) & 0x3F));
  return out;
}

/// The character that the escape at `at` stands for; moves `at` behind it.
unsigned take_escape(const char*& at) noexcept {
  at += 2;
  switch (at[-1]) {
    case 'b': return '\b';
    case 'f': return '\f';
    case 'n': return '\n';
    case 'r': return '\r';
    case 't': return '\t';
    case 'u': break;
    default: return static_cast<unsigned char>(at[-1]);
  }
  const auto unit = static_cast<unsigned>(read_hex4(std::exchange(at, at + 4)));
  if (unit < 0xD800 || unit > 0xDBFF) return unit;
  const auto low = static_cast<unsigned>(read_hex4(std::exchange(at, at + 6) + 2));
  return 0x10000 + ((unit - 0xD800) << 10) + (low - 0xDC00);
}

/// Copies whole blocks, also beyond the string: the text has blanks after its end, and the result a block to spare.
std::string unescaped(std::string_view quoted) {
  std::string text;
  text.resize_and_overwrite(quoted.size() + block_size, [quoted](char* begin, std::size_t) {
    char* out = begin;
    for (const char *at = quoted.data(), *end = at + quoted.size(); at < end;) {
      std::memcpy(out, at, block_size);
      const std::size_t plain =
          std::min(first_match(load_block(at) == '\\'), static_cast<std::size_t>(end - at));
      at += plain;
      out += plain;
      if (plain < block_size && at < end) out = write_utf8(take_escape(at), out);
    }
    return static_cast<std::size_t>(out - begin);
  });
  return text;
}

Value number_at(const char* begin, const char* next_token) {
  const bool is_negative = *begin == '-';
  const char* at = begin + (is_negative ? 1 : 0);
  std::uint64_t magnitude = 0;
  for (; *at >= '0' && *at <= '9'; ++at) magnitude = magnitude * 10 + static_cast<unsigned>(*at - '0');
  if (*at != '.' && *at != 'e' && *at != 'E')
    return static_cast<std::int64_t>(is_negative ? 0 - magnitude : magnitude);
  double number = 0;
  std::from_chars(begin, next_token, number);
  return number;
}

/// One of 64 bits. Equal keys have the same, so most objects need no search for repeated keys.
std::uint64_t bit_of(std::string_view key) noexcept {
  if (key.empty()) return 1;
  const std::size_t mixed =
      key.size() * 11 + static_cast<unsigned char>(key.front()) * 5U + static_cast<unsigned char>(key.back());
  return std::uint64_t{1} << (mixed % 64);
}

}  // namespace

Value Assembler::value(std::size_t levels) {
  const char* at = text_ + *token_;
  switch (*at) {
    case '"': return string(levels);
    case '{': return levels == 0 && container_->size > 0 ? container_as_text() : object(levels);
    case '[': return levels == 0 && container_->size > 0 ? container_as_text() : array(levels);
    default: break;
  }
  ++token_;
  if (*at == 'n') return {};
  if (*at == 't' || *at == 'f') return *at == 't';
  return number_at(at, text_ + *token_);
}

/// Returns its size. Each item is then followed by one token to skip, a comma or the closing bracket.
std::uint32_t Assembler::open_container() noexcept {
  const std::uint32_t size = container_++->size;
  token_ += size == 0 ? 2 : 1;
  return size;
}

Value Assembler::array(std::size_t levels) {
  const std::uint32_t size = open_container();
  Value array;
  Array& items = array.make_array();
  items.reserve(size);
  for (std::uint32_t i = 0; i < size; ++i, ++token_) items.push_back(value(levels - 1));
  return array;
}

Value Assembler::object(std::size_t levels) {
  const std::uint32_t size = open_container();
  Value object;
  Object& members = object.make_object();
  members.reserve(size);
  std::string unescaped_key;
  std::uint64_t seen = 0, seen_twice = 0;
  for (std::uint32_t i = 0; i < size; ++i, ++token_) {
    const std::string_view key = take_key(unescaped_key);
    seen_twice |= seen & bit_of(key);
    seen |= bit_of(key);
    members.emplace_back(detail::KeyInPlace{key}, value(levels - 1));
  }
  if (seen_twice != 0) drop_repeated_keys(members);
  return object;
}

void Assembler::pass_members_to(Members& members) {
  std::string unescaped_key;
  for (std::uint32_t left = open_container(); left > 0; --left, ++token_) {
    const std::string_view key = take_key(unescaped_key);
    members.member(key, value(members.levels_of(key)));
  }
}

/// What is between the quotes of the next string.
std::string_view Assembler::take_quoted() noexcept {
  const char* begin = text_ + *token_ + 1;
  const char* end = text_ + *++token_ - 1;
  while (*end != '"') --end;
  return {begin, end};
}

/// With its colon. A view of the text, or of `unescaped_key`.
std::string_view Assembler::take_key(std::string& unescaped_key) {
  const std::string_view quoted = take_quoted();
  ++token_;
  if (!is_escaped(quoted)) return quoted;
  unescaped_key = unescaped(quoted);
  return unescaped_key;
}

Value Assembler::string(std::size_t levels) {
  const std::string_view quoted = take_quoted();
  if (!is_escaped(quoted)) return quoted;
  if (levels > 0 || quoted.size() < min_kept_string) return unescaped(quoted);
  return keep_as_text({quoted.data() - 1, quoted.size() + 2});
}

Value Assembler::container_as_text() {
  const char* begin = text_ + *token_;
  token_ += container_->tokens;
  container_ += 1 + container_->nested;
  return keep_as_text({begin, text_ + token_[-1] + 1});
}

}  // namespace p2p::json
