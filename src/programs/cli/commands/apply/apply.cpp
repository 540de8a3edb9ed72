// apply and export: the cluster as one file (docs/reference/cluster-file.md).
#include <algorithm>
#include <set>

#include <fmt/format.h>

#include "base/json/json.hpp"
#include "cli/command_line/accepting.hpp"
#include "cli/command_line/confirmation.hpp"
#include "cli/command_line/invocation.hpp"
#include "cli/commands/apply/cluster_file.hpp"
#include "cli/commands/apply/file_errors.hpp"
#include "cli/commands/apply/file_schemas.hpp"
#include "cli/commands/apply/plan_run.hpp"
#include "cli/connection/secret_file.hpp"
#include "cli/output/cells.hpp"
#include "cli/output/dry_run.hpp"
#include "cli/output/errors.hpp"

namespace p2p {
namespace {

constexpr int exit_differs = 1;

Value changes_of_steps(std::span<const ApplyStep> steps) {
  Array changes;
  for (const ApplyStep& step : steps) {
    Value own;
    step.differences.report_in(own);
    std::ranges::copy(own["changes"].as_array(), std::back_inserter(changes));
  }
  return changes;
}

bool has_remainder(const ApplyPlan& plan, Remainder::Kind kind) {
  return std::ranges::count(plan.remainders, kind, &Remainder::kind) > 0;
}

Value plan_document(const ApplyPlan& plan) {
  Array remaining, steps;
  for (const Remainder& remainder : plan.remainders) remaining.push_back(to_response(remainder));
  for (const ApplyStep& step : plan.steps) steps.emplace_back(step.title);
  Array risks;
  for (const Risk& risk : plan.risks) risks.push_back(MemberCodec<Risk>::write(risk));
  return {{"changes", changes_of_steps(plan.steps)},
          {"steps", std::move(steps)},
          {"remaining", std::move(remaining)},
          {"risks", std::move(risks)},
          {"notes", Array(plan.notes.begin(), plan.notes.end())},
          {"warnings", Array(plan.warnings.begin(), plan.warnings.end())}};
}

void print_plan_warnings(CliContext& cli, const std::vector<std::string>& warnings) {
  for (const std::string& warning : warnings)
    cli.terminal.err("warning: " + cell_text(Value(warning)) + '\n');
}

std::string remainders_text(const ApplyPlan& plan) {
  std::string text;
  for (const Remainder& each : plan.remainders) {
    text +=
        fmt::format("{} {}: {}\n", each.kind == Remainder::Kind::differs ? "cannot apply" : "cannot check",
                    cell_text(Value(each.object)), cell_text(Value(each.reason)));
    if (!each.command.empty()) text += "  " + cell_text(Value(each.command)) + '\n';
  }
  return text;
}

std::string apply_plan_text(const ApplyPlan& plan) {
  std::string text = differences_text(Value{{"changes", changes_of_steps(plan.steps)}});
  for (const std::string& note : plan.notes) text += cell_text(Value(note)) + '\n';
  return text + remainders_text(plan);
}

int report_comparison(const Invocation& args, CliContext& cli, const ApplyPlan& plan) {
  const bool differs = !plan.steps.empty() || has_remainder(plan, Remainder::Kind::differs);
  const bool is_complete = !has_remainder(plan, Remainder::Kind::unknown);
  if (is_machine_readable(cli.output)) {
    print_document(cli.terminal, cli.output,
                   plan_document(plan).set("dry_run", true).set("matches", !differs && is_complete));
  } else {
    print_plan_warnings(cli, plan.warnings);
    std::string summary =
        is_complete ? "the cluster matches the file" : "all that could be checked matches the file";
    if (differs)
      summary = fmt::format("the cluster differs from the file; apply would take {}",
                            quantity(plan.steps.size(), "step"));
    cli.terminal.out(apply_plan_text(plan) + summary +
                     (args.has("dry-run") ? "\ndry run: nothing was changed\n" : "\n"));
  }
  if (differs && args.has("check")) return exit_differs;
  return plan.remainders.empty() ? 0 : exit_partial;
}

Error stopped_run(const ApplyPlan& plan, const PlanRun& run) {
  Array done;
  for (const ApplyStep& step : std::span(plan.steps).first(run.done)) done.emplace_back(step.title);
  const std::string& title = plan.steps[run.done].title;
  Error error(run.error->code(), title + ": " + run.error->message(), run.error->detail());
  const Value& hint = run.error->detail()["hint"];
  return error.with("done", std::move(done))
      .with("failed", title)
      .with(
          "hint",
          fmt::format(
              "{}stopped at step {} of {}; earlier steps stay in effect, and repeating the command continues",
              hint.is_string() ? hint.as_string() + "; " : "", run.done + 1, plan.steps.size()));
}

/// What is left after the run: all that a new comparison finds, and the machines that have not confirmed a change.
ApplyPlan left_after(ApplyPlan compared, const PlanRun& run) {
  for (const ApplyStep& step : std::exchange(compared.steps, {}))
    compared.remainders.push_back({Remainder::Kind::differs, step.title,
                                   "it is still needed; someone else may have changed the cluster"});
  std::set<std::string> named;
  for (const Remainder& each : compared.remainders) named.insert(each.object);
  std::ranges::copy_if(run.outcome.remainders, std::back_inserter(compared.remainders),
                       [&named](const Remainder& each) { return !named.contains(each.object); });
  compared.warnings.insert(compared.warnings.begin(), run.outcome.warnings.begin(),
                           run.outcome.warnings.end());
  drop_repetitions(compared);
  return compared;
}

int report_applied(CliContext& cli, const ApplyPlan& plan, ApplyPlan left) {
  const bool matches = left.remainders.empty();
  if (is_machine_readable(cli.output)) {
    Value document = plan_document(left);
    const Value made = plan_document(plan);
    print_document(cli.terminal, cli.output,
                   document.set("changes", made["changes"])
                       .set("steps", made["steps"])
                       .set("notes", made["notes"])
                       .set("matches", matches));
  } else {
    if (!plan.steps.empty())  // the plan has shown these
      std::erase_if(left.warnings,
                    [&plan](const std::string& each) { return std::ranges::count(plan.warnings, each) > 0; });
    print_plan_warnings(cli, left.warnings);
    cli.terminal.out(fmt::format(
        "{}{}; {}\n", remainders_text(left),
        plan.steps.empty() ? "nothing was changed" : "applied " + quantity(plan.steps.size(), "step"),
        matches ? "the cluster matches the file" : "the above remains"));
  }
  return matches ? 0 : exit_partial;
}

/// Shows the plan, so that it can be reviewed before anyone fetches the secrets.
Error refusal_with_plan(CliContext& cli, const ApplyPlan& plan, Error refusal) {
  if (!is_machine_readable(cli.output)) {
    print_plan_warnings(cli, plan.warnings);
    cli.terminal.out(apply_plan_text(plan) + "nothing was changed\n");
  }
  for (const Value document = plan_document(plan); const auto& [member, value] : document.as_object())
    refusal.with(member, value);
  return refusal;
}

Result<ApplyPlan> plan_as_requested(ClusterDescription& file, ApplyConnection& connection,
                                    RiskConsent& consent) {
  Result<ApplyPlan> plan = file.compare(connection, connection.args.has("prune"));
  if (!plan) return plan;
  if (auto judged = refuse_risks(*plan, connection, consent); !judged) return fail(judged.error());
  return plan;
}

Result<int> apply_description(ClusterDescription& file, ApplyConnection& connection) {
  const Invocation& args = connection.args;
  CliContext& cli = connection.cli;
  if (const Result<Acceptance> valid = acceptance_of(args); !valid) return fail(valid.error());
  // A mere comparison asks no questions, as a dry run does.
  Invocation asking = args;
  if (args.has("check")) asking.set_values("dry-run", {"true"});
  RiskConsent consent(asking, cli, connection.session.client());
  Result<ApplyPlan> plan = plan_as_requested(file, connection, consent);
  if (!plan) return fail(plan.error());
  add_impact_warnings(*plan, connection);
  drop_repetitions(*plan);
  if (const std::optional<Error>& missing = plan->missing_secret)
    return fail(refusal_with_plan(cli, *plan, *missing));
  if (args.has("dry-run") || args.has("check")) return report_comparison(args, cli, *plan);
  if (plan->steps.empty()) return report_applied(cli, *plan, *plan);
  print_plan_warnings(cli, plan->warnings);
  if (is_machine_readable(cli.output))
    cli.terminal.note(apply_plan_text(*plan));
  else
    cli.terminal.out(apply_plan_text(*plan));
  if (auto agreed = confirm_risk(args, cli, connection.session.client(),
                                 "apply would change the cluster in " + quantity(plan->steps.size(), "step"));
      !agreed)
    return fail(agreed.error());
  PlanRun run = run_plan(*plan, connection, consent);
  if (run.error) {
    drop_repetitions(run.outcome);
    print_plan_warnings(cli, run.outcome.warnings);
    cli.terminal.err(remainders_text(run.outcome));
    const int status = print_error(cli.terminal, cli.output, stopped_run(*plan, run));
    // The usual status of a refused request says that the file was invalid and nothing was changed.
    return status == exit_usage || status == exit_differs ? exit_partial : status;
  }
  connection.has_changed_labels = std::ranges::count(plan->steps, ApplyPhase::labels, &ApplyStep::phase) > 0;
  asking.set_values("dry-run", {"true"});
  Result<ApplyPlan> compared = plan_as_requested(file, connection, consent);
  if (!compared)
    compared =
        ApplyPlan{.remainders = {{Remainder::Kind::unknown, "the result", compared.error().message()}}};
  return report_applied(cli, *plan, left_after(*std::move(compared), run));
}

Result<int> apply_file(const Invocation& args, CliContext& cli) {
  const std::string path = args.text("FILE");
  const Result<std::string> text = read_file_or_stdin(path, ClusterDescription::max_bytes);
  if (!text) return fail(text.error());
  Result<ClusterDescription> file =
      ClusterDescription::read(*text, std::filesystem::path(path).parent_path(), cli);
  if (!file) return fail(in_file(path, file.error()));
  const Result<std::unique_ptr<NodeSession>> session = NodeSession::open(args, cli, false);
  if (!session) return fail(session.error());
  ApplyConnection connection{args, cli, **session};
  const Result<int> status = apply_description(*file, connection);
  return status ? status : fail(in_file(path, status.error()));
}

Result<int> export_file(const Invocation& args, CliContext& cli) {
  if (args.has("schema") || args.has("service-schema")) {
    if (args.has("schema") && args.has("service-schema"))
      return fail(Errc::invalid_params, "--schema and --service-schema: give only one of them");
    std::string text;
    json::write_indented(args.has("schema") ? cluster_file_schema() : service_file_schema(), 2, text);
    cli.terminal.out(text + '\n');
    return 0;
  }
  const Result<std::unique_ptr<NodeSession>> session = NodeSession::open(args, cli, false);
  if (!session) return fail(session.error());
  ApplyConnection connection{args, cli, **session};
  ApplyPlan gaps;
  const Result<std::string> text = export_cluster(connection, gaps);
  if (!text) return fail(text.error());
  std::string notice;
  for (const Remainder& gap : gaps.remainders) {
    const std::string line =
        fmt::format("incomplete: {}: {}\n", cell_text(Value(gap.object)), cell_text(Value(gap.reason)));
    cli.terminal.err(line);
    notice += "# " + line;
  }
  print_plan_warnings(cli, gaps.warnings);
  cli.terminal.out(*text + (notice.empty() ? "" : "\n") + notice);
  return gaps.remainders.empty() ? 0 : exit_partial;
}

}  // namespace

Command apply_command() {
  return {
      .name = "apply",
      .purpose = "make the cluster match a file",
      .run = &apply_file,
      .arguments = {{.name = "FILE",
                     .purpose = "as `export` writes it; - reads standard input",
                     .required = true,
                     .value_kind = ValueKind::file}},
      .options = {{.names = "--dry-run", .purpose = "show the differences, and change nothing"},
                  {.names = "--check", .purpose = "like --dry-run, but exit with status 1 if there are any"},
                  {.names = "--prune", .purpose = "also remove what the file's sections do not list"},
                  accept_option,
                  keep_available_spelling},
      .option_sets = request_options | confirmation_options,
      .examples = {"p2p_admin apply cluster.toml --dry-run", "p2p_admin apply cluster.toml --prune --yes",
                   "p2p_admin apply cluster.toml --accept removal:shop --yes"},
      .description =
          "Compares the file with the cluster, shows the differences, asks once, and then sends the same "
          "requests as "
          "the single commands. It stops at the first failure; repeat it to continue. It leaves out a step "
          "whose risk is not accepted.\n"
          "Secrets and the URLs of webhooks are only named in the file; set them first. The exit status is 7 "
          "if "
          "anything remains different, or a machine could not be checked. Requires the admin role; a rule "
          "for `review` is enough for --dry-run and --check."};
}

Command export_command() {
  return {
      .name = "export",
      .purpose = "print the cluster as a file for `apply`",
      .run = &export_file,
      .options = {{.names = "--schema", .purpose = "print the file's JSON Schema instead, for editors"},
                  {.names = "--service-schema", .purpose = "print the JSON Schema of service.toml instead"}},
      .option_sets = message_options | connection_options,
      .examples = {"p2p_admin export > cluster.toml", "p2p_admin export --schema > cluster.schema.json"},
      .description =
          "Prints the title, labels, settings, variables, deployments, runbooks, receivers, users and rules, "
          "without "
          "any secret. "
          "The exit status is 7 if something is missing, such as the settings of a machine that is off."};
}

}  // namespace p2p
