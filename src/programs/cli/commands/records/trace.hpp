// Arranges the spans of a trace as a tree: each call below its caller.
#pragma once

#include <p2p/value.hpp>

namespace p2p {

/// The document of GET /traces/{id} with its spans in tree order. Each span gets two more members: `call`,
/// the method indented by its depth, and `after_ms`, its start relative to the first span. A span whose
/// caller is missing, for example because its node has gone, is a root.
[[nodiscard]] Value trace_rows(const Value& trace);

}  // namespace p2p
