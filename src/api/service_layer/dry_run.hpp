// Dry runs of a change_route. The route declares the query parameter `dry_run`, and its handler makes the same checks as for
// the change, records the differences instead of making it, and responds with what it expects:
//
//   void remove_note(const RouteChange<NoBody, Note>& change) {
//     const Preview preview = preview_of(change.call());       // null unless this is a dry run
//     notes.remove(change.name(), preview, finishing(change, preview));
//   }
//
// A new route takes `dry_run` in its query and not in its body: every release refuses an unknown parameter, but some ignore
// unknown members (docs/adr/0070-a-dry-run-is-the-request-itself.md).
//
// Threads: the main loop.
#pragma once

#include "model/differences.hpp"
#include "service_layer/change_route.hpp"

namespace p2p {

[[nodiscard]] inline Preview preview_of(const ChangeCall& call) {
  return call.is_dry_run ? std::make_shared<Differences>() : nullptr;
}
/// The same for a route that is no change_route. invalid_request unless `dry_run` is true, false, 1 or 0.
[[nodiscard]] Result<Preview> preview_of(const Query& query);

/// Adds the differences of a dry run to a successful response.
[[nodiscard]] Result<Value> with_preview(Result<Value> response, const Preview& preview);

/// Records that a machine leaves the list of nodes.
void preview_machine_removal(const NodeRow& machine, Differences& differences);

/// In place of `change.done`.
template <class In, class Out>
[[nodiscard]] auto finishing(const RouteChange<In, Out>& change, Preview preview) {
  return [change, preview = std::move(preview)](const Result<Out>& result) {
    if (!preview || !result) return change.done(result);
    if constexpr (std::is_same_v<Out, Value>)
      change.call().finish(with_preview(result, preview));
    else
      change.call().finish(with_preview(to_response(*result), preview));
  };
}

}  // namespace p2p
