#include "model/token_origin.hpp"

#include <algorithm>
#include <utility>

namespace p2p {
namespace {

bool is_count(const Value& value) { return value.kind() == Value::Kind::integer && value.as_int() >= 0; }

}  // namespace

Value TokenOrigin::to_value() const {
  Value document{{"subject", subject},
                 {"id", id},
                 {"issued", std::chrono::floor<std::chrono::seconds>(issued).time_since_epoch().count()}};
  if (epoch) document.set("epoch", static_cast<std::int64_t>(*epoch));
  if (!ancestors.empty()) document.set("ancestors", Array(ancestors.begin(), ancestors.end()));
  return document;
}

std::optional<TokenOrigin> TokenOrigin::read(const Value& document) {
  constexpr std::int64_t max_seconds = 9'000'000'000;  // the year 2255; WallTime ends in 2262
  const Value &issued = document["issued"], &epoch = document["epoch"], &ancestors = document["ancestors"];
  if (!document["subject"].is_string() || !document["id"].is_string() || !is_count(issued) ||
      !(epoch.is_null() || is_count(epoch)))
    return std::nullopt;
  TokenOrigin credential{.subject = document["subject"].as_string(),
                         .id = document["id"].as_string(),
                         .issued = WallTime(std::chrono::seconds(std::min(issued.as_int(), max_seconds)))};
  if (!epoch.is_null()) credential.epoch = static_cast<std::uint64_t>(epoch.as_int());
  if (ancestors.is_null()) return credential;
  if (!ancestors.is_array() || ancestors.size() > max_ancestors) return std::nullopt;
  for (const Value& ancestor : ancestors.as_array()) {
    if (!ancestor.is_string()) return std::nullopt;
    credential.ancestors.push_back(ancestor.as_string());
  }
  return credential;
}

}  // namespace p2p
