#include "service_store/store_document.hpp"

#include <algorithm>
#include <map>

#include <fmt/format.h>

#include "base/json.hpp"
#include "base/utf8.hpp"
#include "model/documents/fields.hpp"
#include "model/method_path.hpp"
#include "service_store/store_responses.hpp"

namespace p2p {

struct StoredEntry {
  std::string version{};
  Value value{};  ///< the service's own JSON
};

template <>
struct MemberCodec<StoredEntry> {
  static constexpr const char* schema = R"({"type": "array"})";
  static Result<StoredEntry> read(const Value& pair) {
    if (!pair.is_array() || pair.size() != 2 || !pair[0].is_string() || pair[0].as_string().empty())
      return fail(Errc::parse_error, "expected a version and a value");
    return StoredEntry{pair[0].as_string(), pair[1]};
  }
  static Value write(const StoredEntry& entry) {
    Array pair(2);
    pair[0] = entry.version;
    pair[1] = entry.value;
    return pair;
  }
};

namespace {

using StoreVerb = StoreRequest::Verb;

constexpr std::size_t max_store_key = 256, max_store_version = 64;
/// They leave room for the messages in which a value returns.
constexpr json::Limits stored_value_limits{.depth = 32, .values = 90'000};
constexpr json::Limits store_limits{.values = max_store_bytes};

struct StoreContent {
  int format = 1;
  /// Not a RowMap: a service would take a skipped entry for absent, and overwrite it.
  std::map<std::string, StoredEntry> entries{};
  UnknownMembers unknown{};
  static const DocumentType document;
};
constexpr std::array store_content_fields{field<&StoreContent::format>("format").required().range(1, 1),
                                          field<&StoreContent::entries>("entries").required()};
constinit const DocumentType StoreContent::document = document_type<StoreContent>(store_content_fields);

class StoreEntries {
 public:
  static std::optional<StoreEntries> parse(std::string_view text) {
    const Result<Value> document = json::parse(text, store_limits, 3);
    StoreEntries all;
    if (!document || !decode_document(StoreContent::document, DocumentForm::stored, *document, &all.content_))
      return {};
    return all;
  }

  [[nodiscard]] std::size_t size() const { return content_.entries.size(); }
  /// The usual store is written directly, because the codec would copy every entry for each commit.
  [[nodiscard]] std::string text() const {
    if (!content_.unknown.empty()) return json::dump(to_stored(content_));
    std::string text(empty_store.substr(0, empty_store.size() - 2));
    for (const auto& [key, entry] : content_.entries) write_entry(key, entry, text);
    if (size() > 0) text.pop_back();
    return std::move(text) + "}}";
  }

  Result<Value> apply(const StoreRequest& request, std::size_t other_bytes) {
    if (request.verb == StoreVerb::keys) return keys(request.key);
    if (request.verb == StoreVerb::list) return rows(request);
    if (request.key.empty())
      return request.is_write() ? Value(std::exchange(*this, {}).size()) : rows(request);
    const auto found = content_.entries.find(request.key);
    const bool exists = found != content_.entries.end();
    const std::string version = exists ? found->second.version : "";
    if (request.verb == StoreVerb::get)
      return Value{{"value", exists ? found->second.value : Value()}, {"version", version}};
    if (!exists && (request.verb == StoreVerb::show || request.verb == StoreVerb::erase))
      return fail(Errc::not_found, fmt::format("the store of {} has no key {}", request.store, request.key));
    if (request.verb == StoreVerb::show) return rows(request);
    if (request.version && *request.version != version)
      return fail(Errc::conflict, fmt::format("store: the key {} {}; read it again", request.key,
                                              !exists                    ? "does not exist"
                                              : request.version->empty() ? "exists already"
                                                                         : "has changed"));
    if (bytes_ == 0) bytes_ = text().size() - (size() == 0 ? 1 : 0);
    const std::size_t rest = bytes_ - (exists ? bytes_of(request.key, found->second) : 0);
    if (request.verb == StoreVerb::put) return put(request, rest, other_bytes);
    content_.entries.erase(request.key);
    bytes_ = rest;
    return request.verb == StoreVerb::erase ? Value(1) : Value();
  }

 private:
  static void write_entry(const std::string& key, const StoredEntry& entry, std::string& text) {
    json::write_string(key, text);
    text += ":[";
    json::write_string(entry.version, text);
    text += ',';
    json::write(entry.value, text);
    text += "],";
  }
  static std::size_t bytes_of(const std::string& key, const StoredEntry& entry) {
    std::string text;
    write_entry(key, entry, text);
    return text.size();
  }
  static Value value_of(const std::string& text) {
    Result<Value> value = json::parse(text, json::no_limits, json::no_levels);
    return value ? *std::move(value) : Value::from_json(text);
  }

  Result<Value> put(const StoreRequest& request, std::size_t rest, std::size_t other_bytes) {
    StoredEntry entry{request.new_version, value_of(request.value)};
    const std::size_t bytes = rest + bytes_of(request.key, entry);
    if (bytes > max_store_bytes)
      return fail(
          Errc::invalid_params,
          fmt::format(
              "the store of {} would have {} bytes, but its limit is 256 KiB; delete keys, or store less",
              request.store, bytes));
    if (bytes > bytes_ && other_bytes + bytes > max_bytes_of_stores)
      return fail(Errc::invalid_params,
                  "the stores of all services would exceed their limit of 16 MiB; find unused ones with "
                  "`p2p_admin store ls`");
    content_.entries[request.key] = std::move(entry);
    bytes_ = bytes;
    return request.new_version;
  }

  [[nodiscard]] Value keys(const std::string& prefix) const {
    Array all;
    for (auto at = content_.entries.lower_bound(prefix);
         at != content_.entries.end() && at->first.starts_with(prefix); ++at)
      all.emplace_back(at->first);
    return all;
  }

  [[nodiscard]] Value rows(const StoreRequest& request) const {
    StoreKeyList list{request.store};
    for (const auto& [key, entry] : content_.entries) {
      if (!key.starts_with(request.key)) continue;
      list.entries.push_back({key, entry.version, json::dump(entry.value).size()});
      if (request.verb != StoreVerb::show) continue;
      list.entries.back().value.emplace(entry.value);
      if (!request.key.empty()) break;
    }
    return to_response(list);
  }

  StoreContent content_;
  /// Of the text, from the first write on. One less without entries, because the last entry has no comma.
  std::size_t bytes_ = 0;
};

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
  const auto invalid = [method](std::string_view why) {
    return fail(Errc::invalid_params, fmt::format("{}: {}", method, why));
  };
  StoreRequest request{.verb = static_cast<Verb>(known - methods)};
  const bool is_listing = request.verb == Verb::keys;
  const std::string name = is_listing ? "prefix" : "key";
  for (const auto& [given, ignored] :
       params.as_object())  // a misspelt `version` would make a write unconditional
    if (given != name && (given != "version" || !request.is_write()) &&
        (given != "value" || request.verb != Verb::put))
      return invalid("unknown parameter " + given.substr(0, 64));
  const Value key = is_listing && params[name].is_null() ? Value("") : params[name];
  if (!key.is_string() || !(key.as_string().empty() ? is_listing : is_store_key(key.as_string())))
    return invalid(name + " must be a string of 1 to 256 bytes without control characters");
  request.key = key.as_string();
  if (const Value& expected = params["version"]; !expected.is_null()) {
    if (!expected.is_string() || expected.as_string().size() > max_store_version)
      return invalid("version must be null, or a string that the store has returned");
    request.version = expected.as_string();
  }
  if (request.verb != Verb::put) return request;
  if (params.find("value") == nullptr) return invalid("value is missing");
  request.value = json::dump(params["value"]);
  if (request.value.size() > max_store_bytes)
    return invalid(
        fmt::format("the value has {} bytes, but the limit of a store is 256 KiB", request.value.size()));
  if (auto valid = json::parse(request.value, stored_value_limits, json::no_levels); !valid)
    return invalid("value: " + valid.error().message());
  return request;
}

/// The parameters travel as a text, so that the limits of a request's JSON apply to each of them separately.
Value StoreRequest::message() const {
  std::string params = fmt::format(R"({{"{}":{})", verb == Verb::keys ? "prefix" : "key", json::dump(key));
  if (version) params += R"(,"version":)" + json::dump(*version);
  if (verb == Verb::put) params += R"(,"value":)" + value;
  return {{"method", methods[static_cast<int>(verb)]},
          {"store", store},
          {"epoch", epoch},
          {"params", params + '}'}};
}

Result<StoreRequest> StoreRequest::read_message(const Value& message) {
  const Value &method = message["method"], &name = message["store"], &number = message["epoch"],
              &text = message["params"];
  if (!method.is_string() || !name.is_string() || !is_service_name(name.as_string()) || !text.is_string() ||
      number.kind() != Value::Kind::integer || number.as_int() < 0)
    return fail(Errc::invalid_request, "store: a request needs method, store, epoch and params");
  const Result<Value> params = json::parse(text.as_string(), {}, 1);
  Result<StoreRequest> request = params ? read(method.as_string(), *params) : fail(params.error());
  if (!request) return request;
  request->store = name.as_string();
  request->epoch = static_cast<std::uint64_t>(number.as_int());
  return request;
}

StoreRound apply_to_store(std::string_view text, std::span<const StoreRequest> requests,
                          std::size_t other_bytes) {
  std::optional<StoreEntries> entries = StoreEntries::parse(text);
  StoreRound round;
  bool is_written = false;
  for (const StoreRequest& request : requests) {
    if (!entries && request.verb == StoreVerb::erase && request.key.empty()) entries.emplace();
    round.results.push_back(entries ? entries->apply(request, other_bytes)
                                    : fail(damaged_store(request.store)));
    is_written = is_written || (request.is_write() && round.results.back());
  }
  if (entries && is_written) round.text = entries->text();
  if (round.text == text) round.text.reset();
  return round;
}

std::optional<std::size_t> count_store_keys(std::string_view text) {
  return StoreEntries::parse(text).transform(&StoreEntries::size);
}

Error damaged_store(const std::string& name) {
  return {Errc::unavailable,
          fmt::format("the store of {0} (stores/{0}.json in the state directory) is damaged, or a newer "
                      "release wrote it; restore a backup, or empty it with `p2p_admin store rm {0}`",
                      name),
          Value{{"reason", "store_damaged"}, {"sent", false}}};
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
