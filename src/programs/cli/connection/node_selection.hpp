// What commands that act on many nodes do before they act: they check the selectors.
#pragma once

#include <string>
#include <vector>

#include "bridge/node_selector.hpp"
#include "cli/command_line/invocation.hpp"
#include "cli/connection/node_session.hpp"

namespace p2p {

/// What to do when --node names a node that does not exist.
enum class UnknownNodes {
  refuse,
  warn,
  allow  ///< the command reports each of them itself
};

/// The selectors whose entries can be mistyped without an error. invalid_params for an invalid range.
[[nodiscard]] Result<NodeSelector> names_and_tags(const Invocation& args);

/// Checks the selectors against the nodes of the cluster.
///
/// node_not_found when --node names a node that does not exist. Mentions, also with --quiet, a glob or a member of a range
/// that matches nothing while others do. The node refuses an exclusion that matches nothing; this does so in place of a node
/// of 1.5.0.
[[nodiscard]] Result<void> check_selection(const Invocation& args, CliContext& cli, NodeSession& session,
                                           UnknownNodes unknown = UnknownNodes::refuse);

/// For --label and --where: invalid_params if a condition is invalid.
/// Warns, also with --quiet, about the machines that --where leaves out because they lack a fact, and about stale facts.
[[nodiscard]] Result<void> check_labels_and_facts(const Invocation& args, CliContext& cli, P2PClient& client);

/// Sets the selectors of a broadcast so that it accounts for every selected machine, this one included; without selectors
/// for all. A machine that is off gets a row, but no place in a batch, and does not count as a failure.
void select_machines(const Invocation& args, Value& body);

/// The member `select`: --node, --label, --where and the others. An empty object without any.
[[nodiscard]] Value selectors_of(const Invocation& args);
/// 5 becomes a number; 25% and majority stay text.
[[nodiscard]] Value parse_amount(const std::string& text);

/// Replaces the selectors by node ids, so that the broadcast reaches exactly the nodes the user confirmed.
void select_nodes(Value& body, const std::vector<std::string>& nodes);

}  // namespace p2p
