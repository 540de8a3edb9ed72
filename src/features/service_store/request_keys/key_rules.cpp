#include "service_store/request_keys/key_rules.hpp"

#include <algorithm>
#include <array>

#include "base/json/json.hpp"

namespace p2p {
namespace {

constexpr std::array<std::string_view, 4> key_order_names{"claim", "renew", "finish", "release"};
constexpr std::array<std::string_view, 6> key_refusal_names{"other_request", "running",   "outcome_unknown",
                                                            "streamed",      "too_large", "no_room"};
constexpr std::size_t max_key_instance = 64, max_key_token = 16'384;
constexpr std::int64_t last_key_second = std::int64_t{1} << 32;  // fits into a WallTime

std::string key_text(const Value& value) { return value.is_string() ? value.as_string() : std::string(); }

std::int64_t key_number(const Value& value, std::int64_t most) {
  return value.kind() == Value::Kind::integer ? std::clamp<std::int64_t>(value.as_int(), 0, most) : 0;
}

template <class Enum, std::size_t count>
std::optional<Enum> enum_named(const std::array<std::string_view, count>& names, const Value& name) {
  const auto found = std::ranges::find(names, key_text(name));
  if (found == names.end()) return std::nullopt;
  return static_cast<Enum>(found - names.begin());
}

/// JSON needs no escapes for such a text, so its length is its size in the store.
bool is_base64url_text(std::string_view text, std::size_t least, std::size_t most) {
  const auto is_digit = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-' || c == '_';
  };
  return text.size() >= least && text.size() <= most && std::ranges::all_of(text, is_digit);
}

void set_unless_empty(Value& object, const char* name, const std::string& text) {
  if (!text.empty()) object.set(name, text);
}

/// Records have whole seconds.
WallTime key_expiry(WallTime from) {
  return std::chrono::ceil<std::chrono::seconds>(from + Idempotency::kept_for);
}

KeyStep step_of_claim(const KeyOrder& order, const KeyRecord& record, bool is_holder_lost, WallTime now) {
  if (record.request != order.request) return KeyRefusal::other_request;
  if (!record.is_running()) return KeyAction::replay;
  const bool has_restarted = record.node == order.node && record.instance != order.instance;
  const bool has_lapsed = now + Idempotency::kept_for >= record.until;
  return is_holder_lost || has_restarted || has_lapsed ? KeyRefusal::outcome_unknown : KeyRefusal::running;
}

}  // namespace

std::string key_share_of_user(std::string_view subject) {
  return key_hash(Sha256().add("user\n").add(subject).finish()).substr(0, key_share_length);
}

std::string key_share_of_worker(std::string_view node) {
  return key_hash(Sha256().add("node\n").add(node).finish()).substr(0, key_share_length);
}

std::string key_hash(const Digest& digest) { return base64url(as_text(digest)).substr(0, key_hash_length); }

std::string_view key_refusal_name(KeyRefusal refusal) {
  return key_refusal_names.at(static_cast<std::size_t>(refusal));
}

std::optional<KeyRefusal> key_refusal_of(const Value& name) {
  return enum_named<KeyRefusal>(key_refusal_names, name);
}

std::string KeyOrder::text() const {
  Value message{
      {"order", key_order_names.at(static_cast<std::size_t>(kind))}, {"id", id}, {"attempt", attempt}};
  set_unless_empty(message, "instance", instance);
  set_unless_empty(message, "request", request);
  set_unless_empty(message, "rights", rights);
  set_unless_empty(message, "token", token);
  set_unless_empty(message, "response", response);
  if (missing != KeyRefusal::no_room) message.set("missing", key_refusal_name(missing));
  return json::dump(message);
}

Result<KeyOrder> KeyOrder::read(std::string_view text, std::string node) {
  const Value message =
      json::parse(text, {.depth = 2, .values = 32, .string = max_sealed_response}).value_or(Value());
  const std::optional<Kind> named = enum_named<Kind>(key_order_names, message["order"]);
  KeyOrder order{.kind = named.value_or(Kind::claim),
                 .id = key_text(message["id"]),
                 .attempt = key_text(message["attempt"]),
                 .node = std::move(node),
                 .instance = key_text(message["instance"]),
                 .request = key_text(message["request"]),
                 .rights = key_text(message["rights"]),
                 .token = key_text(message["token"]),
                 .response = key_text(message["response"]),
                 .missing = key_refusal_of(message["missing"]).value_or(KeyRefusal::no_room)};
  constexpr std::size_t id_length = key_share_length + key_hash_length;
  const std::size_t least_hash = order.kind == Kind::claim ? key_hash_length : 0;
  if (!named || !is_base64url_text(order.id, id_length, id_length) ||
      !is_base64url_text(order.attempt, 1, key_hash_length) ||
      !is_base64url_text(order.request, least_hash, key_hash_length) ||
      !is_base64url_text(order.rights, least_hash, key_hash_length) ||
      !is_base64url_text(order.response, 0, max_sealed_response) ||
      order.instance.size() > max_key_instance || order.token.size() > max_key_token)
    return fail(Errc::invalid_params,
                "the order for a key is invalid; check that all nodes run the same release");
  return order;
}

std::string KeyRecord::text() const {
  Value value{{"until", std::chrono::floor<std::chrono::seconds>(until.time_since_epoch()).count()}};
  set_unless_empty(value, "request", request);
  set_unless_empty(value, "node", node);
  set_unless_empty(value, "instance", instance);
  set_unless_empty(value, "attempt", attempt);
  set_unless_empty(value, "response", response);
  if (parts > 0) value.set("parts", parts);
  if (missing != KeyRefusal::no_room) value.set("missing", key_refusal_name(missing));
  return json::dump(value);
}

KeyRecord KeyRecord::read(const Value& value) {
  return {.until = WallTime(std::chrono::seconds(key_number(value["until"], last_key_second))),
          .request = key_text(value["request"]),
          .node = key_text(value["node"]),
          .instance = key_text(value["instance"]),
          .attempt = key_text(value["attempt"]),
          .response = key_text(value["response"]),
          .parts = static_cast<std::size_t>(key_number(value["parts"], max_sealed_response)),
          .missing = key_refusal_of(value["missing"]).value_or(KeyRefusal::no_room)};
}

KeyStep next_key_step(const KeyOrder& order, const std::optional<KeyRecord>& record, bool is_holder_lost,
                      WallTime now) {
  using Kind = KeyOrder::Kind;
  const bool is_holder = record && record->node == order.node && record->attempt == order.attempt;
  if (order.kind == Kind::claim) {
    if (record && now < record->until)
      return is_holder ? KeyStep(KeyAction::nothing) : step_of_claim(order, *record, is_holder_lost, now);
    return KeyRecord{.until = key_expiry(now + key_lease),
                     .request = order.request,
                     .node = order.node,
                     .instance = order.instance,
                     .attempt = order.attempt};
  }
  if (!is_holder) return KeyAction::nothing;
  if (order.kind == Kind::release) return KeyAction::remove;
  if (order.kind == Kind::finish)
    return KeyRecord{.until = key_expiry(now), .request = record->request, .missing = order.missing};
  KeyRecord renewed = *record;
  renewed.until = key_expiry(now + key_lease);
  return renewed;
}

}  // namespace p2p
