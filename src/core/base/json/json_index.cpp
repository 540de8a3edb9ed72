// The first stage of simdjson reads every byte, with the widest vector instructions that the processor has. It finds
// the tokens, and refuses invalid UTF-8, control characters in strings and strings that do not end. Grammar checks the
// rest by walking the tokens: their order, the spelling of numbers and words, the limits. It never looks into a string;
// escapes are checked in a pass of their own, which mostly finds no backslash.
//
// simdjson's own second stage would convert each number and copy each string, and does not tell where in the text a
// value begins and ends.
//
// Nothing compares a position with the end of the text: blanks follow it, and a blank is no token and no digit.
#include "base/json/json_index.hpp"

#include <algorithm>
#include <bit>
#include <charconv>
#include <cstring>
#include <span>

#include <simdjson.h>

#include "base/memory/empty_buffer.hpp"
#include "base/text/byte_block.hpp"

namespace p2p::json {
namespace {

using Token = Index::Token;

constexpr std::size_t min_scanner_capacity = 1024;  // bytes of text
// Numbers without an exponent that fit whatever their digits are.
constexpr std::size_t safe_integer_size = 18, safe_real_size = 300;
constexpr std::ptrdiff_t usual_exponent_size = 3;  // digits

bool ends_scalar(char c) noexcept {
  return c == ',' || c == '}' || c == ']' || c == ' ' || c == '\n' || c == '\r' || c == '\t';
}

bool is_word(const char* at, std::string_view word) noexcept {
  return std::memcmp(at, word.data(), word.size()) == 0 && ends_scalar(at[word.size()]);
}

template <class Number>
bool fits(const char* begin, const char* end) noexcept {
  Number number{};
  return std::from_chars(begin, end, number).ec == std::errc();
}

/// -?(0|[1-9][0-9]*)(\.[0-9]+)?([eE][+-]?[0-9]+)?, within 64 bits or a double.
bool is_number(const char* begin, std::size_t max_size) noexcept {
  const char* digits = begin + (*begin == '-' ? 1 : 0);
  const char* end = skip_digits(digits);
  if (end == digits || (*digits == '0' && end != digits + 1)) return false;
  const bool has_fraction = *end == '.';
  if (has_fraction) {
    digits = end + 1;
    end = skip_digits(digits);
  }
  const bool has_exponent = end != digits && (*end == 'e' || *end == 'E');
  if (has_exponent) {
    digits = end + (end[1] == '+' || end[1] == '-' ? 2 : 1);
    end = skip_digits(digits);
    if (end - digits > usual_exponent_size) return false;
  }
  const auto size = static_cast<std::size_t>(end - begin);
  if (end == digits || size > max_size || !ends_scalar(*end)) return false;
  if (!has_fraction && !has_exponent) return size <= safe_integer_size || fits<std::int64_t>(begin, end);
  return (!has_exponent && size <= safe_real_size) || fits<double>(begin, end);
}

/// The size of the escape that begins at `at`, a surrogate pair as one; 0 when it is invalid.
std::size_t escape_size(const char* at) noexcept {
  switch (at[1]) {
    case '"':
    case '\\':
    case '/':
    case 'b':
    case 'f':
    case 'n':
    case 'r':
    case 't': return 2;
    case 'u': break;
    default: return 0;
  }
  const int unit = read_hex4(at + 2);
  if (unit < 0xD800 || unit > 0xDFFF) return unit < 0 ? 0 : 6;
  const int low = at[6] == '\\' && at[7] == 'u' ? read_hex4(at + 8) : -1;
  return unit < 0xDC00 && low >= 0xDC00 && low <= 0xDFFF ? 12 : 0;
}

/// `at`: the first backslash of the text.
bool has_valid_escapes(const char* at, const char* end) noexcept {
  while (at < end) {
    const std::size_t plain = first_match(load_block(at) == '\\');
    at += plain;
    if (plain == block_size) continue;
    const std::size_t size = escape_size(at);
    if (size == 0) return false;
    at += size;
  }
  return true;
}

/// Each function gets the first token of a value and returns the one after it; null when the value is invalid.
class Grammar {
 public:
  Grammar(const char* text, const Limits& limits, std::vector<Index::Container>& containers)
      : text_(text), max_number_(limits.number), max_values_(limits.values), containers_(containers) {}

