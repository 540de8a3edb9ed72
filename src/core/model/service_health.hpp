// What the parts that route calls, check services and report problems must agree on (docs/guide/service-health.md).
#pragma once

#include <cstddef>
#include <string_view>

#include <p2p/error.hpp>

namespace p2p {

inline constexpr std::string_view health_check_method = "health_check";

/// In a catalogue's list of unhealthy services, this reason marks a new copy. Nodes compare the text, so it must not change.
inline constexpr std::string_view new_copy_reason = "it has not passed its first health check yet";

/// Whether this error may mean that a copy of a service is broken. The others are about the request or about load.
[[nodiscard]] constexpr bool counts_against_copy(Errc code) noexcept {
  return code == Errc::method_failed || code == Errc::internal || code == Errc::unavailable ||
         code == Errc::timeout;
}

/// When most copies are unhealthy, all of them get calls, so that the rest are not flooded.
[[nodiscard]] constexpr bool are_checks_ignored(std::size_t unhealthy, std::size_t copies) noexcept {
  return 2 * unhealthy > copies;
}

}  // namespace p2p
