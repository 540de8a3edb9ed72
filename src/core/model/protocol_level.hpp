// The protocol level that a node announces, so that others use only what it understands. docs/protocol/gossip.md lists
// what each level has added.
#pragma once

#include <p2p/value.hpp>

namespace p2p {

inline constexpr int protocol_level = 17;
inline constexpr int late_calls_level = 17;  ///< of nodes that know promote_late_calls and start = "debug"
inline constexpr int teams_level = 16;   ///< of nodes that know single sign-on, groups and auditors' rules
inline constexpr int grants_level = 15;  ///< of nodes whose services can start runbooks
inline constexpr int databases_level =
    14;  ///< of nodes that know state format 5: large stores and short leases
inline constexpr int programs_level = 13;  ///< of nodes that know [program] and endpoints

/// The level of the node with this row of /cluster/nodes. Nodes that announce none have level 1.
[[nodiscard]] inline std::int64_t protocol_level_of(const Value& row) {
  const Value& level = row["metadata"]["protocol_level"];
  return level.kind() == Value::Kind::integer ? level.as_int() : 1;
}

}  // namespace p2p
