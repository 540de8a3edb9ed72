#include "model/token_origin.hpp"

#include <algorithm>
#include <utility>

namespace p2p {
namespace {

bool is_count(const Value& value) { return value.kind() == Value::Kind::integer && value.as_int() >= 0; }

bool read_ids(const Value& list, std::size_t most, std::vector<std::string>& ids) {
  if (list.is_null()) return true;
  if (!list.is_array() || list.size() > most) return false;
  for (const Value& id : list.as_array()) {
    if (!id.is_string()) return false;
    ids.push_back(id.as_string());
  }
  return true;
}

}  // namespace

Value TokenOrigin::to_value() const {
  Value document{{"subject", subject},
                 {"id", id},
                 {"issued", std::chrono::floor<std::chrono::seconds>(issued).time_since_epoch().count()}};
  if (epoch) document.set("epoch", static_cast<std::int64_t>(*epoch));
  if (!ancestors.empty()) document.set("ancestors", Array(ancestors.begin(), ancestors.end()));
  if (!rules.empty()) document.set("rules", Array(rules.begin(), rules.end()));
  if (login_ends)
    document.set("login_ends",
                 std::chrono::floor<std::chrono::seconds>(*login_ends).time_since_epoch().count());
  return document;
}

std::optional<TokenOrigin> TokenOrigin::read(const Value& document) {
  constexpr std::int64_t max_seconds = 9'000'000'000;  // the year 2255; WallTime ends in 2262
  const Value &issued = document["issued"], &epoch = document["epoch"];
  if (!document["subject"].is_string() || !document["id"].is_string() || !is_count(issued) ||
      !(epoch.is_null() || is_count(epoch)))
    return std::nullopt;
  TokenOrigin credential{.subject = document["subject"].as_string(),
                         .id = document["id"].as_string(),
                         .issued = WallTime(std::chrono::seconds(std::min(issued.as_int(), max_seconds)))};
  if (!epoch.is_null()) credential.epoch = static_cast<std::uint64_t>(epoch.as_int());
  if (const Value& ends = document["login_ends"]; is_count(ends))
    credential.login_ends = WallTime(std::chrono::seconds(std::min(ends.as_int(), max_seconds)));
  if (!read_ids(document["ancestors"], max_ancestors, credential.ancestors) ||
      !read_ids(document["rules"], max_rules, credential.rules))
    return std::nullopt;
  return credential;
}

}  // namespace p2p
