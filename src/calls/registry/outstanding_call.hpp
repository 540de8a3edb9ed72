// Calls that do not run on the loop that made them, but on the home loop (HomeLoopCall), on another node
// (bridge's RoutedRemoteCall), or in a run of a cached method that several callers share (cache's
// CachedMethod).
//
//   OutstandingCalls   those of one loop: sends them and gives their results to the callers
//   OutstandingCall    one of them; reports back through OutstandingCalls::finish and wake_reader
//   RemoteRouter       what the registry needs to know of other nodes. Implemented by bridge's CallRouter
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include <p2p/context.hpp>
#include <p2p/detail/runtime.hpp>
#include <p2p/error.hpp>

#include "base/result.hpp"
#include "model/call.hpp"

namespace p2p {

class CallRunner;
class Rights;
struct CallRecord;
struct MethodEntry;

/// Threads: the loop that made the call.
class OutstandingCall {
 public:
  OutstandingCall() = default;
  OutstandingCall(const OutstandingCall&) = delete;
  OutstandingCall& operator=(const OutstandingCall&) = delete;
  virtual ~OutstandingCall() = default;

  virtual void send() = 0;
  /// No caller waits any more: the record may be reused for another call, and the method is asked to stop.
  virtual void abandon(Stop why) = 0;
  /// For a stream: whether an item or its end can be read now.
  [[nodiscard]] virtual bool is_readable() const noexcept = 0;
  /// True with the next item. False at the end of the stream, with the error if there was one.
  [[nodiscard]] virtual bool take_item(Value& item, std::optional<Error>& error) = 0;
  /// The reader found nothing: it is woken when there is something to read.
  virtual void request_items() = 0;
  [[nodiscard]] virtual std::string path() const = 0;
  /// The other node that ran the method, once it has responded; empty: this node.
  [[nodiscard]] virtual std::string_view node_id() const noexcept { return {}; }
  /// Age of a result that came from a cache; -1: the method ran for this call.
  [[nodiscard]] virtual std::int64_t age_ns() const noexcept { return -1; }
  /// Whether the result means failure, by the method's option `failed_if`.
  [[nodiscard]] virtual bool reported_failure() const noexcept { return false; }

  bool is_of_job = false;  ///< which limit it counts against
};

/// A call to another node. `call.path` and `call.target` are views, valid only during
/// RemoteRouter::make_call.
struct RemoteCallRequest {
  CallRequest call;
  Value broadcast_options{};     ///< PendingCall::broadcast_options; null for a single call
  std::int64_t deadline_ns = 0;  ///< of the caller, steady time
};

class RemoteRouter {
 public:
  /// Whether a call to `target` leaves this node. `is_local`: the method is available here. invalid_params
  /// when `target` cannot be reached from here. Any thread.
  [[nodiscard]] virtual Result<bool> is_remote(std::string_view target, const MethodPath& path,
                                               bool is_local) const = 0;
  /// Whether a call with this target is held until the service has finished a planned move. Any thread.
  [[nodiscard]] virtual bool is_moving(std::string_view /*target*/, std::string_view /*service*/) const {
    return false;
  }
  /// Whether the balancer may take this call from the local copy, which has failed recently. Any thread.
  [[nodiscard]] virtual bool can_balance(std::string_view /*target*/, const MethodEntry& /*method*/,
                                         const Caller& /*caller*/) const {
    return false;
  }
  /// Whether the rules of the caller, whose role is too low, allow the call only on other nodes. Any thread.
  [[nodiscard]] virtual bool is_allowed_only_elsewhere(const CallRequest& /*request*/,
                                                       const MethodEntry& /*method*/,
                                                       const Rights& /*rights*/) const {
    return false;
  }
  /// The id of the one node that `target` names; empty when it may run on several. Any thread.
  [[nodiscard]] virtual std::string_view target_node_id(std::string_view target) const = 0;
  /// How long the method may take on the node that runs it; 0: unknown. Any thread.
  [[nodiscard]] virtual std::int64_t timeout_ns(const MethodPath& path) const = 0;
  /// The error for a method that this node does not have, with what is known of the others. Any thread.
  [[nodiscard]] virtual Error correct_missing_name(Error error, const MethodPath&) const { return error; }
  /// The call for `record`, ready to be sent.
  [[nodiscard]] virtual std::shared_ptr<OutstandingCall> make_call(CallRunner& caller, CallRecord& record,
                                                                   RemoteCallRequest request) = 0;

