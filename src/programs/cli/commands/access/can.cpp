// can: whether a user may do an action on some machines, and why.
#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "cli/command_line/invocation.hpp"
#include "cli/commands/access/rule_arguments.hpp"
#include "cli/connection/node_selection.hpp"
#include "cli/output/cells.hpp"
#include "cli/output/csv.hpp"
#include "cli/output/formats.hpp"

namespace p2p {
namespace {

constexpr int exit_not_allowed = 1;  // as `test` and `kubectl auth can-i` do

/// "yes  web-1, web-2: rule 3fa9c210: ...", with one line for each reason.
std::string decision_lines(const Value& answer) {
  std::vector<std::pair<const Value*, std::vector<std::string>>> groups;
  for (const Value& row : answer["nodes"].as_array()) {
    auto group = std::ranges::find_if(
        groups, [&](const auto& each) { return (*each.first)["reason"] == row["reason"]; });
    if (group == groups.end()) group = groups.insert(group, {&row, {}});
    group->second.push_back(cell_text(row["node_id"]));
  }
  std::string lines;
  for (const auto& [row, nodes] : groups)
    lines += fmt::format("{:<3}  {}: {}\n", (*row)["allowed"] == Value(true) ? "yes" : "no",
                         names_text(nodes, all_names), cell_text((*row)["reason"]));
  return lines;
}

std::string decision_csv(const Value& answer) {
  std::string text = csv_line({"NODE", "ALLOWED", "REASON"});
  for (const Value& row : answer["nodes"].as_array())
    text += csv_line({row["node_id"], row["allowed"], row["reason"]});
  return text;
}

/// The answer is about the user's rights. The machine may still refuse.
void note_allow_list(CliContext& cli, const std::string& action) {
  if (!action.starts_with("unit")) return;
  cli.terminal.note(
      "note: a machine changes only the units in its own allow-list\n"
      "  to see it:     p2p_admin config show system.services_allow --node NODE\n"
      "  to replace it: p2p_admin config set system.services_allow=UNIT.service,... --node NODE\n");
}

Result<int> ask_can(const Invocation& args, CliContext& cli, NodeSession& session) {
  if (auto known = check_selection(args, cli, session); !known) return fail(known.error());
  Value body{{"user", args.text("USER")}, {"action", args.text("ACTION")}, {"select", selectors_of(args)}};
  if (args.has("as")) body.set("as", args.text("as"));
  if (args.has("port")) body.set("port", parse_amount(args.text("port")));
  const Result<Value> answer = session.client().post("/auth/can", body);
  if (!answer) return fail(answer.error());
  if (is_machine_readable(cli.output))
    print_document(cli.terminal, cli.output, *answer);
  else
    cli.terminal.out(cli.output == OutputFormat::csv ? decision_csv(*answer) : decision_lines(*answer));
  note_allow_list(cli, args.text("ACTION"));
  return (*answer)["allowed"] == Value(true) ? 0 : exit_not_allowed;
}

}  // namespace

Command can_command() {
  return {
      .name = "can",
      .purpose = "show whether a user may do an action on some machines, and why",
      .run = &connected<ask_can>,
      .arguments = user_and_action("run, shell, cp, forward, reboot, logs, audit, rights, mute, review, "
                                   "unit:NAME, call:SERVICE/METHOD, "
                                   "deploy:SERVICE, own:SERVICE or runbook:NAME"),
      .options = {{"--as", "ACCOUNT", "the Unix account that the user would act as, for run, shell and cp"},
                  {"--port", "PORT", "the port, for forward"}},
      .option_sets = request_options | selector_options,
      .examples = {"p2p_admin can eve unit:nginx --node db-1", "p2p_admin can dan shell --as postgres"},
      .description =
          "Prints yes or no for the selected machines, with the role or the rule that decides. Unless "
          "you select "
          "nodes, all machines are checked. Asking about another user requires the admin role, or a rule for "
          "rights.\n"
          "Exits with status 0 if the action is allowed on every selected machine, and with status 1 if "
          "it is not.",
      .prints_list = true};
}

}  // namespace p2p
