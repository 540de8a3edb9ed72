// --watch: prints a list or page again whenever it changes, until Ctrl-C. On a terminal the screen is
// redrawn, and q ends it; in a pipe, new and changed rows are printed. The node is polled once per second or at the given
// interval.
//
// When the node stops responding, one message goes to stderr and polling continues.
#pragma once

#include <chrono>
#include <functional>

#include "cli/output/lists.hpp"

namespace p2p {

/// Returns the error `cancelled` after Ctrl-C, or 0 after q and when the reader of stdout has gone.
[[nodiscard]] Result<int> watch_list(CliContext& cli, NodeSession& session, const ListLayout& layout,
                                     const std::function<Result<Value>()>& fetch);

/// The same for other pages: `draw` formats the document as text.
[[nodiscard]] Result<int> watch_screen(CliContext& cli, NodeSession& session,
                                       const std::function<Result<Value>()>& fetch,
                                       const std::function<std::string(const Value&)>& draw,
                                       std::chrono::milliseconds interval = std::chrono::seconds(1));

}  // namespace p2p
