// notify set | ls | rm | test | mute | unmute: who is told about failed work and lasting problems.
#include <fmt/format.h>

#include "cli/command_line/confirmation.hpp"
#include "cli/commands/vars/var_input.hpp"
#include "cli/connection/absent_nodes.hpp"
#include "cli/connection/node_session.hpp"
#include "cli/output/dry_run.hpp"
#include "cli/output/errors.hpp"
#include "cli/output/formats.hpp"
#include "cli/output/lists.hpp"
#include "cli/output/one_row.hpp"

namespace p2p {
namespace {

constexpr Column receiver_columns[] = {
    {.title = "NAME", .member = "name"},
    {.title = "ON", .member = "on"},
    {.title = "RUNBOOK", .member = "runbook"},
    {.title = "HEARTBEAT", .member = "heartbeat_ms", .cell = Cell::duration},
    {.title = "AFTER", .member = "after_ms", .cell = Cell::duration, .wide = true},
    {.title = "WAITING", .member = "waiting", .cell = Cell::count},
    {.title = "DROPPED", .member = "dropped", .cell = Cell::count},
};

std::string mute_line(const Value& mute) {
  return fmt::format("muted {} ({}) until {}", cell_text(mute["selection"]),
                     quantity(static_cast<std::size_t>(mute["machines"].as_int()), "machine"),
                     cell_text(mute["until"]));
}

std::string receiver_summary(const Value& document) {
  std::string text = document["limited"] == Value(true)
                         ? quantity(document["mutes"].size(), "mute") +
                               " of your machines; only administrators see the receivers"
                         : quantity(document["receivers"].size(), "receiver");
  for (const Value& mute : document["mutes"].as_array())
    text += '\n' + cell_text(mute["by"]) + ' ' + mute_line(mute);
  return text;
}

/// Empty if the member is, or if an earlier release has not sent it.
std::string labelled_answer(const std::string& label, const Value& text) {
  return text.is_null() || text == Value("") ? "" : label + cell_text(text);
}

std::string receiver_note(const Value& row) {
  std::string note = row["format"] == Value("json") ? "" : labelled_answer("format: ", row["format"]);
  if (row["skip_watched"] == Value(true))
    note += note.empty() ? "skips watched jobs" : "; skips watched jobs";
  for (const auto& [member, label] : {std::pair{"error", ""},
                                      {"answer", "last answer: "},
                                      {"refusal", "a substitute has replaced a message because "}})
    note += labelled_answer((note.empty() ? "" : "; ") + std::string(label), row[member]);
  return note;
}

std::string tested_receiver_text(const Value& sent) {
  std::string text = "delivered a test message to " + cell_text(sent["name"]) +
                     labelled_answer("; its answer: ", sent["answer"]);
  const std::string error = labelled_answer("; last error: ", sent["error"]);
  const auto is_positive = [](const Value& count) { return !count.is_null() && count != Value(0); };
  if (is_positive(sent["waiting"]) || is_positive(sent["dropped"]) || !error.empty())
    text += fmt::format("\nbacklog: {} waiting, {} dropped{}; see `p2p_admin notify ls`",
                        cell_text(sent["waiting"]), cell_text(sent["dropped"]), error);
  return text + labelled_answer("\nnote: a substitute has replaced a message because ", sent["refusal"]);
}

constexpr ListLayout receiver_list{"receivers",       "notify ls",    receiver_columns,
                                   &receiver_summary, &receiver_note, false};

Result<int> list_receivers(const Invocation& args, CliContext& cli, NodeSession& session) {
  const Result<Value> document = session.client().get("/notify");
  if (!document) return fail(document.error());
  if (args.has("NAME") && (*document)["limited"] == Value(true))
    return fail(Errc::forbidden,
                "notify ls NAME: showing a receiver requires the admin role; omit NAME to list your mutes");
  if (args.has("NAME")) return show_row(cli, receiver_list, *document, "receiver", args.text("NAME"));
  print_list(cli, receiver_list, *document);
  return 0;
}

/// Sends `body` with the options that were given, or a DELETE if it is null, and prints the `line` for the response.
Result<int> send_notify_request(const Invocation& args, CliContext& cli, const std::string& path, Value body,
                                std::string (*line)(const Value&)) {
  for (const auto& [option, member] : {std::pair{"node", "nodes"}, {"label", "labels"}, {"on", "on"}})
    if (const auto terms = args.values_of(option); !terms.empty())
      body.set(member, Array(terms.begin(), terms.end()));
  for (const auto& [option, member] :
       {std::pair{"after", "after_ms"}, {"heartbeat", "heartbeat_ms"}, {"for", "duration_ms"}}) {
    if (args.values_of(option).empty()) continue;
    const auto time = args.duration(option, {});
    if (!time) return fail(time.error());
    if (time->count() == 0)
      return fail(Errc::invalid_params, fmt::format("--{}: expected at least 1s", option));
    body.set(member, time->count());
  }
  const auto opened = NodeSession::open(args, cli);
  if (!opened) return fail(opened.error());
  NodeSession& session = **opened;
  warn_of_absent_nodes(cli, session.client(), args.values_of("node"), Absent::unknown);
  const auto send = [&](const std::string& target) {
    return body.is_null() ? session.client().remove(target) : session.client().post(target, body);
  };
  if (!args.values_of("dry-run").empty()) return report_dry_run(cli, send(dry_run_target(path)));
  if (auto agreed = confirm(args, cli, session, full_name(*args.command)); !agreed)
    return fail(agreed.error());
  if (auto allowed = session.allow(std::chrono::minutes(2)); !allowed) return fail(allowed.error());
  const Result<Value> response = send(path);
  if (!response) return fail(response.error());
  const Value& others = (*response)["unreachable"];
  if (others.size() > 0) cli.terminal.err("the change has not yet reached " + cell_text(others) + '\n');
  if (is_machine_readable(cli.output))
    print_document(cli.terminal, cli.output, *response);
  else
    cli.terminal.out(line(*response) + '\n');
  return others.size() == 0 ? 0 : exit_partial;
}

std::string receiver_path(const Invocation& args) {
  return "/notify/receivers/" + percent_encoded(args.text("NAME"));
}

Result<int> set_receiver(const Invocation& args, CliContext& cli) {
  const Result<std::string> to =
      args.has("runbook") ? args.text("runbook") : read_var_input(cli.terminal, "the URL");
  if (!to) return fail(to.error());
  Value body{{"name", args.text("NAME")}, {args.has("runbook") ? "runbook" : "url", *to}};
  // Earlier releases refuse these members.
  if (args.has("format") && args.text("format") != "json") body.set("format", args.text("format"));
  if (args.has("skip-watched")) body.set("skip_watched", true);
  return send_notify_request(args, cli, "/notify/receivers", body, [](const Value& set) {
    return fmt::format("set the receiver {0}; try it with `p2p_admin notify test {0}`",
                       cell_text(set["name"]));
  });
}

Result<int> remove_receiver(const Invocation& args, CliContext& cli) {
  return send_notify_request(args, cli, receiver_path(args), {}, [](const Value& removed) {
    const auto events = static_cast<std::size_t>(removed["discarded"].as_int());
    return "removed the receiver " + cell_text(removed["name"]) +
           (events == 0 ? "" : " and " + quantity(events, "undelivered event"));
  });
}

Result<int> test_receiver(const Invocation& args, CliContext& cli) {
  return send_notify_request(args, cli, receiver_path(args) + "/test", Value::object(),
                             &tested_receiver_text);
}

Result<int> mute_machines(const Invocation& args, CliContext& cli) {
  return send_notify_request(args, cli, "/notify/mute", Value::object(), &mute_line);
}

Result<int> unmute_machines(const Invocation& args, CliContext& cli) {
  return send_notify_request(
      args, cli, "/notify/unmute", Value{{"all", args.has("all")}}, [](const Value& ended) {
        return fmt::format("ended {}; {} remaining",
                           quantity(static_cast<std::size_t>(ended["removed"].as_int()), "mute"),
                           cell_text(ended["remaining"]));
      });
}

}  // namespace

Command notify_command() {
  const auto changing = request_options | confirmation_options;
  const Option node{"--node", "GLOB", "select machines by name, or '*' for all", {}, ValueKind::node,
                    {},       true};
  const Option label{"--label", "KEY=VALUE", "select machines by label; repeatable", {}, ValueKind::label,
                     {},        true};
  const Command set{
      .name = "set",
      .purpose = "add or replace a receiver: a webhook or a runbook",
      .run = &set_receiver,
      .arguments = {{"NAME", "the receiver", true}},
      .options = {{"--on", "EVENT,...", "what it is told about", "failed,problem", {}, {}, true, true},
                  {"--after", "DUR", "how long a problem or its end must last", "1m"},
                  {"--runbook", "NAME", "pass messages to this runbook instead of a URL"},
                  {"--heartbeat", "DUR", "send only a heartbeat, at this interval"},
                  {"--format", "NAME", "json, discord, teams, google-chat or ntfy; get for a heartbeat",
                   "json"},
                  {"--skip-watched", {}, "leave out jobs that failed while a person watched in a terminal"},
                  dry_run_option},
      .option_sets = changing,
      .examples = {"p2p_admin notify set ops --on failed,problem",
                   "p2p_admin notify set phone --format ntfy --skip-watched",
                   "p2p_admin notify set admins --runbook mail"},
      .description =
          "It prompts for the webhook's URL, or reads it from standard input. The URL is never shown."};
  const Command list{.name = "ls",
                     .purpose = "list receivers with their backlog, and muted machines, or show one receiver",
                     .run = &connected<list_receivers>,
                     .arguments = {{.name = "NAME", .purpose = "show only this receiver"}},
                     .option_sets = request_options,
                     .examples = {"p2p_admin notify ls", "p2p_admin notify ls ops"},
                     .prints_list = true};
  const Command remove{.name = "rm",
                       .purpose = "remove a receiver and its undelivered events",
                       .run = &remove_receiver,
                       .arguments = set.arguments,
                       .options = {dry_run_option},
                       .option_sets = changing,
                       .examples = {"p2p_admin notify rm ops"}};
  const Command test{.name = "test",
                     .purpose = "send a test message, and show the answer and the backlog",
                     .run = &test_receiver,
                     .arguments = set.arguments,
                     .option_sets = changing,
                     .examples = {"p2p_admin notify test ops"}};
  const Command mute{
      .name = "mute",
      .purpose = "silence notifications about machines for a time",
      .run = &mute_machines,
      .options = {node, label, {"--for", "DUR", "how long the mute lasts; required"}, dry_run_option},
      .option_sets = changing,
      .examples = {"p2p_admin notify mute --node db-1 --for 2h"}};
  const Command unmute{.name = "unmute",
                       .purpose = "end the mute that was set with these selectors",
                       .run = &unmute_machines,
                       .options = {node,
                                   label,
                                   {"--all", {}, "end all mutes, or all that your rules allow you to end"},
                                   dry_run_option},
                       .option_sets = changing,
                       .examples = {"p2p_admin notify unmute --node db-1"}};
  return {.name = "notify",
          .purpose = "send failures and problems to a chat, webhook or mailbox",
          .examples = {set.examples.front(), mute.examples.front()},
          .subcommands = {set, list, remove, test, mute, unmute}};
}

}  // namespace p2p
