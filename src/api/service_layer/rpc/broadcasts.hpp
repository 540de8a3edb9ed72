// Broadcasts: the broadcasts that were started over HTTP on this node. Each is kept while it runs and for ten
// minutes after it ended, so that a client that lost the connection can fetch the results by id.
//
// Threads: the main loop.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "auth/policy.hpp"
#include "base/secrets/random.hpp"
#include "fleet/broadcast.hpp"
#include "service_layer/api_context.hpp"
#include "service_layer/rpc/response_format.hpp"

namespace p2p {

class Broadcasts {
 public:
  static constexpr std::size_t max_running = 16;
  static constexpr std::size_t max_kept = 64;  ///< ended ones
  /// memory of their rows; the newest one always stays
  static constexpr std::size_t max_kept_bytes = 128 * 1024 * 1024;
  static constexpr std::chrono::minutes kept_for{10};
  /// bytes; a larger result is replaced by the error too_large
  static constexpr std::size_t max_row_bytes = 1024 * 1024;
  /// bytes of all rows; further results are replaced likewise
  static constexpr std::size_t max_total_bytes = 64 * 1024 * 1024;

  explicit Broadcasts(ApiContext& api);
  Broadcasts(const Broadcasts&) = delete;
  Broadcasts& operator=(const Broadcasts&) = delete;
  ~Broadcasts();

  [[nodiscard]] bool full() const noexcept { return running_ >= max_running; }
  /// Runs the broadcast and sends the response on `exchange`. `rows`: those that `nodes` were chosen from.
  void run(const Request& request, HttpExchange& exchange, BroadcastOptions options, ChosenNodes nodes,
           const NodeRows& rows);
  /// The broadcast's document as JSON text, also while it runs; null when the id is unknown.
  [[nodiscard]] std::shared_ptr<const std::string> find(std::string_view id);
  /// forbidden unless `caller` has the rights with which the broadcast was started, and so may read and cancel it.
  [[nodiscard]] Result<void> check_access(std::string_view id, const Caller& caller) const;
  /// Stops the broadcast. False when the id is unknown; one that has ended is left as it is.
  bool cancel(std::string_view id);

  /// Counted since the node started: broadcasts by what stopped them early ("none"), and rows by outcome.
  [[nodiscard]] const std::map<std::string, std::uint64_t>& counts_by_stop_reason() const noexcept {
    return counts_by_stop_reason_;
  }
  [[nodiscard]] const std::map<std::string, std::uint64_t>& counts_by_outcome() const noexcept {
    return counts_by_outcome_;
  }

 private:
  class Run;
  void on_ended(Run& run);
  void forget_old();

  ApiContext& api_;
  std::map<std::string, std::unique_ptr<Run>, std::less<>> runs_;  // by id
  std::deque<std::string> ended_ids_;                              // the oldest first
  std::size_t running_ = 0, kept_bytes_ = 0;
  std::uint64_t last_number_ = 0;
  std::map<std::string, std::uint64_t> counts_by_stop_reason_, counts_by_outcome_;
};

/// For those who call `start_broadcast`, which checks the rules.
inline constexpr RoutePolicy broadcast_with_rules{
    .min_role = policies::broadcast.min_role,
    .scope = policies::broadcast.scope,
    .rules = actions_of(Action::unit, Action::call, Action::audit)};

/// GET and DELETE of /admin/broadcast/{id}. The feature `jobs` installs them, because the id may be that of a unit job.
[[nodiscard]] std::vector<Route> broadcast_id_routes();

/// The response of a dry run of this broadcast.
[[nodiscard]] Result<Value> preview_broadcast(ApiContext& api, const Request& request, Value body);

/// Handles POST /admin/broadcast: `body` holds the options. Responds with an error when they are invalid or
/// not allowed.
void start_broadcast(ApiContext& api, const Request& request, HttpExchange& exchange, Value body);

}  // namespace p2p
