#include "registry/generation.hpp"

#include <algorithm>

#include "model/method_path.hpp"
#include "registry/built_in_methods.hpp"

namespace p2p {
namespace {

/// Whether the node itself calls it, so that it is no method for callers even if it is declared. One that needs
/// arguments is for callers: `cleanup(days)`.
bool is_lifecycle_function(const MethodInfo& info) {
  const auto needed = [](const Parameter& one) { return !one.optional && !one.has_fallback; };
  return (info.name == "initialize" || info.name == "cleanup") &&
         std::ranges::none_of(info.parameters, needed);
}

std::unique_ptr<MethodEntry> make_entry(const std::string& service, const MethodInfo& info) {
  auto entry = std::make_unique<MethodEntry>();
  entry->name = info.name;
  entry->path = service + '/' + info.name;
  entry->log_name = "Method." + service + '.' + info.name;
  entry->description = info.description;
  entry->cache_scope = info.cache_scope;
  entry->is_public = info.options.is_public;
  entry->idempotent = info.options.idempotent;
  entry->broadcastable = info.options.broadcastable;
  entry->stream = info.options.stream;
  entry->role = info.options.role;
  entry->timeout_ns = info.options.timeout_ns;
  entry->cache_ttl_ns = info.options.cache_ttl_ns;
  entry->max_body = info.options.max_body;
  entry->max_concurrency = info.options.max_concurrency;
  entry->cache_tags = info.cache_tags;
  for (const Parameter& parameter : info.parameters) {
    entry->parameters.push_back(parameter.name);
    if (parameter.secret) entry->secrets.push_back(parameter.name);
  }
  entry->params_schema = info.params_schema;
  entry->result_schema = result_schema_of(info);
  entry->failed_if = failed_if(info);
  entry->code = info.code;
  entry->info = &info;
  return entry;
}

/// In the schema, so that forms and programs treat secret parameters as such.
void mark_secrets(MethodEntry& entry) {
  Value properties = entry.params_schema["properties"];
  if (entry.secrets.empty() || !properties.is_object()) return;
  for (const std::string& name : entry.secrets)
    if (const Value* schema = properties.find(name); schema != nullptr && schema->is_object())
      properties.set(name, Value(*schema).set("writeOnly", true));
  entry.params_schema.set("properties", std::move(properties));
}

}  // namespace

Value MethodEntry::params_by_name(Value params) const {
  if (params.is_object() || params.is_null()) return params;
  if (!params.is_array())
    throw Error(Errc::invalid_params,
                "parameters must be an object or an array, not " + std::string(kind_name(params.kind())));
  Array items = std::move(params.make_array());
  if (items.size() > parameters.size())
    throw Error(Errc::invalid_params, "takes " + std::to_string(parameters.size()) +
                                          (parameters.size() == 1 ? " parameter" : " parameters") + ", got " +
                                          std::to_string(items.size()));
  Value object = Value::object();
  for (std::size_t i = 0; i < items.size(); ++i) object.set(parameters[i], std::move(items[i]));
  return object;
}

/// The two methods that every service has describe the copy that runs them.
bool MethodEntry::is_interchangeable() const noexcept {
  return generation->is_interchangeable() && is_public && !is_built_in_method(name);
}

std::int64_t Pins::sum_from(std::size_t first) const noexcept {
  std::int64_t total = 0;
  for (std::size_t i = first; i < counts_.size(); ++i) total += counts_[i].n.load(std::memory_order_acquire);
  return total;
}

Generation::Generation(std::string service, std::uint64_t number, BaseService* object,
                       const std::vector<MethodInfo>& methods, CallStats& stats,
                       std::vector<std::string>* rejected, const MethodOverrides& overrides)
    : service_(std::move(service)), number_(number), object_(object) {
  for (const MethodInfo& info : methods) {
    if (!is_method_name(info.name) || is_lifecycle_function(info)) {
      if (rejected != nullptr) rejected->push_back(info.name);
      continue;
    }
    const auto settings = overrides.find(info.name);
    if (settings != overrides.end() && !settings->second.enabled.value_or(true)) continue;
    auto entry = make_entry(service_, info);
    if (settings != overrides.end())
      for (std::string& change : apply_override(settings->second, *entry))
        loosened_.push_back(std::move(change));
    mark_secrets(*entry);
    if (entry->max_concurrency > 0)
      entry->limiter = std::make_shared<ConcurrencyLimiter>(entry->max_concurrency);
    // the limiter belongs to the home loop
    entry->threadsafe = info.options.threadsafe && entry->limiter == nullptr;
    if (entry->stream || entry->role == Role::admin) entry->cache_ttl_ns = 0;  // these are never cached
    if (entry->stream) entry->failed_if.clear();  // its items are no result to look at
    entry->can_report_failure = !entry->failed_if.empty();
    // Such results are needed as Values: with this fingerprint no call passes them as C++ objects.
    if (entry->can_report_failure) entry->code.fingerprint = 0;
    if (is_built_in_method(info.name)) mask_results(*entry);
    entry->generation = this;
    entry->stats = stats.id_of(service_, info.name);
    auto& slot = methods_[info.name];
    // declared twice: the later one wins, as an override
    if (slot != nullptr) std::erase(ordered_, slot.get());
    ordered_.push_back(entry.get());
    slot = std::move(entry);
  }
}

void Generation::note_failure(Instant now) noexcept {
  if (is_interchangeable()) balanced_until_.store(now + std::chrono::minutes(1), std::memory_order_relaxed);
}

void Generation::use_result_cache(ResultCache& results, std::string_view content) {
  for (const auto& [name, entry] : methods_)
    if (entry->cache_ttl_ns > 0) entry->cache = results.make_method_cache(*entry, content);
}

void Generation::share_limiters(const Generation& before) {
  for (const auto& [name, entry] : methods_) {
    const MethodEntry* old = before.find(name);
    if (entry->limiter == nullptr || old == nullptr || old->limiter == nullptr) continue;
    // Only before this generation serves: other loops read the pointer.
    if (entry->limiter != old->limiter) entry->limiter = old->limiter;
    entry->limiter->set_limit(entry->max_concurrency);
  }
}

}  // namespace p2p
