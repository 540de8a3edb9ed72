// The checks of `p2p_admin test`, in the order in which they run. Each uses the API like any client. None
// depends on the speed of the machine: they wait for events, not for times.
//
// To add one: a function in the file of its group, and a line in the table at the end of that file.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "cli/commands/self_test/cluster.hpp"

namespace p2p {

struct SelfTestCheck {
  std::string_view group, name;
  /// Success, or an error that says what was found instead.
  Result<void> (*run)(SelfTestCluster& cluster);
};

[[nodiscard]] std::vector<SelfTestCheck> api_checks();
[[nodiscard]] std::vector<SelfTestCheck> call_checks();
[[nodiscard]] std::vector<SelfTestCheck> broadcast_checks();
[[nodiscard]] std::vector<SelfTestCheck> cache_checks();
[[nodiscard]] std::vector<SelfTestCheck> failure_checks();  ///< the last of them stops the nodes

/// Returned by a check that cannot run here.
[[nodiscard]] std::unexpected<Error> skip_check(std::string why);
[[nodiscard]] bool is_skip(const Error& error);

/// Success if `so`, otherwise an error "found ...".
[[nodiscard]] Result<void> expect(bool so, const std::string& found);
/// Success if `result` is an error with the code `wanted`.
[[nodiscard]] Result<void> expect_error(Errc wanted, const Result<Value>& result);

/// POST /admin/broadcast of system.ping at `node`, with these additional members.
[[nodiscard]] Result<Value> broadcast_ping(SelfTestNode& node, Value members);
/// The outcome of a broadcast for the node `id`; "no row" when it has none.
[[nodiscard]] std::string outcome_of(const Value& response, const std::string& id);

}  // namespace p2p
