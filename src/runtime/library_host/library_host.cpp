#include "library_host/library_host.hpp"

#include <filesystem>
#include <stdexcept>

#include <unistd.h>

#include "base/memory/returned_memory.hpp"
#include "framework/declared_methods.hpp"
#include "framework/service_task.hpp"
#include "host/declared_service.hpp"
#include "hosting/libraries/library.hpp"
#include "model/trace_context.hpp"
#include "net/sockets/unix_socket.hpp"

namespace p2p {
namespace {

constexpr std::chrono::seconds metrics_interval{1};
constexpr std::chrono::milliseconds running_timer_check{5};
constexpr std::chrono::hours no_timeout{24 * 365};

std::string text_in(const Value& params, const char* name) {
  const Value& value = params[name];
  return value.is_string() ? value.as_string() : std::string();
}

CallerPtr caller_of(const Value& description) {
  auto caller = std::make_shared<Caller>();
  caller->subject = text_in(description, "user");
  caller->role = role_of(text_in(description, "role"));
  caller->expires = WallTime::max();
  caller->entry_node = text_in(description, "node");
  return caller;
}

MethodOverrides read_overrides(const Value& given) {
  MethodOverrides overrides;
  if (!given.is_object()) return overrides;
  for (const auto& [method, options] : given.as_object()) {
    if (options["role"].is_string()) overrides[method].role = role_of(options["role"].as_string());
    if (const Value& limit = options["max_concurrency"]; !limit.is_null())
      overrides[method].max_concurrency = limit.as_int();
    if (const Value& ttl = options["cache_ttl_ns"]; !ttl.is_null())
      overrides[method].cache_ttl_ns = ttl.as_int();
    if (const Value& scope = options["cache_scope"]; scope.is_string())
      overrides[method].cache_scope = scope.as_string();
  }
  return overrides;
}

}  // namespace

struct LibraryHost::Parts {
  Parts(Loop& loop, Log& log, HostChannel& channel, const std::string& service, const Value& node,
        NodeCalls::FindParent find_parent)
      : node_calls(channel, service, std::move(find_parent)),
        runner(methods, loop, calls.loop(0), nullptr, text_in(node, "node")),
        bridge(runner, log, LocalNode{text_in(node, "node"), {}, nullptr}),
        dependencies{
            runner,
            bridge,
            log,
            cells,
            text_in(node, "node_version"),
            [path = text_in(node, "data_dir")](const std::string&) -> Result<std::string> { return path; }} {
    dependencies.broadcast_invalidation = [&channel](const Value& results) {
      channel.send_notification("invalidate", Value{{"results", results}});
    };
    dependencies.result_cache = &results;
    runner.set_remote_router(&node_calls);
    runner.set_default_timeout(no_timeout);  // the node enforces timeouts
  }

  CallStatsTable calls;
  MethodRegistry methods;
  ServiceMetrics cells;
  NodeCalls node_calls;
  NodeResults results{node_calls};
  CallRunner runner;
  ServiceBridge bridge;
  ServiceDependencies dependencies;
  std::optional<LiveService> live;
  std::map<std::string, std::int64_t, std::less<>> sent_metrics;  // values last sent to the node
  std::map<std::string, std::int64_t> sent_timer_failures;

  void publish() {
    ServiceEntry entry;
    entry.name = live->name();
    entry.status = ServiceStatus::running;
    entry.generation = live->generation();
    methods.publish(std::move(entry));
  }

  /// `given`: the member `overrides` of `invoke`.
  void use_overrides(const Value& given) {
    MethodOverrides overrides = read_overrides(given);
    if (overrides == live->settings().methods) return;
    ServiceSettings settings = live->settings();
    settings.methods = std::move(overrides);
    live->apply(std::move(settings), [this](const std::optional<FailureReason>&) { publish(); });
  }

