// Digests by which a client changes an object only if nobody else has since it read it (ADR 0073).
//
// A list shows the `digest` of each object. A change sends it as the query parameter `if_match`, or `absent` for an object that
// must not exist yet, and its response has the new `digest`.
//
// Pure. Threads: any.
#pragma once

#include <string>
#include <string_view>

#include <p2p/value.hpp>

#include "base/result.hpp"

namespace p2p {

/// Stands for the digest of an object that does not exist.
inline constexpr std::string_view absent_digest = "absent";

/// `definition` has what an administrator has decided, in a fixed order. It must hold no secret, and nothing made from one.
[[nodiscard]] std::string definition_digest(const Value& definition);

/// conflict unless `if_match` is empty or `current`. Call it in the same turn of the loop as the commit. `object`: "user eve".
[[nodiscard]] Result<void> check_match(std::string_view if_match, std::string_view current,
                                       std::string_view object);

}  // namespace p2p
