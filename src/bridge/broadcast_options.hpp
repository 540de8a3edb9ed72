// BroadcastOptions: the options of a broadcast: which method, on which nodes, and when to stop. Parsed from
// the body of POST /admin/broadcast, which services use as well.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

#include "base/result.hpp"
#include "bridge/node_selector.hpp"

namespace p2p {

/// A number of nodes, a percentage of the chosen ones, or the majority.
struct Amount {
  std::uint32_t number = 0;
  bool percent = false;
  bool majority = false;
  /// The number of nodes, rounded up and at least `minimum`.
  [[nodiscard]] std::size_t resolve(std::size_t total, std::size_t minimum = 0) const noexcept;
  /// As a limit that may not be exceeded: the number of nodes, rounded down.
  [[nodiscard]] std::size_t limit(std::size_t total) const noexcept;
};

struct BroadcastOptions {
  std::string method;  ///< as given: "service/method" or "service.method"
  Value params;
  Value target_domain;  ///< null, or what a client of the first implementation has named; it selects nothing
  NodeSelector select;
  std::optional<bool> include_self;
  bool include_left = false;  ///< also select machines of the inventory that have left the cluster
  /// Nodes that are off at the start get their rows at once, and count neither for `batch` nor for `max_failures`.
  bool skip_off = false;
  std::chrono::milliseconds node_timeout{0};   ///< for each call; 0: the method's own timeout
  std::chrono::milliseconds total_timeout{0};  ///< 0: no limit
  std::optional<std::uint32_t> first;          ///< stop after this number of successes
  std::optional<Amount> quorum;
  std::optional<Amount> max_failures;
  Amount batch{64, false};
  std::chrono::milliseconds batch_wait{0};
  bool random_order = false;
  bool dry_run = false;

  /// invalid_request when the method is missing or a member is unknown (the error suggests the nearest known
  /// one); invalid_params for an invalid value.
  [[nodiscard]] static Result<BroadcastOptions> read(Value body);
};

}  // namespace p2p
