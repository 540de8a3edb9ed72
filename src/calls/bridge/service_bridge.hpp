// ServiceBridge: the node's side of `proxy["service"]["method"]()`. The classes of the SDK (<p2p/proxy.hpp>)
// collect the names; here the node decides where the call runs: on this node through the registry, without
// network, text or copies, or on another node.
//
// Threads: any loop. A call starts on the loop of the call that makes it.
#pragma once

#include <coroutine>

#include <p2p/detail/runtime.hpp>

#include "base/log/log.hpp"
#include "bridge/target.hpp"
#include "registry/call_runner.hpp"

namespace p2p {

class ServiceBridge {
 public:
  /// `home` is the home loop's runner.
  ServiceBridge(CallRunner& home, Log& log, LocalNode self)
      : home_(home), log_(log), self_(std::move(self)) {}

  /// Returns the coroutine to resume. `identity` is the calling service's own.
  std::coroutine_handle<> start(detail::PendingCall& call, Context* parent, std::coroutine_handle<> waiter,
                                const CallerPtr& identity);
  void finish(detail::PendingCall& call) { CallRunner::finish(call); }
  void drop(detail::PendingCall& call) noexcept { CallRunner::drop(call); }
  std::coroutine_handle<> next_item(detail::PendingCall& call, Context* parent,
                                    std::coroutine_handle<> reader, const CallerPtr& identity);
  [[nodiscard]] bool take_item(detail::PendingCall& call) { return CallRunner::take_item(call); }

 private:
  enum class Destination {
    local_first,  ///< this node; another one if this node lacks the method and the target allows it
    remote,
    failed  ///< the error is stored in the call
  };
  [[nodiscard]] Destination destination_of(CallRunner& runner, detail::PendingCall& call) {
    const bool simple =
        call.target.empty() && call.broadcast_options == nullptr && !log_.enabled(LogLevel::debug);
    return simple ? Destination::local_first : resolve_destination(runner, call);
  }
  [[nodiscard]] Destination resolve_destination(CallRunner& runner, detail::PendingCall& call);
  [[nodiscard]] Result<bool> resolve_without_router(std::string_view selector) const;
  void log_call(CallRunner& runner, const detail::PendingCall& call);

  CallRunner& home_;
  Log& log_;
  LocalNode self_;
};

}  // namespace p2p
