// The lists of nodes, services, methods, users and join tokens: their columns, and how to fetch and print them in every format.
#pragma once

#include <functional>

#include "cli/cli_context.hpp"
#include "cli/connection/node_session.hpp"
#include "cli/output/table.hpp"

namespace p2p {

extern const ListLayout node_list, service_list, method_list, user_list, token_list;
[[nodiscard]] std::span<const ListLayout* const> all_lists() noexcept;

/// Whether a row of /cluster/nodes is of a node that is not alive and ready.
[[nodiscard]] bool is_unwell(const Value& node);

/// The table style for the current output and terminal.
[[nodiscard]] TableStyle table_style(const CliContext& cli);

/// Prints a list in the chosen output format.
void print_list(CliContext& cli, const ListLayout& layout, const Value& document);

/// Fetches all pages of a list and joins them into one document.
[[nodiscard]] Result<Value> fetch_list(P2PClient& client, const QueryBuilder& target,
                                       const ListLayout& layout);

/// Prints the result of `fetch`; with --watch again on every change, until Ctrl-C. Returns 8 when selectors
/// were given and nothing matched.
[[nodiscard]] Result<int> show_or_watch(const Invocation& args, CliContext& cli, NodeSession& session,
                                        const ListLayout& layout,
                                        const std::function<Result<Value>()>& fetch);

}  // namespace p2p
