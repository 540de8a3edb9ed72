#include "host/hosted_service.hpp"

#include <algorithm>
#include <stdexcept>

#include <fmt/compile.h>

#include "framework/service_instance.hpp"
#include "host/service_host.hpp"

namespace p2p {
namespace {

/// A C++ service calls its own methods inside its process, which must know the options that service.toml has set
/// for them.
void add_overrides(const Generation& generation, Value& params) {
  Value overrides;
  for (const MethodEntry* method : generation.methods()) {
    const MethodOptions& declared = method->info->options;
    Value options;
    if (method->role != declared.role) options.set("role", role_name(method->role));
    if (method->max_concurrency != declared.max_concurrency)
      options.set("max_concurrency", method->max_concurrency);
    if (method->cache_ttl_ns != declared.cache_ttl_ns) options.set("cache_ttl_ns", method->cache_ttl_ns);
    if (method->cache_scope != method->info->cache_scope) options.set("cache_scope", method->cache_scope);
    if (!options.is_null()) overrides.set(method->name, std::move(options));
  }
  if (!overrides.is_null()) params.set("overrides", std::move(overrides));
}

/// The same for the calls of initialize() and of timers, which may precede the first `invoke`.
Value overrides_at_start(const MethodOverrides& settings) {
  Value overrides = Value::object();
  for (const auto& [method, given] : settings) {
    Value options;
    if (given.role) options.set("role", role_name(*given.role));
    if (given.max_concurrency) options.set("max_concurrency", *given.max_concurrency);
    if (given.cache_ttl_ns) options.set("cache_ttl_ns", *given.cache_ttl_ns);
    if (given.cache_scope) options.set("cache_scope", *given.cache_scope);
    if (!options.is_null()) overrides.set(method, std::move(options));
  }
  return overrides;
}

Value invoke_params(ServiceHost& host, const std::string& method, Value arguments, const Context& context) {
  const auto* record = static_cast<const CallRecord*>(context.owner);
  Value params;
  params.make_object().reserve(7);
  params.set("method", method).set("args", arguments.is_null() ? Value::object() : std::move(arguments));
  if (const Duration left = context.remaining(); left.ns < std::numeric_limits<std::int64_t>::max() / 2)
    params.set("deadline_ms", std::max<std::int64_t>(1, left.ns / 1'000'000));
  params.set("caller", Value{{"user", context.caller.user},
                             {"role", role_name(context.caller.role)},
                             {"node", context.caller.node}});
  if (context.is_shared) params.set("shared", true);
  params.set("ticket", host.ticket_for(context));
  params.set("trace",
             fmt::format(FMT_COMPILE("00-{:016x}{:016x}-{:016x}-{:02x}"), context.trace[0], context.trace[1],
                         record == nullptr ? 0 : record->span, record == nullptr ? 1 : record->trace_flags));
  if (std::string state = context.tracestate(); !state.empty()) params.set("tracestate", std::move(state));
  if (record == nullptr || record->method == nullptr) return params;
  if (record->method->limiter != nullptr) params.set("limited", true);
  if (record->method->can_report_failure) params.set("failed_if", record->method->failed_if);
  if (host.language() == "cpp") add_overrides(*record->method->generation, params);
  return params;
}

void check(const MethodInfo& method, Value& arguments) { check_arguments(method, arguments); }

}  // namespace

HostedService::HostedService(const DeclaredService& declared, ServiceHost& host)
    : host_(host), has_hand_over_(declared.hand_over) {
  info = declared.info;
  for (MethodInfo method : declared.methods) {
    std::erase_if(declared_methods(),
                  [&](const MethodInfo& existing) { return existing.name == method.name; });
    method.code = {
        .start = &HostedService::start_call,
        .finish = method.options.stream ? &detail::Results<void>::finish : &detail::Results<Value>::finish,
        .check = &check};
    if (method.options.stream) method.code.take = &detail::Results<Value>::take;
    method.check_fallback = [](const Value&, std::size_t) {};  // checked by its process
    declared_methods().push_back(std::move(method));
  }
}

detail::Frame HostedService::start_call(BaseService& service, const MethodInfo& method, Value& arguments) {
  check_arguments(method, arguments);
  auto& self = static_cast<HostedService&>(service);
  if (method.options.stream) return self.items(&method, std::move(arguments)).release();
  return self.call(&method, std::move(arguments)).release();
}

Task<Value> HostedService::call(const MethodInfo* method, Value arguments) {
  const Context& context = co_await this_call();
  HostCall call(host_, runtime(), context);
  call.send_request("invoke", invoke_params(host_, method->name, std::move(arguments), context));
  while (!call.is_done()) co_await call.next_event();
  co_return call.take_result();
}

Stream<Value> HostedService::items(const MethodInfo* method, Value arguments) {
  const Context& context = co_await this_call();
  HostCall call(host_, runtime(), context);
  call.send_stream_request("invoke", invoke_params(host_, method->name, std::move(arguments), context));
  while (true) {
    while (call.has_item()) co_yield call.take_item();
    if (call.is_done()) break;
    co_await call.next_event();
  }
  (void)call.take_result();
}

Task<Value> HostedService::request(const char* method, Value params) {
  HostCall call(host_, runtime(), co_await this_call());
  call.send_request(method, std::move(params));
  while (!call.is_done()) co_await call.next_event();
  co_return call.take_result();
}

Task<> HostedService::initialize() { return initialize_process(); }

Task<> HostedService::initialize_process() { (void)co_await greet(Value::object()); }

Task<Value> HostedService::greet(Value more) {
  host_.attach(runtime());
  HostCall call(host_, runtime(), co_await this_call());
  Value response{{"protocol", 1},
                 {"node", node_id()},
                 {"node_version", node_version()},
                 {"generation", generation()},
                 {"data_dir", data_dir()},
                 {"config", config},
                 {"log_level", runtime().log_enabled(LogSeverity::debug) ? "debug" : "info"},
                 {"state", std::move(state_)}};
  response.set("overrides", overrides_at_start(initial_overrides));
  for (auto& [name, value] : more.make_object()) response.set(name, std::move(value));
  call.respond_to_hello(std::move(response));
  while (!call.is_done()) co_await call.next_event();
  co_return call.take_result();
}

Task<> HostedService::cleanup() {
  host_.expect_exit();
  if (host_.has_ended()) co_return;
  // The host's tasks and its cleanup() share the time.
  const auto grace = std::max<std::chrono::milliseconds>(std::chrono::seconds(5), stop_timeout / 2);
  try {
    const Value response = co_await request("shutdown", Value{{"grace_ms", grace.count()}});
    state_ = response["state"];
    state_error_ = response["state_error"].is_string() ? response["state_error"].as_string() : "";
  } catch (const std::exception& error) {
    state_error_ = error.what();
    throw;
  }
  if (has_handed_over_ && !state_.is_null())
    logger.warning(
        "the old version's state was discarded, because its host has not declared \"hand_over\" in `hello`");
  HostCall end(host_, runtime(), co_await this_call());
  end.wait_for_exit();
  while (!end.is_done()) co_await end.next_event();
}

Value HostedService::hand_over() {
  has_handed_over_ = true;
  if (has_hand_over_ && !state_error_.empty()) throw std::runtime_error(state_error_);
  return std::move(state_);
}

Task<> HostedService::config_changed() { (void)co_await request("config", Value{{"config", config}}); }

}  // namespace p2p
