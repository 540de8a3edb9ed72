// The text of the stubs in each language (docs/reference/stubs.md). Equal services give equal bytes.
//
// The names of the services and methods must be valid (model/method_path.hpp); all other text may be anything.
#pragma once

#include <string>

#include "cli/commands/stubs/interface.hpp"

namespace p2p::stubs {

[[nodiscard]] std::string python_service_stubs(const Services& services);
[[nodiscard]] std::string python_client_stubs(const Services& services);
[[nodiscard]] std::string typescript_stubs(const Services& services);

}  // namespace p2p::stubs
