// Variables for a service under test that has `vars` in its service.toml (docs/guide/test-a-service.md).
//
//   p2p::ServiceHarness shop({.config = p2p::config_with_vars({{"DB_HOST", "db-1"}})});
#pragma once

#include <map>
#include <string>

#include <p2p/testing.hpp>

namespace p2p {

/// `[config]` of the folder's service.toml, with the values of its `vars`. Throws ServiceFailure if one is missing.
[[nodiscard]] P2P_API Value config_with_vars(const std::map<std::string, std::string>& vars,
                                             const std::string& folder = ".");

}  // namespace p2p
