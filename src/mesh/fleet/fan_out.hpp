// FanOut: does one thing on many nodes, a limited number at a time, and accounts for every node. Each node gets a row with
// its result, or with the reason why there is none, even if the fan-out stops early.
//
//   fan_out(loop, nodes, {.batch = {16}},
//           [&](std::size_t index, const std::string& node, NodeDone done) { peers.request(route, {node}, std::move(done)); },
//           [](std::vector<FanOutRow> rows) { ... });
//
// Broadcast derives from the class to call methods, and reports the rows as they arrive. Jobs and rollouts outlive the
// process, so they keep their progress in their own records and share only FanOutRules.
//
// Threads:  the loop's.
// Lifetime: held by a std::shared_ptr.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.hpp"
#include "base/threads/executor.hpp"
#include "model/batch.hpp"

namespace p2p {

/// How many nodes run at once, and when to stop.
struct FanOutRules {
  Batch batch{64, false};
  std::chrono::milliseconds batch_wait{0};
  std::optional<Batch> max_failures{};
  std::optional<std::uint32_t> first{};  ///< stop after this number of successes
  std::optional<Batch> quorum{};
  std::chrono::milliseconds total_timeout{0};  ///< 0: no limit
  /// Nodes that are off at the start get their rows at once, and count neither for `batch` nor for `max_failures`.
  bool skip_off = false;

  /// `counted`: the number of nodes that percentages refer to.
  [[nodiscard]] std::size_t batch_size(std::size_t counted) const noexcept {
    return batch.resolve(counted, 1);
  }
  [[nodiscard]] std::size_t allowed_failures(std::size_t counted) const noexcept {
    return max_failures ? max_failures->limit(counted) : SIZE_MAX;
  }
};

/// The outcome of a row with this error: "timeout", "unreachable", "dead", "draining", "denied",
/// "no_such_method", "cancelled" or "method_failed".
[[nodiscard]] std::string_view outcome_of(const Error& error);

struct FanOutRow {
  std::string node;
  std::string_view
      outcome;  ///< "ok", "failed" (`result` says so), one of outcome_of(), or "planned" in a dry run
  Value result;
  std::optional<Error> error;
  double duration_ms = 0;
  std::int64_t age_ns = -1;  ///< age of a cached result; -1: the method ran
  std::size_t index = 0;     ///< index among the chosen nodes: rows arrive in any order

  /// The row with the outcome of this result.
  [[nodiscard]] static FanOutRow of(std::string node, Result<Value> result);
  [[nodiscard]] bool ok() const noexcept { return outcome == "ok"; }
  /// The row as a JSON object of the API. Moves the result out.
  [[nodiscard]] Value take_value();
};

class FanOut : public std::enable_shared_from_this<FanOut> {
 public:
  FanOut(const FanOut&) = delete;
  FanOut& operator=(const FanOut&) = delete;
  virtual ~FanOut() { cancel_timers(); }

  /// Cancels the running nodes and starts no further ones. `why` is "client", "deleted", "revoked" or "total_timeout";
  /// only the first reason is reported.
  void stop(std::string_view why);
  /// While paused, no further node starts. Used when the client reads slowly.
  void set_paused(bool paused);

  [[nodiscard]] bool is_over() const noexcept { return done_ == nodes_.size(); }
  [[nodiscard]] const std::vector<std::string>& nodes() const noexcept { return nodes_; }
  /// The nodes without a row.
  [[nodiscard]] std::vector<std::string> unfinished_nodes() const;
  /// The document of the API without id and rows: counts, and what stopped the fan-out.
  [[nodiscard]] Value summary() const;

 protected:
  FanOut(const FanOutRules& rules, std::vector<std::string> nodes, Executor& loop);

  /// Starts the first batch. `off`: the rows of the nodes that are off, for FanOutRules::skip_off.
  void begin(std::vector<FanOutRow> off = {});
  /// Call it exactly once for each `start_node`, inside or later.
  void finish_node(std::size_t at, FanOutRow row);

  [[nodiscard]] Executor& loop() const noexcept { return loop_; }
  [[nodiscard]] Instant started_at() const noexcept { return started_at_; }
  [[nodiscard]] std::string_view stopped_by() const noexcept { return stopped_by_; }

 private:
  enum class State : std::uint8_t { waiting, running, done };

  virtual void start_node(std::size_t at) = 0;
  /// Without an override, the fan-out waits for the node.
  virtual void cancel_node(std::size_t /*at*/) {}
  /// Returns the outcome to count.
  virtual std::string_view on_row(FanOutRow row) = 0;
  virtual void on_end() = 0;

  void start_due();
  void record(std::size_t at, FanOutRow row);
  void proceed();
  void check_stop_rules();
  void cancel_unstarted();
  void cancel_timers();

  const FanOutRules rules_;
  const std::vector<std::string> nodes_;
  Executor& loop_;
  std::vector<State> states_;
  std::size_t next_ = 0, running_ = 0, done_ = 0, succeeded_ = 0, failed_ = 0;
  std::size_t skipped_ = 0;  // of `failed_`
  std::vector<std::pair<std::string_view, std::size_t>> outcomes_;
  std::string_view stopped_by_;
  std::optional<bool> quorum_reached_;
  const Instant started_at_;
  std::optional<Instant> ended_at_;
  Executor::TimerId total_timer_ = 0, batch_timer_ = 0;
  bool is_starting_ = false, is_paused_ = false;
};

using NodeDone = std::move_only_function<void(Result<Value>)>;
using StartNode = std::function<void(std::size_t index, const std::string& node, NodeDone done)>;
using RowsDone = std::move_only_function<void(std::vector<FanOutRow> rows)>;

/// Runs `start` for each node. `done` gets the rows in the order of `nodes`, perhaps inside this call. The callbacks of
/// the running nodes own the fan-out: if they are discarded, as when the node stops, `done` does not run.
void fan_out(Executor& loop, std::vector<std::string> nodes, const FanOutRules& rules, StartNode start,
             RowsDone done);

}  // namespace p2p
