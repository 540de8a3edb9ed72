#include "base/secrets/known_secrets.hpp"

#include <atomic>
#include <map>
#include <mutex>

#include "base/json/json.hpp"

namespace p2p {
namespace {

constinit std::mutex known_secrets_mutex;
/// Never destroyed, since threads of services may log while the process exits.
constinit std::atomic<SecretMask*> known_secrets{nullptr};

auto& service_secrets() {
  static auto* const by_service = new std::map<std::string, SecretMask, std::less<>>;
  return *by_service;
}

auto& owned_services() {
  static auto* const names = new std::set<std::string, std::less<>>;
  return *names;
}
constinit std::atomic<bool> is_any_service_owned{false};
/// In place of `known_secrets`, unless it is null. It points into `service_secrets`, from which nothing is removed.
constinit thread_local const SecretMask* scoped_secrets = nullptr;

Value with_masked_strings(Value value, const auto& mask) {
  if (const std::string_view kept = json::kept_text(value); !kept.empty())
    value = json::parse(kept).value_or(Value(kept));
  if (value.is_string()) return mask(value.as_string());
  if (value.is_array())
    for (Value& item : value.make_array()) item = with_masked_strings(std::move(item), mask);
  if (value.kind() == Value::Kind::integer && mask(std::to_string(value.as_int())) == "***") return "***";
  if (!value.is_object()) return value;
  for (auto& [key, member] : value.make_object()) {
    member = with_masked_strings(std::move(member), mask);
    std::string shown = mask(key);
    if (shown == key) continue;
    while (value.find(shown) != nullptr) shown += '*';  // keys must differ
    key = std::move(shown);
  }
  return value;
}

}  // namespace

void add_known_secret(std::string_view secret) {
  const std::lock_guard lock(known_secrets_mutex);
  if (!has_known_secrets()) known_secrets = new SecretMask;
  known_secrets.load()->add(secret);
}

void add_service_secret(const std::string& service, std::string_view secret) {
  const std::lock_guard lock(known_secrets_mutex);
  service_secrets()[service].add(secret);
}

bool has_known_secrets() noexcept { return known_secrets.load() != nullptr; }

void set_owned_services(std::set<std::string, std::less<>> services) {
  const std::lock_guard lock(known_secrets_mutex);
  is_any_service_owned = !services.empty();
  owned_services() = std::move(services);
}

bool has_owned_services() noexcept { return is_any_service_owned.load(); }

SecretScope::SecretScope(std::string_view service) : outer_(scoped_secrets) {
  if (service.empty() || !has_owned_services()) return;
  const std::lock_guard lock(known_secrets_mutex);
  scoped_secrets = owned_services().contains(service) ? &service_secrets()[std::string(service)] : nullptr;
}

SecretScope::~SecretScope() { scoped_secrets = outer_; }

std::string masked_piece(std::string_view bytes, SecretMask::Stream& stream, bool is_end) {
  if (!has_known_secrets()) return std::string(bytes);
  const std::lock_guard lock(known_secrets_mutex);
  return (scoped_secrets != nullptr ? scoped_secrets : known_secrets.load())->apply(bytes, stream, is_end);
}

std::string masked_text(std::string text) {
  if (!has_known_secrets()) return text;
  SecretMask::Stream whole{std::move(text)};
  return masked_piece({}, whole, true);
}

std::string masked_cut_text(std::string_view text) {
  SecretMask::Stream stream;
  const std::string shown = masked_piece(text, stream, false);
  return stream.held.empty() ? shown : shown + "***";
}

Value masked_value(Value value) {
  return has_known_secrets() ? with_masked_strings(std::move(value), masked_text) : std::move(value);
}

Error masked_error(Error error, std::string_view service) {
  const std::lock_guard lock(known_secrets_mutex);
  const auto found = service_secrets().find(service);
  if (found == service_secrets().end()) return error;
  const auto mask = [&](std::string text) {
    SecretMask::Stream whole{std::move(text)};
    return found->second.apply({}, whole, true);
  };
  return {error.code(), mask(error.message()), with_masked_strings(error.detail(), mask)};
}

}  // namespace p2p
