// ProgramListings: which programs the proxies should send requests to, and whether the proxies know that yet.
//
// The node can neither hold nor count a program's requests. So the listed version is always the slot's `running` one,
// which has passed its check. The feature `endpoints` sets the three public functions.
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
  ProgramListings(const SlotTable& slots, ServicePublisher& publisher)
      : slots_(slots), publisher_(publisher) {}

  /// By service. A program that outlives the node stays listed while the node stops. Changes call `any_changed`.
  [[nodiscard]] std::map<std::string, ProgramListing> all() const;
  /// Takes a version out of the listings before it ends. Does nothing unless it is a program that has been ready.
  void unlist(LiveService& live);
  /// Runs `done` once proxies know the current listings, or after a time limit. Unset: there are none to wait for.
  std::function<void(Job done)> confirm;

  /// By node: why its proxies may lack the current listings.
  using StaleProxies = std::map<std::string, std::string>;
  std::function<StaleProxies()> stale_proxies = [] { return StaleProxies(); };
  /// Empty if there are none.
  [[nodiscard]] std::string stale_proxies_text() const;
  /// The same, but also empty unless `service` is a listed program.
  [[nodiscard]] std::string proxy_problem(std::string_view service) const;

  /// Sends each program its `endpoints_signal`. One that is starting gets it when it is ready.
  void signal_endpoints_changed();
  /// Called before a program with an `endpoints_signal` starts, since it needs the endpoint files.
  std::function<void()> prepare_endpoints;

 private:
  const SlotTable& slots_;
  ServicePublisher& publisher_;
};

/// Whether `live` is a program with an `endpoints_signal`, such as the relay. It may be null.
[[nodiscard]] bool reads_endpoints(const LiveService* live);

}  // namespace p2p
