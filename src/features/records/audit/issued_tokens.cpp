#include "records/audit/issued_tokens.hpp"

#include <string>

#include "base/time/calendar_time.hpp"
#include "model/token_origin.hpp"

namespace p2p {
namespace {

std::string recorded_text(const Value& value) {
  return value.is_string() ? value.as_string() : std::string();
}

/// A record of release 1.5.0 has only the beginning of the id, and the time.
TokenOrigin origin_of_issue(const Value& record) {
  return TokenOrigin::read(record["params"]["origin"])
      .value_or(TokenOrigin{.subject = recorded_text(record["actor"]),
                            .id = recorded_text(record["jti"]),
                            .issued = std::chrono::floor<std::chrono::seconds>(
                                read_rfc3339(recorded_text(record["ts"])).value_or(WallTime()))});
}

}  // namespace

std::optional<Value> issued_token_row(const ApiContext& api, const Value& record) {
  const Value& params = record["params"];
  const std::optional<WallTime> expires = read_rfc3339(recorded_text(params["expires"]));
  if (record["action"] != Value("token.issue") || record["outcome"] != Value("ok") || !expires ||
      *expires <= api.clock.wall())
    return std::nullopt;
  // Another node may know a key that has not arrived here yet.
  const bool has_lost_key = record["node"] == Value(api.runner.node_id()) && params["kid"].is_string() &&
                            api.authenticator.keys().find(params["kid"].as_string()) == nullptr;
  return Value{{"id", recorded_text(record["jti"])},
               {"subject", recorded_text(record["actor"])},
               {"role", recorded_text(record["role"])},
               {"scopes", params["scopes"].is_array() ? params["scopes"] : Value::array()},
               {"expires", params["expires"]},
               {"issued_by", recorded_text(params["issued_by"])},
               {"node", recorded_text(record["node"])},
               {"in_browser", params["in_browser"] == Value(true)},
               {"revoked",
                has_lost_key || api.runner.revocations().is_revoked(std::optional(origin_of_issue(record)))}};
}

}  // namespace p2p
