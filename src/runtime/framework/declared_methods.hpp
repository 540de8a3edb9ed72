// Checks of the methods that a service's object declares, before they are registered: default values of
// parameters, which are text until the node parses them, and invalid method names. Used when a service starts
// (LiveService) and by hosting's lint.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include <p2p/method.hpp>

#include "framework/failure_reason.hpp"
#include "registry/method_override.hpp"

namespace p2p {

/// Parses the default value of each parameter and adds it to the method's schema. Returns the first default
/// that is not JSON or has the wrong type; the service cannot be loaded then.
[[nodiscard]] std::optional<FailureReason> read_defaults(std::vector<MethodInfo>& methods);

/// Names of methods that are not registered: invalid in a path, or reserved by the node.
[[nodiscard]] std::vector<std::string> rejected_names(const std::vector<MethodInfo>& methods);

/// Each method with the names of its parameters.
using MethodParameters = std::map<std::string, std::vector<std::string>, std::less<>>;
[[nodiscard]] MethodParameters parameters_of(const std::vector<MethodInfo>& methods);

/// An error when an override in `file` names a method or parameter that does not exist.
[[nodiscard]] std::optional<FailureReason> check_overrides(const MethodOverrides& overrides,
                                                           const std::string& file,
                                                           const MethodParameters& known);

}  // namespace p2p