  [[gnu::always_inline]] const Token* value(const Token* token, std::size_t levels_left) {
    const char* at = text_ + *token;
    switch (*at) {
      case '"': return token + 1;
      case '{': return container<'}'>(token, levels_left);
      case '[': return container<']'>(token, levels_left);
      case 't': return is_word(at, "true") ? token + 1 : nullptr;
      case 'f': return is_word(at, "false") ? token + 1 : nullptr;
      case 'n': return is_word(at, "null") ? token + 1 : nullptr;
      default: return is_number(at, max_number_) ? token + 1 : nullptr;
    }
  }

 private:
  template <char Close>
  [[gnu::noinline]] const Token* container(const Token* first, std::size_t levels_left) {
    const std::size_t place = containers_.size();
    if (levels_left == 0 || place >= max_values_) return nullptr;
    containers_.emplace_back();
    std::uint32_t size = 0;
    const Token* token = first + 1;
    for (bool has_more = text_[*token] != Close; has_more; ++size) {
      if (Close == '}' && (text_[*token++] != '"' || text_[*token++] != ':')) return nullptr;
      token = value(token, levels_left - 1);
      if (token == nullptr) return nullptr;
      has_more = text_[*token] == ',';
      if (has_more) ++token;
    }
    values_ += size;
    if (text_[*token++] != Close || values_ > max_values_) return nullptr;
    containers_[place] = {.size = size,
                          .tokens = static_cast<std::uint32_t>(token - first),
                          .nested = static_cast<std::uint32_t>(containers_.size() - place - 1)};
    return token;
  }

  const char* const text_;
  const std::size_t max_number_, max_values_;
  std::vector<Index::Container>& containers_;
  std::size_t values_ = 1;  // the outermost one, and those in the containers that have ended
};

/// `tokens`: with the end of the text.
bool has_longer_token(std::span<const Token> tokens, std::size_t size) {
  return std::ranges::adjacent_find(tokens, [size](Token one, Token next) { return next - one > size; }) !=
         tokens.end();
}

}  // namespace

const char* skip_digits(const char* at) noexcept {
  for (;;) {
    const std::size_t digits = first_match(load_block(at) - '0' > 9);
    at += digits;
    if (digits < block_size) return at;
  }
}

int read_hex4(const char* at) noexcept {
  int number = 0;
  for (const char c : std::string_view(at, 4)) {
    const int letter = (c | 0x20) - 'a';
    if (c >= '0' && c <= '9')
      number = number * 16 + (c - '0');
    else if (letter >= 0 && letter < 6)
      number = number * 16 + 10 + letter;
    else
      return -1;
  }
  return number;
}

Index::Index() = default;
Index::~Index() = default;

bool Index::find_tokens(std::string_view text) {
  const std::size_t size = text.size(), padded = size + simdjson::SIMDJSON_PADDING;
  if (scanner_ == nullptr || scanner_->capacity() < size) {
    const std::size_t capacity =
        size > max_kept_buffer ? size : std::bit_ceil(std::max(size, min_scanner_capacity));
    scanner_.reset();
    if (simdjson::get_active_implementation()->create_dom_parser_implementation(capacity, 1, scanner_)) {
      scanner_.reset();
      return false;
    }
  }
  text_.clear();
  text_.resize_and_overwrite(padded, [&](char* bytes, std::size_t) {  // libstdc++ 12 passes the capacity here
    std::memset(std::ranges::copy(text, bytes).out, ' ', simdjson::SIMDJSON_PADDING);
    return padded;
  });
  tokens_ = scanner_->structural_indexes.get();
  return !scanner_->stage1(reinterpret_cast<const std::uint8_t*>(text_.data()), size,
                           simdjson::stage1_mode::regular);
}

bool Index::read(std::string_view text, const Limits& limits) {
  if (limits.values == 0 || !find_tokens(text)) return false;
  const std::size_t count = scanner_->n_structural_indexes;
  if (text.size() > limits.string && has_longer_token({tokens_, count + 1}, limits.string)) return false;
  const std::size_t backslash = text.find('\\');
  has_escapes_ = backslash != text.npos;
  if (has_escapes_ && !has_valid_escapes(text_.data() + backslash, text_.data() + text.size())) return false;
  containers_.clear();
  containers_.reserve(std::min(count / 8, limits.values));  // enough for most documents
  Grammar grammar(text_.data(), limits, containers_);
  return grammar.value(tokens_, std::min(limits.depth, max_parser_depth)) == tokens_ + count;
}

void Index::free_large_buffers() noexcept {
  if (text_.capacity() <= max_kept_buffer && (scanner_ == nullptr || scanner_->capacity() <= max_kept_buffer))
    return;
  scanner_.reset();
  empty_buffer(text_);
  empty_buffer(containers_);
}

}  // namespace p2p::json
