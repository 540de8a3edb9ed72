// Shows the documents of /vars: the list of entries, and the progress of a change.
#pragma once

#include "cli/output/lists.hpp"

namespace p2p {

extern const ListLayout var_list;

/// `is_for_node`: the document is that of one machine, and explains its entries.
void print_vars(CliContext& cli, Value document, bool is_for_node);

/// Returns the change when it has ended, also across a restart or a failover. It writes nothing to standard output.
[[nodiscard]] Result<Value> await_var_change(CliContext& cli, NodeSession& session, Value change);

/// Follows a change to its end, also across a restart or a failover. Returns 0 if it has the status `wanted` and no machine
/// has failed, else 7.
[[nodiscard]] Result<int> follow_var_change(CliContext& cli, NodeSession& session, Value change,
                                            std::string_view wanted);

}  // namespace p2p
