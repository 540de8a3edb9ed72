// Runs the release commands of deployments as the same tasks as the commands of jobs.
#pragma once

#include <string>
#include <vector>

#include "feature/feature.hpp"
#include "feature/release_tasks.hpp"

namespace p2p {

[[nodiscard]] Providing<ReleaseTasks> install_release_tasks(NodeContext& node);

/// A line for /bin/sh that runs a command of service.toml. Each `${NAME}` takes its value from the environment, and
/// nothing else is interpreted.
[[nodiscard]] std::string shell_line_of_program(const std::vector<std::string>& command);

}  // namespace p2p
