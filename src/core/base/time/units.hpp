// Durations and sizes with units, as in configuration files: "500ms" "30s" "5m" "1h30m" "90d", "64KiB" "16MiB".
//
// A number without a unit means seconds or bytes. Fractions are not supported: "1500ms", not "1.5s".
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace p2p {

/// Nothing for invalid text, a negative number, or more than ten years.
[[nodiscard]] std::optional<std::chrono::nanoseconds> parse_duration(std::string_view text) noexcept;
/// In the largest unit that needs no fraction: "90s", "2m", "250ms", "0s".
[[nodiscard]] std::string duration_text(std::chrono::nanoseconds duration);

/// Nothing for invalid text, a negative number, or more than 2^53 bytes.
[[nodiscard]] std::optional<std::uint64_t> parse_size(std::string_view text) noexcept;
/// In the largest unit that needs no fraction: "1MiB", "1536KiB", "500".
[[nodiscard]] std::string size_text(std::uint64_t bytes);

}  // namespace p2p
