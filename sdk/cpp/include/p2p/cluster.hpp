// What the cluster offers a service: its store, its epoch, events, runbooks, the list of machines, and problems.
//
//   #include <p2p/cluster.hpp>
//
//   const auto entry = co_await p2p::cluster::store_get(*this, "count");
//   co_await p2p::cluster::store_put(*this, "count", entry.value.get<int>() + 1, entry.version);
//   co_await p2p::cluster::emit(*this, "counted", 1);
//
// They run under the service's own identity, whoever has called its method.
//
// Errors: they throw Error. `unavailable` whose detail has the reason "outcome_unknown", and `timeout`, mean that a
// write may have been applied, or a job started.
// Threads: the loop on which the service's code runs; not inside `run_blocking`.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include <p2p/service.hpp>

namespace p2p::detail {

/// A `timeout` of 0 is the node's default.
template <class... N>
Task<Value> call_own_node_within(Duration timeout, BaseService& service, const char* method, N... arguments) {
  Call call = service.proxy["_node"][method].timeout(timeout)(std::move(arguments)...);
  auto result = co_await call.outcome();
  if (result) co_return *std::move(result);
  const Errc code = result.error().code();
  if (code != Errc::service_not_found && code != Errc::method_not_found) throw std::move(result.error());
  throw Error(Errc::unavailable,
              std::string("cluster::") + method + ": p2p_admin on this node is too old; upgrade it");
}

template <class... N>
Task<Value> call_own_node(BaseService& service, const char* method, N... arguments) {
  return call_own_node_within({}, service, method, std::move(arguments)...);
}

inline std::optional<Error> delivery_error(const Value& error) {
  if (error.is_null()) return std::nullopt;
  Errc code = Errc::method_failed;
  for (int at = 0; at <= static_cast<int>(Errc::tls_required); ++at)
    if (error["data"]["code"] == Value(errc_name(static_cast<Errc>(at)))) code = static_cast<Errc>(at);
  return Error(code, error["message"].as_string(), error["data"]);
}

}  // namespace p2p::detail

