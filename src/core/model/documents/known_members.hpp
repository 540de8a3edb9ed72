// The check for unknown members, for requests that are read without a field table. No I/O. Threads: any.
#pragma once

#include <span>
#include <string_view>

#include <p2p/value.hpp>

#include "base/result.hpp"

namespace p2p {

/// invalid_request unless `object` is one, and has only these members.
[[nodiscard]] Result<void> check_known_members(const Value& object, std::span<const std::string_view> known);

}  // namespace p2p
