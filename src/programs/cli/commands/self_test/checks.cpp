#include "cli/commands/self_test/checks.hpp"

#include "base/json/json.hpp"
#include "model/error_table.hpp"

namespace p2p {

std::unexpected<Error> skip_check(std::string why) {
  return fail(Errc::unavailable, std::move(why), Value{{"skipped", true}});
}

bool is_skip(const Error& error) { return error.detail()["skipped"] == Value(true); }

Result<void> expect(bool so, const std::string& found) {
  return so ? Result<void>() : fail(Errc::internal, "found " + found);
}

Result<void> expect_error(Errc wanted, const Result<Value>& result) {
  const std::string name(error_entry(wanted).name);
  if (result) return fail(Errc::internal, "expected " + name + ", got " + json::dump(*result));
  if (result.error().code() == wanted) return {};
  return fail(Errc::internal, "expected " + name + ", got " +
                                  std::string(error_entry(result.error().code()).name) + ": " +
                                  result.error().message());
}

Result<Value> broadcast_ping(SelfTestNode& node, Value members) {
  members.set("method", "system/ping");
  return node.client().post("/admin/broadcast", members);
}

std::string outcome_of(const Value& response, const std::string& id) {
  const Value& rows = response["results"];
  for (std::size_t i = 0; i < rows.size(); ++i)
    if (rows[i]["node_id"] == Value(id)) return rows[i]["outcome"].as_string();
  return "no row";
}

}  // namespace p2p
