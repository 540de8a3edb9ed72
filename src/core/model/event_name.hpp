// The names of events: "SERVICE.NAME" for those that services emit, "node:CHANGE" and "service:CHANGE" for the node's.
#pragma once

#include <algorithm>
#include <string_view>

#include "model/method_path.hpp"

namespace p2p {

inline constexpr std::size_t max_subscriptions = 100;  ///< of one service; every node keeps them
inline constexpr std::string_view emitted_name_rule = "1 to 128 letters, digits, '_', '-' or '.'";

/// The part after the sender's name.
[[nodiscard]] inline bool is_emitted_name(std::string_view name) {
  return !name.empty() && name.size() <= 128 && std::ranges::all_of(name, [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_' ||
           c == '-' || c == '.';
  });
}

inline constexpr std::string_view live_event_names[] = {
    "node:*",          "node:joined",     "node:suspected",   "node:alive",      "node:dead",
    "node:left",       "node:forgotten",  "node:draining",    "node:degraded",   "node:ready",
    "service:*",       "service:loaded",  "service:reloaded", "service:removed", "service:failed",
    "service:pending", "service:healthy", "service:unhealthy"};

[[nodiscard]] inline bool is_event_name(std::string_view name) {
  const auto dot = name.find('.');
  if (dot == name.npos) return std::ranges::count(live_event_names, name) > 0;
  return is_service_name(name.substr(0, dot)) && is_emitted_name(name.substr(dot + 1));
}

}  // namespace p2p
