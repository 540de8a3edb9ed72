// setup worker --ssh: enrols other machines, each with a join token of its own.
#pragma once

#include <vector>

#include "cli/command_line/invocation.hpp"

namespace p2p {

[[nodiscard]] std::vector<Option> ssh_enrolment_options();
/// Whether the command line of `setup worker` has one of these, or names a host.
[[nodiscard]] bool is_ssh_enrolment(const Invocation& args);
[[nodiscard]] Result<int> enrol_over_ssh(const Invocation& args, CliContext& cli);

}  // namespace p2p
