#include "base/json/json_reader.hpp"

#include <algorithm>

#include <fmt/format.h>

#include <boost/json/basic_parser_impl.hpp>

#include "base/json/json_builder.hpp"
#include "base/json/json_index.hpp"
#include "base/text/utf8.hpp"

namespace p2p::json {
namespace {

boost::json::parse_options options() {
  boost::json::parse_options options;
  options.max_depth = max_parser_depth;
  return options;
}

bool is_space(char c) { return c == ' ' || c == '\t' || c == '\n' || c == '\r'; }
bool in_upper_half(char c) { return static_cast<unsigned char>(c) >= 0x80; }

// Describes a syntax error by the character at which the parser stopped and the one before it.
std::string_view describe_syntax_error(std::string_view text, std::size_t at, bool in_object) {
  if (at >= text.size()) return "the text ends too early";
  std::size_t before = at;
  while (before > 0 && is_space(text[before - 1])) --before;
  const char previous = before > 0 ? text[before - 1] : '[';
  if (text.starts_with("\xFF\xFE") || text.starts_with("\xFE\xFF"))
    return "the text is UTF-16; JSON is UTF-8";
  if (at == 0 && text.starts_with("\xEF\xBB\xBF"))
    return "the text begins with a byte order mark; save it as UTF-8 without one";
  if (in_upper_half(text[at]) || in_upper_half(previous))
    return is_utf8(text) ? "a character outside a string"
                         : "invalid UTF-8; if the text is ISO 8859-1 or Windows-1252, convert it: iconv -f "
                           "WINDOWS-1252 -t UTF-8";
  if (static_cast<unsigned char>(text[at]) < 0x20) return "a control character in a string";
  if (at > 0 && text[at - 1] == '\\') return "an unknown escape";
  if (previous == '[' || previous == ':' || (previous == ',' && !in_object)) return "expected a value";
  if (previous == '{' || previous == ',') return "expected a name in quotes";
  return "unexpected character";
}

Error parse_failure(std::string_view text, std::size_t at, std::string_view why) {
  const std::string_view before = text.substr(0, at);
  const auto line = 1 + std::ranges::count(before, '\n');
  const std::size_t column = at - (before.rfind('\n') + 1) + 1;  // npos + 1 is 0
  return Error(Errc::parse_error, fmt::format("line {}, column {}: {}", line, column, why));
}

}  // namespace

struct Reader::Impl {
  boost::json::basic_parser<Builder> parser{options()};
  Builder& builder() { return parser.handler(); }
};

Reader::Reader() : impl_(std::make_unique<Impl>()) {}
Reader::~Reader() = default;

Result<void> Reader::read(std::string_view text, const Limits& limits, Top top) {
  auto& parser = impl_->parser;
  Builder& builder = impl_->builder();
  builder.begin(limits, top);
  boost::json::error_code code;
  const std::size_t end = parser.write_some(false, text.data(), text.size(), code);
  if (!builder.refusal.empty()) return fail(parse_failure(text, end, builder.refusal));
  if (code == boost::json::error::too_deep) {
    return fail(parse_failure(text, end,
                              fmt::format("more than {} levels", std::min(limits.depth, max_parser_depth))));
  }
  if (code) return fail(parse_failure(text, end, describe_syntax_error(text, end, builder.in_object())));
  if (end != text.size()) return fail(parse_failure(text, end, "more text after the document"));
  return {};
}

Value Reader::take_document() { return std::move(impl_->builder().values.back()); }

Result<void> Reader::move_members_to(Members& members) {
  Builder& builder = impl_->builder();
  if (!builder.top_is_object) {
    return fail(Errc::invalid_request,
                fmt::format("expected an object, got {}", kind_name(builder.values.back().kind())));
  }
  for (std::size_t i = 0; i < builder.keys.size(); ++i) {
    members.member(builder.keys[i], std::move(builder.values[i]));
  }
  return {};
}

}  // namespace p2p::json
