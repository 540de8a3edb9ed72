// LiveVersions: creates each version of a service, and owns it again once it has left its slot: while it is
// retiring, and forever if it has leaked. It also answers questions about all versions that have not ended.
//
// Threads: the main loop.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "framework/live_service.hpp"
#include "framework/program_listings.hpp"
#include "framework/slot_table.hpp"

namespace p2p {

class LiveVersions {
 public:
  /// `on_retired` runs each time a version has ended.
  LiveVersions(const SlotTable& slots, ProgramListings& listings, ServiceDependencies& dependencies,
               ServiceTimeouts times, LiveService::Quiesce quiesce, std::function<void()> on_retired);

  /// Gives the offer the next version number.
  [[nodiscard]] std::unique_ptr<LiveService> create(ServiceOffer offer);
  /// Ends `live` in the background, and then runs `then`, which may be empty. `cleanup` is as in LiveService::retire.
  void retire(std::unique_ptr<LiveService> live, bool cleanup, Job then);
  /// Returns the program with this number if it still lingers, and otherwise null. The `then` of its `retire` never runs.
  [[nodiscard]] std::unique_ptr<LiveService> take_back(std::uint64_t number);
  /// Keeps a version that did not stop, and counts it as leaked.
  void leak(std::unique_ptr<LiveService> live);
  /// Keeps a version that has stopped, because threads that it left behind may use its logger. It is not counted.
  void keep_for_threads(std::unique_ptr<LiveService> live);

  /// The versions in the slots, followed by the retiring ones.
  [[nodiscard]] std::vector<LiveService*> all() const;
  [[nodiscard]] const std::vector<std::unique_ptr<LiveService>>& retiring() const noexcept {
    return retiring_;
  }
  /// How many versions could not be unloaded.
  [[nodiscard]] std::size_t leaked() const noexcept { return leaked_; }
  /// The longest `timeouts.stop` of the versions that have not ended yet.
  [[nodiscard]] std::chrono::milliseconds longest_stop_timeout() const;
  /// Whether any version of a program has yet to end.
  [[nodiscard]] bool has_programs() const;
  /// Whether a program with an `endpoints_signal` is loaded.
  [[nodiscard]] bool needs_endpoints() const;
  /// Whether `live` is a relay, and other programs that may need it have yet to end.
  [[nodiscard]] bool is_relay_in_use(const LiveService* live) const;

  /// Logs a loss that did not fail an update. It is reported like a kill.
  void note_loss(const std::string& service, const std::string& warning);
  /// By service: a warning about each stateful one that was killed at `timeouts.stop` since then.
  [[nodiscard]] std::map<std::string, std::string> kills_since(Instant since) const;
  /// The warning about this service; empty if there is none.
  [[nodiscard]] std::string kill_since(const std::string& service, Instant since) const;
  /// The same, even if the service is not stateful.
  [[nodiscard]] std::string any_kill_since(const std::string& service, Instant since) const;

 private:
  struct Kill {
    Instant at;
    std::string warning;
    bool is_stateful = false;
  };

  void release(const LiveService* retired, LiveService::End end);

  const SlotTable& slots_;
  ProgramListings& listings_;
  ServiceDependencies& dependencies_;
  Executor& executor_;
  ServiceTimeouts times_;
  LiveService::Quiesce quiesce_;
  std::function<void()> on_retired_;
  std::vector<std::unique_ptr<LiveService>> retiring_, kept_;
  std::map<std::string, Kill> kills_;  // the last one of each service
  std::uint64_t next_number_ = 1;
  std::size_t leaked_ = 0;
};

}  // namespace p2p
