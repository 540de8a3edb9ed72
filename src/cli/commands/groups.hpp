// The rows of the table of commands: one file for each group of the help, four for Act, combined in commands.cpp.
#pragma once

#include <span>

#include "cli/command.hpp"

namespace p2p {

[[nodiscard]] std::span<const Command> run_commands() noexcept;
[[nodiscard]] std::span<const Command> look_commands() noexcept;
[[nodiscard]] std::span<const Command> job_commands() noexcept;
[[nodiscard]] std::span<const Command> deploy_commands() noexcept;
[[nodiscard]] std::span<const Command> unit_commands() noexcept;
[[nodiscard]] std::span<const Command> act_commands() noexcept;
[[nodiscard]] std::span<const Command> develop_commands() noexcept;
[[nodiscard]] std::span<const Command> set_up_commands() noexcept;

/// For `call` and `explain`.
inline constexpr Option target_option = {
    .names = "--target", .value = "T", .purpose = "where to run it: local, a node, a role, tag:KEY=VALUE"};

/// For commands that change many nodes.
inline constexpr OptionSets confirmable =
    message_options | connection_options | output_options | selector_options | confirmation_options;

}  // namespace p2p
