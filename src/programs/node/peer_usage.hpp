// PeerUsage: the load of the other nodes: CPU, memory, calls. Reading a value requests a new one in the
// background, at most once a second per node, and returns the last known value with its age. Nothing is
// requested while nobody reads.
//
// Threads: the main loop.
#pragma once

#include <chrono>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.hpp"
#include "base/time/clock.hpp"

namespace p2p {

class PeerUsage {
 public:
  /// Requests at once: a list of 10,000 nodes must not call all of them.
  static constexpr std::size_t max_requests = 32;
  /// Nodes that one `refresh` asks at most. A larger number costs large clusters more, a smaller one makes
  /// their figures older.
  static constexpr std::size_t max_refreshed = 500;

  struct Usage {
    double cpu_percent = 0, memory_percent = 0;
    std::chrono::milliseconds age{0};
  };
  /// Services in `failed_services` at most, and bytes of each reason: the figures are sent every two seconds.
  static constexpr std::size_t max_failed_services = 10, max_reason_bytes = 500;
  /// Calls system/get_activity on a node, or system/get_system_metrics if it has only that; calls `done` once,
  /// later or inside.
  using Fetch = std::function<void(const std::string& node, std::function<void(const Result<Value>&)> done)>;

  PeerUsage(const Clock& clock, Fetch fetch) : clock_(clock), fetch_(std::move(fetch)) {}

  /// The last known value, if any. Requests a new one if it is too old.
  [[nodiscard]] std::optional<Usage> get(const std::string& node);
  /// All last known figures of a node, by the names that GET /events has; null when they are older than `limit`.
  [[nodiscard]] Value figures(std::string_view node, std::chrono::milliseconds limit) const;
  /// The figure `failed_services`, {name: reason}, within its limits; empty when `services` is no such object.
  [[nodiscard]] static Value failed_services(const Value& services);
  /// Requests new figures of these nodes, `max_requests` at a time, first of those that were asked longest ago.
  void refresh(std::vector<std::string> nodes);
  /// Drops the nodes that are not `living`.
  void forget_except(const std::function<bool(std::string_view node)>& living) {
    std::erase_if(nodes_, [&](const auto& entry) { return !entry.second.pending && !living(entry.first); });
  }

 private:
  struct Node {
    Value figures;
    std::optional<Instant> received_at;
    Instant requested_at{};
    bool pending = false;
  };
  void request_if_old(const std::string& node);
  void request_waiting();
  void on_response(const std::string& node, const Result<Value>& figures);

  const Clock& clock_;
  Fetch fetch_;
  std::size_t pending_ = 0;
  std::map<std::string, Node, std::less<>> nodes_;
  std::deque<std::string> waiting_;  // of the last refresh
  bool is_requesting_ = false;
};

}  // namespace p2p
