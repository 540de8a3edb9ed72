#include "testing/cluster/etcd_key_space.hpp"

#include <algorithm>
#include <set>
#include <stdexcept>

#include <p2p/detail/base64.hpp>

#include "etcd/store_mirror.hpp"

namespace p2p::sim {
namespace {

constexpr std::uint64_t newest = UINT64_MAX;

const Array& items_of(const Value& list) {
  static const Array none;
  return list.is_array() ? list.as_array() : none;
}

/// The keys of a request: one, or all up to `range_end`.
struct KeyRange {
  explicit KeyRange(const Value& request)
      : first(etcd_bytes(request["key"])),
        end(request["range_end"].is_null() ? first + '\0' : etcd_bytes(request["range_end"])) {}
  [[nodiscard]] bool contains(const std::string& key) const { return first <= key && key < end; }

  std::string first, end;
};

std::unexpected<Error> etcd_error(const std::string& text) {
  return fail(Errc::unavailable, "etcdserver: " + text);
}

bool changes_a_key_twice(const Array& operations) {
  std::vector<KeyRange> deleted;
  for (const Value& operation : operations)
    if (const Value& removal = operation["request_delete_range"]; removal.is_object())
      deleted.emplace_back(removal);
  std::set<std::string> written;
  for (const Value& operation : operations) {
    if (!operation["request_put"].is_object()) continue;
    const std::string key = etcd_bytes(operation["request_put"]["key"]);
    const auto has_key = [&key](const KeyRange& range) { return range.contains(key); };
    if (!written.insert(key).second || std::ranges::any_of(deleted, has_key)) return true;
  }
  return false;
}

}  // namespace

Result<Value> EtcdKeySpace::answer(std::string_view path, const Value& request) {
  if (path == "kv/txn") return transact(request);
  if (path == "kv/range") return run_alone("range", request);
  if (path == "kv/put") return run_alone("put", request);
  if (path == "kv/deleterange") return run_alone("delete_range", request);
  if (path == "kv/compaction") return compact(request);
  throw std::logic_error("the simulated etcd does not know " + std::string(path));
}

Result<Value> EtcdKeySpace::run_alone(const std::string& kind, const Value& request) {
  const Result<Value> response =
      transact(Value::object().set("success", Array(1, Value::object().set("request_" + kind, request))));
  if (!response) return fail(response.error());
  return Value((*response)["responses"][0]["response_" + kind]).set("header", header());
}

/// All changes of a transaction get the next revision, and its later operations see them.
Result<Value> EtcdKeySpace::transact(const Value& request) {
  const bool succeeds =
      std::ranges::all_of(items_of(request["compare"]), std::bind_front(&EtcdKeySpace::holds, this));
  const Array& operations = items_of(request[succeeds ? "success" : "failure"]);
  for (const char* branch : {"success", "failure"})
    if (changes_a_key_twice(items_of(request[branch])))
      return etcd_error("duplicate key given in txn request");
  if (auto readable = check_revisions(operations); !readable) return fail(readable.error());

  Array responses;
  bool has_changed = false;
  for (const Value& operation : operations) {
    Value response = Value::object();
    if (const Value& put = operation["request_put"]; put.is_object()) {
      keys_[etcd_bytes(put["key"])].push_back({revision_ + 1, etcd_bytes(put["value"])});
      response.set("response_put", Value::object());
      has_changed = true;
    } else if (const Value& removal = operation["request_delete_range"]; removal.is_object()) {
      if (delete_range(removal) > 0) has_changed = true;
      response.set("response_delete_range", Value::object());
    } else {
      response.set("response_range", read_range(operation["request_range"]));
    }
    responses.push_back(std::move(response));
  }
  if (has_changed) ++revision_;

  Value response = Value::object().set("header", header());
  if (succeeds) response.set("succeeded", true);
  if (!responses.empty()) response.set("responses", std::move(responses));
  return response;
}

Result<void> EtcdKeySpace::check_revisions(const Array& operations) const {
  for (const Value& operation : operations) {
    const std::uint64_t wanted = etcd_number(operation["request_range"]["revision"]);
    if (wanted > revision_) return etcd_error("mvcc: required revision is a future revision");
    if (wanted != 0 && wanted < compacted_) return etcd_error("mvcc: required revision has been compacted");
  }
  return {};
}

bool EtcdKeySpace::holds(const Value& condition) const {
  const auto found = select(condition, newest);
  if (condition["target"] == Value("MOD"))
    return etcd_number(condition["mod_revision"]) == (found.empty() ? 0 : found.front().second.revision);
  if (condition["target"] == Value("VALUE"))
    return !found.empty() && found.front().second.value == etcd_bytes(condition["value"]);
  throw std::logic_error("the simulated etcd does not know the condition " + condition.to_json());
}

std::vector<std::pair<std::string, EtcdKeySpace::Version>> EtcdKeySpace::select(
    const Value& request, std::uint64_t revision) const {
  const KeyRange range(request);
  std::vector<std::pair<std::string, Version>> found;
  for (auto key = keys_.lower_bound(range.first); key != keys_.end() && key->first < range.end; ++key) {
    const std::vector<Version>& versions = key->second;
    auto version = versions.rbegin();
    while (version != versions.rend() && version->revision > revision) ++version;
    if (version != versions.rend() && version->value) found.emplace_back(key->first, *version);
  }
  return found;
}

/// As the gateway does, it leaves out members that are empty, zero or false.
Value EtcdKeySpace::read_range(const Value& request) const {
  const std::uint64_t wanted = etcd_number(request["revision"]), limit = etcd_number(request["limit"]);
  const auto found = select(request, wanted == 0 ? newest : wanted);
  Value response = Value::object();
  Array rows;
  for (const auto& [key, version] : found) {
    if (version.revision < etcd_number(request["min_mod_revision"])) continue;
    if (limit != 0 && rows.size() == limit) {
      response.set("more", true);
      break;
    }
    Value row{{"key", detail::to_base64(key)}, {"mod_revision", std::to_string(version.revision)}};
    if (const std::string value = version.value.value_or("");
        request["keys_only"] != Value(true) && !value.empty())
      row.set("value", detail::to_base64(value));
    rows.push_back(std::move(row));
  }
  if (!rows.empty()) response.set("kvs", std::move(rows));
  if (!found.empty()) response.set("count", std::to_string(found.size()));
  return response;
}

std::size_t EtcdKeySpace::delete_range(const Value& request) {
  const auto found = select(request, newest);
  for (const auto& [key, version] : found) keys_[key].push_back({revision_ + 1, std::nullopt});
  return found.size();
}

/// The old versions are kept, and only refused.
Result<Value> EtcdKeySpace::compact(const Value& request) {
  const std::uint64_t wanted = etcd_number(request["revision"]);
  if (wanted <= compacted_) return etcd_error("mvcc: required revision has been compacted");
  if (wanted > revision_) return etcd_error("mvcc: required revision is a future revision");
  compacted_ = wanted;
  return Value::object().set("header", header());
}

Value EtcdKeySpace::header() const { return Value::object().set("revision", std::to_string(revision_)); }

}  // namespace p2p::sim
