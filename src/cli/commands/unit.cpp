// Act: `unit`, systemd units on many machines.
#include "cli/commands/groups.hpp"
#include "cli/verbs/verbs.hpp"

namespace p2p {
namespace {

constexpr Argument acted_unit[] = {
    {.name = "NAME", .purpose = "of the unit: nginx, or backup.timer", .required = true}};
constexpr Argument unit_pattern[] = {{.name = "PATTERN", .purpose = "only these: 'nginx*', '*.timer'"}};
constexpr Option unit_dry_run = {.names = "--dry-run",
                                 .purpose = "print the nodes and the batches; change nothing"};
constexpr Option unit_status_options[] = {unit_dry_run};
constexpr Option unit_options[] = {
    {.names = "--batch",
     .value = "N|N%",
     .purpose = "number of nodes at the same time; stops at the first failure",
     .default_value = "64"},
    {.names = "--batch-wait", .value = "DUR", .purpose = "pause before the next nodes"},
    {.names = "--max-failures",
     .value = "N|N%",
     .purpose = "start no further nodes when more than N have failed"},
    unit_dry_run};
constexpr std::string_view unit_status_examples[] = {"p2p_admin unit status nginx --role worker"};
constexpr std::string_view unit_restart_examples[] = {
    "p2p_admin unit restart nginx --node 'web-*' --batch 25%"};
constexpr std::string_view unit_start_examples[] = {"p2p_admin unit start nginx --node web-1"};
constexpr std::string_view unit_stop_examples[] = {"p2p_admin unit stop nginx --node web-1"};
constexpr std::string_view unit_reload_examples[] = {
    "p2p_admin unit reload nginx --node 'web-[1-10]' --dry-run"};
constexpr std::string_view unit_enable_examples[] = {"p2p_admin unit enable nginx --role worker"};
constexpr std::string_view unit_disable_examples[] = {"p2p_admin unit disable backup.timer --node db-1"};
constexpr std::string_view unit_ls_examples[] = {"p2p_admin unit ls 'nginx*'"};
constexpr std::string_view unit_about =
    "Waits on each node until the unit has the state asked for, or says why not, with its last log lines.\n"
    "Each node allows the units in its setting system.services_allow. Without selectors all nodes are\n"
    "meant. Exit 7 when it failed on a node or a machine is off (--status alive skips those), 8 when no\n"
    "node matched.\n";
constexpr Command unit_verbs[] = {
    {.name = "status",
     .group = Group::act,
     .purpose = "whether it runs, on each node",
     .run = &act_on_unit,
     .arguments = acted_unit,
     .options = unit_status_options,
     .option_sets = message_options | connection_options | output_options | selector_options,
     .examples = unit_status_examples,
     .description = "Exit 7 when it has failed on a node, or a node is off or did not respond.\n"},
    {.name = "restart",
     .group = Group::act,
     .purpose = "stop it and start it again",
     .run = &act_on_unit,
     .arguments = acted_unit,
     .options = unit_options,
     .option_sets = confirmable,
     .examples = unit_restart_examples,
     .description = unit_about},
    {.name = "start",
     .group = Group::act,
     .purpose = "start it",
     .run = &act_on_unit,
     .arguments = acted_unit,
     .options = unit_options,
     .option_sets = confirmable,
     .examples = unit_start_examples,
     .description = unit_about},
    {.name = "stop",
     .group = Group::act,
     .purpose = "stop it",
     .run = &act_on_unit,
     .arguments = acted_unit,
     .options = unit_options,
     .option_sets = confirmable,
     .examples = unit_stop_examples,
     .description = unit_about},
    {.name = "reload",
     .group = Group::act,
     .purpose = "make it read its configuration again, without a restart",
     .run = &act_on_unit,
     .arguments = acted_unit,
     .options = unit_options,
     .option_sets = confirmable,
     .examples = unit_reload_examples,
     .description = unit_about},
    {.name = "enable",
     .group = Group::act,
     .purpose = "start it at boot; does not start it now",
     .run = &act_on_unit,
     .arguments = acted_unit,
     .options = unit_options,
     .option_sets = confirmable,
     .examples = unit_enable_examples,
     .description = unit_about},
    {.name = "disable",
     .group = Group::act,
     .purpose = "do not start it at boot; does not stop it now",
     .run = &act_on_unit,
     .arguments = acted_unit,
     .options = unit_options,
     .option_sets = confirmable,
     .examples = unit_disable_examples,
     .description = unit_about},
    {.name = "ls",
     .group = Group::act,
     .purpose = "the units of all nodes, with their states",
     .run = &list_units,
     .arguments = unit_pattern,
     .option_sets = message_options | connection_options | output_options | selector_options,
     .examples = unit_ls_examples},
};

constexpr Command unit_table[] = {
    {.name = "unit",
     .group = Group::act,
     .purpose = "status, restart, reload, enable, ls, ...: systemd units on many nodes",
     .subcommands = unit_verbs},
};

}  // namespace

std::span<const Command> unit_commands() noexcept { return unit_table; }

}  // namespace p2p
