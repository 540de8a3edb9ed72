// StoreWriter: serves the stores on the writer, and on every node in local mode. A *round* takes the waiting requests of one
// store, checks their epochs, applies them and commits the result. No request gets a result before that, not even a read, and
// only one round runs at a time. The stores take turns.
//
// Threads: the main loop.
#pragma once

#include "service_store/service_store_context.hpp"
#include "service_store/store_backend.hpp"
#include "service_store/store_pauses.hpp"
#include "service_store/store_queue.hpp"

namespace p2p {

class StoreWriter {
 public:
  /// How long a request may wait for its round, and how long a round may take.
  static constexpr std::chrono::seconds time_in_queue{3}, time_for_round{5};

  StoreWriter(ServiceStoreContext& node, StoreBackend& backend, StorePauses& pauses);

  /// `done` runs once, in bounded time, and possibly inside this call.
  void submit(StoreRequest request, NodeDone done, Instant deadline = Instant::max());
  /// A row for each store that is not empty.
  void list(NodeDone done);
  /// Placements::epoch, but in local mode a service that was installed by hand has the epoch 0.
  [[nodiscard]] std::optional<std::uint64_t> epoch(const std::string& folder, const std::string& node) const;
  void tick();
  [[nodiscard]] std::vector<FeatureProblem> problems() const;
  void add_metrics(MetricsText& text) const;

 private:
  void schedule();
  void begin_round();
  [[nodiscard]] Result<void> admit(const StoreRequest& request) const;
  [[nodiscard]] StoreBatch take_round(Instant now);
  void end_round(StoreRound round, const Result<void>& committed);
  [[nodiscard]] bool is_stalled() const {
    return !round_.empty() && node_.clock.now() > begun_at_ + time_for_round;
  }

  ServiceStoreContext& node_;
  StoreBackend& backend_;
  StorePauses& pauses_;
  const Error too_slow_;
  StoreQueue queue_;
  StoreBatch round_;
  Instant begun_at_{};
  std::map<std::string, Instant> next_commit_;  // after that of a document, or a failure
  Executor::TimerId timer_ = 0;
  std::uint64_t commits_ = 0;
  bool is_scheduled_ = false;
};

class StoreFollower;
[[nodiscard]] std::vector<Route> store_routes(StoreWriter& writer, StoreFollower& follower);

}  // namespace p2p
