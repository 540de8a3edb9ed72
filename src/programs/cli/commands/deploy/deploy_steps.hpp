// The options and steps that `deploy` shares with its subcommands: reading the service's name, showing the plan, and asking.
#pragma once

#include <filesystem>
#include <string>
#include <string_view>

#include "cli/commands/deploy/deployment_lines.hpp"
#include "cli/connection/node_session.hpp"

namespace p2p {

/// It names the default.
inline constexpr Option require_all_option{.names = "--require-all", .is_hidden = true};
inline constexpr Option rollout_batch_option{"--batch", "N|N%", "update this many nodes at a time", "25%"};
inline constexpr Option rollout_failures_option{"--max-failures", "N|N%",
                                                "stop and roll back when more than N nodes have failed", "0"};
inline constexpr Option rollout_health_option{
    "--healthy-for", "DUR",
    "how long the service must run on each node before the next batch of nodes is updated", "10s"};
inline constexpr Option detach_option{
    .names = "--detach", .purpose = "return immediately; follow the rollout later with `deploy watch`"};
inline constexpr Option plan_only_option{
    .names = "--dry-run", .purpose = "print which nodes would change, without changing anything"};

/// Programs get only the document of the result, so removals go to stderr for them, also with --quiet.
[[nodiscard]] DeploymentLines show_plan(const Invocation& args, CliContext& cli, const Value& plan,
                                        const std::string& summary = {});
/// ", removing it from 2 nodes"; empty if the plan removes nothing.
[[nodiscard]] std::string removal_clause(const Value& plan);
/// Asks on a protected context, and on a terminal if there is an `effect`.
[[nodiscard]] Result<void> confirm_plan(const Invocation& args, CliContext& cli, const NodeSession& session,
                                        const std::string& command, const std::string& effect);
/// The nodes of the current deployment that have the service, except those of `staying`.
[[nodiscard]] Value nodes_to_clear(const Value& deployment, const Array& staying = {});
[[nodiscard]] Result<void> add_rollout_options(const Invocation& args, Value& body);
[[nodiscard]] Result<std::filesystem::path> folder_of(const std::string& text);
/// The service that `text` names, also as a folder the way `deploy` takes it: "shop/", "services/shop".
[[nodiscard]] std::string service_named(std::string text);

}  // namespace p2p