  void add_changed_timer_failures(Value& gauges, std::map<std::string, std::int64_t> failures) {
    if (failures == sent_timer_failures) return;
    const std::string prefix(detail::timer_failures_gauge);
    for (const auto& [timer, count] : sent_timer_failures)
      if (!failures.contains(timer)) gauges.set(prefix + timer, 0);
    for (const auto& [timer, count] : failures) gauges.set(prefix + timer, count);
    sent_timer_failures = std::move(failures);
  }
};

LibraryHost::LibraryHost() : loop_(clock_, &pool_), log_(loop_, clock_) {}

LibraryHost::~LibraryHost() = default;

int LibraryHost::run(const std::string& library, const std::string& folder, const std::string& socket,
                     const std::string& token) {
  auto connection = connect_unix(socket);
  if (!connection) {
    log_.error("Host", "{}", connection.error().message());
    return 1;
  }
  channel_ = std::make_unique<HostChannel>(loop_, *std::move(connection), static_cast<HostListener&>(*this));
  const std::string name = std::filesystem::path(folder).filename().string();
  const std::string copy = library + '.' + std::to_string(::getpid());
  std::error_code linked, ignored;
  std::filesystem::create_hard_link(library, copy,
                                    linked);  // unloading deletes the file, so load a separate link
  if (linked) std::filesystem::copy_file(library, copy, ignored);
  auto loaded = load_library(copy, name, name, {});
  std::filesystem::remove(copy, ignored);
  if (!loaded) {
    fail_start(loaded.error().message);
  } else {
    instance_ = std::move(loaded->instance);
    instance_->object().service_name = instance_->name();
    if (auto failure = read_defaults(instance_->object().declared_methods()))
      fail_start(failure->message);
    else
      hello_id_ = channel_->send_request("hello", hello_params(token)).value_or(0);
  }
  loop_.run();
  if (instance_ == nullptr)
    ::_exit(exit_code_);  // the service has not started, or has not stopped completely
  instance_->unload();
  return exit_code_;
}

/// Timeouts are cleared here, because the node enforces them. Limits of concurrency stay, because the node does not see
/// the service's calls of its own methods.
Value LibraryHost::hello_params(const std::string& token) {
  Value service = declaration_document(instance_->object());
  service.set("config_changed", instance_->has_config_changed());
  service.set("hand_over", instance_->has_hand_over());
  for (MethodInfo& method : instance_->object().declared_methods()) method.options.timeout_ns = 0;
  return Value{{"protocol", 1},     {"token", token}, {"pid", ::getpid()},
               {"language", "cpp"}, {"timers", true}, {"service", std::move(service)}};
}

void LibraryHost::fail_start(const std::string& message) {
  channel_->send_notification("failed", Value{{"message", message}});
  exit_code_ = 1;
  loop_.post_at(clock_.now() + metrics_interval,
                [this] { loop_.stop(); });  // normally the node ends this process sooner
}

void LibraryHost::start_service(const Value& hello_response) {
  parts_ = std::make_unique<Parts>(loop_, log_, *channel_, instance_->name(), hello_response,
                                   [this](const CallRecord& call) { return find_parent(call); });
  log_.set_level(parse_log_level(text_in(hello_response, "log_level")).value_or(LogLevel::info));
  log_.forward_to([this](Value params, const LogTrace& trace) {
    if (const std::int64_t call = find_call(trace); call != 0) params.set("parent", call);
    channel_->send_notification("log", params);
  });
  ServiceSettings settings;
  settings.start = settings.stop = no_timeout;
  settings.methods = read_overrides(hello_response["overrides"]);
  settings.config = hello_response["config"].is_object() ? hello_response["config"] : Value::object();
  const auto number = static_cast<std::uint64_t>(hello_response["generation"].get<std::int64_t>(1));
  parts_->live.emplace(parts_->dependencies, std::move(instance_), number, std::move(settings),
                       [this](Job job) { loop_.post(std::move(job)); });
  LiveService& live = *parts_->live;
  if (auto problem = live.prepare()) return fail_start(problem->message);
  if (!hello_response["state"].is_null()) live.instance().object().take_over(hello_response["state"]);
  live.initialize([this](std::optional<FailureReason> failure) {
    if (failure) return fail_start(failure->message);
    parts_->publish();
    channel_->send_notification("ready", Value::object());
    schedule_metrics();
  });
}

void LibraryHost::on_response(std::int64_t id, Result<Value> result) {
  if (id != hello_id_)
    return parts_ != nullptr ? parts_->node_calls.on_response(id, std::move(result)) : void();
  if (result) return start_service(*result);
  log_.error("Host", "the node rejects the service: {}", result.error().message());
  exit_code_ = 1;
  loop_.stop();
}

/// From the node's response to `hello` until the service has been shut down.
bool LibraryHost::has_service() const { return parts_ != nullptr && parts_->live && instance_ == nullptr; }

void LibraryHost::on_request(std::int64_t id, std::string_view method, Value params) {
  if (method == "ping")
    return channel_->send_response(id,
                                   has_service() ? parts_->live->background().to_value() : Value::object());
  if (!has_service())
    return channel_->send_response(
        id, fail(Errc::unavailable, "the service has not started yet; try again later"));
  if (method == "invoke") return invoke(id, std::move(params));
  if (method == "config") return apply_config(id, params);
  if (method == "hold_timers") {
    parts_->live->hold_timers(true);
    return respond_after_timers(id);
  }
  if (method == "shutdown") return shut_down(id);
  channel_->send_response(id, fail(Errc::method_not_found, "unknown request " + std::string(method)));
}

void LibraryHost::on_notification(std::string_view method, Value params, std::size_t) {
  if (method == "resume_timers" && has_service()) return parts_->live->hold_timers(false);
  const std::int64_t id = params["id"].get<std::int64_t>(0);
  if (method == "$/item") {
    for (Member& member : params.make_object())
      if (member.first == "items" && parts_ != nullptr)
        return parts_->node_calls.on_items(id, std::move(member.second));
  }
  const auto call = calls_.find(id);
  if (call == calls_.end()) return;
  if (method == "$/cancel")
    call->second->cancel(params["reason"] == Value("deadline") ? Errc::timeout : Errc::cancelled);
  else if (method == "$/credit")
    call->second->grant(static_cast<std::size_t>(params["items"].get<std::int64_t>(0)));
}

void LibraryHost::on_closed(const std::string&, bool) { ::_exit(0); }  // the node has disconnected

void LibraryHost::invoke(std::int64_t id, Value params) {
  parts_->use_overrides(params["overrides"]);
  const std::string name = text_in(params, "method");
  const MethodEntry* method = parts_->live->generation()->find(name);
  if (method == nullptr)
    return channel_->send_response(id, fail(Errc::method_not_found, "there is no method " + name));
  CallRequest request;
  request.path = {parts_->live->name(), method->name};
  request.caller = caller_of(params["caller"]);
  if (const auto parent = read_traceparent(text_in(params, "trace"))) {
    request.options.trace = parent->trace;
    request.options.span = parent->span;
    request.options.trace_flags = parent->flags;
  }
  if (std::string state = text_in(params, "tracestate"); !state.empty())
    request.options.trace_state = std::make_shared<const std::string>(std::move(state));
  request.options.timeout_ns = params["deadline_ms"].get<std::int64_t>(0) * 1'000'000;
  for (Member& member : params.make_object())
    if (member.first == "args") request.params = std::move(member.second);
  auto ended = [this](std::int64_t over) {
    const auto found = calls_.find(over);
    loop_.post([call = std::shared_ptr<IncomingCall>(std::move(found->second))] {
    });  // keep it alive: this is its callback
    calls_.erase(found);
  };
  auto call = std::make_unique<IncomingCall>(id, *channel_, parts_->runner, std::move(ended));
  IncomingCall& begun = *(calls_[id] = std::move(call));
  begun.start(*method, std::move(request));
}

/// Each request has its own Caller object, which its nested calls inherit. The trace would not do: a method that calls
/// this service both for its user and with as_service causes two requests with one trace, but different rights.
std::int64_t LibraryHost::find_parent(const CallRecord& call) const {
  for (const CallRecord* outer = &call; outer != nullptr; outer = outer->parent) {
    if (outer->caller == nullptr) continue;
    for (const auto& [id, request] : calls_)
      if (request->caller() == outer->caller) return id;
  }
  return 0;
}

std::int64_t LibraryHost::find_call(const LogTrace& trace) const {
  if (trace.span == 0) return 0;
  for (const auto& [id, call] : calls_)
    if (call->trace().span == trace.span && call->trace().trace == trace.trace) return id;
  return 0;
}

void LibraryHost::apply_config(std::int64_t id, const Value& params) {
  ServiceSettings settings = parts_->live->settings();
  settings.config = params["config"];
  parts_->live->apply(std::move(settings), [this, id](std::optional<FailureReason> failure) {
    channel_->send_response(id, failure ? Result<Value>(fail(Errc::method_failed, failure->message))
                                        : Result<Value>(Value::object()));
  });
}

void LibraryHost::respond_after_timers(std::int64_t id) {
  if (!has_service() || !parts_->live->is_finishing_timers())
    return channel_->send_response(id, Value::object());
  loop_.post_at(clock_.now() + running_timer_check, [this, id] { respond_after_timers(id); });
}

void LibraryHost::shut_down(std::int64_t id) {
  parts_->live->halt([this, id](LiveService::End end) {
    Value response{{"state", Value()}};
    try {
      if (end != LiveService::End::halted) throw std::runtime_error("the service did not stop in time");
      response.set("state", parts_->live->instance().object().hand_over());
    } catch (...) {
      response.set("state_error", exception_text(std::current_exception()));
    }
    channel_->send_response(id, std::move(response));
    if (end == LiveService::End::halted) instance_ = parts_->live->release();
    stop_when_sent();
  });
}

void LibraryHost::stop_when_sent() {
  loop_.post_at(clock_.now() + std::chrono::milliseconds(1),
                [this] { channel_->queued() == 0 ? loop_.stop() : stop_when_sent(); });
}

void LibraryHost::schedule_metrics() {
  loop_.post_at(clock_.now() + metrics_interval, [this] {
    trim_heap_when_quiet();
    Value counters, gauges;
    parts_->cells.metrics_of(parts_->live->name()).each([&](const ServiceMetrics::Metric& metric) {
      const std::int64_t value = __atomic_load_n(&metric.cell.value, __ATOMIC_RELAXED);
      std::int64_t& known = parts_->sent_metrics[metric.name];
      if (value == known) return;
      (metric.gauge ? gauges : counters).set(metric.name, metric.gauge ? value : value - known);
      known = value;
    });
    parts_->add_changed_timer_failures(gauges, parts_->live->timer_failures());
    if (!counters.is_null() || !gauges.is_null())
      channel_->send_notification("metric",
                                  Value{{"counters", std::move(counters)}, {"gauges", std::move(gauges)}});
    schedule_metrics();
  });
}

}  // namespace p2p
