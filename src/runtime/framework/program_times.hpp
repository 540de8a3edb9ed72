// The time by which anything that waits for a program extends its usual limit.
#pragma once

#include "framework/service_settings.hpp"

namespace p2p {

inline constexpr std::chrono::seconds longest_listing_confirmation{30};
/// For up to 1 GiB, before the runner says `hello`.
inline constexpr std::chrono::minutes longest_program_unpacking{10};

/// For the proxies to confirm, to linger and stop, to start a version that fails, and to start the old one again. Zero
/// for other services.
[[nodiscard]] inline std::chrono::milliseconds longest_program_change(const ServiceSettings& settings) {
  if (!settings.process.program) return {};
  return longest_listing_confirmation + settings.process.program->linger +
         2 * (settings.stop + settings.start + settings.health.warm_up);
}

}  // namespace p2p
