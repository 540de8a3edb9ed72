// The feature `exec`: channels that run one command after another, for programs such as Ansible that send many short
// commands to one machine. docs/protocol/channels.md has the messages, and docs/adr/0037-ansible-runs-over-a-kept-channel.md
// the reasons.
#pragma once

#include "feature/feature.hpp"
#include "net/loop/loop.hpp"

namespace p2p {

/// `loop`: the main loop.
[[nodiscard]] Installed install_exec(NodeContext& node, Loop& loop);

}  // namespace p2p
