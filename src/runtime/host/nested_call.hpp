// NestedCall: a call or broadcast that a service in a separate process makes through the node. It runs like a
// call from a service in the node: with the identity, trace and deadline of the call in which it is made, or
// with the service's own identity.
//
// Threads:  the home loop's.
// Lifetime: its owner's; do not destroy it inside `ended`. Destroying it earlier cancels the call.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include <p2p/detail/runtime.hpp>

#include "base/result.hpp"
#include "host/call_cap.hpp"
#include "host/late_calls.hpp"
#include "registry/call_record.hpp"

namespace p2p {

class NestedCall final : private detail::Completion {
 public:
  static constexpr std::size_t max_credit = 1024;  ///< upper limit for granted stream items

  using Items =
      std::function<bool(const Value& items)>;  ///< sends items to the process; false: one is too large
  using IsBlocked = std::function<bool()>;      ///< the output buffer is full: streams wait
  using Ended = std::move_only_function<void(Result<Value>)>;

  /// `params`: see docs/protocol/service-host.md. `parent`: the context of the call in which it is made, or
  /// null. `items` gets the items if the result is a stream. `cap` is null unless the service is isolated.
  NestedCall(CallRunner& home, detail::Runtime& runtime, CallCap* cap, const Context* parent,
             bool is_broadcast, Value params, Items items, IsBlocked full, Ended ended);
  NestedCall(const NestedCall&) = delete;
  NestedCall& operator=(const NestedCall&) = delete;
  ~NestedCall();

  /// Before `start`, for a call without a parent that is made for a method that has ended.
  void make_late(LateCall late);
  /// May call `ended` before it returns.
  void start();
  void stop(Stop why);
  /// Allows the stream to send this many more items.
  void grant(std::size_t items);
  [[nodiscard]] const Context* parent() const noexcept { return parent_; }
  /// Its parent has responded: a call that was sent with `outlive` continues without one.
  void outlive_parent() noexcept {
    if (!outlives_) return;
    parent_ = nullptr;
    outer_.method = nullptr;  // only the parent kept its generation alive
  }
  /// Without a parent to stop it: whether the inherited deadline has passed, or the caller's access was revoked.
  [[nodiscard]] std::optional<Stop> reason_to_stop(std::int64_t now_ns) const;

 private:
  class CreditAwaiter;
  struct CallAwaiter;
  struct ItemAwaiter;
  [[nodiscard]] Result<void> check_cap() const;
  void explain_refusal();
  [[nodiscard]] Task<> run_call();
  [[nodiscard]] Task<> run_stream();
  [[nodiscard]] bool can_continue() const {
    return outer_.context.stop != 0 || (credit_ > 0 && !is_blocked_());
  }
  static void on_complete(detail::Completion* completion) noexcept;

  CallRunner& home_;
  detail::Runtime& runtime_;
  const CallCap* cap_;
  const Context* parent_;
  const std::string service_, method_, target_;
  Value broadcast_options_;   // options of a broadcast
  std::string ended_method_;  // of a late call
  CallRecord outer_;          // acts as the calling call: identity, trace, what it waits for
  detail::PendingCall pending_;
  Task<> task_;
  Items items_;
  IsBlocked is_blocked_;
  Ended ended_;
  std::size_t credit_ = 64;
  std::coroutine_handle<> credit_waiter_;  // the coroutine that waits for credit
  bool too_large_ = false;
  bool outlives_ = false;
  bool wants_outcome_ = false;  // whether the result means failure, too
};

}  // namespace p2p
