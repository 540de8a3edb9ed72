// Sends a broadcast and prints its rows as they arrive: for `broadcast`, and for commands that call one method of the
// service `system` on many nodes.
#pragma once

#include "cli/cli_context.hpp"
#include "cli/command_line/invocation.hpp"
#include "cli/commands/calls/broadcast_results.hpp"
#include "cli/connection/node_session.hpp"

namespace p2p {

/// Sends `body` to POST /admin/broadcast and prints a row for each node, in every output format. An error only when
/// nothing was called.
[[nodiscard]] Result<BroadcastResults> show_broadcast(const Invocation& args, CliContext& cli,
                                                      NodeSession& session, Value body,
                                                      std::string (*result_text)(const Value& result));

/// The same for another source of a broadcast's lines. If `read` fails, the nodes without a row are shown as unknown.
[[nodiscard]] BroadcastResults show_as_broadcast(CliContext& cli, Loop& loop,
                                                 const std::function<Result<void>(const LineHandler&)>& read,
                                                 std::string (*result_text)(const Value& result));

/// The body of that request: the method, the selectors and the stop conditions; without the parameters. invalid_params names the
/// option. Amounts such as 25% are passed on as text and checked by the node.
[[nodiscard]] Result<Value> broadcast_body(const Invocation& args);

}  // namespace p2p
