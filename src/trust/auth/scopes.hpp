// Scopes that a client requests for a token: whether they are well-formed, and whether they are covered by
// others. Whether a scope permits a call is checked by Caller in model/.
#pragma once

#include <span>
#include <string_view>

#include "model/caller.hpp"

namespace p2p {

/// "rpc:<service>/<method>", each of which may be `*`, with an optional "@<node>"; "read:<word>",
/// "admin:<word>".
[[nodiscard]] bool is_scope(std::string_view text) noexcept;

/// Whether everything that `wanted` permits is permitted by one of `held`.
[[nodiscard]] bool is_within(const Scope& wanted, std::span<const Scope> held) noexcept;

}  // namespace p2p
