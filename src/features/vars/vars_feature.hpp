// The feature `vars`: variables and secrets for services and jobs (docs/guide/variables.md).
#pragma once

#include "feature/variables.hpp"
#include "vars/vars_context.hpp"

namespace p2p {

[[nodiscard]] Providing<Variables> install_vars(VarsContext& node);

}  // namespace p2p