 protected:
  ~RemoteRouter() = default;
};

/// The outstanding calls of one loop. CallRunner hands over the record of a call that does not run on its
/// loop; this class decides what is sent where, and gives the result to the caller.
///
/// Threads:  the loop's own.
/// Lifetime: that of its CallRunner.
class OutstandingCalls {
 public:
  static constexpr std::size_t max_calls = 4096;  ///< at once; beyond it a call fails immediately
  /// A job has a call or two open on each of its machines. These have their own limit, so that they displace no others.
  static constexpr std::size_t max_job_calls = 65'536;

  explicit OutstandingCalls(CallRunner& runner) noexcept : runner_(runner) {}

  /// Null: no calls leave this node.
  void set_router(RemoteRouter* router) noexcept { router_ = router; }
  [[nodiscard]] RemoteRouter* router() const noexcept { return router_; }

  // To begin a call. `record` is that of a service's call, unless there is a `request`: then it is a
  // receiver's. After an error nothing has begun.

  /// Whether one more call may begin: overloaded if not.
  [[nodiscard]] Result<void> check_limit(bool is_of_job = false) const;
  /// Whether other nodes offer a method that this one does not have, or may do so: also true while the
  /// catalogue of some node is unknown.
  [[nodiscard]] bool may_be_offered_remotely(const detail::PendingCall& call) const;
  [[nodiscard]] Result<void> send_to_node(CallRecord& record);
  void send_to_node(CallRecord& record, CallRequest request);
  [[nodiscard]] Result<void> send_to_home_loop(CallRecord& record, const MethodEntry& method);
  /// For a method whose result was not found in the cache: one run serves all identical calls.
  void run_cached(CallRecord& record, const MethodEntry& method);
  void run_cached(CallRecord& record, const MethodEntry& method, CallRequest request);

  /// The next item of a stream, for a service or a receiver: true with the item, false at the end or, for a
  /// receiver, when there is none yet.
  [[nodiscard]] bool take_item(CallRecord& record);
  [[nodiscard]] bool take_item(CallRecord& record, Value& item);
  /// The caller has gone. The record may be used again.
  void abandon(CallRecord& record, Stop why);

  // For the OutstandingCall.

  /// The call has ended, whether its caller still waits or not.
  void on_ended(bool is_of_job = false) noexcept { --(is_of_job ? job_count_ : count_); }
  /// Gives the result to the caller, which waits.
  void finish(CallRecord& record, Value result, std::optional<Error> error);
  /// There is something to read.
  void wake_reader(CallRecord& record);

  /// Converts typed arguments to Values: only these can leave the loop.
  [[nodiscard]] static Result<void> convert_arguments(detail::PendingCall& call);

 private:
  void start(CallRecord& record, std::shared_ptr<OutstandingCall> call, std::int64_t deadline_ns);
  void start_on_home_loop(CallRecord& record, const MethodEntry& method, Value arguments,
                          std::int64_t deadline_ns);
  [[nodiscard]] Result<void> prepare(detail::PendingCall& call) const;
  [[nodiscard]] std::int64_t deadline_of(const Context& context, std::int64_t limit_ns,
                                         std::int64_t timeout_ns) const;
  [[nodiscard]] std::int64_t remote_limit(const MethodPath& path) const;

  CallRunner& runner_;
  RemoteRouter* router_ = nullptr;
  std::size_t count_ = 0, job_count_ = 0;
};

}  // namespace p2p
