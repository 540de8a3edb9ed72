#include "net/impl/head_grammar.hpp"

#include <algorithm>
#include <array>
#include <cstring>

#include "base/text/byte_block.hpp"
#include "base/text/trimmed.hpp"

namespace p2p {
namespace {

constexpr HttpRefusal invalid_head(std::string_view detail) { return {Errc::invalid_request, detail}; }

constexpr auto token_characters = [] {
  std::array<bool, 256> table{};
  for (const char c :
       std::string_view("!#$%&'*+-.^_`|~0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ")) {
    table[static_cast<unsigned char>(c)] = true;
  }
  return table;
}();

/// The number of bytes before the first one that `ends` matches. It must match NUL, which stands for the end of `text`.
template <class Ends>
std::size_t size_until(std::string_view text, Ends ends) {
  std::size_t size = 0;
  for (; text.size() - size >= block_size; size += block_size)
    if (const std::size_t more = first_match(ends(load_block(text.data() + size))); more < block_size)
      return size + more;
  char last[block_size] = {};
  std::ranges::copy(text.substr(size), last);
  return size + first_match(ends(load_block(last)));
}

/// The length of the token at the beginning of `text`. Most have only letters and hyphens.
std::size_t token_size(std::string_view text) {
  std::size_t size =
      size_until(text, [](ByteBlock block) { return ((block | 0x20) - 'a' >= 26) & (block != '-'); });
  while (size < text.size() && is_token_character(text[size])) ++size;
  return size;
}

/// Up to the first control character that is no tab.
std::size_t text_size(std::string_view text) {
  const auto is_control = [](ByteBlock block) { return (block < 0x20) | (block == 0x7f); };
  std::size_t size = size_until(text, is_control);
  while (size < text.size() && text[size] == '\t') size += 1 + size_until(text.substr(size + 1), is_control);
  return size;
}

std::size_t target_size(std::string_view text) {
  return size_until(text, [](ByteBlock block) { return (block <= 0x20) | (block >= 0x7f) | (block == '#'); });
}

/// Removes `size` bytes from `rest` and returns them.
std::string_view take_bytes(std::string_view& rest, std::size_t size) {
  const std::string_view taken(rest.data(), size);
  rest.remove_prefix(size);
  return taken;
}

/// Removes `expected` from `rest`, if that begins with it.
[[gnu::always_inline]] inline bool skip_expected(std::string_view& rest, std::string_view expected) {
  if (rest.size() < expected.size() || std::memcmp(rest.data(), expected.data(), expected.size()) != 0)
    return false;
  rest.remove_prefix(expected.size());
  return true;
}

/// `rest`: what follows the usable part of the target.
HttpRefusal invalid_target(std::string_view rest) {
  if (!rest.substr(0, rest.find('\n')).contains(' '))
    return invalid_head("the HTTP request line is incomplete: expected METHOD /PATH HTTP/1.1");
  if (rest.starts_with(' '))
    return invalid_head("the HTTP request line has more than one space after the method");
  return invalid_head(
      "the request's URL has a #, a control character or a non-ASCII character; percent-encode it");
}

/// method SP target SP HTTP/1.x CRLF
std::optional<HttpRefusal> read_request_line(std::string_view& rest, HttpRequestHead& head) {
  head.method = take_bytes(rest, token_size(rest));
  if (head.method.empty() || !skip_expected(rest, " "))
    return invalid_head("the HTTP request line must begin with a method, such as GET, followed by a space");
  head.target = take_bytes(rest, target_size(rest));
  if (head.target.empty() || !skip_expected(rest, " ")) return invalid_target(rest);
  if (skip_expected(rest, "HTTP/1.1\r\n")) return std::nullopt;
  head.http_1_0 = skip_expected(rest, "HTTP/1.0\r\n");
  if (!head.http_1_0) return invalid_head("the version is neither HTTP/1.1 nor HTTP/1.0");
  return std::nullopt;
}

/// name ":" OWS value OWS CRLF
std::optional<HttpRefusal> read_field(std::string_view& rest, HttpRequestHead& head) {
  const std::string_view name = take_bytes(rest, token_size(rest));
  if (name.empty() || !skip_expected(rest, ":"))
    return invalid_head(
        "each HTTP header must begin with a name, such as Content-Type, directly followed by a colon");
  const std::string_view value = take_bytes(rest, text_size(rest));
  if (!skip_expected(rest, "\r\n")) return invalid_head("a header's value has a forbidden character");
  head.fields.push_back({name, trimmed(value)});
  return std::nullopt;
}

/// Connection: a list of tokens, among which `close` ends the connection.
std::optional<HttpRefusal> read_connection(std::string_view list, HttpRequestHead& head) {
  for (;;) {
    const auto comma = std::min(list.find(','), list.size());
    const auto option = trimmed(list.substr(0, comma));
    if (token_size(option) != option.size())
      return invalid_head("the Connection header is not a comma-separated list of words");
    if (same_ignoring_case(option, "close")) head.keep_alive = false;
    if (comma == list.size()) return std::nullopt;
    list.remove_prefix(comma + 1);
  }
}

}  // namespace

bool is_token_character(char c) noexcept { return token_characters[static_cast<unsigned char>(c)]; }

std::optional<HttpRefusal> parse_head_grammar(std::string_view bytes, HttpRequestHead& head) {
  std::string_view rest = bytes;
  if (auto refusal = read_request_line(rest, head)) return refusal;
  head.keep_alive = !head.http_1_0;
  while (!skip_expected(rest, "\r\n")) {
    if (auto refusal = read_field(rest, head)) return refusal;
    if (head.fields.back().known != KnownHeader::connection) continue;
    if (auto refusal = read_connection(head.fields.back().value, head)) return refusal;
  }
  head.size = bytes.size() - rest.size();
  return std::nullopt;
}

}  // namespace p2p
