#include "simulated_store.hpp"

#include <algorithm>
#include <set>
#include <stdexcept>

#include <fmt/format.h>

#include "base/text/utf8.hpp"
#include "database/store_rows.hpp"

namespace p2p::detail {
namespace {

constexpr std::size_t most_listed_bytes = 1024UZ * 1024, most_value_bytes = 256UZ * 1024,
                      most_json_values = 90'000;

std::string checked_key(const std::string& what, const Value& key) {
  if (what != "key" && (key.is_null() || key == Value(""))) return {};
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

std::size_t bytes_in_store(const std::string& key, const std::string& json) {
  return json.empty() ? 0 : key.size() + json.size() + store_row_overhead;
}

std::size_t estimate_values_in_page(const std::string& json) {
  const auto begins_value = [](char c) { return c == ',' || c == '[' || c == '{'; };
  return 5 + static_cast<std::size_t>(std::ranges::count_if(json, begins_value));
}

}  // namespace

SimulatedStore::Entry SimulatedStore::find(const std::string& key) const {
  return entries_.contains(key) ? entries_.at(key) : Entry();
}

Value SimulatedStore::get(const Value& params) {
  const Entry entry = find(checked_key("key", params["key"]));
  fail_if(reason_ != "outcome_unknown");
  return {{"value", entry.json.empty() ? Value() : Value::from_json(entry.json)}, {"version", entry.version}};
}

Value SimulatedStore::keys(const Value& params) {
  const std::string prefix = checked_key("prefix", params["prefix"]);
  fail_if(reason_ != "outcome_unknown");
  Value found = Value::array();
  std::size_t bytes = 0;
  for (auto at = entries_.lower_bound(prefix); at != entries_.end() && at->first.starts_with(prefix); ++at) {
    found.push_back(at->first);
    bytes += at->first.size();
  }
  if (bytes <= most_listed_bytes) return found;
  throw Error(Errc::invalid_params, "the keys have more than 1 MiB; read them in pages with store_scan",
              Value{{"reason", "needs_paging"}});
}

Value SimulatedStore::scan(const Value& params) {
  const std::string prefix = checked_key("prefix", params["prefix"]),
                    after = checked_key("after", params["after"]);
  const auto limit = static_cast<std::size_t>(params["limit"].is_null() ? 100 : params["limit"].as_int());
  require_valid(limit >= 1 && limit <= store_commit_limit.keys, "limit must be an integer from 1 to 256");
  fail_if(reason_ != "outcome_unknown");
  Array rows;
  std::size_t bytes = 0, count = 0;
  auto at = after < prefix ? entries_.lower_bound(prefix) : entries_.upper_bound(after);
  for (; at != entries_.end() && at->first.starts_with(prefix); ++at) {
    const auto& [key, entry] = *at;
    bytes += key.size() + entry.json.size();
    count += estimate_values_in_page(entry.json);
    if (!rows.empty() &&
        (rows.size() == limit || bytes > store_commit_limit.bytes || count > most_json_values))
      return {{"entries", rows}, {"next", rows.back()["key"]}};
    rows.push_back(Value{{"key", key}, {"value", Value::from_json(entry.json)}, {"version", entry.version}});
  }
  return {{"entries", std::move(rows)}, {"next", Value()}};
}

SimulatedStore::Change SimulatedStore::read_change(bool is_put, const Value& params) {
  Change change{checked_key("key", params["key"]), is_put ? params["value"].to_json() : "", {}};
  if (const Value& version = params["version"]; !version.is_null()) {
    require_valid(version.is_string() && version.as_string().size() <= 64,
                  "version must be null, or a string that the store has returned");
    change.version = version.as_string();
  }
  require_valid(
      change.json.size() <= most_value_bytes,
      fmt::format("the value has {} bytes, but the limit of a value is 256 KiB", change.json.size()));
  require_valid(count_values(params["value"]) <= most_json_values, "value: more than 90000 values");
  return change;
}

Value SimulatedStore::put(const Value& params) { return commit({read_change(true, params)})[0]; }

Value SimulatedStore::remove(const Value& params) { return commit({read_change(false, params)})[0]; }

Value SimulatedStore::write(const Value& params) {
  require_valid(params["changes"].size() <= store_commit_limit.keys,
                "changes must be a list of at most 256 changes");
  std::vector<Change> changes;
  std::set<std::string> seen;
  std::size_t bytes = 0;
  for (const Value& row : params["changes"].as_array()) {
    const Change& change = changes.emplace_back(read_change(row["op"] == Value("put"), row));
    require_valid(seen.insert(change.key).second, "the key " + change.key + " occurs twice");
    bytes += change.key.size() + change.json.size();
  }
  require_valid(bytes <= store_commit_limit.bytes,
                fmt::format("the keys and values have {} bytes, but the limit of a write is 512 KiB", bytes));
  return {{"versions", commit(changes, true)}};
}

Value SimulatedStore::commit(const std::vector<Change>& changes, bool names_conflict) {
  fail_if(reason_ != "outcome_unknown" || !is_applied_);
  Value versions = apply(changes, names_conflict);
  fail_if(reason_ == "outcome_unknown");
  return versions;
}

Value SimulatedStore::apply(const std::vector<Change>& changes, bool names_conflict) {
  StoreSize size{entries_.size(), bytes_};
  for (const auto& [key, json, expected] : changes) {
    const Entry old = find(key);
    if (expected && *expected != old.version) {
      const char* const if_present = expected->empty() ? "exists already" : "has changed";
      throw Error(Errc::conflict,
                  fmt::format("store: the key {} {}; read it again", key,
                              old.json.empty() ? "does not exist" : if_present),
                  names_conflict ? Value{{"key", key}} : Value());
    }
    size.keys = size.keys + (json.empty() ? 0 : 1) - entries_.count(key);
    size.bytes = size.bytes + bytes_in_store(key, json) - bytes_in_store(key, old.json);
  }
  if (size.bytes > store_size_limit.bytes || size.keys > store_size_limit.keys)
    throw Error(Errc::invalid_params,
                fmt::format("the store would have {} bytes and {} keys, but its limits are 32 MiB and 50,000",
                            size.bytes, size.keys),
                Value{{"reason", "store_full"}});
  bytes_ = size.bytes;
  const std::string version = fmt::format("{:08x}{:08x}{:08x}", random_(), random_(), random_());
  Value versions = Value::array();
  for (const Change& change : changes) {
    entries_.erase(change.key);
    if (!change.json.empty()) entries_[change.key] = {version, change.json};
    versions.push_back(change.json.empty() ? Value() : Value(version));
  }
  return versions;
}

Value SimulatedStore::values() const {
  Object all;
  for (const auto& [key, entry] : entries_) all.push_back({key, Value::from_json(entry.json)});
  return all;
}

void SimulatedStore::set_values(const Value& values) {
  entries_.clear();
  bytes_ = 0;
  if (values.is_null()) return;
  for (const auto& [key, value] : values.as_object())
    apply({read_change(true, {{"key", key}, {"value", value}})});
}

void SimulatedStore::fail_next(std::string_view reason, int times, bool applied) {
  (void)store_failure(reason);  // throws for an unknown one
  reason_ = reason;
  failures_left_ = times;
  is_applied_ = applied;
}

void SimulatedStore::fail_if(bool applies) {
  if (!applies || failures_left_ <= 0) return;
  --failures_left_;
  throw store_failure(reason_);
}

}  // namespace p2p::detail
