// The methods that every service has: health_check and get_service_info. Any viewer may call them, although their author has not
// declared them public, so the node masks its secrets in what they return.
#pragma once

#include "registry/generation.hpp"

namespace p2p {

[[nodiscard]] bool is_built_in_method(std::string_view name) noexcept;

/// Wraps the functions that read the method's result, so that calls of other methods pay nothing for it.
void mask_results(MethodEntry& method);

}  // namespace p2p
