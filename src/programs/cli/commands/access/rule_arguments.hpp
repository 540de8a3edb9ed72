// The arguments that `allow` and `can` have in common.
#pragma once

#include <string_view>
#include <vector>

#include "cli/command_line/command.hpp"

namespace p2p {

/// USER and ACTION. `actions` is the help of the second, and must outlive the command.
[[nodiscard]] inline std::vector<Argument> user_and_action(std::string_view actions) {
  return {{.name = "USER",
           .purpose = "the name of the user, or group:NAME",
           .required = true,
           .value_kind = ValueKind::user},
          {.name = "ACTION", .purpose = actions, .required = true}};
}

}  // namespace p2p
