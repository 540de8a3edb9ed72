// ProgramListings: which programs the proxies should send requests to, and whether the proxies know that yet.
//
// The node can neither hold nor count a program's requests. So the listed version is always the slot's `running` one,
// which has passed its check. The feature `endpoints` sets the public functions.
//
// Threads: the main loop.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "framework/program_listing.hpp"
#include "framework/service_publisher.hpp"
#include "framework/slot_table.hpp"

namespace p2p {

class ProgramListings {
 public:
  ProgramListings(const SlotTable& slots, ServicePublisher& publisher, Executor& executor, Log& log)
      : slots_(slots), publisher_(publisher), executor_(executor), log_(log) {}

  /// By service. A program that outlives the node stays listed while the node stops. Changes call `any_changed`.
  [[nodiscard]] std::map<std::string, ProgramListing> all() const;
  /// Takes a version out of the listings before it ends. Does nothing unless it is a program that has been ready.
  void unlist(LiveService& live);
  /// Runs `done` once proxies know the current listings, or after a time limit. Unset: there are none to wait for.
  std::function<void(Job done)> confirm;
  /// Runs `done` once nginx's old workers, which still have the earlier listings, have ended or had `limit` to do so.
  std::function<void(const std::string& service, std::chrono::milliseconds limit, Job done)>
      await_old_workers;

  /// About the last version of a folder that still got requests at the end of its `linger`.
  struct LateTraffic {
    Instant at{};
    std::string warning{};
  };
  [[nodiscard]] LateTraffic late_traffic(const std::string& folder) const;

  /// By node: why its proxies may lack the current listings.
  using StaleProxies = std::map<std::string, std::string>;
  std::function<StaleProxies()> stale_proxies = [] { return StaleProxies(); };
  /// Empty if there are none.
  [[nodiscard]] std::string stale_proxies_text() const;
  /// The same, but also empty unless `service` is a listed program.
  [[nodiscard]] std::string proxy_problem(std::string_view service) const;
  /// Those of the stale proxies whose live node has answered that they could not load this node's listings.
  std::function<StaleProxies()> failed_proxies = [] { return StaleProxies(); };
  /// Names them, if `service` is a listed program. Empty for a proxy, whose change may be the repair.
  [[nodiscard]] std::string proxy_failure(std::string_view service) const;

  /// Sends each program its `endpoints_signal`. One that is starting gets it when it is ready.
  void signal_endpoints_changed();
  [[nodiscard]] std::int64_t last_endpoints_change() const noexcept { return last_change_; }
  /// Whether the signals up to that change have had their effect on the running programs.
  [[nodiscard]] bool have_programs_loaded(std::int64_t change) const;
  /// Names a running program on which its signal has no effect; empty if there is none.
  [[nodiscard]] std::string signal_problem() const;
  /// Called before a program with an `endpoints_signal` starts, since it needs the endpoint files.
  std::function<void()> prepare_endpoints;

 private:
  struct Unlisted {
    LiveService* live;  // valid until `end` expires
    std::weak_ptr<Instant> end;
    std::string folder;
    bool is_successor_waiting;
  };
  void after_confirmation(const Unlisted& version);
  void linger_to_the_end(const Unlisted& version, std::chrono::milliseconds time);

  const SlotTable& slots_;
  ServicePublisher& publisher_;
  Executor& executor_;
  Log& log_;
  std::int64_t last_change_ = EndpointsReload::first_change;
  std::map<std::string, LateTraffic> late_traffic_;  // by folder
};

/// Whether `live` is a program with an `endpoints_signal`, such as the relay. It may be null.
[[nodiscard]] bool reads_endpoints(const LiveService* live);

}  // namespace p2p
