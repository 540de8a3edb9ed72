// RoutedCall: base class of calls that are made on any loop, are handled on the home loop, which owns the
// connections to other nodes, and return their result to the caller's loop. If the caller is on the home
// loop, both sides run there directly.
//
// Threads:  `send`, `abandon` and steps passed to `run_on_caller_loop` on the caller's loop; `begin`, `stop`
//           and steps passed to `run_on_home_loop` on the home loop.
// Lifetime: shared by both sides; the last one destroys it.
#pragma once

#include <memory>
#include <utility>

#include "registry/call_runner.hpp"

namespace p2p {

class RoutedCall : public OutstandingCall, public std::enable_shared_from_this<RoutedCall> {
 public:
  RoutedCall(Executor& home, CallRunner& caller, CallRecord& record)
      : home_(home), caller_(caller), same_loop_(&caller.executor() == &home), record_(&record) {}

  void send() final {
    run_on_home_loop([this] {
      self_ = shared_from_this();
      begin();
    });
  }
  void abandon(Stop why) final {
    record_ = nullptr;
    run_on_home_loop([this, why] {
      if (self_ != nullptr) stop(why);  // else it has ended already
    });
  }

 protected:
  template <class Step>
  void run_on_home_loop(Step step) {
    if (same_loop_) return step();
    home_.post([self = shared_from_this(), step = std::move(step)]() mutable { step(); });
  }
  template <class Step>
  void run_on_caller_loop(Step step) {
    if (same_loop_) return step();
    caller_.executor().post([self = shared_from_this(), step = std::move(step)]() mutable { step(); });
  }

  /// Home loop: starts the work. Must not finish inside.
  virtual void begin() = 0;
  /// Home loop: the caller has gone. Must call `finish`.
  virtual void stop(Stop why) = 0;
  /// Home loop: delivers the result.
  void finish(Result<Value> result) {
    const auto self = std::move(self_);  // keeps this object alive until the end of the function
    run_on_caller_loop([this, result = std::move(result)]() mutable {
      caller_.outstanding().on_ended(is_of_job);
      if (record_ != nullptr) on_result(std::move(result));
    });
  }
  /// Caller's loop, only while the caller waits.
  virtual void on_result(Result<Value> result) { complete(std::move(result)); }
  void complete(Result<Value> result) {
    std::optional<Error> error;
    if (!result) error = std::move(result.error());
    caller_.outstanding().finish(*std::exchange(record_, nullptr), result ? *std::move(result) : Value(),
                                 std::move(error));
  }

  Executor& home_;
  CallRunner& caller_;
  const bool same_loop_;
  CallRecord* record_;                // the caller's; null once no caller waits
  std::shared_ptr<RoutedCall> self_;  // the home loop's reference, while the call is running
};

}  // namespace p2p
