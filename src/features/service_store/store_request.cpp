#include "service_store/store_request.hpp"

#include <algorithm>
#include <set>

#include <fmt/format.h>

#include "base/json/json.hpp"
#include "base/text/utf8.hpp"
#include "model/method_path.hpp"

namespace p2p {
namespace {

constexpr std::size_t max_store_key = 256, max_store_version = 64, default_store_page = 100;
constexpr json::Limits stored_value_limits{.depth = 32, .values = max_store_json_values};

/// A misspelt `version` would make a write unconditional.
Result<void> check_store_params(const Value& params, std::initializer_list<std::string_view> known) {
  for (const auto& [given, ignored] : params.as_object())
    if (std::ranges::find(known, given) == known.end())
      return fail(Errc::invalid_params, "unknown parameter " + given.substr(0, 64));
  return {};
}

Result<void> read_store_key(const Value& params, const std::string& name, std::string& key) {
  const Value& given = params[name];
  if (name != "key" && (given.is_null() || given == Value(""))) return {};
  if (!given.is_string() || !is_store_key(given.as_string()))
    return fail(Errc::invalid_params,
                name + " must be a string of 1 to 256 bytes without control characters");
  key = given.as_string();
  return {};
}

/// Into a StoreChange or a StoreRequest.
Result<void> read_store_change(const Value& params, bool is_put, auto& change) {
  if (auto valid = read_store_key(params, "key", change.key); !valid) return valid;
  if (const Value& expected = params["version"]; !expected.is_null()) {
    if (!expected.is_string() || expected.as_string().size() > max_store_version)
      return fail(Errc::invalid_params, "version must be null, or a string that the store has returned");
    change.version = expected.as_string();
  }
  if (!is_put) return {};
  if (params.find("value") == nullptr) return fail(Errc::invalid_params, "value is missing");
  change.value = json::dump(params["value"]);
  if (change.value.size() > max_store_value_bytes)
    return fail(
        Errc::invalid_params,
        fmt::format("the value has {} bytes, but the limit of a value is 256 KiB", change.value.size()));
  if (auto valid = json::parse(change.value, stored_value_limits, json::no_levels); !valid)
    return fail(Errc::invalid_params, "value: " + valid.error().message());
  return {};
}

Result<void> read_listed_change(const Value& given, StoreChange& change) {
  if (!given.is_object() || (given["op"] != Value("put") && given["op"] != Value("delete")))
    return fail(Errc::invalid_params, R"(expected an object whose op is "put" or "delete")");
  const bool is_put = given["op"] == Value("put");
  if (!is_put && !given["value"].is_null()) return fail(Errc::invalid_params, "a deletion has no value");
  if (auto known = check_store_params(given, {"op", "key", "value", "version"}); !known) return known;
  return read_store_change(given, is_put, change);
}

Result<void> read_store_write(const Value& changes, StoreRequest& request) {
  if (!changes.is_array() || changes.size() > store_commit_limit.keys)
    return fail(Errc::invalid_params, "changes must be a list of at most 256 changes");
  std::set<std::string> keys;
  for (const Value& given : changes.as_array()) {
    StoreChange& change = request.changes.emplace_back();
    if (auto valid = read_listed_change(given, change); !valid)
      return fail(Errc::invalid_params, fmt::format("changes[{}]: {}", keys.size(), valid.error().message()));
    if (!keys.insert(change.key).second)
      return fail(Errc::invalid_params, "the key " + change.key + " occurs twice");
  }
  if (request.bytes() <= store_commit_limit.bytes) return {};
  return fail(
      Errc::invalid_params,
      fmt::format("the keys and values have {} bytes, but the limit of a write is 512 KiB", request.bytes()));
}

Result<void> read_store_scan(const Value& params, StoreRequest& request) {
  const Value limit = params["limit"].is_null() ? Value(default_store_page) : params["limit"];
  if (limit.kind() != Value::Kind::integer || limit.as_int() < 1 ||
      std::cmp_greater(limit.as_int(), store_commit_limit.keys))
    return fail(Errc::invalid_params, "limit must be an integer from 1 to 256");
  request.limit = static_cast<std::size_t>(limit.as_int());
  if (auto valid = read_store_key(params, "prefix", request.key); !valid) return valid;
  return read_store_key(params, "after", request.after);
}

Result<void> read_store_params(const Value& params, StoreRequest& request) {
  using Verb = StoreRequest::Verb;
  Result<void> known;
  switch (request.verb) {
    case Verb::put:
      known = check_store_params(params, {"key", "version", "value"});
      return known ? read_store_change(params, true, request) : known;
    case Verb::remove:
      known = check_store_params(params, {"key", "version"});
      return known ? read_store_change(params, false, request) : known;
    case Verb::keys:
      known = check_store_params(params, {"prefix"});
      return known ? read_store_key(params, "prefix", request.key) : known;
    case Verb::scan:
      known = check_store_params(params, {"prefix", "after", "limit"});
      return known ? read_store_scan(params, request) : known;
    case Verb::write:
      known = check_store_params(params, {"changes"});
      return known ? read_store_write(params["changes"], request) : known;
    default:
      known = check_store_params(params, {"key"});
      return known ? read_store_key(params, "key", request.key) : known;
  }
}

std::string members_of_change(const auto& change, bool is_put) {
  std::string text = R"("key":)" + json::dump(change.key);
  if (change.version) text += R"(,"version":)" + json::dump(*change.version);
  if (is_put) text += R"(,"value":)" + change.value;
  return text;
}

std::string store_params_text(const StoreRequest& request) {
  using Verb = StoreRequest::Verb;
  if (request.verb == Verb::keys) return json::dump(Value{{"prefix", request.key}});
  if (request.verb == Verb::scan)
    return json::dump(Value{{"prefix", request.key}, {"after", request.after}, {"limit", request.limit}});
  if (request.verb != Verb::write) return '{' + members_of_change(request, request.verb == Verb::put) + '}';
  std::string list;
  for (const StoreChange& change : request.changes) {
    const bool is_put = !change.value.empty();
    list += fmt::format(R"({}{{"op":"{}",{}}})", list.empty() ? "" : ",", is_put ? "put" : "delete",
                        members_of_change(change, is_put));
  }
  return R"({"changes":[)" + list + "]}";
}

/// An order with a large response exceeds the limit of a string in a request. Its text is ASCII.
Value key_order_message(const std::string& text) {
  Array pieces;
  for (std::size_t at = 0; at < text.size(); at += max_store_value_bytes)
    pieces.emplace_back(text.substr(at, max_store_value_bytes));
  return {{"key_order", std::move(pieces)}};
}

StoreRequest read_key_order_message(const Value& pieces) {
  StoreRequest request{.verb = StoreRequest::Verb::key_order, .store = std::string(key_store)};
  for (const Value& piece : pieces.as_array())
    if (piece.is_string()) request.value += piece.as_string();
  return request;
}

}  // namespace

bool is_store_key(std::string_view text) {
  const auto is_c1 = [](unsigned char first, unsigned char second) { return first == 0xc2 && second < 0xa0; };
  return !text.empty() && text.size() <= max_store_key && is_utf8(text) &&
         std::ranges::none_of(text, [](unsigned char c) { return c < 0x20 || c == 0x7f; }) &&
         std::ranges::adjacent_find(text, is_c1) == text.end();
}

Result<StoreRequest> StoreRequest::read(std::string_view method, const Value& params) {
  const auto* const known = std::ranges::find(methods, method);
  if (known == std::end(methods) || !params.is_object())
    return fail(Errc::invalid_request, "store: unknown request");
  StoreRequest request{.verb = static_cast<Verb>(known - methods)};
  if (auto valid = read_store_params(params, request); !valid)
    return fail(Errc::invalid_params, fmt::format("{}: {}", method, valid.error().message()));
  return request;
}

std::size_t StoreRequest::bytes() const {
  std::size_t sum = key.size() + value.size();
  for (const StoreChange& change : changes) sum += change.key.size() + change.value.size();
  return sum;
}

std::vector<std::string> StoreRequest::written_keys() const {
  if (is_write() && verb != Verb::write) return {key};
  std::vector<std::string> all(changes.size());
  std::ranges::transform(changes, all.begin(), &StoreChange::key);
  return all;
}

/// The parameters travel as a text, so that the limits of a request's JSON apply to each of them separately.
Value StoreRequest::message() const {
  if (verb == Verb::key_order) return key_order_message(value);
  return {{"method", methods[static_cast<int>(verb)]},
          {"store", store},
          {"epoch", epoch},
          {"params", store_params_text(*this)}};
}

Result<StoreRequest> StoreRequest::read_message(const Value& message) {
  if (const Value& pieces = message["key_order"]; pieces.is_array()) return read_key_order_message(pieces);
  const Value &method = message["method"], &name = message["store"], &number = message["epoch"],
              &text = message["params"];
  if (!method.is_string() || !name.is_string() || !is_service_name(name.as_string()) || !text.is_string() ||
      number.kind() != Value::Kind::integer || number.as_int() < 0)
    return fail(Errc::invalid_request, "store: a request needs method, store, epoch and params");
  const std::size_t levels = method == Value("store_write") ? 3 : 1;  // values stay text
  const Result<Value> params = json::parse(text.as_string(), {.values = store_commit_limit.bytes}, levels);
  Result<StoreRequest> request = params ? read(method.as_string(), *params) : fail(params.error());
  if (!request) return request;
  request->store = name.as_string();
  request->epoch = static_cast<std::uint64_t>(number.as_int());
  return request;
}

/// A copy stays the same when its deployment gains or loses a number of copies, which its node learns a moment later.
Result<void> check_store_epoch(const StoreRequest& request, std::optional<std::uint64_t> placed) {
  if (placed && (*placed == request.epoch || *placed == 0 || request.epoch == 0)) return {};
  return fail(Errc::forbidden,
              fmt::format("{} has no store on {}: it is not deployed there, or this copy has been replaced; "
                          "see `p2p_admin deploy ls`",
                          request.store, request.node),
              Value{{"reason", "not_placed"}});
}

Error store_not_reached(const std::string& why) {
  return {Errc::unavailable, "the store is unavailable: " + why,
          Value{{"reason", "no_writer"}, {"sent", false}, {"retry_after", 1}}};
}

Error store_response_lost(bool is_write, const std::string& why) {
  if (!is_write) return store_not_reached(why);
  return {Errc::unavailable, "store: outcome unknown: " + why + "; read the key before you repeat the write",
          Value{{"reason", "outcome_unknown"}, {"sent", true}}};
}

}  // namespace p2p
