#include "notify/short_answer.hpp"

#include <algorithm>
#include <cctype>
#include <charconv>
#include <vector>

#include <fmt/format.h>
#include <p2p/detail/base64.hpp>

#include "base/json/json.hpp"
#include "base/text/lower_case.hpp"
#include "base/text/text_encoding.hpp"
#include "base/text/trimmed.hpp"

namespace p2p {
namespace {

struct AnswerEscape {
  std::size_t length;
  std::string meaning;
};

std::optional<unsigned> escaped_number(std::string_view digits, int base) {
  unsigned number = 0;
  const auto [end, error] = std::from_chars(digits.data(), digits.data() + digits.size(), number, base);
  if (error != std::errc() || end != digits.data() + digits.size()) return std::nullopt;
  return number;
}

std::string escaped_character(unsigned code) {
  if (code > 0xFFFF) return "?";
  return json::parse(fmt::format(R"("\u{:04x}")", code)).value_or(Value("?")).as_string();
}

/// Or else the first byte.
AnswerEscape first_escape(std::string_view text) {
  constexpr std::pair<std::string_view, const char*> named[] = {
      {"&amp;", "&"},  {"&lt;", "<"},  {"&gt;", ">"}, {"&quot;", "\""}, {"&apos;", "'"},
      {"&nbsp;", " "}, {"&sol;", "/"}, {"\\/", "/"},  {"\\\"", "\""},   {"\\\\", "\\"},
      {"\\n", " "},    {"\\r", " "},   {"\\t", " "}};
  for (const auto& [escape, meaning] : named)
    if (text.starts_with(escape)) return {escape.size(), meaning};
  if (text.starts_with('%') && text.size() >= 3)
    if (const auto byte = escaped_number(text.substr(1, 2), 16))
      return {3, std::string(1, static_cast<char>(*byte))};
  if (text.starts_with("\\u") && text.size() >= 6)
    if (const auto code = escaped_number(text.substr(2, 4), 16)) return {6, escaped_character(*code)};
  if (const auto end = text.substr(0, 12).find(';');
      text.starts_with("&#") && end != std::string_view::npos) {
    const bool is_hex = text[2] == 'x' || text[2] == 'X';
    if (const auto code = escaped_number(text.substr(0, end).substr(is_hex ? 3 : 2), is_hex ? 16 : 10))
      return {end + 1, escaped_character(*code)};
  }
  return {1, std::string(1, text.front())};
}

std::string without_escapes(std::string text) {
  constexpr int max_layers = 4;  // such as a URL in a URL, in HTML, in JSON
  for (int layer = 0; layer < max_layers; ++layer) {
    std::string plain;
    for (std::string_view rest = text; !rest.empty();) {
      const AnswerEscape escape = first_escape(rest);
      plain += escape.meaning;
      rest.remove_prefix(escape.length);
    }
    text = std::move(plain);
  }
  return text;
}

/// Also the characters that are invisible, or change the direction of text.
bool is_control_in_answer(std::string_view character) {
  constexpr std::pair<std::string_view, std::string_view> ranges[] = {
      {"", "\x1F"}, {"\x7F", "\u009F"}, {"\u200B", "\u200F"}, {"\u2028", "\u202F"}, {"\u2060", "\u206F"}};
  return std::ranges::any_of(
      ranges, [&](const auto& range) { return character >= range.first && character <= range.second; });
}

std::string printable_line(std::string_view text) {
  std::string line;
  while (!text.empty()) {
    std::size_t length = 1;
    while (length <= 4 && valid_utf8_bytes(text.substr(0, length)) == 0) ++length;
    const std::string_view character = length <= 4 ? text.substr(0, length) : "?";
    text.remove_prefix(character.size());
    if (trimmed(character, " \t\r\n").empty()) {
      if (!line.ends_with(' ')) line += ' ';
    } else if (!is_control_in_answer(character)) {
      line += character;
    }
  }
  return std::string(trimmed(line));
}

std::string text_of_html(const std::string& html) {
  const std::string lower = lower_case(html);
  std::string text;
  for (std::size_t at = 0; at < html.size(); ++at) {
    if (html[at] != '<') {
      text += html[at];
      continue;
    }
    const std::string_view tag = std::string_view(lower).substr(at);
    if (tag.starts_with("<style")) at = lower.find("</style", at);
    if (tag.starts_with("<script")) at = lower.find("</script", at);
    at = std::min(lower.find('>', at), html.size());
    text += ' ';
  }
  return text;
}

/// As views into `text`.
std::vector<std::string_view> pieces_between(std::string_view text, std::string_view separators) {
  std::vector<std::string_view> pieces;
  while (!(text = trimmed(text, separators)).empty()) {
    pieces.push_back(text.substr(0, text.find_first_of(separators)));
    text.remove_prefix(pieces.back().size());
  }
  return pieces;
}

/// Marks first and replaces last, because secrets may overlap.
class AnswerMask {
 public:
  explicit AnswerMask(std::string text)
      : text_(std::move(text)), lower_(lower_case(text_)), hidden_(text_.size()) {}

