#include "audit/audit_params.hpp"

#include <algorithm>
#include <string>
#include <vector>

#include "base/json/json.hpp"

namespace p2p {
namespace {

constexpr std::size_t omission_bytes = 64;  // reserved for the note
constexpr std::size_t max_shown_members = 64, max_shown_name = 128;

std::string omission(std::size_t count, std::string_view unit) {
  return "[" + std::to_string(count) + " more " + std::string(unit) + " not recorded]";
}

std::size_t size_as_json(const Value& value) { return json::dump(value).size(); }

Value shortened_text(std::string_view text, std::size_t limit) {
  const auto is_inside_character = [&](std::size_t at) {
    return at > 0 && at < text.size() && (static_cast<unsigned char>(text[at]) & 0xC0U) == 0x80U;
  };
  // Escapes make the JSON longer than the text.
  for (std::size_t kept = std::min(text.size(), limit);; kept -= (kept + 7) / 8) {
    while (is_inside_character(kept)) --kept;
    Value shown(std::string(text.substr(0, kept)) + omission(text.size() - kept, "bytes"));
    if (kept == 0 || size_as_json(shown) <= limit + omission_bytes) return shown;
  }
}

Value shortened_value(const Value& value, std::size_t limit) {
  return shortened_text(value.is_string() ? value.as_string() : json::dump(value), limit);
}

/// The largest size that each of the parts may have, so that all fit into `limit`.
std::size_t fair_share(std::vector<std::size_t> sizes, std::size_t limit) {
  std::ranges::sort(sizes);
  for (std::size_t at = 0; at < sizes.size(); ++at) {
    if (const std::size_t share = limit / (sizes.size() - at); sizes[at] > share) return share;
    limit -= sizes[at];
  }
  return sizes.empty() ? 0 : sizes.back();
}

Value shortened_list(const Array& items, std::size_t limit) {
  const std::size_t count = std::min(items.size(), limit / (2 * omission_bytes));
  std::vector<std::size_t> sizes(count);
  for (std::size_t at = 0; at < count; ++at) sizes[at] = size_as_json(items[at]);
  const std::size_t share = fair_share(sizes, limit - (count * omission_bytes));
  Value shown = Value::array();
  for (std::size_t at = 0; at < count; ++at)
    shown.push_back(sizes[at] <= share ? items[at] : shortened_value(items[at], share));
  if (count < items.size()) shown.push_back(omission(items.size() - count, "items"));
  return shown;
}

}  // namespace

Value shortened_params(const Value& params, std::size_t limit) {
  if (!params.is_object()) return shortened_value(params, limit);
  std::vector<const Member*> members;
  std::vector<std::size_t> sizes;
  for (const Member& member : params.as_object()) {
    if (members.size() == max_shown_members || member.first.size() > max_shown_name) continue;
    members.push_back(&member);
    sizes.push_back(size_as_json(member.second));
  }
  const std::size_t share = fair_share(sizes, limit);
  Value shown = Value::object();
  for (std::size_t at = 0; at < members.size(); ++at) {
    const auto& [name, value] = *members[at];
    if (sizes[at] <= share)
      shown.set(name, value);
    else
      shown.set(name,
                value.is_array() ? shortened_list(value.as_array(), share) : shortened_value(value, share));
  }
  if (members.size() < params.size()) shown.set("...", omission(params.size() - members.size(), "members"));
  return shown;
}

}  // namespace p2p
