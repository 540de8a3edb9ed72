// The version of this program.
#pragma once

#include <string_view>

namespace p2p {

inline constexpr std::string_view product_version = "2.0.0";

/// The commit from which this program was built, or an empty string if the build does not know it.
[[nodiscard]] std::string_view product_commit() noexcept;
/// "quick" or "debug"; empty for the release build.
[[nodiscard]] std::string_view product_build() noexcept;

}  // namespace p2p