  void hide_secret(const std::string& secret) {
    const std::string plain = printable_line(without_escapes(secret));
    for (const std::string_view piece : pieces_between(plain, "/?&=:+ <>")) {
      hide_fragments(piece);
      hide_fragments(trimmed(detail::to_base64(piece), "="));
    }
    hide_fragments(trimmed(detail::to_base64(secret), "="));
  }
  /// They may be a secret in an encoding that is not known here.
  void hide_tokens() {
    constexpr std::size_t shortest_token = 24;
    for (const std::string_view word : pieces_between(text_, " \"'<>(){}[],.:;=&?/"))
      if (word.size() >= shortest_token && word.find_first_of("0123456789") != std::string_view::npos)
        hide(static_cast<std::size_t>(word.data() - text_.data()), word.size());
  }
  [[nodiscard]] std::string text() const {
    std::string shown;
    for (std::size_t at = 0; at < text_.size(); ++at) {
      if (!hidden_[at])
        shown += text_[at];
      else if (at == 0 || !hidden_[at - 1])
        shown += "***";
    }
    return shown;
  }

 private:
  /// A page may shorten a long piece. A short one, such as "api", counts only as a whole word.
  void hide_fragments(std::string_view piece) {
    constexpr std::size_t longest_fragment = 8, shortest_within_words = 6;
    const std::size_t length = std::min(piece.size(), longest_fragment);
    for (std::size_t from = 0; length > 0 && from + length <= piece.size(); ++from) {
      const std::string fragment = lower_case(piece.substr(from, length));
      for (auto at = lower_.find(fragment); at != std::string::npos; at = lower_.find(fragment, at + length))
        if (length >= shortest_within_words || (!is_in_word(at - 1) && !is_in_word(at + length)))
          hide(at, length);
    }
  }
  [[nodiscard]] bool is_in_word(std::size_t at) const {
    return at < text_.size() && std::isalnum(static_cast<unsigned char>(text_[at])) != 0;
  }
  void hide(std::size_t at, std::size_t length) {
    std::fill_n(hidden_.begin() + static_cast<std::ptrdiff_t>(at), length, true);
  }

  std::string text_, lower_;
  std::vector<bool> hidden_;
};

}  // namespace

std::string short_answer(const OutsideResponse& response, std::span<const std::string> secrets) {
  std::string text(without_byte_order_mark(response.body.substr(0, OutsideResponse::max_body)));
  // The last word may be the beginning of a secret.
  if (response.is_cut) text.resize(text.find_last_of(" \n\"<>") + 1);
  if (trimmed(text, " \t\r\n").starts_with('<') || text.contains("</")) text = text_of_html(text);
  AnswerMask mask(printable_line(without_escapes(printable_line(text))));
  for (const std::string& secret : secrets) mask.hide_secret(secret);
  mask.hide_tokens();
  text = printable_line(mask.text());
  if (text.empty() || (text.size() <= max_short_answer && !response.is_cut)) return text;
  return text.substr(0, valid_utf8_bytes(text.substr(0, max_short_answer))) + "...";
}

}  // namespace p2p
