// NodeCounters: counters for GET /metrics that belong to no other part of the node.
//
// Threads: the main loop.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "telemetry/histogram.hpp"

namespace p2p {

class NodeCounters {
 public:
  static constexpr std::size_t most_services = 1000;  ///< further ones share the label "_other"

  /// Service and outcome ("ok", "failed").
  using Reloads = std::map<std::pair<std::string, std::string>, std::uint64_t>;

  /// A version of a service was loaded, or failed to load. The first successful one does not count as a
  /// reload.
  void loaded(const std::string& service, bool succeeded) {
    if (succeeded && loaded_.size() < most_services && loaded_.insert(service).second) return;
    const bool known = loaded_.contains(service) || reloads_.size() < 2 * most_services;
    ++reloads_[{known ? service : "_other", succeeded ? "ok" : "failed"}];
  }
  /// One turn of an event loop took this long.
  void stalled(std::chrono::milliseconds time) { stalls_.add(std::chrono::duration<double>(time).count()); }

  [[nodiscard]] const Reloads& reloads() const noexcept { return reloads_; }
  [[nodiscard]] const Histogram& stalls() const noexcept { return stalls_; }

 private:
  std::set<std::string> loaded_;
  Reloads reloads_;
  Histogram stalls_{{0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60, 300}};
};

}  // namespace p2p
