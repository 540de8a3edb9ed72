// FactReporter: keeps the coordinator's copy of this machine's facts up to date. It reports changes when they happen, and
// otherwise confirms the facts every few minutes. At most one report is on its way.
//
// Threads:  the main loop.
// Lifetime: `current` outlives it. `send` must not call back after its end.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include "base/log/log.hpp"
#include "base/threads/executor.hpp"
#include "facts/machine_facts.hpp"
#include "fleet/fan_out.hpp"

namespace p2p {

class FactReporter {
 public:
  /// Bounds the age of a running machine's facts. The coordinator gets one small request from each machine in this time.
  static constexpr std::chrono::minutes confirm_interval{5};

  /// `done` gets {"resend": [the names of parts]}, perhaps inside the call.
  using Send = std::function<void(Value report, NodeDone done)>;

  FactReporter(Executor& loop, Log& log, const MachineFacts& current, Send send)
      : loop_(loop), log_(log), current_(current), send_(std::move(send)) {}

  /// Reports after `delay`, or when the report on its way has ended. For changed facts and for a new coordinator.
  void report_in(std::chrono::milliseconds delay);
  /// Reports now. `done` learns whether the coordinator has the current facts.
  void report(NodeDone done);

 private:
  void schedule(std::chrono::milliseconds delay);
  void send();
  void take_response(const MachineFacts& sent, const Result<Value>& response);
  /// Forgets what the coordinator lacks. False if it lacks a part that was sent whole.
  bool prepare_resend(const Value& names);
  void end(const Result<Value>& response);

  Executor& loop_;
  Log& log_;
  const MachineFacts& current_;
  const Send send_;
  MachineFacts confirmed_;
  bool is_sending_ = false, is_due_ = false;
  std::uint64_t failures_ = 0;
  Executor::TimerId timer_ = 0;
  std::vector<NodeDone> waiting_, served_;  // for the next report, and for the one on its way
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace p2p
