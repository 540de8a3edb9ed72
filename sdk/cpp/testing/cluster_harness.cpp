// The kit's answers to `_node`. Limits and errors follow src/features/events.
#include <filesystem>
#include <fstream>
#include <iterator>
#include <set>

#include <fmt/format.h>
#include <p2p/testing_cluster.hpp>

#include "base/text/toml.hpp"
#include "base/text/utf8.hpp"
#include "model/error_table.hpp"
#include "model/event_name.hpp"
#include "simulated_fleet.hpp"
#include "simulated_store.hpp"

namespace p2p {
namespace {

constexpr std::size_t most_event_bytes = 1024UZ * 1024, most_problems = 50, most_problem_bytes = 500;

std::string problem_name(const Value& params) {
  constexpr std::string_view allowed = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_.:@/-";
  const std::string& name = params["name"].as_string();
  detail::require_valid(
      !name.empty() && name.size() <= 128 && name.find_first_not_of(allowed) == std::string::npos,
      "name: expected 1 to 128 of A-Z a-z 0-9 _ . : @ / -");
  return name;
}

Value subscriber_error(const ClusterHarness::Subscriber& answer, const std::string& name, const Value& data) {
  try {
    if (answer) answer(name, data);
    return {};
  } catch (const Error& error) {
    Value detail = error.detail().is_object() ? error.detail() : Value();
    detail.set("code", errc_name(error.code()));
    return {{"code", error_entry(error.code()).rpc_code}, {"message", error.message()}, {"data", detail}};
  }
}

Value down_error(const std::string& subscriber, const std::string& node) {
  const Error down(Errc::unavailable, subscriber + " is down: it is not running on " + node,
                   Value{{"retry_after", 1}, {"sent", false}, {"reason", "no_copy"}});
  return subscriber_error([&down](const std::string&, const Value&) { throw Error(down); }, {}, {});
}

Value subscriptions_in(const std::string& file) {
  std::ifstream in(file, std::ios::binary);
  if (!in) throw ServiceFailure(file + " cannot be read");
  const Result<TomlNode> table = read_toml(std::string(std::istreambuf_iterator<char>(in), {}));
  if (!table) throw ServiceFailure(file + ':' + table.error().message());
  const TomlNode* events = table->find("events");
  return events != nullptr && events->is_table ? events->to_value() : Value::object();
}

}  // namespace

struct detail::SimulatedCluster {
  explicit SimulatedCluster(ServiceHarness& harness)
      : warn([&harness](const std::string& line) { harness.service().logger.warning("{}", line); }),
        fleet([&harness] { return harness.elapsed(); }) {}

  Value raise_problem(const Value& params) {
    const std::string name = problem_name(params), text = params["text"].as_string();
    require_valid(!text.empty() && text.size() <= most_problem_bytes && is_utf8(text),
                  "text: expected 1 to 500 bytes of UTF-8");
    if (!problems.contains(name) && problems.size() >= most_problems)
      throw Error(Errc::conflict, fmt::format("raise_problem: {} has {} problems, which is the limit; clear "
                                              "some, or report several under one name",
                                              service, most_problems));
    problems[name] = text;
    return {};
  }

  Value clear_problem(const Value& params) { return problems.erase(problem_name(params)) > 0; }

  Value emit(const Value& params) {
    const Value &name = params["name"], &data = params["data"];
    const Array required = params["require"].is_null() ? Array() : params["require"].as_array();
    const auto is_service = [](const Value& each) { return is_service_name(each.as_string()); };
    require_valid(name.is_string() && is_emitted_name(name.as_string()),
                  "name: expected " + std::string(emitted_name_rule));
    require_valid(!name.as_string().starts_with(service + '.'),
                  "name: omit \"" + service + ".\", because the node adds the service's name");
    require_valid(required.size() <= 100 && std::ranges::all_of(required, is_service),
                  "require: expected a list of at most 100 service names");
    require_valid(data.to_json().size() <= most_event_bytes, "data: over the limit of 1 MiB of JSON");
    events.push_back({name.as_string(), data});
    const std::string full_name = service + '.' + name.as_string();
    Value rows = Value::array();
    std::map<std::string, Value> errors;
    for (const auto& [subscriber, answer] : subscribers[name.as_string()]) {
      const bool is_down = stopped.contains(subscriber);
      const Value& error = errors[subscriber] =
          is_down ? down_error(subscriber, node_id) : subscriber_error(answer, full_name, data);
      rows.push_back({{"service", subscriber}, {"node", is_down ? "" : node_id}, {"error", error}});
      if (!error.is_null())
        warn(fmt::format("event {}: {} {}: {}", full_name, subscriber, is_down ? "missed it" : "failed",
                         error["data"]["code"].as_string()));
    }
    const Value absent{{"message", "no running copy subscribes to it"}};
    for (const Value& each : required)
      if (const Value& error = errors.try_emplace(each.as_string(), absent).first->second; !error.is_null())
        throw Error(Errc::unavailable,
                    fmt::format("event {}: not confirmed by {}: {}", full_name, each.as_string(),
                                error["message"].as_string()),
                    Value{{"deliveries", rows}});
    return rows;
  }