namespace p2p::cluster {

struct Entry {
  Value value;          ///< null if the key is absent
  std::string version;  ///< empty if the key is absent
};

struct PageEntry {
  std::string key;
  Value value;
  std::string version;
};

struct Page {
  std::vector<PageEntry> entries;
  std::optional<std::string> next;  ///< `after` for the next page; none: this is the last
};

/// The changes of `store_write`. Their members are the parameters of `store_put` and `store_delete`.
struct Put {
  std::string key;
  Value value;
  std::optional<std::string> version = std::nullopt;
};
struct Delete {
  std::string key;
  std::optional<std::string> version = std::nullopt;
};
using Change = std::variant<Put, Delete>;

/// The outcome of an event for one subscriber.
struct Delivery {
  std::string service;
  std::optional<Error> error;  ///< none: the handler has succeeded
  std::string node;            ///< of the copy that was called; empty if unknown
};

struct Machine {
  std::string id, address, role;
  std::string status;  ///< as `p2p_admin nodes` shows it, such as "alive" or "dead"
  std::map<std::string, std::string> labels;
};

struct RunbookOptions {
  std::optional<std::vector<std::string>> nodes{};  ///< narrows the runbook's selection; not empty
  std::map<std::string, std::string> params{};
  std::optional<std::string> key{};  ///< a repeated key returns the same job, also to another copy
};

/// What a job has done on one machine.
struct MachineResult {
  std::string id, status;
  std::optional<std::string> outcome;  ///< "ok", "failed", "not_run" or "unknown"; none until it has ended
  std::optional<int> return_code;
  std::optional<std::string> error, last_line;
};

struct RunbookJob {
  std::string id, runbook, status;
  bool running = false;
  bool ok = false;  ///< it has ended, and has succeeded on every machine
  std::vector<MachineResult> nodes;
};

inline Task<Entry> store_get(BaseService& service, std::string key) {
  const Value found = co_await detail::call_own_node(service, "store_get", "key"_a = std::move(key));
  Entry entry{found["value"], found["version"].as_string()};
  co_return entry;
}

/// Returns the new version. With a `version`, throws `conflict` unless the key has it; an empty one means absent.
inline Task<std::string> store_put(BaseService& service, std::string key, Value value,
                                   std::optional<std::string> version = std::nullopt) {
  const Value written =
      co_await detail::call_own_node(service, "store_put", "key"_a = std::move(key),
                                     "value"_a = std::move(value), "version"_a = std::move(version));
  co_return written.as_string();
}

/// With a `version`, throws `conflict` unless the key has it.
inline Task<> store_delete(BaseService& service, std::string key,
                           std::optional<std::string> version = std::nullopt) {
  co_await detail::call_own_node(service, "store_delete", "key"_a = std::move(key),
                                 "version"_a = std::move(version));
}

/// The keys that begin with `prefix`, sorted. Throws `invalid_params` beyond 1 MiB; `store_scan` has no such limit.
inline Task<std::vector<std::string>> store_keys(BaseService& service, std::string prefix = {}) {
  const Value keys = co_await detail::call_own_node(service, "store_keys", "prefix"_a = std::move(prefix));
  co_return keys.get<std::vector<std::string>>();
}

/// Up to `limit` entries whose keys begin with `prefix` and follow `after`, sorted. A short page need not be the last.
inline Task<Page> store_scan(BaseService& service, std::string prefix = {}, std::string after = {},
                             int limit = 100) {
  const Value found = co_await detail::call_own_node(service, "store_scan", "prefix"_a = std::move(prefix),
                                                     "after"_a = std::move(after), "limit"_a = limit);
  Page page{{}, found["next"].get<std::optional<std::string>>()};
  for (const Value& row : found["entries"].as_array())
    page.entries.push_back({row["key"].as_string(), row["value"], row["version"].as_string()});
  co_return page;
}

/// Applies all changes or none, and returns each key's new version, which is empty after a Delete. The detail of a
/// `conflict` names its `key`.
inline Task<std::vector<std::string>> store_write(BaseService& service, std::vector<Change> changes) {
  Value rows = Value::array();
  for (Change& change : changes) {
    Put* const put = std::get_if<Put>(&change);
    Value row{{"op", put != nullptr ? "put" : "delete"}};
    if (put != nullptr) row.set("value", std::move(put->value));
    std::visit(
        [&row](const auto& each) {
          row.set("key", each.key);
          if (each.version) row.set("version", *each.version);
        },
        change);
    rows.push_back(std::move(row));
  }
  const Value written = co_await detail::call_own_node(service, "store_write", "changes"_a = std::move(rows));
  std::vector<std::string> versions;
  for (const Value& version : written["versions"].as_array())
    versions.push_back(version.is_null() ? "" : version.as_string());
  co_return versions;
}

/// A number that is higher for the copy that replaces this one; 0 unless deployed with a number of copies.
inline Task<std::int64_t> epoch(BaseService& service) {
  const Value number = co_await detail::call_own_node(service, "epoch");
  co_return number.as_int();
}

/// Calls one copy of each service that subscribes to "SERVICE.name", and waits for them. Nothing is queued. Throws
/// `unavailable` unless all services in `require` have succeeded.
inline Task<std::vector<Delivery>> emit(BaseService& service, std::string name, Value data = {},
                                        std::vector<std::string> require = {}) {
  const Value rows =
      co_await detail::call_own_node(service, "emit", "name"_a = std::move(name), "data"_a = std::move(data),
                                     "require"_a = std::move(require));
  std::vector<Delivery> deliveries;
  for (const Value& row : rows.as_array())
    deliveries.push_back(
        {row["service"].as_string(), detail::delivery_error(row["error"]), row["node"].as_string()});
  co_return deliveries;
}

/// Starts a runbook that was granted with `runbook set --for`, and returns the job's id without waiting for its end.
inline Task<std::string> start_runbook(BaseService& service, std::string name, RunbookOptions options = {}) {
  const Value id = co_await detail::call_own_node(
      service, "start_runbook", "name"_a = std::move(name), "nodes"_a = std::move(options.nodes),
      "params"_a = std::move(options.params), "key"_a = std::move(options.key));
  co_return id.as_string();
}

/// A job of this service. Waits up to `wait` for its end. A failed or unfinished job throws nothing, so check `ok`.
inline Task<RunbookJob> job(BaseService& service, std::string id, Duration wait = {}) {
  const Duration timeout{wait <= 60_min ? wait.ns + (30_s).ns : 0};  // the node refuses a longer wait
  const Value found = co_await detail::call_own_node_within(timeout, service, "job", "id"_a = std::move(id),
                                                            "wait"_a = wait.seconds());
  co_return found.get<RunbookJob>();
}

/// All machines sorted by id, including those that are off.
inline Task<std::vector<Machine>> nodes(BaseService& service) {
  const Value rows = co_await detail::call_own_node(service, "nodes");
  co_return rows.get<std::vector<Machine>>();
}

/// Reports a problem to `p2p_admin status` and the receivers of notifications. The same name replaces the text.
inline Task<> raise_problem(BaseService& service, std::string name, std::string text) {
  co_await detail::call_own_node(service, "raise_problem", "name"_a = std::move(name),
                                 "text"_a = std::move(text));
}

/// Returns whether the problem was raised.
inline Task<bool> clear_problem(BaseService& service, std::string name) {
  const Value was_raised =
      co_await detail::call_own_node(service, "clear_problem", "name"_a = std::move(name));
  co_return was_raised.as_bool();
}

}  // namespace p2p::cluster
