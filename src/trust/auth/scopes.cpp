#include "auth/scopes.hpp"

#include <algorithm>

namespace p2p {
namespace {

constexpr std::string_view glob = "*";
constexpr std::size_t max_scope_bytes = 256;

struct ScopeParts {
  std::string_view kind, resource, node;
  bool has_node = false;
};

ScopeParts scope_parts(std::string_view text) noexcept {
  ScopeParts parts;
  const std::size_t colon = text.find(':');
  parts.kind = text.substr(0, colon);
  if (colon == std::string_view::npos) return parts;
  parts.resource = text.substr(colon + 1);
  if (parts.kind != "rpc") return parts;
  if (const std::size_t at = parts.resource.find('@'); at != std::string_view::npos) {
    parts.node = parts.resource.substr(at + 1);
    parts.resource = parts.resource.substr(0, at);
    parts.has_node = true;
  }
  return parts;
}

bool is_word(std::string_view text) noexcept {
  return !text.empty() && std::ranges::all_of(text, [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '_' || c == '-';
  });
}

bool is_node(std::string_view text) noexcept {
  return !text.empty() && text.size() <= 63 && std::ranges::all_of(text, [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '.' || c == '_' || c == '-';
  });
}

struct Pattern {
  std::string_view service, method;  // empty method: the glob alone
};

Pattern pattern_of(std::string_view what) noexcept {
  const std::size_t mark = what.find_first_of("/.");
  if (mark == std::string_view::npos) return {.service = what, .method = {}};
  return {.service = what.substr(0, mark), .method = what.substr(mark + 1)};
}

bool is_method_glob(std::string_view what) noexcept {
  if (what == glob) return true;
  const Pattern pattern = pattern_of(what);
  return is_service_name(pattern.service) && (pattern.method == glob || is_method_name(pattern.method));
}

bool covers_method(std::string_view held, std::string_view wanted) noexcept {
  if (held == glob) return true;
  const Pattern held_pattern = pattern_of(held), wanted_pattern = pattern_of(wanted);
  return held_pattern.service == wanted_pattern.service &&
         (held_pattern.method == wanted_pattern.method ||
          (held_pattern.method == glob && wanted_pattern.service != glob));
}

bool covers_resource(const ScopeParts& held, const ScopeParts& wanted) noexcept {
  if (held.kind == "rpc") return covers_method(held.resource, wanted.resource);
  return held.resource == glob || held.resource == wanted.resource;
}

}  // namespace

bool is_scope(std::string_view text) noexcept {
  if (text.size() > max_scope_bytes) return false;
  const ScopeParts parts = scope_parts(text);
  if (parts.kind == "rpc") return is_method_glob(parts.resource) && (!parts.has_node || is_node(parts.node));
  return (parts.kind == "read" || parts.kind == "admin") &&
         (parts.resource == glob || is_word(parts.resource));
}

bool is_within(const Scope& wanted, std::span<const Scope> held) noexcept {
  const ScopeParts wanted_parts = scope_parts(wanted.text);
  return std::ranges::any_of(held, [&](const Scope& scope) {
    const ScopeParts held_parts = scope_parts(scope.text);
    return held_parts.kind == wanted_parts.kind && covers_resource(held_parts, wanted_parts) &&
           (!held_parts.has_node || (wanted_parts.has_node && held_parts.node == wanted_parts.node));
  });
}

}  // namespace p2p
