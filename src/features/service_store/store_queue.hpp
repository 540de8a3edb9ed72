// StoreQueue: requests that wait for their turn, bounded in number, size and time.
//
// Threads: the main loop.
#pragma once

#include <utility>
#include <vector>

#include "fleet/peers.hpp"
#include "service_store/store_document.hpp"

namespace p2p {

struct QueuedStoreRequest {
  StoreRequest request;
  NodeDone done;
  Instant deadline;  ///< it is not begun after that
};
using StoreBatch = std::vector<QueuedStoreRequest>;

struct StoreQueue {
  /// For each service, so that one cannot use up the room of the others.
  static constexpr std::size_t max_requests = 1024, max_bytes = std::size_t{8} << 20;

  StoreBatch waiting;

  void push(QueuedStoreRequest added) {
    std::size_t count = 1, bytes = added.request.value.size();
    for (const QueuedStoreRequest& each : waiting) {
      if (each.request.store != added.request.store) continue;
      ++count;
      bytes += each.request.value.size();
    }
    if (count <= max_requests && bytes <= max_bytes) return waiting.push_back(std::move(added));
    added.done(fail(Errc::overloaded,
                    "store: at most 1024 requests with 8 MiB may wait for one service; send fewer at a time",
                    Value{{"sent", false}}));
  }

  /// Asks about each request once, in their order.
  [[nodiscard]] StoreBatch take(const std::function<bool(const QueuedStoreRequest&)>& is_wanted) {
    StoreBatch taken;
    for (QueuedStoreRequest& each : std::exchange(waiting, {}))
      (is_wanted(each) ? taken : waiting).push_back(std::move(each));
    return taken;
  }

  void expire(Instant now, const Error& error) {
    for (QueuedStoreRequest& late : take([now](const auto& each) { return each.deadline <= now; }))
      late.done(fail(error));
  }
};

}  // namespace p2p
