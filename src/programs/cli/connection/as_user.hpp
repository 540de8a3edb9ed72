// The option --as of the commands that act on a machine under one of its accounts.
#pragma once

#include <string>

#include "cli/command_line/invocation.hpp"
#include "cli/connection/node_session.hpp"

namespace p2p {

inline constexpr Option as_option{
    "--as", "USER", "act as this Unix user on the node's machine, outside the node's systemd sandbox",
    "the account saved with `context add --as`, or else the node's user"};

/// The account named by --as, else by the context. Empty, also for `--as ''`: the node's own, inside its sandbox.
[[nodiscard]] inline std::string as_user(const Invocation& args, const NodeSession& session) {
  if (args.has("as")) return args.text("as");
  return args.values_of("in").empty() ? session.default_account() : "";  // a service has its own account
}

}  // namespace p2p
