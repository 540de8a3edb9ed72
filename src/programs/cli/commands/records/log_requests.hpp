// The requests of `logs`, for the nodes' own logs and for the machines' journals: pages of past lines, and the stream.
#pragma once

#include <cstdint>
#include <functional>
#include <string_view>

#include "cli/connection/node_session.hpp"

namespace p2p {

inline constexpr std::int64_t max_log_lines = 10'000, default_log_lines = 100;

/// At most `wanted` rows of the list `member`, oldest first, and "nodes", which has each node's first failure.
[[nodiscard]] Result<Value> fetch_log_pages(P2PClient& client, const QueryBuilder& filters,
                                            std::string_view member, std::int64_t wanted);

/// Calls `show` for each row of the stream. Returns 0 when the reader of stdout has gone; any other end is an error.
[[nodiscard]] Result<int> follow_log_rows(const Invocation& args, CliContext& cli, NodeSession& session,
                                          QueryBuilder filters,
                                          const std::function<void(const Value& row)>& show);

[[nodiscard]] Error no_node_matches();
/// Fails, with a suggestion, if no such service runs or is deployed.
[[nodiscard]] Result<void> find_logging_service(P2PClient& client, const std::string& service);

/// Whether `logs` was given an option that selects the journal.
[[nodiscard]] bool asks_for_journal(const Invocation& args);
/// `logs` with such an option. `tail`: how many entries to show without --follow.
[[nodiscard]] Result<int> show_journal(const Invocation& args, CliContext& cli, std::int64_t tail);

}  // namespace p2p
