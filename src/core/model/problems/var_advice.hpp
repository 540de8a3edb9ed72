// The words by which a node says that a reload would give a service the values that it does not use yet. The problem
// `variable_not_applied` has no member for that, so the node that lists its fixes looks for them in the reason.
#pragma once

#include <string_view>

namespace p2p {

inline constexpr std::string_view var_reload_advice = "correct the service and reload it";

}  // namespace p2p
