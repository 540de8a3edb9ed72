// A JSON object may have a key twice, a Value not.
#pragma once

#include <p2p/value.hpp>

namespace p2p::json {

/// Of members with the same key the last value counts, at the position of the first.
void drop_repeated_keys(Object& members);

}  // namespace p2p::json
