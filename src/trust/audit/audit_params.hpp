// Shortens parameters that are too large for an audit record.
#pragma once

#include <cstddef>

#include <p2p/value.hpp>

namespace p2p {

/// `params` in about `limit` bytes of JSON. The largest members are shortened first, so a long script does not push out
/// its arguments. Each shortened text or list ends with a note such as "[1200 more bytes not recorded]".
[[nodiscard]] Value shortened_params(const Value& params, std::size_t limit);

}  // namespace p2p
