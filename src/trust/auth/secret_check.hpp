// Checks a signing secret chosen by an administrator (JWT_SECRET_KEY). Anyone who guesses it
// is admin on every node, so the node does not start with a short, monotonous or published one.
#pragma once

#include <cstddef>
#include <string_view>

#include "base/result.hpp"

namespace p2p {

inline constexpr std::size_t secret_bytes = 32;  ///< the least for HS256 (RFC 7518, section 3.2)
/// The least `secret_bits`. Repeated words and rows of digits stay below; 128 random bits are far above, written as
/// hexadecimal digits too.
inline constexpr double least_secret_bits = 48;

/// invalid_params with the reason and, as `hint`, the command that makes a good secret. Never shows the
/// secret.
[[nodiscard]] Result<void> check_secret(std::string_view secret);

/// An estimate of how many bits of chance the text holds: the entropy of its characters, without those that only
/// repeat what came before.
[[nodiscard]] double secret_bits(std::string_view secret);

/// Whether this is a default from a manual or tutorial, ignoring case and punctuation.
[[nodiscard]] bool is_known_secret(std::string_view secret);

}  // namespace p2p
