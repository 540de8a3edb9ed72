// StoreQueue: requests that wait for their turn, bounded in number, size and time. Those of one store keep their order, and the
// stores take turns.
//
// Threads: the main loop.
#pragma once

#include <deque>
#include <map>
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

class StoreQueue {
 public:
  /// For each service, so that one cannot use up the room of the others.
  static constexpr std::size_t max_requests = 1024, max_bytes = std::size_t{8} << 20;
  using Wanted = std::function<bool(const QueuedStoreRequest&)>;

  /// Beyond the limits, the request fails with `overloaded`.
  void push(QueuedStoreRequest added);
  /// Returns requests that were taken, ahead of those that came later. The limits do not apply.
  void put_back(StoreBatch taken);
  /// Asks about each store's requests, oldest first, until one is not wanted. The first store that gives any is asked last next time.
  [[nodiscard]] StoreBatch take(const Wanted& is_wanted);
  /// Costs nothing until a deadline may have passed.
  void expire(Instant now, const Error& error);

  [[nodiscard]] bool empty() const { return lines_.empty(); }
  /// Those with waiting requests.
  [[nodiscard]] std::vector<std::string> stores() const;

 private:
  struct Line {
    std::deque<QueuedStoreRequest> requests;
    std::size_t bytes = 0;
  };

  Line& account_for(const QueuedStoreRequest& added);

  std::map<std::string, Line> lines_;  // none is empty
  std::string last_served_;
  Instant first_deadline_ = Instant::max();  // or earlier
};

}  // namespace p2p
