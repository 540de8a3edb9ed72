// CallRecord: one call on this loop, from its start until its method has ended, even if its caller has
// stopped waiting. It holds the method's context and coroutine, the pin on the service's generation and the
// entry in the deadline wheel.
//
// Lifetime: taken from the runner's pool and returned to it. When the caller got an error (deadline,
//           cancelled) while the method still runs, the record is `abandoned`: it keeps what the method may
//           still access.
// Threads:  one loop.
#pragma once

#include <coroutine>
#include <cstdint>
#include <memory>
#include <string>

#include <p2p/context.hpp>
#include <p2p/detail/call_trace.hpp>
#include <p2p/detail/runtime.hpp>
#include <p2p/task.hpp>

#include "model/call.hpp"
#include "registry/call_stream.hpp"
#include "registry/deadline_wheel.hpp"
#include "registry/generation.hpp"
#include "registry/outstanding_call.hpp"

namespace p2p {

struct AuditedCall;
class ConcurrencySlot;

/// Receives the result of a call that came from outside the node.
class CallReceiver {
 public:
  /// Exactly once for each call started, perhaps inside the starting function.
  virtual void call_ended(Result<Value> result) = 0;
  /// Items of a stream, or its end, can be read with CallRunner::take_item. Called only when `wants_items` is
  /// set.
  virtual void items_ready() {}
  /// Where the request came from, for the audit log.
  [[nodiscard]] virtual std::string peer() const { return {}; }

  /// Set before the start. Without it, a stream is delivered as one array.
  bool wants_items = false;
  detail::ProgressListener* listener = nullptr;  ///< notified of the method's progress; null: no listener
  /// Set before the start: the method runs only when the start of this call is in the audit log.
  AuditedCall* to_record = nullptr;
  /// Set with the result or its first item: the other node that ran the method; empty: this node.
  std::string ran_on{};
  /// Set with the result: its age if it came from a cache; -1: the method ran for this call.
  std::int64_t age_ns = -1;
  /// Set with the result: it means failure, by the method's option `failed_if`.
  bool reported_failure = false;

 protected:
  ~CallReceiver() = default;
};

struct CallRecord final : detail::CallTrace, DeadlineWheel::Entry, detail::Completion {
  Context context;
  detail::Frame frame;                 ///< the method's coroutine
  std::unique_ptr<CallStream> stream;  ///< of a method that yields
  CallRunner* runner = nullptr;
  const MethodEntry* method = nullptr;     ///< null while the call waits for its service or is `outstanding`
  detail::PendingCall* pending = nullptr;  ///< the calling service's end of the call ...
  CallReceiver* receiver = nullptr;        ///< ... or the receiver outside; both null: abandoned
  CallRecord* parent = nullptr;            ///< the call of the service that made this one and waits for it
  CallerPtr caller;                        ///< null: that of `parent`
  std::uint64_t waiter_id = 0;             ///< in ServiceWaiters
  std::shared_ptr<OutstandingCall> outstanding;  ///< set while the call runs elsewhere
  std::uint64_t serial = 0;                      ///< incremented when the record is returned to the pool
  std::int64_t started_ns = 0;                   ///< 0: not timed
  bool in_limiter = false;                       ///< known to the method's ConcurrencyLimiter
  bool is_queued = false;                        ///< waits in that queue, or for its audit record
  bool is_retry = false;                         ///< from CallRequest
  bool is_check = false;                         ///< a health check, which is not counted
  bool is_node_error = false;  ///< the method's error is the node's: its process has refused or lost the call
  std::int64_t result_age_ns = -1;        ///< as CallReceiver::age_ns, of the latest call this one made
  Value audited_params;                   ///< the parameters, when a service calls an audited method
  std::uint64_t audit_id = 0;             ///< AuditedCall::id of such a call
  std::shared_ptr<ConcurrencySlot> slot;  ///< null unless work of a method with a limiter may outlive it

  /// The caller whose text the context's views point to, kept by this record or a parent.
  [[nodiscard]] CallerPtr identity() const {
    const CallRecord* record = this;
    while (record->caller == nullptr && record->parent != nullptr) record = record->parent;
    return record->caller;
  }
};

}  // namespace p2p
