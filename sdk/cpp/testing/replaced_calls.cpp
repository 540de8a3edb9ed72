// The calls that a service under test makes. Each is answered by a coroutine in its caller's Context, so that
// it is cancelled with the caller.
#include "model/admin_methods.hpp"
#include "simulated_node.hpp"

namespace p2p::detail {
namespace {

/// What PendingCall::record points to.
struct ReplacedCall {
  Task<> task;
  std::optional<Array> items{};
  std::size_t taken = 0;
};

std::string dotted_name(const PendingCall& call) {
  return std::string(call.service) + '.' + std::string(call.method);
}

/// The selector as the service wrote it; the reverse of `selection` for a broadcast.
std::string selector_of(const PendingCall& call) {
  if (call.broadcast_options == nullptr || !call.target.empty()) return std::string(call.target);
  const Value& select = (*call.broadcast_options)["select"];
  if (select["role"].is_string()) return "role:" + select["role"].as_string();
  if (select["tags"].is_string()) return "tag:" + select["tags"].as_string();
  return select["nodes"].is_string() ? select["nodes"].as_string() : "";
}

/// As in src/mesh/fleet/fan_out.cpp.
std::string_view broadcast_outcome(const Error& error) {
  switch (error.code()) {
    case Errc::timeout: return "timeout";
    case Errc::node_not_found: return "unreachable";
    case Errc::node_unreachable: return error.detail()["reason"] == Value("dead") ? "dead" : "unreachable";
    case Errc::draining: return "draining";
    case Errc::forbidden:
    case Errc::unauthenticated: return "denied";
    case Errc::method_not_found:
    case Errc::service_not_found: return "no_such_method";
    case Errc::cancelled: return "cancelled";
    default: return "method_failed";
  }
}

Value failed_row(const std::string& node, const Error& error) {
  Value data = error.detail();
  data.set("code", errc_name(error.code()));
  return {{"node_id", node},
          {"success", false},
          {"outcome", broadcast_outcome(error)},
          {"error", Value{{"message", error.message()}, {"data", data}}}};
}

Value explanation_of(const SimulatedNode::Answers& answers) {
  Value candidates = Value::array();
  for (const auto& entry : answers) candidates.push_back(Value{{"node_id", entry.first}});
  return {{"chosen", answers.begin()->first}, {"candidates", candidates}, {"excluded", Value::array()}};
}

/// A method that the service calls through its proxy borrows the Context of the coroutine that waits for it.
class SharingScope {
 public:
  SharingScope(const Context& context, bool is_shared)
      : is_shared_(const_cast<Context&>(context).is_shared),  // NOLINT: no Context is const
        before_(std::exchange(is_shared_, is_shared)) {}
  SharingScope(const SharingScope&) = delete;
  SharingScope& operator=(const SharingScope&) = delete;
  ~SharingScope() { is_shared_ = before_; }

