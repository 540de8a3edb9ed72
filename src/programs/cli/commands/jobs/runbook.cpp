// runbook set | ls | rm | pause | resume | export | apply, and run --runbook.
#include <algorithm>

#include <fmt/format.h>

#include "base/log/log_line.hpp"
#include "base/text/utf8.hpp"
#include "cli/command_line/confirmation.hpp"
#include "cli/commands/jobs/run.hpp"
#include "cli/commands/jobs/runbook_file.hpp"
#include "cli/connection/as_user.hpp"
#include "cli/connection/node_selection.hpp"
#include "cli/connection/secret_file.hpp"
#include "cli/output/changes.hpp"
#include "cli/output/details.hpp"
#include "cli/output/dry_run.hpp"
#include "cli/output/errors.hpp"
#include "cli/output/lists.hpp"

namespace p2p {

Command run_command(), patch_command(), reboot_command();

namespace {

constexpr Argument runbook_argument{.name = "NAME", .purpose = "the name of the runbook", .required = true};

constexpr Column runbook_columns[] = {
    {"NAME", "name"},
    {"KIND", "kind"},
    {.title = "PARAMS", .member = "param_names", .min_width = 8, .drop_order = 1},
    {"SCHEDULE", "schedule.cron"},
    {.title = "ZONE", .member = "schedule.zone", .wide = true},
    {"NEXT", "next_run"},
    {"LAST", "last_result", Cell::state},
    {.title = "DESCRIPTION",
     .member = "description",
     .min_width = 12,
     .drop_order = 2,
     .hides_if_empty = true}};
constexpr ListLayout runbook_list{
    .member = "runbooks",
    .command = "runbook ls",
    .columns = runbook_columns,
    .summary = [](const Value& all) { return quantity(all["runbooks"].size(), "runbook"); },
    .row_note =
        [](const Value& row) {
          const Value &problem = row["schedule"]["problem"],
                      &warning = row["schedule"]["recent"][0]["warning"];
          std::string note = string_or_empty(problem.is_null() ? warning : problem);
          for (const std::string& doubt : row["schedule"]["warnings"].get<std::vector<std::string>>())
            note += (note.empty() ? "" : "; ") + doubt;
          if (row["for"].size() > 0)
            note += (note.empty() ? "granted to " : "; granted to ") + cell_text(row["for"]);
          return escape_control_in_lines(note);
        },
    .paged = false};

std::string runbook_path(const std::string& name) { return "/runbooks/" + percent_encoded(name); }

/// JSON would replace invalid bytes, and an empty name would address another route.
Result<void> check_runbook_words(const Invocation& args) {
  for (const std::string key : {"NAME", "runbook", "COMMAND", "param", "default", "description", "check"})
    for (const std::string& word : args.values_of(key)) {
      if (!is_utf8(word)) return fail(Errc::invalid_params, "the command line is not valid UTF-8");
      if (word.empty() && (key == "NAME" || key == "runbook"))
        return fail(Errc::invalid_params, "the name of the runbook is empty");
    }
  return {};
}

template <Result<int> (*Run)(const Invocation&, CliContext&, NodeSession&)>
Result<int> with_runbooks(const Invocation& args, CliContext& cli) {
  if (auto valid = check_runbook_words(args); !valid) return fail(valid.error());
  return connected<Run>(args, cli);
}

Result<Value> named_values(const std::vector<std::string>& words, std::string_view subject) {
  Value values = Value::object();
  for (const std::string& word : words) {
    const std::string name = word.substr(0, word.find('='));
    if (name.empty() || name == word)
      return fail(Errc::invalid_params, fmt::format("{}: expected NAME=..., got '{}'", subject, word));
    if (values.find(name) != nullptr)
      return fail(Errc::invalid_params, fmt::format("{}: {} is given twice", subject, name));
    values.set(name, word.substr(name.size() + 1));
  }
  return values;
}

/// Refuses the command's own options, except those in `keys` and those that `model` has.
Result<void> allow_only_options(const Invocation& args, std::vector<std::string_view> keys,
                                const Command& model, std::string_view why) {
  for (const Option& option : model.options) keys.push_back(option.key());
  for (const Option& option : args.command->options)
    if (args.has(option.key()) && std::ranges::count(keys, option.key()) == 0)
      return fail(Errc::invalid_params, fmt::format("--{}: not valid {}", option.key(), why));
  return {};
}

Result<Value> restart_job_to_store(const Invocation& args, Result<Value> job) {
  const Result<Acceptance> accepted = acceptance_of(args);
  if (!accepted) return fail(accepted.error());
  if (!job) return job;
  return with_acceptance(*std::move(job), *accepted);
}

/// The request that `run`, `unit`, `reboot` or `patch` would send with these options.
Result<Value> runbook_job(Invocation args, CliContext& cli, const NodeSession& session) {
  const std::string kind = args.has("patch")    ? "patch"
                           : args.has("reboot") ? "reboot"
                           : args.has("unit")   ? "unit"
                                                : "run";
  if ((kind == "run") != (args.has("COMMAND") || args.has("script")))
    return fail(Errc::invalid_params,
                "runbook set: expected exactly one of -- COMMAND, --script, --unit, --reboot and --patch");
  const Command& model = *find_command(kind == "unit" ? "unit restart" : kind);
  std::vector<std::string_view> keys{kind,   "description", "param",   "default",     "cron",
                                     "zone", "late",        "timeout", "allow-empty", "for"};
  if (kind == "unit") keys.emplace_back("action");
  if (auto valid =
          allow_only_options(args, keys, model, kind == "run" ? "for a command or script" : "with --" + kind);
      !valid)
    return fail(valid.error());
  if (kind == "unit") {
    if (args.has("batch") && !args.has("max-failures")) args.set_values("max-failures", {"0"});
    return with_targets(
        args,
        Value{{"unit", Value{{"name", args.text("unit")}, {"action", args.text("action", "restart")}}}});
  }
  args.command = &model;
  if (kind != "run")
    return restart_job_to_store(args, kind == "patch" ? patch_body(args) : reboot_body(args));
  if (args.has("accept")) return fail(Errc::invalid_params, "--accept: only valid with --reboot");
  Result<Value> job = job_body(args, cli);
  if (const std::string user = as_user(args, session); job && !user.empty()) job->set("as", user);
  return job;
}

Result<Value> runbook_params(const Invocation& args) {
  const Result<Value> patterns = named_values(args.all("param"), "--param"),
                      defaults = named_values(args.all("default"), "--default");
  if (!patterns || !defaults) return patterns ? defaults : patterns;
  for (const Member& given : defaults->as_object())
    if (patterns->find(given.first) == nullptr)
      return fail(Errc::invalid_params,
                  fmt::format("--default {0}: no such parameter; add --param '{0}=PATTERN'", given.first));
  Value params = Value::array();
  for (const auto& [name, pattern] : patterns->as_object())
    params.push_back(Value{{"name", name}, {"pattern", pattern}, {"default", (*defaults)[name]}});
  return params;
}

Result<Value> runbook_schedule(const Invocation& args) {
  if (!args.has("cron") && (args.has("zone") || args.has("late")))
    return fail(Errc::invalid_params, "--zone, --late: only valid with --cron");
  if (!args.has("cron")) return Value();
  const auto late = args.duration("late", {});
  if (!late) return fail(late.error());
  Value schedule{{"cron", args.text("cron")}};
  if (args.has("zone")) schedule.set("zone", args.text("zone"));
  if (args.has("late")) schedule.set("late_ms", late->count());
  return schedule;
}

/// Of a dry run. Those of changed runbooks are in `differences`.
std::string added_and_removed_values(const Value& change) {
  Array rows = change["changes"].is_array() ? change["changes"].as_array() : Array();
  std::erase_if(rows, [](const Value& row) { return row["action"] == Value("change"); });
  return differences_text(Value{{"changes", std::move(rows)}});
}

Result<int> report_runbooks(CliContext& cli, const Result<Value>& change) {
  if (!change) return fail(change.error());
  print_job_warnings(cli, *change);
  std::string text;
  for (const char* what : {"added", "changed", "unchanged", "removed"})
    for (const Value& name : (*change)[what].as_array()) {
      text += fmt::format("{}: {}\n", cell_text(name), what);
      for (const std::string& line :
           (*change)["differences"][name.as_string()].get<std::vector<std::string>>())
        text += "  " + escape_control(line) + '\n';
      if (const Value& when = (*change)["when"][name.as_string()]; when.is_string())
        text += "  runs: " + cell_text(when) + '\n';
      const Value& times = (*change)["next"][name.as_string()];
      for (std::size_t i = 0; i < times.size(); ++i)
        text += (i == 0 ? "  next: " : "        ") + cell_text(times[i]) + '\n';
    }
  if (is_machine_readable(cli.output) || (*change)["unreachable"].size() > 0)
    return report_change(cli, *change, text + "saved");
  if (text.empty()) text = "the file has no runbooks\n";
  if ((*change)["dry_run"] == Value(true))
    text += added_and_removed_values(*change) + "dry run, nothing was changed\n";
  cli.terminal.out(text);
  return 0;
}

/// A definition without `for` has no grants. The node wants to be told so, but an earlier release refuses that member.
Result<Value> post_runbooks(NodeSession& session, Value request) {
  Result<Value> change = session.client().post("/runbooks", request);
  if (!change && change.error().message().ends_with("unknown member renew")) {  // it has no other defaults
    std::erase_if(request.make_object(), [](const Member& each) { return each.first == "renew"; });
    change = session.client().post("/runbooks", request);
  }
  if (!change && change.error().message().ends_with("unknown member accept"))
    change.error().with(
        "hint", "--accept requires a later release; upgrade the cluster first with p2p_admin upgrade");
  if (!change && change.error().message().ends_with("unknown member for"))
    change.error().with("hint",
                        "--for requires a later release; upgrade the cluster first with p2p_admin upgrade");
  if (change || change.error().detail()["reason"] != Value("has_grant")) return change;
  Array definitions = std::as_const(request)["runbooks"].as_array();
  for (Value& each : definitions)
    if (std::as_const(each)["for"].is_null()) each.set("for", Value::array());
  return session.client().post("/runbooks", request.set("runbooks", std::move(definitions)));
}

Result<int> save_runbooks(const Invocation& args, CliContext& cli, NodeSession& session, Value request) {
  if (!args.has("dry-run"))
    if (auto agreed = confirm(args, cli, session, full_name(*args.command)); !agreed)
      return fail(agreed.error());
  session.client().set_timeout(time_for_request);
  return report_runbooks(cli, post_runbooks(session, request.set("dry_run", args.has("dry-run"))));
}

/// A word that only mentions a parameter may be the script of `sh -c`.
bool is_param_reference(const std::string& word) {
  return (word.starts_with("$P2P_PARAM_") || word.starts_with("${P2P_PARAM_")) && !word.contains(' ');
}

Result<int> set_runbook(const Invocation& args, CliContext& cli, NodeSession& session) {
  Value definition{{"name", args.text("NAME")}};
  if (args.has("description")) definition.set("description", args.text("description"));
  if (const std::vector<std::string>& services = args.all("for"); !services.empty())
    definition.set("for", Array(services.begin(), services.end()));
  for (const auto& [member, value] : {std::pair{"job", runbook_job(args, cli, session)},
                                      {"params", runbook_params(args)},
                                      {"schedule", runbook_schedule(args)}}) {
    if (!value) return fail(value.error());
    if (value->size() > 0) definition.set(member, *value);
  }
  session.client().set_timeout(time_for_request);
  if (auto known = check_selection(args, cli, session); !known) return fail(known.error());
  if (args.has("exec") && std::ranges::any_of(args.all("COMMAND"), &is_param_reference))
    return fail(Errc::invalid_params,
                "--exec: no shell would replace $P2P_PARAM_NAME; omit it, and quote the whole command");
  if (args.has("unit"))
    cli.terminal.note("each machine must list the unit in its setting system.services_allow\n");
  return save_runbooks(args, cli, session, Value{{"runbooks", Array(1, definition)}, {"renew", true}});
}

Result<int> apply_runbooks(const Invocation& args, CliContext& cli, NodeSession& session) {
  const Result<std::string> text = read_file_or_stdin(args.text("FILE"), max_runbook_file_bytes);
  if (!text) return fail(text.error());
  const Result<Value> definitions = read_runbook_file(*text);
  if (!definitions)
    return fail(Errc::invalid_params, args.text("FILE") + ": " + std::string(definitions.error().message()));
  const Value request{{"runbooks", *definitions}, {"prune", args.has("prune")}};
  if (args.has("prune") && !args.has("dry-run")) {
    const Result<Value> plan = post_runbooks(session, Value(request).set("dry_run", true));
    if (!plan) return fail(plan.error());
    if (const Value& removed = (*plan)["removed"]; removed.size() > 0)
      if (auto agreed =
              confirm_risk(args, cli, session.client(), "--prune will remove " + cell_text(removed));
          !agreed)
        return fail(agreed.error());
  }
  return save_runbooks(args, cli, session, request);
}

Result<int> export_runbooks(const Invocation&, CliContext& cli, NodeSession& session) {
  const Result<Value> all = session.client().get("/runbooks?export=1");
  if (!all) return fail(all.error());
  int status = 0;
  for (const Value& each : (*all)["runbooks"].as_array()) {
    if (each["job"] != Value::object()) continue;
    cli.terminal.err("error: runbook " + cell_text(each["name"]) +
                     " is exported without its job: " + cell_text(each["description"]) + '\n');
    status = exit_partial;
  }
  is_machine_readable(cli.output) ? print_document(cli.terminal, cli.output, *all)
                                  : cli.terminal.out(runbook_file_text((*all)["runbooks"].as_array()));
  return status;
}

Value runbook_table_row(const Value& row) {
  const Value& schedule = row["schedule"];
  Array names;
  for (std::size_t i = 0; i < row["params"].size(); ++i) names.push_back(row["params"][i]["name"]);
  return Value(row)
      .set("param_names", std::move(names))
      .set("next_run", schedule["paused"] == Value(true) || row["paused_by"].is_string()
                           ? Value("paused")
                           : schedule["next"][0])
      .set("last_result", schedule["recent"][0]["result"]);
}

std::string runbook_details(const CliContext& cli, Value row) {
  const std::string script = string_or_empty(std::as_const(row)["job"]["script"]);
  for (auto& [name, value] : row.make_object()) {
    if (name == "job")
      std::erase_if(value.make_object(),
                    [](const Member& each) { return each.first == "script" || each.first == "select"; });
    if (name == "schedule" && value.is_object())
      std::erase_if(value.make_object(),
                    [](const Member& each) { return each.first == "warnings" && each.second.size() == 0; });
  }
  std::erase_if(row.make_object(), [](const Member& each) {
    return (each.first == "for" && each.second.size() == 0) ||
           (each.first == "paused_by" && each.second.is_null());
  });
  const std::string text = details_text(row, cli.clock.wall(), cli.terminal);
  return script.empty()
             ? text
             : text + '\n' + escape_control_in_lines(script) + (script.ends_with('\n') ? "" : "\n");
}

Result<int> list_runbooks(const Invocation& args, CliContext& cli, NodeSession& session) {
  const bool is_one = args.has("NAME");
  Result<Value> found = session.client().get(is_one ? runbook_path(args.text("NAME")) : "/runbooks");
  if (!found) return fail(found.error());
  if (is_one && cli.output != OutputFormat::csv && cli.output != OutputFormat::name) {
    is_machine_readable(cli.output) ? print_document(cli.terminal, cli.output, *found)
                                    : cli.terminal.out(runbook_details(cli, *found));
    return 0;
  }
  Array rows = is_one ? Array(1, *found) : (*found)["runbooks"].as_array();
  if (!is_machine_readable(cli.output)) std::ranges::transform(rows, rows.begin(), &runbook_table_row);
  print_list(cli, runbook_list, found->set("runbooks", std::move(rows)));
  return 0;
}

/// rm, pause and resume.
Result<int> change_runbook(const Invocation& args, CliContext& cli, NodeSession& session) {
  const std::string name = args.text("NAME"), verb(args.command->name);
  if (args.has("dry-run"))
    return report_dry_run(
        cli, verb == "rm"
                 ? session.client().remove(dry_run_target(runbook_path(name)))
                 : session.client().post(dry_run_target(runbook_path(name) + '/' + verb), Value::object()));
  if (auto agreed = confirm(args, cli, session, "runbook " + verb + ' ' + name); !agreed)
    return fail(agreed.error());
  session.client().set_timeout(session.timeout());
  if (verb == "rm") return report_runbooks(cli, session.client().remove(runbook_path(name)));
  const Result<Value> schedule = session.client().post(runbook_path(name) + '/' + verb, Value::object());
  if (!schedule) return fail(schedule.error());
  if (const Value& problem = (*schedule)["problem"]; problem.is_string())
    cli.terminal.err("warning: " + cell_text(problem) + '\n');
  if (verb == "resume") print_job_warnings(cli, *schedule);
  const std::string next =
      (*schedule)["cron"] == Value("") ? "" : "; next: " + cell_text((*schedule)["next"][0]);
  return report_change(cli, *schedule, name + (verb == "pause" ? ": paused" : ": resumed" + next));
}

Command runbook_set_command() {
  std::vector<Option> options{
      {"--description", "TEXT", "what the runbook does, for those who run it"},
      {.names = "--param",
       .value = "NAME=PATTERN",
       .purpose = "a parameter, whose whole value must match this regular expression; the command gets it as "
                  "$P2P_PARAM_NAME",
       .repeatable = true},
      {.names = "--default",
       .value = "NAME=VALUE",
       .purpose = "a parameter's default; without one, the parameter is required",
       .repeatable = true},
      {.names = "--for",
       .value = "SERVICE",
       .purpose = "let the service with this folder start the runbook; omit it to revoke that",
       .repeatable = true},
      {"--cron", "EXPR",
       "also run on this schedule: minute, hour, day, month and weekday, such as tue#2 for the second "
       "Tuesday"},
      {"--zone", "ZONE", "the time zone of --cron, such as Europe/Berlin", "UTC"},
      {"--late", "DUR", "report a run as missed if it cannot start within this time", "5m"},
      {"--unit", "NAME", "act on this systemd unit, as `unit` does"},
      {.names = "--action",
       .value = "VERB",
       .purpose = "for --unit: start, stop, restart, reload, enable or disable",
       .default_value = "restart",
       .choices = "start|stop|restart|reload|enable|disable"},
      {.names = "--reboot", .purpose = "reboot the machines; with --patch, only those that need it"},
      {.names = "--patch", .purpose = "install updates, as `patch` does"},
      {.names = "--dry-run",
       .purpose = "check the runbook and show the old and new values, without saving it"},
      {"--batch", "N|N%", "act on this many nodes at a time; implies --max-failures 0"},
      {.names = "--allow-empty",
       .purpose = "accept a --node that has not joined yet; a run that selects nothing still fails"},
      {"--timeout", "DUR", "time limit on each node"},
      accept_option};
  constexpr std::string_view never_saved[] = {"stdin", "env", "group", "raw", "detach", "runbook"};
  for (const Command& model : {run_command(), patch_command(), reboot_command()})
    for (const Option& option : model.options)
      if (std::ranges::count(never_saved, option.key()) +
              std::ranges::count(options, option.key(), &Option::key) ==
          0)
        options.push_back(option);
  return {
      .name = "set",
      .purpose = "save a job under a name, with parameters and a schedule",
      .run = &with_runbooks<set_runbook>,
      .arguments = {runbook_argument,
                    {.name = "COMMAND",
                     .purpose = "the command, or the script's arguments; put -- before it",
                     .takes_rest = true}},
      .options = std::move(options),
      .option_sets = fleet_change_options,
      .examples =
          {"p2p_admin runbook set vacuum --script vacuum.sh --label team=db --param 'table=[a-z_]+'",
           "p2p_admin runbook set trim --as root --cron '30 2 * * *' --zone Europe/Berlin -- fstrim -a",
           "p2p_admin runbook set dump --in db --cron '0 3 * * *' --script dump.sh",
           "p2p_admin runbook set reload-web --unit nginx --action reload --node 'web-*' --batch 1",
           "p2p_admin runbook set heal --unit nginx --label team=shop --batch 1 --for watcher",
           "p2p_admin runbook set updates --patch --security --reboot --role worker --cron '0 4 * * tue#2'"},
      .description =
          "Replaces the whole runbook, and starts nothing. The job has the options and defaults of `run`, "
          "`unit`, `reboot` or `patch`. The script is copied now, and the machines are selected at each run. "
          "In a command, and in a script without a #! line, a pipeline fails if one of its commands does. "
          "Start it with `run --runbook NAME`."};
}

}  // namespace

Result<int> run_runbook(const Invocation& args, CliContext& cli) {
  if (auto valid = check_runbook_words(args); !valid) return fail(valid.error());
  if (auto valid = allow_only_options(
          args, {"runbook", "dry-run", "detach", "group", "raw", "accept", "keep-available"}, {},
          "with --runbook, because the runbook defines the job");
      !valid)
    return fail(valid.error());
  const Result<Value> params = named_values(args.all("COMMAND"), "run --runbook");
  if (!params) return fail(params.error());
  if (auto checked = check_no_input_is_lost(args, cli); !checked) return fail(checked.error());
  const std::string name = args.text("runbook");
  Value body{{"runbook", name}, {"params", *params}};
  if (args.has("keep-available")) body.set("keep_available", true);
  if (Value select = selectors_of(args); select.size() > 0) body.set("select", std::move(select));
  const Result<std::unique_ptr<NodeSession>> opened = NodeSession::open(args, cli, false);
  if (!opened) return fail(opened.error());
  NodeSession& session = **opened;
  session.client().set_timeout(time_for_request);
  const Result<Value> runbook = session.client().get(runbook_path(name));
  if (!runbook) return fail(runbook.error());
  if (const Value& revision = (*runbook)["revision"]; revision.is_string()) body.set("revision", revision);
  // It asks where the command of the runbook's kind would.
  const std::string kind = cell_text((*runbook)["kind"]);
  bool asks = session.is_protected() || kind == "reboot" || kind == "patch";
  if (!asks && body["select"].size() + (*runbook)["select"].size() == 0)
    asks =
        post_job(session.client(), Value(body).set("dry_run", true)).value_or(Value())["nodes"].size() != 1;
  if (asks) return confirm_and_follow(args, cli, session, fmt::format("runbook {} ({})", name, kind), body);
  if (auto known = check_selection(args, cli, session); !known) return fail(known.error());
  return start_and_follow(args, cli, session, body);
}

Command runbook_command() {
  const Command ls{.name = "ls",
                   .purpose = "list the runbooks that you may run, or show one with its scheduled runs",
                   .run = &with_runbooks<list_runbooks>,
                   .arguments = {{.name = "NAME", .purpose = runbook_argument.purpose}},
                   .option_sets = request_options,
                   .examples = {"p2p_admin runbook ls", "p2p_admin runbook ls vacuum"},
                   .prints_list = true};
  const auto change = [](std::string_view name, std::string_view purpose, std::string_view example) {
    return Command{.name = name,
                   .purpose = purpose,
                   .run = &with_runbooks<change_runbook>,
                   .arguments = {runbook_argument},
                   .options = {dry_run_option},
                   .option_sets = request_options | confirmation_options,
                   .examples = {example}};
  };
  const Command save{.name = "export",
                     .purpose = "print all runbooks as TOML, for `runbook apply`",
                     .run = &with_runbooks<export_runbooks>,
                     .option_sets = request_options,
                     .examples = {"p2p_admin runbook export > runbooks.toml"}};
  const Command apply{
      .name = "apply",
      .purpose = "add or replace the runbooks of a file; an error changes none of them",
      .run = &with_runbooks<apply_runbooks>,
      .arguments = {{.name = "FILE",
                     .purpose = "TOML or JSON from `runbook export`; - reads standard input",
                     .required = true,
                     .value_kind = ValueKind::file}},
      .options = {{.names = "--prune", .purpose = "remove the runbooks that are not in the file"},
                  {.names = "--dry-run", .purpose = "check the file and print what would change"}},
      .option_sets = request_options | confirmation_options,
      .examples = {"p2p_admin runbook apply runbooks.toml --prune --dry-run"}};
  return {.name = "runbook",
          .purpose = "save and schedule jobs (set, ls, rm, pause, resume, export, apply)",
          .examples = {"p2p_admin runbook ls", "p2p_admin run --runbook vacuum table=users"},
          .subcommands = {runbook_set_command(), ls,
                          change("rm", "remove a runbook and its schedule", "p2p_admin runbook rm vacuum"),
                          change("pause", "pause a runbook's schedule and grants; a running job continues",
                                 "p2p_admin runbook pause vacuum"),
                          change("resume", "resume a runbook's grants, and its schedule at the next due time",
                                 "p2p_admin runbook resume vacuum"),
                          save, apply}};
}

}  // namespace p2p