  std::string service, node_id, settings_file;
  std::function<void(const std::string& line)> warn;
  std::set<std::string> stopped;  // subscribers
  SimulatedStore store;
  SimulatedFleet fleet;
  std::map<std::string, std::string> problems;
  std::map<std::string, std::map<std::string, ClusterHarness::Subscriber>>
      subscribers;  // by event and service
  std::vector<ClusterHarness::EmittedEvent> events;
};

ClusterHarness::ClusterHarness(const HarnessOptions& options, const PluginEntry& entry)
    : ServiceHarness(options, entry), cluster_(std::make_shared<detail::SimulatedCluster>(*this)) {
  using detail::SimulatedCluster;
  using detail::SimulatedFleet;
  using detail::SimulatedStore;
  cluster_->service = service().service_name;
  cluster_->node_id = options.node_id;
  cluster_->settings_file = std::filesystem::canonical(options.folder) / "service.toml";
  const std::shared_ptr<SimulatedStore> shared_store(cluster_, &cluster_->store);
  replace("_node.store_get", std::bind_front(&SimulatedStore::get, shared_store));
  replace("_node.store_keys", std::bind_front(&SimulatedStore::keys, shared_store));
  replace("_node.store_scan", std::bind_front(&SimulatedStore::scan, shared_store));
  replace("_node.store_put", std::bind_front(&SimulatedStore::put, shared_store));
  replace("_node.store_delete", std::bind_front(&SimulatedStore::remove, shared_store));
  replace("_node.store_write", std::bind_front(&SimulatedStore::write, shared_store));
  replace("_node.emit", std::bind_front(&SimulatedCluster::emit, cluster_));
  replace("_node.raise_problem", std::bind_front(&SimulatedCluster::raise_problem, cluster_));
  replace("_node.clear_problem", std::bind_front(&SimulatedCluster::clear_problem, cluster_));
  const std::shared_ptr<SimulatedFleet> shared_fleet(cluster_, &cluster_->fleet);
  replace("_node.nodes", std::bind_front(&SimulatedFleet::nodes, shared_fleet));
  replace("_node.start_runbook", std::bind_front(&SimulatedFleet::start_runbook, shared_fleet));
  replace("_node.job", std::bind_front(&SimulatedFleet::job, shared_fleet));
  fleet().set_node(options.node_id, {});
  set_epoch(0);
}

TestFleet& ClusterHarness::fleet() const { return cluster_->fleet; }

std::map<std::string, std::string> ClusterHarness::problems() const { return cluster_->problems; }

Value ClusterHarness::store() const { return cluster_->store.values(); }

void ClusterHarness::set_store(const Value& values) { cluster_->store.set_values(values); }

void ClusterHarness::fail_store(std::string_view reason, int times, bool applied) {
  cluster_->store.fail_next(reason, times, applied);
}

void ClusterHarness::set_epoch(std::int64_t epoch) { replace("_node.epoch", Value(epoch)); }

void ClusterHarness::subscribe(const std::string& subscriber, const std::string& event, Subscriber answer) {
  if (!is_emitted_name(event) || event.starts_with(cluster_->service + '.'))
    throw std::invalid_argument("subscribe: expected the name that the service passes to emit, without \"" +
                                cluster_->service + ".\", got " + event);
  cluster_->subscribers[event][subscriber] = std::move(answer);
  cluster_->stopped.erase(subscriber);
}

void ClusterHarness::stop_subscriber(const std::string& subscriber) {
  if (std::ranges::none_of(cluster_->subscribers,
                           [&](const auto& each) { return each.second.contains(subscriber); }))
    throw std::invalid_argument("stop_subscriber: " + subscriber + " is no subscriber; call subscribe first");
  cluster_->stopped.insert(subscriber);
}

void ClusterHarness::subscribe(const std::string& subscriber, const std::string& event, const Error& answer) {
  subscribe(subscriber, event, [answer](const std::string&, const Value&) { throw Error(answer); });
}

std::vector<ClusterHarness::EmittedEvent> ClusterHarness::events() const { return cluster_->events; }

void ClusterHarness::deliver(const std::string& name, const Value& data) {
  const Value handlers = subscriptions_in(cluster_->settings_file);
  const bool is_exact = handlers.find(name) != nullptr || !name.contains(':');
  const std::string wanted = is_exact ? name : name.substr(0, name.find(':')) + ":*";
  std::set<std::string> methods;
  for (const auto& [event, method] : handlers.as_object())
    if (name == "reset" ? event.contains(':') : event == wanted) methods.insert(method.as_string());
  if (methods.empty())
    throw std::invalid_argument("deliver: events in " + cluster_->settings_file + " has no handler for " +
                                name);
  for (const std::string& method : methods) call(method, {{"name", name}, {"data", data}});
}

}  // namespace p2p
