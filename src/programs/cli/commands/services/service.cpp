// service reload | restart | enable | disable: operations on a service.
#include <fmt/format.h>

#include "cli/command_line/confirmation.hpp"
#include "cli/command_line/invocation.hpp"
#include "cli/commands/services/service_data.hpp"
#include "cli/connection/hints.hpp"
#include "cli/connection/node_selection.hpp"
#include "cli/connection/service_warnings.hpp"
#include "cli/output/cells.hpp"
#include "cli/output/changes.hpp"
#include "cli/output/dry_run.hpp"
#include "cli/output/errors.hpp"

namespace p2p {
namespace {

/// "hello is running, generation 2", from the node's response.
std::string outcome_line(const std::string& name, const Value& response) {
  std::string line =
      name + " is " +
      (response["status"].is_null() ? std::string("being changed") : cell_text(response["status"]));
  if (!response["generation"].is_null()) line += ", generation " + cell_text(response["generation"]);
  if (const Value& reason = response["reason"]; reason.is_string())
    line += ": " + cell_text(Value(reason.as_string().substr(0, reason.as_string().find('\n'))));
  return line;
}

Result<int> run_service_operation(const Invocation& args, CliContext& cli, NodeSession& session) {
  const std::string name = args.text("NAME");
  QueryBuilder query(fmt::format("/admin/services/{}/{}", percent_encoded(name), args.command->name));
  add_selectors(args, query);
  if (auto checked = check_selection(args, cli, session); !checked) return fail(checked.error());
  const std::string action = fmt::format("service {} {}", args.command->name, name);
  ServiceWarnings warnings(args, cli, session);
  const auto send = [&](const std::string& target) { return session.client().post(target, Value::object()); };
  if (args.has("dry-run")) {
    const Result<int> end = warnings.dry_run(query, send);
    if (!end) return fail(with_service_hint(session.client(), name, end.error()));
    return *end == exit_nothing_matched && args.has("allow-empty") ? 0 : *end;
  }
  if (args.command->name == "disable" && session.is_protected() && !args.has("yes"))
    if (auto possible = warnings.preview(query, send); !possible) return fail(possible.error());
  if (auto agreed = confirm(args, cli, session, action); !agreed) return fail(agreed.error());
  // The node ends a compilation after services.compile_timeout, and pip after a limit of its own.
  if (auto allowed = session.allow(std::chrono::hours(2)); !allowed) return fail(allowed.error());
  const Result<Value> response = warnings.request(query, send);
  if (!response) return fail(with_service_hint(session.client(), name, response.error()));
  if ((*response)["results"].is_array()) {
    const auto text = [&](const Value& result) { return outcome_line(name, result); };
    const int end = print_node_rows(cli, *response, text);
    return end == exit_nothing_matched && args.has("allow-empty") ? 0 : end;
  }
  if (is_machine_readable(cli.output))
    print_document(cli.terminal, cli.output, *response);
  else
    cli.terminal.out(outcome_line(name, *response) + '\n');
  return 0;
}

constexpr Argument acted_service{
    .name = "NAME", .purpose = "the name of the service", .required = true, .value_kind = ValueKind::service};

}  // namespace

Command accept_loss_command(), move_copy_command();

Command service_command() {
  const auto action = [](std::string_view name, std::string_view purpose, std::string_view example) {
    return Command{.name = name,
                   .purpose = purpose,
                   .run = &connected<run_service_operation>,
                   .arguments = {acted_service},
                   .options = {dry_run_option},
                   .option_sets = fleet_change_options,
                   .examples = {example},
                   .is_about_its_node = true};
  };
  Command disable =
      action("disable", "stop a service until it is enabled again", "p2p_admin service disable hello");
  disable.options = {
      {.names = "--keep-available", .purpose = "refuse if a deployed service would lose its last ready copy"},
      dry_run_option};
  disable.description =
      "A disabled copy of a deployed service is not replaced on another node. If the service has several "
      "copies, "
      "select those to disable; --node '*' selects all.";
  return {
      .name = "service",
      .purpose = "manage loaded services (reload, restart, enable, disable) and their data",
      .examples = {"p2p_admin service reload hello"},
      .subcommands = {
          action("reload", "reload a running or failed service from its files, without downtime",
                 "p2p_admin service reload hello"),
          action("restart", "restart a service with its loaded code, or from its files if it failed",
                 "p2p_admin service restart hello"),
          action("enable", "start a service that was disabled", "p2p_admin service enable hello"), disable,
          service_backup_command(), service_restore_command(), accept_loss_command(), move_copy_command()}};
}

}  // namespace p2p
