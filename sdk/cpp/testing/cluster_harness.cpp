// The kit's answers to `_node`. Limits and errors follow src/features/service_store and src/features/events.
#include <filesystem>
#include <fstream>
#include <iterator>
#include <random>
#include <set>

#include <fmt/format.h>
#include <p2p/testing_cluster.hpp>

#include "base/toml.hpp"
#include "base/utf8.hpp"
#include "model/error_table.hpp"
#include "model/event_name.hpp"

namespace p2p {
namespace {

constexpr std::size_t most_store_bytes = 256UZ * 1024, most_event_bytes = 1024UZ * 1024;
/// The bytes of the node's document around the JSON of keys and values.
constexpr std::size_t store_overhead = 24, key_overhead = 31;

void require_valid(bool is_valid, const std::string& message) {
  if (!is_valid) throw Error(Errc::invalid_params, message);
}

std::string checked_key(const std::string& what, const Value& key) {
  const std::string text = key.is_string() ? key.as_string() : "";
  const auto is_c1 = [](unsigned char first, unsigned char second) { return first == 0xc2 && second < 0xa0; };
  require_valid(!text.empty() && text.size() <= 256 && is_utf8(text) &&
                    std::ranges::none_of(text, [](unsigned char c) { return c < 0x20 || c == 0x7f; }) &&
                    std::ranges::adjacent_find(text, is_c1) == text.end(),
                what + " must be a string of 1 to 256 bytes without control characters");
  return text;
}

std::size_t count_values(const Value& value, int level = 1) {
  std::size_t count = 1;
  if (!value.is_array() && !value.is_object()) return count;
  require_valid(level <= 32, "value: more than 32 levels");
  if (value.is_array())
    for (const Value& item : value.as_array()) count += count_values(item, level + 1);
  else
    for (const auto& [key, member] : value.as_object()) count += count_values(member, level + 1);
  return count;
}

Error store_failure(std::string_view reason) {
  if (reason == "no_writer")
    return {Errc::unavailable, "the store is unavailable: there is no writer",
            Value{{"reason", reason}, {"sent", false}, {"retry_after", 1}}};
  if (reason == "outcome_unknown")
    return {Errc::unavailable, "store: outcome unknown: the response was lost",
            Value{{"reason", reason}, {"sent", true}}};
  if (reason == "not_placed")
    return {Errc::forbidden, "the service has no store here: this copy has been replaced",
            Value{{"reason", reason}}};
  throw std::invalid_argument("fail_store: expected no_writer, outcome_unknown or not_placed, got " +
                              std::string(reason));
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
  struct Entry {
    std::string version, json = "null";
    std::size_t bytes = 0;
  };

  [[nodiscard]] Entry find(const std::string& key) const {
    return entries.contains(key) ? entries.at(key) : Entry();
  }

  void put(const std::string& key, const Value& value) {
    require_valid(count_values(value) <= 90'000, "value: more than 90000 values");
    Entry entry{fmt::format("{:08x}{:08x}{:08x}", random(), random(), random()), value.to_json()};
    entry.bytes = Value(key).to_json().size() + entry.json.size() + key_overhead;
    std::size_t total = store_overhead + entry.bytes;
    for (const auto& [name, other] : entries) total += name == key ? 0 : other.bytes;
    require_valid(total <= most_store_bytes,
                  fmt::format("the store would have {} bytes, but its limit is 256 KiB", total));
    entries[key] = std::move(entry);
  }

  void fail_if(bool applies) {
    if (!applies || failures_left <= 0) return;
    --failures_left;
    throw store_failure(reason);
  }

  Value get(const Value& params) {
    const Entry entry = find(checked_key("key", params["key"]));
    fail_if(reason != "outcome_unknown");
    return {{"value", Value::from_json(entry.json)}, {"version", entry.version}};
  }

  Value keys(const Value& params) {
    const Value& given = params["prefix"];
    const std::string prefix = given.is_null() || given == Value("") ? "" : checked_key("prefix", given);
    fail_if(reason != "outcome_unknown");
    Value found = Value::array();
    for (const auto& [key, entry] : entries)
      if (key.starts_with(prefix)) found.push_back(key);
    return found;
  }

  Value write(bool is_put, const Value& params) {
    const std::string key = checked_key("key", params["key"]);
    const Value& version = params["version"];
    require_valid(version.is_null() || (version.is_string() && version.as_string().size() <= 64),
                  "version must be null, or a string that the store has returned");
    fail_if(reason != "outcome_unknown" || !is_applied);
    if (!version.is_null() && version.as_string() != find(key).version)
      throw Error(Errc::conflict, fmt::format("store: the key {} {}; read it again", key,
                                              !entries.contains(key)        ? "does not exist"
                                              : version.as_string().empty() ? "exists already"
                                                                            : "has changed"));
    if (is_put)
      put(key, params["value"]);
    else
      entries.erase(key);
    fail_if(reason == "outcome_unknown");
    return is_put ? Value(find(key).version) : Value();
  }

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
      errors[subscriber] = subscriber_error(answer, full_name, data);
      rows.push_back({{"service", subscriber}, {"node", node_id}, {"error", errors[subscriber]}});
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
  std::map<std::string, Entry> entries;
  std::random_device random;
  std::string reason;
  int failures_left = 0;
  bool is_applied = false;
  std::map<std::string, std::map<std::string, ClusterHarness::Subscriber>>
      subscribers;  // by event and service
  std::vector<ClusterHarness::EmittedEvent> events;
};

ClusterHarness::ClusterHarness(const HarnessOptions& options, const PluginEntry& entry)
    : ServiceHarness(options, entry), cluster_(std::make_shared<detail::SimulatedCluster>()) {
  using detail::SimulatedCluster;
  cluster_->service = service().service_name;
  cluster_->node_id = options.node_id;
  cluster_->settings_file = std::filesystem::canonical(options.folder) / "service.toml";
  replace("_node.store_get", std::bind_front(&SimulatedCluster::get, cluster_));
  replace("_node.store_keys", std::bind_front(&SimulatedCluster::keys, cluster_));
  replace("_node.store_put", std::bind_front(&SimulatedCluster::write, cluster_, true));
  replace("_node.store_delete", std::bind_front(&SimulatedCluster::write, cluster_, false));
  replace("_node.emit", std::bind_front(&SimulatedCluster::emit, cluster_));
  set_epoch(0);
}

Value ClusterHarness::store() const {
  Value values = Value::object();
  for (const auto& [key, entry] : cluster_->entries) values.set(key, Value::from_json(entry.json));
  return values;
}

void ClusterHarness::set_store(const Value& values) {
  cluster_->entries.clear();
  if (values.is_null()) return;
  for (const auto& [key, value] : values.as_object()) cluster_->put(checked_key("key", key), value);
}

void ClusterHarness::fail_store(std::string_view reason, int times, bool applied) {
  (void)store_failure(reason);  // throws for an unknown one
  cluster_->reason = reason;
  cluster_->failures_left = times;
  cluster_->is_applied = applied;
}

void ClusterHarness::set_epoch(std::int64_t epoch) { replace("_node.epoch", Value(epoch)); }

void ClusterHarness::subscribe(const std::string& subscriber, const std::string& event, Subscriber answer) {
  if (!is_emitted_name(event) || event.starts_with(cluster_->service + '.'))
    throw std::invalid_argument("subscribe: expected the name that the service passes to emit, without \"" +
                                cluster_->service + ".\", got " + event);
  cluster_->subscribers[event][subscriber] = std::move(answer);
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
