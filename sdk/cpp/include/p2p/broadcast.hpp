// Calls one method on many nodes at once and returns a response for each of them:
//
//   auto all = co_await proxy["system"].all("role:worker")["get_system_info"]();
//   for (const NodeAnswer& a : all) if (!a.success) logger.warning("{}: {}", a.node_id, a.outcome);
//
// `all()` selects every live node that runs the service, including this one. With a selector it selects by
// node id, glob (`web-*`), role (`role:worker`) or tag (`tag:disk=ssd`). Options, such as when to stop early,
// stand before the arguments: `["restart"].max_failures(0)()`.
//
// Errors: a failure on a node is in its NodeAnswer. The broadcast itself throws Error when no node matches.
#pragma once

#include <coroutine>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <p2p/detail/runtime.hpp>
#include <p2p/duration.hpp>

namespace p2p {

class BaseService;
class ServiceMethodProxy;

namespace detail {
/// Converts a selector string to the `select` object of the HTTP API.
[[nodiscard]] P2P_API Value selection(std::string_view service, std::string_view selector);
}  // namespace detail

/// The response of one node to a broadcast.
struct NodeAnswer {
  std::string node_id;
  bool success = false;
  std::string outcome;  ///< "ok", "method_failed", "timeout", "unreachable", "dead", "denied", ...
  Value result;
  std::optional<Error> error;  ///< absent after a success
  double duration_ms = 0;
};

/// A broadcast, started by co_await.
class P2P_API [[nodiscard("a broadcast does nothing until it is co_await'ed")]] BroadcastCall {
 public:
  BroadcastCall(BaseService& caller, std::string_view service, std::string_view method, Value&& wishes,
                Value&& arguments, detail::CallOptions options);
  BroadcastCall(const BroadcastCall&) = delete;
  BroadcastCall& operator=(const BroadcastCall&) = delete;
  ~BroadcastCall();

  [[nodiscard]] bool await_ready() const noexcept { return false; }
  template <class P>
  std::coroutine_handle<> await_suspend(std::coroutine_handle<P> awaiter) {
    return runtime_.start_call(pending_, awaiter.promise().context, awaiter);
  }
  std::vector<NodeAnswer> await_resume();

 private:
  detail::Runtime& runtime_;
  detail::Name service_, method_;
  Value wishes_;
  detail::PendingCall pending_;
};

/// `proxy["x"].all(...)["method"]`: set options, then call it with arguments to get a BroadcastCall.
class P2P_API BroadcastCaller {
 public:
  BroadcastCaller(BaseService& caller, const detail::Name& service, std::string_view method, Value wishes,
                  detail::CallOptions options)
      : caller_(&caller), service_(service), method_(method), wishes_(std::move(wishes)), options_(options) {}

  /// Stops after `count` successes.
  [[nodiscard]] BroadcastCaller first(int count) && { return std::move(*this).with("first", count); }
  /// Stops when `part` of the nodes have succeeded, or when that can no longer be reached. `part` is a
  /// percentage ("60%"), "majority" or a number ("3").
  [[nodiscard]] BroadcastCaller quorum(std::string_view part) && {
    return std::move(*this).with("quorum", part);
  }
  /// Calls only `part` of the nodes at a time: a percentage ("25%") or a number ("3").
  [[nodiscard]] BroadcastCaller batch(std::string_view part) && {
    return std::move(*this).with("batch", part);
  }
  /// Calls no further nodes once more than `count` have failed.
  [[nodiscard]] BroadcastCaller max_failures(int count) && {
    return std::move(*this).with("max_failures", count);
  }
  /// Limits the call on each node, not the whole broadcast.
  [[nodiscard]] BroadcastCaller timeout(Duration limit) && {
    return std::move(*this).with("timeout_ms", limit.ns / 1'000'000);
  }
  /// Returns which nodes would be called, without calling them.
  [[nodiscard]] BroadcastCaller dry_run() && { return std::move(*this).with("dry_run", true); }

  template <class... N>
  BroadcastCall operator()(N... arguments) const {
    Value object;
    (object.set(arguments.name, std::move(arguments.value)), ...);
    return (*this)(std::move(object));
  }
  /// All arguments as one object.
  BroadcastCall operator()(Value arguments) const {
    return BroadcastCall(*caller_, service_.view(), method_.view(), Value(wishes_), std::move(arguments),
                         options_);
  }

 private:
  BroadcastCaller with(std::string_view key, Value value) && {
    wishes_.set(key, std::move(value));
    return std::move(*this);
  }

  BaseService* caller_;
  detail::Name service_, method_;
  Value wishes_;
  detail::CallOptions options_;
};

/// `proxy["x"].all(...)`: a service on many nodes.
class P2P_API ServiceBroadcast {
 public:
  ServiceBroadcast(BaseService& caller, const detail::Name& service, std::string_view selector,
                   detail::CallOptions options);
  [[nodiscard]] BroadcastCaller operator[](std::string_view method) const {
    return {*caller_, service_, method, wishes_, options_};
  }

 private:
  friend class ServiceMethodProxy;

  BaseService* caller_;
  detail::Name service_;
  Value wishes_;
  detail::CallOptions options_;
};

}  // namespace p2p
