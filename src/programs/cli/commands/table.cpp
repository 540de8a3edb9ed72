// The list of all commands, in the order of the help. Each function is defined in the file of its command.
#include <initializer_list>

#include "cli/command_line/command.hpp"
#include "cli/command_line/node_argument.hpp"

namespace p2p {

Command coordinator_command(), worker_command(), client_command(), test_command();
Command status_command(), nodes_command(), services_command(), methods_command(), top_command(),
    logs_command(), audit_command(), events_command(), trace_command(), health_command(), explain_command();
Command run_command(), jobs_command(), deploy_command(), unit_command(), call_command(), broadcast_command(),
    bench_command(), drain_command(), resume_command(), forget_command(), service_command(), cache_command(),
    mcp_command();
Command cp_command(), shell_command(), forward_command(), reboot_command(), patch_command(),
    upgrade_command(), setup_command(), var_command();
Command crashes_command();
Command facts_command(), history_command(), label_command(), allow_command(), can_command(), ui_command();
Command endpoints_command(), store_command(), runbook_command(), notify_command();
Command new_command(), lint_command(), stubs_command(), ansible_command(), coordinators_command(),
    hub_command(), title_command();
Command login_command(), logout_command(), whoami_command(), user_command(), sso_command(), keys_command(),
    ca_command(), context_command(), token_command(), config_command(), export_command(), apply_command(),
    backup_command(), restore_command(), doctor_command(), completions_command(), capabilities_command(),
    cheat_command(), version_command(), help_command();

namespace {

std::vector<Command> make_command_table() {
  std::vector<Command> table;
  const auto add = [&table]<std::size_t count>(Group group, Command(&&members)[count]) {
    for (Command& command : members) {
      command.group = group;
      offer_node_option(command);
      for (Command& subcommand : command.subcommands) {
        subcommand.group = group;
        offer_node_option(subcommand);
      }
      table.push_back(std::move(command));
    }
  };
  add(Group::run, {coordinator_command(), worker_command(), client_command(), test_command()});
  add(Group::develop, {new_command(), lint_command(), stubs_command()});
  add(Group::look, {status_command(), nodes_command(), facts_command(), history_command(), services_command(),
                    endpoints_command(), methods_command(), top_command(), logs_command(), crashes_command(),
                    audit_command(), events_command(), trace_command(), health_command(), explain_command(),
                    ui_command()});
  add(Group::act,
      {deploy_command(),  call_command(),    broadcast_command(), var_command(),     store_command(),
       service_command(), cache_command(),   bench_command(),     mcp_command(),     run_command(),
       jobs_command(),    cp_command(),      shell_command(),     forward_command(), patch_command(),
       reboot_command(),  upgrade_command(), runbook_command(),   notify_command(),  unit_command(),
       drain_command(),   resume_command(),  label_command(),     forget_command()});
  add(Group::set_up,
      {setup_command(),   coordinators_command(), hub_command(),         login_command(),
       logout_command(),  whoami_command(),       user_command(),        sso_command(),
       allow_command(),   can_command(),          keys_command(),        ca_command(),
       context_command(), ansible_command(),      token_command(),       config_command(),
       title_command(),   export_command(),       apply_command(),       backup_command(),
       restore_command(), doctor_command(),       completions_command(), capabilities_command(),
       cheat_command(),   version_command(),      help_command()});
  return table;
}

}  // namespace

std::span<const Command> commands() {
  static const std::vector<Command> table = make_command_table();
  return table;
}

}  // namespace p2p
