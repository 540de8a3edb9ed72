// The option `failed_if` of a method: which of its results mean failure. "error" names a member that is then true, not 0
// and not empty; "!success" one that is not. A result without that member means success.
#pragma once

#include <string_view>

#include <p2p/value.hpp>

namespace p2p {

/// A result that is kept as text stays so.
[[nodiscard]] bool means_failure(std::string_view failed_if, const Value& result) noexcept;

/// The outcome of a call whose result means failure, in rows of a broadcast, the audit log and the header P2P-Outcome.
inline constexpr std::string_view failed_outcome = "failed";

}  // namespace p2p
