// MethodOverride: the operator's settings for one method, from `methods.<name>` in service.toml. What is not
// set stays as declared in the code. `threadsafe` and `stream` are properties of the code and cannot be
// overridden.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include <p2p/context.hpp>

namespace p2p {

struct MethodEntry;

struct MethodOverride {
  std::optional<bool> enabled{};  ///< false: the method does not exist, not even for other services
  std::optional<bool> is_public{}, idempotent{}, broadcastable{};
  std::optional<Role> role{};
  std::optional<std::int64_t> timeout_ns{}, cache_ttl_ns{}, max_concurrency{}, max_body{};
  std::optional<std::string> description{}, cache_scope{}, cache_tags{}, failed_if{};
  std::optional<std::vector<std::string>> secrets{};  ///< names of parameters
  int line = 0, column = 0;                           ///< position in service.toml

  [[nodiscard]] bool operator==(const MethodOverride&) const = default;
};

/// By the method's name.
using MethodOverrides = std::map<std::string, MethodOverride, std::less<>>;

/// Applies the operator's settings to `entry`. Returns what they make less strict than the code, as sentences
/// for a warning: "shop/buy is public, but the code declares it internal".
std::vector<std::string> apply_override(const MethodOverride& options, MethodEntry& entry);

}  // namespace p2p
