#include "bridge/service_bridge.hpp"

namespace p2p {

std::coroutine_handle<> ServiceBridge::start(detail::PendingCall& call, Context* parent,
                                             std::coroutine_handle<> waiter, const CallerPtr& identity) {
  CallRunner& runner = CallRunner::runner_of(parent, home_);
  switch (destination_of(runner, call)) {
    case Destination::local_first: return runner.start(call, parent, waiter, identity);
    case Destination::remote: return runner.start_remote(call, parent, waiter, identity);
    case Destination::failed: return waiter;
  }
  std::unreachable();
}

std::coroutine_handle<> ServiceBridge::next_item(detail::PendingCall& call, Context* parent,
                                                 std::coroutine_handle<> reader, const CallerPtr& identity) {
  const bool first = call.record == nullptr && !call.error;
  CallRunner& runner = CallRunner::runner_of(parent, home_);
  const Destination destination = first ? destination_of(runner, call) : Destination::local_first;
  if (destination == Destination::failed) return reader;
  if (destination == Destination::remote) return runner.start_remote(call, parent, reader, identity);
  return runner.next_item(call, parent, reader, identity);
}

ServiceBridge::Destination ServiceBridge::resolve_destination(CallRunner& runner, detail::PendingCall& call) {
  if (log_.enabled(LogLevel::debug)) log_call(runner, call);
  if (call.broadcast_options != nullptr)
    return runner.remote_router() == nullptr ? Destination::local_first : Destination::remote;
  if (call.target.empty() || runner.is_resolved(call.resolved)) return Destination::local_first;
  const MethodPath path{call.service, call.method};
  Result<bool> is_remote =
      runner.remote_router() == nullptr
          ? resolve_without_router(call.target)
          : runner.remote_router()->is_remote(call.target, path, runner.has_method(path));
  if (is_remote) return *is_remote ? Destination::remote : Destination::local_first;
  call.error.emplace(std::move(is_remote.error()));
  return Destination::failed;
}

/// Checks a target on a node without connections to others: only this node can match.
Result<bool> ServiceBridge::resolve_without_router(std::string_view selector) const {
  const Result<Target> target = Target::parse(selector);
  if (!target) return fail(target.error());
  if (runs_here(*target, self_)) return false;
  return fail(Errc::node_not_found, "no node " + std::string(selector) + " is known here; this node is " +
                                        self_.node_id + " (" + self_.role + ')');
}

void ServiceBridge::log_call(CallRunner& runner, const detail::PendingCall& call) {
  const std::string path = std::string(call.service) + '/' + std::string(call.method);
  const std::string logger = "Method." + std::string(call.service) + '.' + std::string(call.method);
  if (!call.target.empty())
    log_.debug(logger, "Targeted call to {}: {}", call.target, path);
  else if (call.broadcast_options == nullptr && runner.has_method({call.service, call.method}))
    log_.debug(logger, "Local call: {}", path);
  else
    log_.debug(logger, "Call: {}", path);
}

}  // namespace p2p
