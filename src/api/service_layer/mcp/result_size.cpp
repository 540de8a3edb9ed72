#include "service_layer/mcp/result_size.hpp"

#include <algorithm>
#include <vector>

#include <fmt/format.h>

#include "base/json/json.hpp"
#include "base/text/utf8.hpp"

namespace p2p::mcp {
namespace {

constexpr std::size_t room_for_notice = 2048;
/// An object loses its last members if each would get less than this.
constexpr std::size_t min_member_bytes = 64;

std::size_t json_bytes(const Value& value) { return json::dump(value).size(); }
/// With its colon and comma.
std::size_t key_bytes(const Member& member) { return json_bytes(Value(member.first)) + 2; }

Value cut_value(const Value& value, std::size_t bytes);

/// Keeps whole items, unless even the first is too large.
Value cut_list(const Array& items, std::size_t bytes) {
  Array kept;
  for (const Value& item : items) {
    const std::size_t size = json_bytes(item) + 1;
    if (size > bytes) break;
    bytes -= size;
    kept.push_back(item);
  }
  if (kept.empty() && !items.empty() && bytes >= min_member_bytes) kept.push_back(cut_value(items[0], bytes));
  return kept;
}

/// The limit for each size, so that they add up to at most `bytes`.
std::size_t fair_share(std::vector<std::size_t> sizes, std::size_t bytes) {
  std::ranges::sort(sizes);
  for (std::size_t i = 0; i < sizes.size(); bytes -= sizes[i++])
    if (const std::size_t share = bytes / (sizes.size() - i); sizes[i] > share) return share;
  return SIZE_MAX;
}

Value cut_members(const Object& members, std::size_t bytes) {
  std::vector<std::size_t> sizes;
  std::size_t reserved = 0;
  for (const Member& member : members) {
    const std::size_t size = json_bytes(member.second);
    reserved += std::min(size, min_member_bytes);
    if (reserved + key_bytes(member) > bytes) break;
    bytes -= key_bytes(member);
    sizes.push_back(size);
  }
  const std::size_t share = fair_share(sizes, bytes);
  Value kept = Value::object();
  for (std::size_t i = 0; i < sizes.size(); ++i)
    kept.make_object().emplace_back(members[i].first, cut_value(members[i].second, share));
  return kept;
}

/// `bytes` is at least min_member_bytes, which holds any number.
Value cut_value(const Value& value, std::size_t bytes) {
  if (json_bytes(value) <= bytes) return value;
  if (value.is_string()) return std::string(fitting_prefix(value.as_string(), bytes - 5)) + "...";
  const Value built = json::with_top_built(value).value_or(Value());
  if (built.is_array()) return cut_list(built.as_array(), bytes - 2);
  return built.is_object() ? cut_members(built.as_object(), bytes - 2) : built;
}

std::string truncation_notice(std::size_t bytes, std::string_view result_id) {
  return fmt::format("This result is truncated. To read all its {} bytes, call read_result with the id {}.",
                     bytes, result_id);
}

}  // namespace

std::string_view fitting_prefix(std::string_view text, std::size_t bytes) {
  if (text.size() <= bytes / 6) return text;
  std::size_t end = 0;
  for (std::string quoted; end < text.size(); quoted.clear()) {
    const std::size_t length = std::max<std::size_t>(1, utf8_length(text.substr(end)));
    json::write_string(text.substr(end, length), quoted);
    if (quoted.size() - 2 > bytes) break;
    bytes -= quoted.size() - 2;
    end += length;
  }
  return text.substr(0, end);
}

bool is_character_start(std::string_view text, std::size_t offset) {
  if (offset > text.size()) return false;
  for (std::size_t back = 1; back <= std::min<std::size_t>(3, offset); ++back)
    if (utf8_length(text.substr(offset - back)) > back) return false;
  return true;
}

std::string shortened_text(std::string_view text, std::string_view result_id) {
  const std::string_view start = fitting_prefix(text, max_page_bytes);
  return fmt::format("{} The text below ends at the offset {}.\n{}",
                     truncation_notice(text.size(), result_id), start.size(), start);
}

std::string shortened_object(std::string_view text, std::string_view result_id) {
  Value whole = json::parse(text, json::no_limits, 1).value_or(Value::object());
  Object& members = whole.make_object();
  const Value output = json_bytes(whole["output"]) <= max_page_bytes ? whole["output"] : Value();
  if (!output.is_null())
    std::erase_if(members, [](const Member& member) { return member.first == "output"; });
  const Value kept = cut_members(members, max_result_bytes - room_for_notice - json_bytes(output));

  Array cut;
  for (const auto& [name, value] : members)
    if (json::dump(kept[name]) != json::dump(value)) cut.emplace_back(name);
  std::string summary = truncation_notice(text.size(), result_id);
  if (kept["summary"].is_string()) summary.insert(0, kept["summary"].as_string() + ' ');
  Value result{{"summary", summary},
               {"truncated", Value{{"id", result_id}, {"members", cut_list(cut, room_for_notice / 2)}}}};
  for (const auto& [name, value] : kept.as_object())
    if (result.find(name) == nullptr) result.set(name, value);
  if (!output.is_null()) result.set("output", output);
  return json::dump(result);
}

}  // namespace p2p::mcp
