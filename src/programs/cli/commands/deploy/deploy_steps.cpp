#include "cli/commands/deploy/deploy_steps.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "cli/command_line/confirmation.hpp"
#include "cli/connection/node_selection.hpp"
#include "cli/output/cells.hpp"
#include "cli/output/dry_run.hpp"
#include "cli/output/lists.hpp"

namespace p2p {

DeploymentLines show_plan(const Invocation& args, CliContext& cli, const Value& plan,
                          const std::string& summary) {
  DeploymentLines lines;
  for (const std::string& warning : listed_names(plan["warnings"]))
    cli.terminal.err("warning: " + warning + '\n');
  if (const Value& shortfall = plan["copies"]["shortfall"]; shortfall.is_string())
    cli.terminal.err("warning: " + cell_text(shortfall) + '\n');
  for (const std::string& note : listed_names(plan["notes"])) cli.terminal.note(note + '\n');
  // The plan of a first deployment already names all that is new.
  const std::string differences = plan["changes"][0]["action"] == Value("add") ? "" : differences_text(plan);
  if (!is_machine_readable(cli.output))
    cli.terminal.out(summary + lines.plan(plan) +
                     (args.has("dry-run") ? differences + "dry run: nothing was changed\n" : ""));
  else if (args.has("dry-run"))
    print_document(cli.terminal, cli.output, plan);
  else
    cli.terminal.err(removal_line(plan));
  return lines;
}

std::string removal_clause(const Value& plan) {
  const std::vector<std::string> removed = removed_nodes(plan);
  return removed.empty() ? "" : ", removing it from " + quantity(removed.size(), "node");
}

Result<void> confirm_plan(const Invocation& args, CliContext& cli, const NodeSession& session,
                          const std::string& command, const std::string& effect) {
  const bool can_ask = cli.terminal.info().in_is_terminal && cli.terminal.info().err_is_terminal;
  if (effect.empty() || !can_ask || session.is_protected())
    return confirm(args, cli, session, command + effect);
  return confirm_risk(args, cli, session.client(), command + effect);
}

Value nodes_to_clear(const Value& deployment, const Array& staying) {
  Value ids = Value::array();
  if (!deployment["nodes"].is_array()) return ids;
  for (const Value& node : deployment["nodes"].as_array()) {
    const auto is_it = [&](const Value& row) { return row["node_id"] == node["node_id"]; };
    const bool may_have_it = !node["running"].is_null() || !node["wanted"].is_null();
    if (may_have_it && std::ranges::none_of(staying, is_it)) ids.push_back(node["node_id"]);
  }
  return ids;
}

Result<void> add_rollout_options(const Invocation& args, Value& body) {
  if (args.has("batch")) body.set("batch", parse_amount(args.text("batch")));
  if (args.has("max-failures")) body.set("max_failures", parse_amount(args.text("max-failures")));
  const auto healthy = args.duration("healthy-for", std::chrono::seconds(10));
  if (!healthy) return fail(healthy.error());
  body.set("healthy_for_ms", healthy->count());
  return {};
}

Result<std::filesystem::path> folder_of(const std::string& text) {
  std::error_code error;
  std::filesystem::path folder = std::filesystem::canonical(text, error);
  if (error || !std::filesystem::is_directory(folder, error))
    return fail(Error(Errc::invalid_params, text + ": no such folder")
                    .with("hint", "specify the folder of a service: p2p_admin deploy services/web_check"));
  return folder;
}

std::string service_named(std::string text) {
  if (text.find('/') == std::string::npos) return text;
  if (const auto folder = folder_of(text); folder && folder->has_filename())
    return folder->filename().string();
  while (text.size() > 1 && text.ends_with('/')) text.pop_back();
  return text;
}

}  // namespace p2p
