// The task that connects a channel to a TCP port. It sends one message when it has connected, and then data.
#pragma once

#include "base/endpoint.hpp"
#include "channel/task.hpp"

namespace p2p {

/// Whether `forward` may reach `address`, to which `host` has resolved. `patterns`: the setting forward.allow.
[[nodiscard]] bool may_forward_to(const std::string& host, const Endpoint& address,
                                  std::span<const std::string> patterns);

[[nodiscard]] int serve_forward(TaskContext& task);

}  // namespace p2p
