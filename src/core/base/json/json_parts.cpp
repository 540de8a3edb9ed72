#include "base/json/json_parts.hpp"

#include "base/json/json.hpp"

namespace p2p::json {
namespace {

/// The key at the beginning of `member`, with its quotes.
std::string_view quoted_key(std::string_view member) {
  std::size_t at = 1;
  while (member[at] != '"') at += member[at] == '\\' ? 2U : 1U;
  return member.substr(0, at + 1);
}

bool stands_for(std::string_view quoted, std::string_view key) {
  if (!quoted.contains('\\')) return quoted.substr(1, quoted.size() - 2) == key;
  const Result<Value> text = parse(quoted);
  return text && text->as_string() == key;
}

}  // namespace

std::string_view member_text(std::string_view object, std::string_view key) {
  std::string_view found;
  each_part(object, 1, [&](std::string_view member) {
    if (member.empty()) return;
    const std::string_view quoted = quoted_key(member);
    if (stands_for(quoted, key)) found = member.substr(quoted.size() + 1);
  });
  return found;
}

}  // namespace p2p::json
