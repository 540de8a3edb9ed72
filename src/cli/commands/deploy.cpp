// Act: `deploy`, services on many machines.
#include "cli/commands/groups.hpp"
#include "cli/verbs/verbs.hpp"

namespace p2p {
namespace {

constexpr Argument deployed_folder[] = {{.name = "FOLDER",
                                         .purpose = "of the service: services/web_check",
                                         .required = true,
                                         .value_kind = ValueKind::folder}};
constexpr Argument deployed_service[] = {
    {.name = "NAME", .purpose = "name of the service", .required = true, .value_kind = ValueKind::service}};
constexpr Argument watched_service[] = {{.name = "NAME",
                                         .purpose = "name of the service; default: what is going on",
                                         .value_kind = ValueKind::service}};
constexpr Option detach_option = {.names = "--detach",
                                  .purpose = "return at once; `deploy watch` shows the rest"};
constexpr Option plan_only_option = {.names = "--dry-run", .purpose = "print the plan and change nothing"};
constexpr Option require_all_option = {.names = "--require-all",
                                       .purpose = "exit with status 7 if a selected machine is off"};
constexpr Option deploy_options[] = {
    {.names = "--canary", .purpose = "update only the selected nodes and leave the others alone"},
    {.names = "--batch",
     .value = "N|N%",
     .purpose = "number of nodes that get it in one step",
     .default_value = "25%"},
    {.names = "--max-failures",
     .value = "N|N%",
     .purpose = "stop and roll back when more than N nodes have failed",
     .default_value = "0"},
    {.names = "--healthy-for",
     .value = "DUR",
     .purpose = "how long it must run on each node before the next step",
     .default_value = "10s"},
    {.names = "--no-rollback", .purpose = "when it stops, leave the nodes as they are"},
    {.names = "--replace", .purpose = "overwrite a manually installed copy (keeps a backup)"},
    {.names = "--watch", .purpose = "show the steps until the end, which is the default"},
    detach_option,
    plan_only_option,
    require_all_option};
constexpr std::string_view deploy_examples[] = {
    "p2p_admin deploy services/web_check --role worker --batch 25%",
    "p2p_admin deploy services/web_check --canary --node web-1", "p2p_admin deploy ls",
    "p2p_admin deploy rollback web_check"};
constexpr std::string_view deploy_about =
    "Installs the folder on the selected nodes (all without selectors) in batches, and removes it from\n"
    "all other nodes unless --canary is given. Nodes that are off or join later catch up. Ctrl-C leaves\n"
    "the rollout running. Exits with status 7 when a node failed.\n";
constexpr OptionSets deployment_option_sets = message_options | connection_options | output_options;
constexpr Option deploy_rollback_options[] = {detach_option, plan_only_option, require_all_option};
constexpr Option deploy_rm_options[] = {plan_only_option, require_all_option};
constexpr Option deploy_watch_options[] = {require_all_option};
constexpr std::string_view deploy_ls_examples[] = {"p2p_admin deploy ls"};
constexpr std::string_view deploy_watch_examples[] = {"p2p_admin deploy watch web_check"};
constexpr std::string_view deploy_rollback_examples[] = {"p2p_admin deploy rollback web_check"};
constexpr std::string_view deploy_rm_examples[] = {"p2p_admin deploy rm web_check"};
constexpr Command deploy_verbs[] = {
    {.name = "ls",
     .group = Group::act,
     .purpose = "list deployments with their desired and running versions",
     .run = &list_deployments,
     .option_sets = deployment_option_sets,
     .examples = deploy_ls_examples,
     .any_node = true},
    {.name = "watch",
     .group = Group::act,
     .purpose = "show the steps of a rollout until its end",
     .run = &watch_deployment,
     .arguments = watched_service,
     .options = deploy_watch_options,
     .option_sets = deployment_option_sets,
     .examples = deploy_watch_examples,
     .any_node = true},
    {.name = "rollback",
     .group = Group::act,
     .purpose = "undo the canaries, or else the last deployment and its selection",
     .run = &roll_back_deployment,
     .arguments = deployed_service,
     .options = deploy_rollback_options,
     .option_sets = deployment_option_sets | confirmation_options,
     .examples = deploy_rollback_examples},
    {.name = "rm",
     .group = Group::act,
     .purpose = "remove the service from all nodes",
     .run = &remove_deployment,
     .arguments = deployed_service,
     .options = deploy_rm_options,
     .option_sets = deployment_option_sets | confirmation_options,
     .examples = deploy_rm_examples},
};

constexpr Command deploy_table[] = {
    {.name = "deploy",
     .group = Group::act,
     .purpose = "bring a service to many nodes; ls | watch | rollback | rm",
     .run = &deploy_service,
     .arguments = deployed_folder,
     .options = deploy_options,
     .option_sets = confirmable,
     .examples = deploy_examples,
     .subcommands = deploy_verbs,
     .description = deploy_about},
};

}  // namespace

std::span<const Command> deploy_commands() noexcept { return deploy_table; }

}  // namespace p2p
