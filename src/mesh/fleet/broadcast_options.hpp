// BroadcastOptions: the options of a broadcast: which method, on which nodes, and when to stop. Parsed from
// the body of POST /admin/broadcast, which services use as well.
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.hpp"
#include "bridge/node_selector.hpp"
#include "fleet/fan_out.hpp"
#include "model/node_row.hpp"

namespace p2p {

struct BroadcastOptions : FanOutRules {
  std::string method;  ///< as given: "service/method" or "service.method"
  Value params;
  Value target_domain;  ///< null, or what a client of the first implementation has named; it selects nothing
  NodeSelector select;
  std::optional<bool> include_self;
  bool include_left = false;  ///< also select machines of the inventory that have left the cluster
  std::chrono::milliseconds node_timeout{0};  ///< for each call; 0: the method's own timeout
  bool random_order = false;
  bool dry_run = false;
  bool is_strict = false;    ///< a name or glob that matches no node is refused
  bool is_detached = false;  ///< it continues when its client disconnects

  /// invalid_request when the method is missing or a member is unknown (the error suggests the nearest known
  /// one); invalid_params for an invalid value; node_not_found when an empty list of nodes is the only selector.
  [[nodiscard]] static Result<BroadcastOptions> read(Value body);
};

/// BroadcastOptions::read with the checks of selector_checks.hpp, for the request of a user or a service.
[[nodiscard]] Result<BroadcastOptions> read_broadcast_request(Value body, const NodeRows& rows);

/// Parses and checks the member `select` of a request that acts on machines, with the errors of BroadcastOptions::read.
/// Null selects all. It also reads what is stored, so a new request needs selector_checks.hpp too.
[[nodiscard]] Result<NodeSelector> read_targets(Value select);
/// The same for a filter, which must be an object, and whose list of nodes may be empty.
[[nodiscard]] Result<NodeSelector> read_selector(Value select);
/// One of its members: a string or a list of strings.
[[nodiscard]] Result<std::vector<std::string>> read_selector_values(std::string_view key, const Value& value);

/// Reads by the rules of a request in every form. Writes lists, and omits the empty ones.
template <>
struct MemberCodec<NodeSelector> {
  static Result<NodeSelector> read(const Value& given) { return read_targets(given); }
  static Value write(const NodeSelector& select);
  static constexpr const char* schema = "Selector";
};

}  // namespace p2p
