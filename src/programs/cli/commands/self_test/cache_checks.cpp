// Group cache: results are cached for their TTL, and an invalidation reaches all nodes.
#include "base/json/json.hpp"
#include "cli/commands/self_test/checks.hpp"

namespace p2p {
namespace {

constexpr const char* probed_method = "system.get_system_info";  // its results are cached for a minute

/// Where the result of a call at `node` comes from: "local" or "cache".
Result<std::string> path_at(SelfTestNode& node) {
  const Result<CallOutcome> outcome = node.call(probed_method, "local");
  if (!outcome) return fail(outcome.error());
  return outcome->path;
}

Result<void> expect_path(SelfTestNode& node, const std::string& wanted) {
  const Result<std::string> path = path_at(node);
  if (!path) return fail(path.error());
  return expect(*path == wanted, "X-P2P-Path: " + *path);
}

Result<void> second_call_cached(SelfTestCluster& cluster) {
  if (const auto first = path_at(*cluster.coordinator); !first) return fail(first.error());
  return expect_path(*cluster.coordinator, "cache");
}

Result<void> invalidated_everywhere(SelfTestCluster& cluster) {
  if (const auto first = path_at(*cluster.first_worker); !first) return fail(first.error());
  if (auto cached = expect_path(*cluster.first_worker, "cache"); !cached) return cached;
  const Result<Value> response =
      cluster.coordinator->client().post("/admin/cache/invalidate", Value{{"method", probed_method}});
  if (!response) return fail(response.error());
  if ((*response)["success_count"] != Value(3)) return expect(false, json::dump(*response));
  return expect_path(*cluster.first_worker, "local");
}

}  // namespace

std::vector<SelfTestCheck> cache_checks() {
  return {{"cache", "a second call within the TTL is cached", &second_call_cached},
          {"cache", "invalidation at one node reaches the others", &invalidated_everywhere}};
}

}  // namespace p2p