 private:
  bool& is_shared_;
  const bool before_;
};

}  // namespace

std::coroutine_handle<> SimulatedNode::start_call(PendingCall& call, Context* parent,
                                                  std::coroutine_handle<> caller) {
  auto* record = new ReplacedCall{answer(call)};
  call.record = record;
  record->task.handle().promise().context = parent;
  record->task.handle().promise().continuation = caller;
  return record->task.handle();
}

void SimulatedNode::drop_call(PendingCall& call) noexcept {
  delete static_cast<ReplacedCall*>(std::exchange(call.record, nullptr));
}

std::coroutine_handle<> SimulatedNode::next_item(PendingCall& call, Context* parent,
                                                 std::coroutine_handle<> reader) {
  return call.record == nullptr ? start_call(call, parent, reader) : reader;
}

bool SimulatedNode::take_item(PendingCall& call) {
  if (call.error) return false;
  auto& record = *static_cast<ReplacedCall*>(call.record);
  if (!record.items) record.items = std::move(call.result.make_array());
  if (record.taken == record.items->size()) return false;
  call.result = std::move((*record.items)[record.taken++]);
  return true;
}

Task<> SimulatedNode::answer(PendingCall& call) {
  try {
    co_await Sleep(*this, {});  // other coroutines may run during a call
    if (call.typed != nullptr) call.typed->to_value(call.typed_arguments, call.arguments);
    if (call.arguments.is_null()) call.arguments = Value::object();
    call.result = co_await result_of(call);
    if (call.wants_items && !call.result.is_array())
      throw std::invalid_argument("the service reads a stream; give an array");
  } catch (const Error& error) {
    call.error = error;
  } catch (...) {
    const std::string text = text_of_exception(std::current_exception());
    add_failure("the replacement of " + dotted_name(call) + " failed: " + text);
    call.error.emplace(Errc::method_failed, text);
  }
}

Task<Value> SimulatedNode::result_of(PendingCall& call) {
  const std::string target = selector_of(call);
  if (call.broadcast_options != nullptr && call.broadcast_options->find("explain") != nullptr)
    co_return explanation_of(answers_for(call, target));
  calls.push_back({dotted_name(call), call.arguments, target});
  warn_of_refusal(call);
  const Answers answers = answers_for(call, target);
  if (call.broadcast_options == nullptr) {
    const auto local = answers.find(options.node_id);
    co_return co_await result_from((local == answers.end() ? answers.begin() : local)->second, call);
  }
  Value rows = Value::array();
  for (const auto& [node, replacement] : answers) {
    try {
      const Value result = co_await result_from(replacement, call);
      rows.push_back({{"node_id", node}, {"success", true}, {"outcome", "ok"}, {"result", result}});
    } catch (const Error& error) {
      rows.push_back(failed_row(node, error));
    }
  }
  co_return Value{{"results", rows}};
}

/// An empty replacement stands for the service itself.
Task<Value> SimulatedNode::result_from(ServiceHarness::Replacement replacement, PendingCall& call) {
  if (dotted_name(call) == "_node.job") co_return co_await await_job(replacement, call.arguments);
  if (replacement) co_return replacement(call.arguments);
  const MethodInfo& method = prepare_call(call.method, call.arguments);
  const SimulatedLimits::Slot slot = co_await limits.admit(*service, method);
  const SharingScope sharing(co_await this_call(), shares_results(method));
  co_return co_await call_method(*service, method, call.arguments);
}

/// Like a node, it ends the wait before the caller's deadline.
Task<Value> SimulatedNode::await_job(ServiceHarness::Replacement read_job, Value arguments) {
  constexpr Duration margin = 2_s, step = 100_ms;
  Value job = read_job(arguments);
  std::int64_t until = loop.now() + static_cast<std::int64_t>(arguments["wait"].get<double>() * 1e9);
  const Context& context = co_await this_call();
  for (const SimulatedCall& each : coroutines_) {
    if (&each.context != &context || each.kind == SimulatedCall::Kind::task) continue;
    const std::int64_t deadline = each.began.ns + each.limit.ns;
    until = std::min(until, deadline - std::min((deadline - loop.now()) / 4, margin.ns));
  }
  while (job["running"] == Value(true) && loop.now() < until) {
    co_await Sleep(*this, {std::min(step.ns, until - loop.now())});
    job = read_job(arguments);
  }
  co_return job;
}

void SimulatedNode::warn_of_refusal(const PendingCall& call) {
  if (call.service != "system" || !is_admin_method_of_system(call.method)) return;
  const bool is_local = call.target.empty() || call.target == "local" || call.target == "auto" ||
                        call.target == options.node_id;
  const bool only_looks = call.method == "service_action" && call.arguments["action"] == Value("status");
  if (call.broadcast_options == nullptr && (is_local || only_looks)) return;
  if (warned_methods_.emplace(call.method).second)
    warn(dotted_name(call) +
         ": other nodes refuse this call, unless a service on a coordinator makes it for an administrator; " +
         std::string(runbook_advice));
}

SimulatedNode::Answers SimulatedNode::answers_for(const PendingCall& call, const std::string& target) {
  const std::string method = dotted_name(call);
  if (const auto found = replacements.find(method); found != replacements.end()) {
    const auto named = found->second.find(target);
    return named == found->second.end() ? found->second : Answers{*named};
  }
  if (call.service == service->service_name) return {{options.node_id, nullptr}};
  const std::string advice = call.service == "_node" ? "use ClusterHarness from <p2p/testing_cluster.hpp>"
                                                     : "add replace(\"" + method + "\", ...)";
  const std::string message = "the service called " + method + ", which the test has not replaced; " + advice;
  add_failure(message);
  throw Error(Errc::method_not_found, message);
}

}  // namespace p2p::detail
