#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <utility>

#include <p2p/testing_vars.hpp>

#include "base/text/toml.hpp"
#include "model/var_type.hpp"
#include "simulated_node.hpp"

namespace p2p {
namespace {

namespace fs = std::filesystem;
using detail::SimulatedNode;
using Phase = SimulatedNode::Phase;

constexpr Duration start_limit = 30_s, stop_limit = 10_s;  // the defaults of a node

void refuse_unsupported(const TomlNode& node, const std::string& path) {
  if (!node.unsupported.empty())
    throw ServiceFailure(path + " is " + std::string(node.unsupported) + "; write it as a string, in quotes");
  for (const TomlNode& member : node.members) refuse_unsupported(member, path + '.' + member.key);
}

Value table_in(const fs::path& folder, const std::string& name) {
  const std::string file = folder / "service.toml";
  if (!fs::exists(file)) {
    if (fs::exists(folder / "main.cpp")) return Value::object();
    throw ServiceFailure(folder.string() +
                         " has neither service.toml nor main.cpp; run the test in the "
                         "service's folder, or set the option folder or config");
  }
  std::ifstream in(file, std::ios::binary);
  if (!in) throw ServiceFailure(file + " cannot be read");
  const Result<TomlNode> table = read_toml(std::string(std::istreambuf_iterator<char>(in), {}));
  if (!table) throw ServiceFailure(file + ':' + table.error().message());
  const TomlNode* found = table->find(name);
  if (found == nullptr) return Value::object();
  if (!found->is_table) throw ServiceFailure(file + ": " + name + " must be a table");
  refuse_unsupported(*found, file + ": " + name);
  return found->to_value();
}

/// `declared`: the name of the variable, or a table with its name and type. `in_config`: the value that it replaces, or null.
Value value_of_var(const std::string& where, const Value& declared, const Value& in_config,
                   const std::map<std::string, std::string>& vars) {
  const Value& name = declared.is_object() ? declared["name"] : declared;
  std::optional<VarType> type = implied_var_type(in_config);
  if (declared.is_object()) {
    const std::string type_name = declared["type"].is_string() ? declared["type"].as_string() : "";
    const bool is_declarable = std::ranges::count(declarable_var_types, type_name) > 0;
    type = is_declarable ? var_type_named(type_name) : std::nullopt;
  }
  if (!type) throw ServiceFailure(where + ".type must be string, boolean, integer or number");
  if (!name.is_string() || !vars.contains(name.as_string()))
    throw ServiceFailure(
        where + " needs a variable; include <p2p/testing_vars.hpp>, and pass .config = config_with_vars({{" +
        name.to_json() + ", \"...\"}})");
  if (std::optional<Value> value = typed_var_value(*type, vars.at(name.as_string())))
    return *std::move(value);
  throw ServiceFailure(where + ": the variable " + name.as_string() + " is not " +
                       std::string(var_type_rule(*type)));
}

void parse_defaults(MethodInfo& method) {
  for (std::size_t i = 0; i < method.parameters.size(); ++i) {
    Parameter& parameter = method.parameters[i];
    if (!parameter.has_fallback) continue;
    try {
      parameter.fallback = Value::from_json(parameter.fallback_text);
      method.check_fallback(parameter.fallback, i);
    } catch (const Error& error) {
      throw ServiceFailure(method.name + ": the default of " + parameter.name +
                           " is invalid: " + error.message());
    }
  }
}

SimulatedNode& running(SimulatedNode& node) {
  if (node.phase != Phase::running) throw std::logic_error("the service is not running; call start() first");
  return node;
}

/// Runs `work`, and then all that it has set off. A failure in the background takes the place of the exception
/// of `work`, which is often only its consequence.
void harness_step(SimulatedNode& node, const std::function<void()>& work) {
  std::exception_ptr error;
  try {
    work();
  } catch (...) {
    error = std::current_exception();
  }
  node.loop.advance(0);
  node.throw_failures();
  if (error) std::rethrow_exception(error);
}

}  // namespace

Value config_with_vars(const std::map<std::string, std::string>& vars, const std::string& folder) {
  Value config = table_in(folder, "config");
  const Value names = table_in(folder, "vars");
  for (const auto& [key, declared] : names.as_object())
    config.set(
        key, value_of_var(folder + "/service.toml: vars." + key, declared, std::as_const(config)[key], vars));
  return config;
}

ServiceHarness::ServiceHarness(HarnessOptions options, const PluginEntry& entry)
    : node_(std::make_unique<SimulatedNode>(std::move(options))) {
  const fs::path folder = fs::canonical(node_->options.folder);
  const std::optional<Value>& config = node_->options.config;
  if (fs::exists(folder / "service.toml")) node_->method_settings = table_in(folder, "methods");
  node_->service.reset(entry.create());
  service().service_name = entry.service_name != nullptr ? entry.service_name : folder.filename().string();
  service().config = config ? *config : config_with_vars({}, folder);
  service().config.make_object();
  if (fs::exists(folder / "service.toml")) node_->limits.overrides = table_in(folder, "methods");
  service().attach(node_.get());
  for (MethodInfo& method : service().declared_methods()) parse_defaults(method);
}

ServiceHarness::~ServiceHarness() {
  try {
    stop();
  } catch (const std::exception& error) {
    std::fprintf(stderr, "%s: %s\n", service().service_name.c_str(), error.what());
    if (std::uncaught_exceptions() == 0) std::abort();
  }
  if (node_->loop.has_threads()) (void)node_.release();  // they still use it; stop() has reported them
}

void ServiceHarness::replace(std::string_view method, Value result, std::string_view node) {
  add_replacement(method, [result](const Value&) { return result; }, node);
}

void ServiceHarness::replace(std::string_view method, Error error, std::string_view node) {
  add_replacement(method, [error](const Value&) -> Value { throw Error(error); }, node);
}

void ServiceHarness::add_replacement(std::string_view method, Replacement answer, std::string_view node) {
  std::string name(method);
  std::ranges::replace(name, '/', '.');
  if (std::ranges::count(name, '.') != 1 || name.starts_with('.') || name.ends_with('.'))
    throw std::invalid_argument("replace: expected SERVICE.METHOD, got " + std::string(method));
  // Shared, because answers are copied and a mutable function must keep its state.
  node_->replacements[name][std::string(node.empty() ? node_->node_id() : node)] =
      [shared = std::make_shared<Replacement>(std::move(answer))](const Value& arguments) {
        return (*shared)(arguments);
      };
}

void ServiceHarness::start() {
  if (node_->phase != Phase::created) throw std::logic_error("a harness starts once; create another one");
  node_->phase = Phase::starting;
  harness_step(*node_, [this] {
    if (!node_->options.state.is_null()) service().take_over(node_->options.state);
    node_->run_step("initialize()", &BaseService::initialize, start_limit);
    node_->phase = Phase::running;
  });
}

Value ServiceHarness::stop() {
  Value state;
  if (node_->phase > Phase::running) return state;
  const bool has_started = node_->phase == Phase::running;
  node_->end_all(stop_limit);
  try {
    if (has_started) {
      node_->run_step("cleanup()", &BaseService::cleanup, stop_limit);
      state = service().hand_over();
    }
  } catch (...) {
    node_->add_failure("cleanup() or hand_over() failed: " +
                       detail::text_of_exception(std::current_exception()));
  }
  if (!node_->loop.run_until([this] { return !node_->loop.has_threads(); }, stop_limit.ns, nullptr))
    node_->add_failure("work that the service started with run_blocking did not finish in time");
  node_->throw_failures();
  return state;
}

Value ServiceHarness::call(std::string_view method, Value arguments) {
  RunningCall started(*node_, running(*node_).begin_call(method, std::move(arguments)));
  return started.result();
}

ServiceHarness::RunningCall ServiceHarness::begin(std::string_view method, Value arguments) {
  const RunningCall started(*node_, running(*node_).begin_call(method, std::move(arguments)));
  advance({});
  return started;
}

ServiceHarness::RunningCall ServiceHarness::stream(std::string_view method, Value arguments) {
  const auto is_it = [method](const MethodInfo& one) { return one.name == method && one.options.stream; };
  if (std::ranges::none_of(service().declared_methods(), is_it))
    throw std::invalid_argument("the service has no method " + std::string(method) + " with stream = true");
  return begin(method, std::move(arguments));
}

bool ServiceHarness::RunningCall::done() const { return call_->has_ended; }

Value ServiceHarness::RunningCall::result() {
  Value items = Value::array();
  while (std::optional<Value> item = next()) items.push_back(*std::move(item));
  return call_->is_stream ? items : call_->result;
}

std::optional<Value> ServiceHarness::RunningCall::next() {
  harness_step(*node_, [this] {
    node_->wait_for(*call_);
    if (!call_->items.empty() || !call_->error) return;
    call_->was_read = true;
    std::rethrow_exception(call_->error);
  });
  if (call_->items.empty()) return std::nullopt;
  Value item = std::move(call_->items.front());
  call_->items.pop_front();
  return item;
}

void ServiceHarness::RunningCall::cancel() {
  harness_step(*node_, [this] { call_->stop(Stop::cancelled); });
}

void ServiceHarness::advance(Duration time) {
  if (time.ns < 0) throw std::invalid_argument("advance: the time must not be negative");
  running(*node_).loop.advance(time.ns);
  node_->throw_failures();
}

void ServiceHarness::configure(Value config) {
  config.make_object();
  harness_step(running(*node_), [&] {
    std::swap(service().config, config);
    try {
      node_->run_step("config_changed()", &BaseService::config_changed, start_limit);
    } catch (...) {
      std::swap(service().config, config);
      throw;
    }
  });
}

void ServiceHarness::call_as(std::string user, Role role) {
  node_->user = std::move(user);
  node_->role = role;
}

std::vector<ServiceHarness::RecordedCall> ServiceHarness::calls() const { return node_->calls; }

std::vector<ServiceHarness::Line> ServiceHarness::logs() const {
  return node_->read_reports([](const auto& reports) { return reports.logs; });
}

std::map<std::string, std::int64_t> ServiceHarness::metrics() const {
  return node_->read_reports([](const SimulatedNode::Reports& reports) {
    std::map<std::string, std::int64_t> values;
    for (const auto& [name, cell] : reports.metrics)
      if (!name.starts_with(detail::timer_failures_gauge))
        values[name] = __atomic_load_n(&cell.value, __ATOMIC_RELAXED);
    return values;
  });
}

std::vector<std::pair<double, std::string>> ServiceHarness::progress() const {
  return node_->read_reports([](const auto& reports) { return reports.progress; });
}

Array ServiceHarness::invalidations() const {
  return node_->read_reports([](const auto& reports) { return reports.invalidations; });
}

Duration ServiceHarness::elapsed() const { return {node_->loop.now()}; }

BaseService& ServiceHarness::service() const { return *node_->service; }

}  // namespace p2p
