// What outlives a copy of a service, and what services announce to each other: the store, the epoch and events.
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
// write may have been applied.
// Threads: the loop on which the service's code runs; not inside `run_blocking`.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include <p2p/service.hpp>

namespace p2p::detail {

template <class... N>
Task<Value> call_own_node(BaseService& service, const char* method, N... arguments) {
  Call call = service.proxy["_node"][method](std::move(arguments)...);
  auto result = co_await call.outcome();
  if (result) co_return *std::move(result);
  const Errc code = result.error().code();
  if (code != Errc::service_not_found && code != Errc::method_not_found) throw std::move(result.error());
  throw Error(Errc::unavailable,
              std::string("cluster::") + method + ": p2p_admin on this node is too old; upgrade it");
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

}  // namespace p2p::cluster
