// Verifies the signature of an ID token with cjose, which is loaded on first use (ADR 0071).
//
// Only RS256 and ES256 are accepted, and only keys of the provider's key set: a token cannot bring or name its own.
//
// Threads: any. The first call blocks while it loads the library.
#pragma once

#include <string>
#include <string_view>

#include <p2p/value.hpp>

#include "base/result.hpp"

namespace p2p {

/// unavailable, with the package to install. After a failure, the next call tries again.
[[nodiscard]] Result<void> load_cjose();

/// The token's claims, or unauthenticated. `key_set`: the document at the provider's `jwks_uri`.
[[nodiscard]] Result<Value> verified_claims(std::string_view token, const Value& key_set);

}  // namespace p2p
