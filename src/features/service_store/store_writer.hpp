// StoreWriter: serves the stores on the writer, and on every node in local mode. A *round* takes the waiting requests of one
// store, checks their epochs, applies them and commits the result. No request gets a result before that, not even a read, and
// only one round runs at a time.
//
// Threads: the main loop.
#pragma once

#include "service_store/service_store_context.hpp"
#include "service_store/store_files.hpp"
#include "service_store/store_queue.hpp"

namespace p2p {

class StoreWriter {
 public:
  /// How long a request may wait for its round, and how long a round may take.
  static constexpr std::chrono::seconds time_in_queue{3}, time_for_round{5};

  StoreWriter(ServiceStoreContext& node, StoreFiles& files);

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
  void commit(const std::vector<StoreRequest>& requests);
  void end_round(StoreRound round, const Result<void>& committed);
  [[nodiscard]] Result<void> leave_etcd();
  [[nodiscard]] std::string earlier_coordinator() const;
  [[nodiscard]] bool is_stalled() const {
    return !round_.empty() && node_.clock.now() > begun_at_ + time_for_round;
  }

  ServiceStoreContext& node_;
  StoreFiles& files_;
  StoreQueue queue_;
  StoreBatch round_;
  Instant begun_at_{}, held_until_{};
  std::map<std::string, Instant> next_commit_;
  std::map<std::string, Error> local_errors_;  // by store, in local mode
  Executor::TimerId timer_ = 0;
  std::uint64_t commits_ = 0;
  const std::shared_ptr<const void> alive_ = std::make_shared<int>();
};

[[nodiscard]] std::vector<Route> store_routes(StoreWriter& writer);

}  // namespace p2p
