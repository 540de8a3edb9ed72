// Jobs on a coordinator of the previous release, which knows no risks.
#pragma once

#include <p2p/value.hpp>

#include "base/result.hpp"

namespace p2p {

/// Whether it has refused the member `accept`.
[[nodiscard]] bool lacks_acceptance(const Error& error);
/// The request for such a node, which accepts every outage. conflict if the request accepts only some.
[[nodiscard]] Result<Value> without_acceptance(Value body);

}  // namespace p2p
