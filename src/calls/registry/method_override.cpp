#include "registry/method_override.hpp"

#include <algorithm>

#include "registry/generation.hpp"

namespace p2p {
namespace {

/// Applies one setting if it is given, and records the option's name for listings.
template <class T, class U>
void override_option(const std::optional<T>& value, U& option_value, const char* option, MethodEntry& entry) {
  if (!value) return;
  option_value = *value;
  entry.overridden_options.emplace_back(option);
}

}  // namespace

std::vector<std::string> apply_override(const MethodOverride& options, MethodEntry& entry) {
  std::vector<std::string> loosened;
  if (options.is_public.value_or(false) && !entry.is_public)
    loosened.push_back(entry.path + " is public, but the code declares it internal");
  if (options.role && *options.role < entry.role)
    loosened.push_back(entry.path + " needs role " + std::string(role_name(*options.role)) +
                       ", but the code declares role " + std::string(role_name(entry.role)));
  if (options.secrets)
    for (const std::string& name : entry.secrets)
      if (std::find(options.secrets->begin(), options.secrets->end(), name) == options.secrets->end())
        loosened.push_back(entry.path + ": " + name + " is logged, but the code declares it secret");
  // As in the code: a public method may be broadcast and a cached one is idempotent, unless set otherwise.
  const bool follows = entry.info == nullptr || !entry.info->options.broadcastable_given;
  override_option(options.description, entry.description, "description", entry);
  override_option(options.is_public, entry.is_public, "public", entry);
  override_option(options.role, entry.role, "role", entry);
  override_option(options.timeout_ns, entry.timeout_ns, "timeout", entry);
  override_option(options.cache_ttl_ns, entry.cache_ttl_ns, "cache_ttl", entry);
  override_option(options.cache_scope, entry.cache_scope, "cache_scope", entry);
  override_option(options.cache_tags, entry.cache_tags, "cache_tags", entry);
  if (options.is_public && follows) entry.broadcastable = entry.is_public;
  if (options.cache_ttl_ns.value_or(0) > 0) entry.idempotent = true;
  override_option(options.idempotent, entry.idempotent, "idempotent", entry);
  override_option(options.broadcastable, entry.broadcastable, "broadcastable", entry);
  override_option(options.max_concurrency, entry.max_concurrency, "max_concurrency", entry);
  override_option(options.max_body, entry.max_body, "max_body", entry);
  override_option(options.secrets, entry.secrets, "secret", entry);
  override_option(options.failed_if, entry.failed_if, "failed_if", entry);
  return loosened;
}

}  // namespace p2p
