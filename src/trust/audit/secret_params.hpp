// Masks the parameters whose names say that they are secrets, at any depth (docs/reference/audit.md#secrets).
//
// A name is read as words, so `apiKey`, `API_KEY` and `x-api-key` are the same, and `bypass` has no word `pass`. Only names
// count: a record must show a command as it ran, whatever its text looks like.
//
// Threads: any.
#pragma once

#include <string_view>

#include <p2p/value.hpp>

namespace p2p {

/// Null and booleans are never secrets. Under a name such as `max_tokens`, numbers are not either.
[[nodiscard]] bool is_secret_param(std::string_view name, const Value& value);

/// A copy with "***" in place of each secret.
[[nodiscard]] Value with_secret_params_masked(const Value& params);

/// The same for a record that has only a digest, from which a short password could be guessed. Returns null if there is no
/// secret. To keep calls cheap, it does not look into a parameter of more than 4 KiB that is still JSON text.
[[nodiscard]] Value masked_for_digest(const Value& params);

}  // namespace p2p
