// keys rotate ca, keys rotate ca --finish, ca --update.
#pragma once

#include "cli/connection/node_session.hpp"

namespace p2p {

[[nodiscard]] Result<int> begin_ca_rotation(const Invocation& args, CliContext& cli, NodeSession& session);
[[nodiscard]] Result<int> finish_ca_rotation(const Invocation& args, CliContext& cli, NodeSession& session);
[[nodiscard]] Result<int> update_ca(const Invocation& args, CliContext& cli, NodeSession& session);

}  // namespace p2p
