// Consecutive steps that share one request to a batch route, so that the node writes its table once for all of them.
//
// Pure. Threads: any.
#pragma once

#include <span>

#include "cli/commands/apply/plan.hpp"

namespace p2p {

/// By object, the digests of those that earlier steps have changed.
using ChangedDigests = std::map<std::string, std::string>;

/// The step's `if_match`.
[[nodiscard]] const std::string& current_digest(const ApplyStep& step, const ChangedDigests& digests);

/// How many of the first `steps` can share a request; 1 if the first is sent alone.
[[nodiscard]] std::size_t batch_length(std::span<const ApplyStep> steps);
[[nodiscard]] Value batch_body(std::span<const ApplyStep> steps, const ChangedDigests& digests);
/// Whether a batch with this error has changed nothing, and may have failed because of one of its parts, or of its size.
[[nodiscard]] bool is_refused_batch(const Error& error);

}  // namespace p2p
