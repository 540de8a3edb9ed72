// run: starts a shell command or a script on many nodes, and shows its output as it arrives.
#include "cli/commands/jobs/run.hpp"

#include <algorithm>
#include <cstdlib>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <p2p/detail/base64.hpp>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/json/json.hpp"
#include "base/log/log_line.hpp"
#include "base/text/text_encoding.hpp"
#include "base/text/utf8.hpp"
#include "cli/command_line/confirmation.hpp"
#include "cli/command_line/invocation.hpp"
#include "cli/command_line/unquoted_command.hpp"
#include "cli/commands/jobs/job_following.hpp"
#include "cli/commands/jobs/job_summary.hpp"
#include "cli/commands/jobs/previous_jobs.hpp"
#include "cli/connection/as_user.hpp"
#include "cli/connection/hints.hpp"
#include "cli/connection/in_service.hpp"
#include "cli/connection/node_selection.hpp"
#include "cli/connection/secret_file.hpp"
#include "cli/output/cells.hpp"
#include "cli/output/errors.hpp"
#include "cli/output/lists.hpp"
#include "fleet/broadcast.hpp"
#include "state/ownership.hpp"

namespace p2p {
namespace {

constexpr std::size_t max_script_bytes = std::size_t{768} << 10;  // a request has at most 1 MiB
constexpr std::size_t max_script_text = 1'040'000;  // as JSON; with more escapes, base64 is shorter

/// With --exec, the words are quoted so that they stay as they are.
Result<std::string> command_line(const std::vector<std::string>& words, bool is_exact) {
  if (!is_exact) return shell_line(words, "to pass each argument exactly, add --exec");
  std::string line = "exec";
  for (const std::string& word : words) line += ' ' + shell_quote(word);
  return line;
}

struct LineEndings {
  std::size_t lf = 0, crlf = 0, cr = 0;
};

LineEndings count_line_endings(std::string_view text) {
  LineEndings counts;
  for (std::size_t at = 0; at < text.size(); ++at) {
    if (text[at] == '\n') ++(at > 0 && text[at - 1] == '\r' ? counts.crlf : counts.lf);
    if (text[at] == '\r' && text.substr(at, 2) != "\r\n") ++counts.cr;
  }
  return counts;
}

/// A single CR is a line end only in a text that has no others.
std::string with_line_feeds(std::string text) {
  if (!text.contains('\n')) std::ranges::replace(text, '\r', '\n');
  std::string converted;
  for (std::size_t at = 0; at < text.size(); ++at)
    if (text.compare(at, 2, "\r\n") != 0) converted += text[at];
  return converted;
}

Result<void> check_line_endings(const LineEndings& counts) {
  const Value hint{{"hint",
                    "add --line-endings lf to convert all line endings to LF, or --line-endings keep to send "
                    "the exact bytes"}};
  if (counts.lf > 0 && counts.crlf > 0)
    return fail(
        Errc::invalid_params,
        fmt::format("--script: the file has mixed line endings, {} CRLF and {} LF, and the shell treats a "
                    "CR as part of a word",
                    counts.crlf, counts.lf),
        hint);
  if (counts.cr > 0 && counts.lf + counts.crlf == 0)
    return fail(Errc::invalid_params,
                "--script: the file's line endings are CR, so the shell would read it as one line", hint);
  return {};
}

bool has_misplaced_interpreter(std::string_view script) {
  script = without_byte_order_mark(script);
  const std::size_t first = script.find_first_not_of(" \t\r\n");
  return first != 0 && first != std::string_view::npos && script.substr(first).starts_with("#!");
}

bool ignores_input(const Invocation& args, const CliContext& cli) {
  const std::string script = args.text("script");
  return !cli.terminal.info().in_is_terminal && !args.has("stdin") && script != "-" && script != "/dev/stdin";
}

bool has_waiting_input() {
  int waiting = 0;
  return ::ioctl(STDIN_FILENO, FIONREAD, &waiting) == 0 && waiting > 0;
}

bool is_input_an_open_pipe() {
  struct stat facts{};
  pollfd input{STDIN_FILENO, POLLIN, 0};
  return ::fstat(STDIN_FILENO, &facts) == 0 && S_ISFIFO(facts.st_mode) && ::poll(&input, 1, 0) == 0;
}

Result<Value> what_runs(const Invocation& args, CliContext& cli) {
  const std::vector<std::string>& words = args.all("COMMAND");
  if (!std::ranges::all_of(words, is_utf8) || !is_utf8(args.text("dir")))
    return fail(Errc::invalid_params,
                "run: the command line is not valid UTF-8, so the nodes would receive different bytes",
                Value{{"hint", "put the command into a file and use --script"}});
  if (args.has("script")) {
    Result<std::string> script = read_file_or_stdin(args.text("script"), max_script_bytes);
    if (script && has_misplaced_interpreter(*script))
      return fail(
          Errc::invalid_params,
          "--script: the #! line is not at the very start of the file, so /bin/sh would run the script; "
          "remove everything before #!");
    Result<Value> members =
        script ? script_members(*std::move(script), args.text("line-endings", "auto")) : fail(script.error());
    if (members) members->set("arguments", Value(Array(words.begin(), words.end())));
    if (members) name_job(*members, {args.text("script")});
    return members;
  }
  if (words.empty())
    return fail(Errc::invalid_params, "run: COMMAND is missing", Value{{"hint", "p2p_admin run -- uptime"}});
  const Result<std::string> line = command_line(words, args.has("exec"));
  if (!line) return fail(line.error());
  if (is_reboot_command(*line))
    cli.terminal.err(
        "warning: `run` does not wait for a machine to return from a reboot, so all selected machines may be "
        "down at once\n"
        "hint:  `p2p_admin reboot` drains each node and waits until its machine is back\n");
  return Value{{"command", *line}};
}

/// On a protected context, and when all nodes are meant without having been named.
bool needs_confirmation(const Invocation& args, const NodeSession& session, const Value& body) {
  const bool means_all = body["select"].is_null() && body["in"].is_null();
  return !args.has("yes") && !args.has("dry-run") && (means_all || session.is_protected());
}

Result<void> confirm_job_on(const Invocation& args, CliContext& cli, NodeSession& session, Value& body,
                            const std::vector<std::string>& nodes) {
  std::string verb = "run";
  for (const std::string option : {"as", "in"})
    if (!body[option].is_null()) verb += " --" + option + ' ' + cell_text(body[option]);
  const std::string what = args.has("script") ? verb + " --script " + args.text("script")
                                              : verb + " -- " + cut_to(cell_text(body["command"]), 200);
  if (auto agreed = confirm_nodes(args, cli, session, what, nodes); !agreed) return agreed;
  select_exactly(body, nodes);
  return {};
}

/// Asks if that is needed, and then runs on exactly the nodes that were shown.
Result<void> confirm_job(const Invocation& args, CliContext& cli, NodeSession& session, Value& body) {
  const bool names_nodes = !body["select"].is_null();
  if (!needs_confirmation(args, session, body)) return {};
  if (!names_nodes && args.has("in")) {
    const Result<std::string> node = ask_machine_with_service(session.client(), args.text("in"));
    return node ? confirm_job_on(args, cli, session, body, {*node}) : fail(node.error());
  }
  QueryBuilder query("/cluster/nodes");
  add_selectors(args, query);
  const Result<Value> rows = fetch_list(session.client(), query, node_list);
  if (!rows) return fail(rows.error());
  std::vector<std::string> nodes;
  std::size_t live = 0;
  for (const Value& row : (*rows)["nodes"].as_array()) {
    if (!is_off(row)) ++live;
    if (names_nodes || !is_off(row) || row["in_inventory"] != Value(false))
      nodes.push_back(cell_text(row["node_id"]));
  }
  if (nodes.empty() || (live == 1 && !session.is_protected())) return {};
  return confirm_job_on(args, cli, session, body, nodes);
}

/// Adds what the user needs to know after a failed POST /jobs.
Error with_start_hint(P2PClient& client, Error error, const Value& body) {
  if (const Value keeper = error.detail()["keeper"]; keeper.is_string())
    error.with("hint", "connect to the node that stores the job with" +
                           coord_option_for(client, Value::array({keeper})));
  const bool has_broken_off =
      error.detail()["hint"].is_null() ||
      (error.detail()["cause"].is_string() && error.detail()["cause"] != Value("connection refused"));
  const bool is_response_lost = error.code() == Errc::timeout || error.code() == Errc::cancelled ||
                                (error.code() == Errc::node_unreachable && has_broken_off);
  if (is_response_lost && body["dry_run"].is_null())
    error.with("hint", "the job may have started; check before you run it again: p2p_admin jobs");
  return error;
}

/// Sends a dry run for --dry-run and --raw. Otherwise, and for --raw afterwards, starts the job.
Result<Value> plan_or_start(const Invocation& args, CliContext& cli, P2PClient& client, Value body,
                            const JobSubmission& how) {
  RiskConsent own_consent(args, cli, client);
  RiskConsent& consent = how.consent == nullptr ? own_consent : *how.consent;
  const auto post = [&](const Value& request) {
    return consent.send(
        [&](const Acceptance& accepted) { return how.post(client, with_acceptance(request, accepted)); });
  };
  if (!args.has("dry-run") && !wants_raw_view(args)) return post(body);
  Result<Value> plan = post(Value(body).set("dry_run", true));
  if (!plan) return plan;
  if (auto usable = check_raw_view(args, cli, *plan); !usable) return fail(usable.error());
  if (args.has("dry-run")) return plan;
  select_exactly(body, {cell_text((*plan)["nodes"][0]["node_id"])});
  return post(body);
}

/// `follows`: the response also carries the output.
Result<Value> send_job(P2PClient& client, Value request, bool follows) {
  // A command without selectors means all machines, which a request has to say.
  if (const Value& given = request;
      given["select"].is_null() && given["in"].is_null() && given["runbook"].is_null())
    select_exactly(request, {"*"});
  const Value& body = request;
  // The node checks all machines before it responds to an upgrade.
  client.set_timeout(body["upgrade"].is_null() ? time_for_request : std::chrono::seconds(0));
  Result<Value> job = follows ? post_followed_job(client, body) : client.post("/jobs", body);
  if (!job && lacks_acceptance(job.error())) {
    Result<Value> older = without_acceptance(body);
    return older ? send_job(client, *std::move(older), follows) : older;
  }
  client.set_timeout(time_for_request);
  return job ? job : fail(with_start_hint(client, job.error(), body));
}

Result<void> check_run_selectors(const Invocation& args, CliContext& cli, NodeSession& session) {
  if (auto known = check_labels_and_facts(args, cli, session.client()); !known) return known;
  return check_selection(args, cli, session);
}

/// Saves the requests that check the selectors: the node starts the job only if there is nothing to say about them. After
/// a refusal, they are checked here, and the job is sent again.
Result<int> start_with_strict_selectors(const Invocation& args, CliContext& cli, NodeSession& session,
                                        const Value& body) {
  Result<void> checked;
  bool is_strict = !body["select"].is_null();
  const bool follows = !args.has("detach");
  const auto post = [&](P2PClient& client, const Value& request) -> Result<Value> {
    if (std::exchange(is_strict, false)) {
      Result<Value> job = send_job(client, Value(request).set("strict_select", true), follows);
      if (job || (job.error().code() != Errc::invalid_request && job.error().code() != Errc::invalid_params))
        return job;
      checked = check_run_selectors(args, cli, session);
      if (!checked) return job;
    }
    return send_job(client, request, follows);
  };
  // Whatever fails here has certainly not started the job.
  P2PClient& client = session.client();
  if (auto token = client.authorization(); !token) return fail(token.error());
  if (client.server().tls != nullptr && client.server_uri().empty())
    if (auto reached = client.reach(); !reached) return fail(reached.error());
  const Result<int> status = start_and_follow(args, cli, session, body, {.post = post});
  return checked ? status : fail(checked.error());
}

Result<int> check_and_start(const Invocation& args, CliContext& cli, NodeSession& session, Value& body) {
  if (auto valid = names_and_tags(args); !valid) return fail(valid.error());
  const bool may_warn = args.has("where") || std::ranges::any_of(args.all("tag"), is_pattern);
  if (!may_warn && !args.has("stdin") && !needs_confirmation(args, session, body))
    return start_with_strict_selectors(args, cli, session, body);
  if (auto known = check_run_selectors(args, cli, session); !known) return fail(known.error());
  if (auto agreed = confirm_job(args, cli, session, body); !agreed) return fail(agreed.error());
  // Input needs requests between the start and the output.
  const auto post = [&](P2PClient& client, const Value& request) {
    return send_job(client, request, !args.has("detach") && !args.has("stdin"));
  };
  return start_and_follow(args, cli, session, body, {.post = post});
}

Result<int> run_job(const Invocation& args, CliContext& cli) {
  if (args.has("runbook")) return run_runbook(args, cli);
  if (args.has("accept")) return fail(Errc::invalid_params, "--accept: only valid with --runbook");
  Result<Value> body = job_body(args, cli);
  if (!body) return fail(body.error());
  if (auto checked = check_no_input_is_lost(args, cli); !checked) return fail(checked.error());
  Result<std::unique_ptr<NodeSession>> session = NodeSession::open_unchecked(args, cli, false);
  if (!session) return fail(session.error());
  if (const std::string user = as_user(args, **session); !user.empty()) body->set("as", user);
  (*session)->client().set_timeout(time_for_request);
  Result<int> status = check_and_start(args, cli, **session, *body);
  if (!status || !ignores_input(args, cli)) return status;
  // The program before the pipe may be slow.
  const bool has_lost_input = has_waiting_input();
  if (has_lost_input || is_input_an_open_pipe())
    cli.terminal.err(
        fmt::format("{}: standard input is ignored: the command reads an empty input on every node\nhint:  "
                    "add --stdin to send it\n",
                    has_lost_input ? "error" : "warning"));
  return has_lost_input && *status == 0 ? exit_partial : *status;
}

}  // namespace

Result<Value> post_job(P2PClient& client, const Value& body) { return send_job(client, body, false); }

Result<Value> post_retry(P2PClient& client, const std::string& id, const Value& options) {
  client.set_timeout(time_for_request);
  Result<Value> job = client.post(job_path(id) + "/retry", options);
  if (!job && lacks_acceptance(job.error())) {
    const Result<Value> older = without_acceptance(options);
    return older ? post_retry(client, id, *older) : older;
  }
  return job ? job : fail(with_start_hint(client, job.error(), options));
}

void name_job(Value& body, const std::vector<std::string>& paths) {
  constexpr std::size_t max_bytes = 250;
  std::string name;
  for (const std::string& path : paths) {
    if (path == "-" || path == "/dev/stdin" || path.starts_with("/dev/fd/") || !is_utf8(path)) continue;
    name += (name.empty() ? "" : " ") + path.substr(path.rfind('/') + 1);
  }
  if (name.size() > max_bytes) {
    name.resize(max_bytes);
    while (!is_utf8(name)) name.pop_back();
    name += "...";
  }
  if (!name.empty()) body.set("name", std::move(name));
}

std::vector<std::string> node_ids_in(const Value& rows) {
  std::vector<std::string> ids;
  for (const Value& row : rows.as_array()) ids.push_back(cell_text(row["node_id"]));
  return ids;
}

void print_job_warnings(CliContext& cli, const Value& job, const Value& shown) {
  const Value &warnings = job["warnings"], &known = shown["warnings"];
  for (std::size_t i = 0; i < warnings.size(); ++i)
    if (!known.is_array() || std::ranges::count(known.as_array(), warnings[i]) == 0)
      cli.terminal.err("warning: " + cell_text(warnings[i]) + '\n');
  for (const std::string& note : job["notes"].get<std::vector<std::string>>())
    if (!shown["notes"].is_array() || std::ranges::count(shown["notes"].as_array(), Value(note)) == 0)
      cli.terminal.note(escape_control(note) + '\n');
}

int print_detached(CliContext& cli, const Value& job) {
  const std::string id = cell_text(job["job_id"]), failures = job_failure_lines(job);
  if (is_machine_readable(cli.output))
    print_document(cli.terminal, cli.output, job);
  else
    cli.terminal.out(id + '\n');
  cli.terminal.note("to see its output: p2p_admin jobs attach " + id + '\n');
  cli.terminal.note(awaited_machines_text(job));
  if (failures.empty()) return 0;
  cli.terminal.err("the job cannot run on all selected nodes:\n" + failures);
  return exit_partial;
}

int report_no_match(const Invocation& args, CliContext& cli) {
  cli.terminal.err("no node matches\n");
  return args.values_of("allow-empty").empty() ? exit_nothing_matched : 0;
}

bool is_reboot_command(std::string_view line) {
  std::vector<std::string_view> words;  // of the present simple command, without options and wrappers
  while (!line.empty()) {
    const std::size_t end = std::min(line.find_first_of(" \t\n;&|()"), line.size());
    std::string_view word = line.substr(0, end);
    word.remove_prefix(word.rfind('/') + 1);  // npos + 1 is 0
    if (!words.empty() && words[0] == "shutdown" && (word == "-r" || word == "--reboot")) return true;
    const bool is_wrapper =
        word == "sudo" || word == "p2p_as_root" || word == "exec" || word == "nohup" || word == "then";
    if (!word.empty() && !word.starts_with('-') && !is_wrapper) words.push_back(word);
    if (word == "reboot" && (words.size() == 1 || (words.size() == 2 && words[0] == "systemctl")))
      return true;
    if (end < line.size() && line[end] != ' ' && line[end] != '\t') words.clear();
    line.remove_prefix(std::min(end + 1, line.size()));
  }
  return false;
}

Result<Value> env_member(const std::vector<std::string>& names) {
  Value env = Value::object();
  for (const std::string& name : names) {
    const std::string shown = escape_control(name.substr(0, name.find('=')));
    if (name.empty() || name.contains('='))
      return fail(
          Errc::invalid_params,
          "--env: expected only a name, not NAME=VALUE, because other users could see the value in ps",
          Value{{"hint", "first run export NAME=VALUE, and then write --env NAME"}});
    if (name.find_first_of(", ") != name.npos)
      return fail(Errc::invalid_params, fmt::format("--env {}: expected one name", shown),
                  Value{{"hint", "repeat the option: --env A --env B"}});
    const char* const value = std::getenv(name.c_str());  // NOLINT(concurrency-mt-unsafe): a client sets none
    if (value == nullptr)
      return fail(
          Errc::invalid_params,
          fmt::format("--env {}: the variable is not set in your environment; nothing was started", shown),
          Value{{"hint", fmt::format("export {}=VALUE", shown)}});
    if (!is_utf8(value))
      return fail(Errc::invalid_params, fmt::format("--env {}: its value is not valid UTF-8", shown),
                  Value{{"hint", "encode it with base64, and decode it in the command"}});
    env.set(name, value);
  }
  return env;
}

Result<Value> script_members(std::string script, std::string_view line_endings) {
  if (is_utf16(script)) return fail(Errc::invalid_params, "--script: the file " + encoding_error(script));
  if (script.find('\0') < script.find('\n'))
    return fail(Errc::invalid_params,
                "--script: the file's first line contains NUL bytes, as in UTF-16 or a compiled program; use "
                "a script that is saved as UTF-8");
  // What follows the text of a self-extracting script is an archive, in which nothing may change.
  const bool is_exact = line_endings == "keep" || (line_endings == "auto" && script.contains('\0'));
  if (!is_exact) {
    script = std::string(without_byte_order_mark(script));
    const LineEndings counts = count_line_endings(script);
    if (auto checked = check_line_endings(counts); !checked && line_endings == "auto")
      return fail(checked.error());
    script = with_line_feeds(std::move(script));
  }
  // Nodes convert `script` from CRLF and drop its byte order mark; earlier releases know no other member.
  const bool stays_as_text = is_utf8(script) && !script.contains('\0') && !script.contains("\r\n") &&
                             without_byte_order_mark(script).size() == script.size() &&
                             json::dump(script).size() < max_script_text;
  if (stays_as_text) return Value{{"script", std::move(script)}};
  return Value{{"script_base64", detail::to_base64(script)}};
}

Result<void> check_no_input_is_lost(const Invocation& args, const CliContext& cli) {
  constexpr int time_for_pipe_ms = 50;  // for the program before the pipe to start
  if (!ignores_input(args, cli)) return {};
  if (pollfd input{STDIN_FILENO, POLLIN, 0}; is_input_an_open_pipe())
    (void)::poll(&input, 1, time_for_pipe_ms);
  if (!has_waiting_input()) return {};
  return fail(Error(Errc::invalid_params,
                    "standard input has data, but the command would read an empty input on every node")
                  .with("hint", args.has("runbook")
                                    ? "add </dev/null"
                                    : "add --stdin to send it, or </dev/null to leave it out"));
}

Result<Value> job_body(const Invocation& args, CliContext& cli) {
  if (args.has("stdin") && (args.text("script") == "-" || args.text("script") == "/dev/stdin"))
    return fail(Errc::invalid_params,
                "--stdin: standard input is already used for --script; put the script into a file");
  Result<Value> body = what_runs(args, cli);
  if (!body) return body;
  if (args.has("stdin")) body->set("stdin", true);
  if (Value select = selectors_of(args); select.size() > 0) body->set("select", std::move(select));
  if (args.has("batch")) body->set("batch", parse_amount(args.text("batch")));
  for (const char* key : {"max-failures", "batch-wait"})
    if (args.has(key) && !args.has("batch") && !args.has("wait-offline"))
      return fail(
          Errc::invalid_params,
          fmt::format("--{}: has no effect without --batch, because all nodes start at once; add --batch",
                      key));
  // --batch implies --max-failures 0.
  if (args.has("max-failures") || args.has("batch"))
    body->set("max_failures", parse_amount(args.text("max-failures", "0")));
  Result<Value> env = env_member(args.all("env"));
  if (!env) return env;
  if (env->size() > 0) body->set("env", *std::move(env));
  if (args.has("var")) body->set("vars", Array(args.all("var").begin(), args.all("var").end()));
  if (args.has("in")) body->set("in", args.text("in"));
  if (args.has("dir")) body->set("working_dir", args.text("dir"));
  if (auto added = add_job_durations(args, *body); !added) return fail(added.error());
  if (!args.has("wait-offline")) return body;
  if (args.has("stdin") || args.has("env") || args.has("raw"))
    return fail(Errc::invalid_params,
                args.has("raw")
                    ? "--wait-offline: cannot be combined with --raw; use 'jobs attach --raw' later"
                    : "--wait-offline: cannot be combined with --env or --stdin, because their values are "
                      "never stored");
  const auto wait = args.duration("wait-offline", {});
  if (!wait) return fail(wait.error());
  return body->set("wait_offline_ms", wait->count());
}

Result<void> add_job_durations(const Invocation& args, Value& body) {
  for (const auto& [key, member] : {std::pair{"timeout", "timeout_ms"}, {"batch-wait", "batch_wait_ms"}}) {
    const auto span = args.duration(key, {});
    if (!span) return fail(span.error());
    if (args.has(key)) body.set(member, span->count());
  }
  return {};
}

void select_exactly(Value& body, const std::vector<std::string>& nodes) {
  body.set("select", Value{{"nodes", Value(Array(nodes.begin(), nodes.end()))}});
}

Result<int> start_and_follow(const Invocation& args, CliContext& cli, NodeSession& session, const Value& body,
                             const JobSubmission& how) {
  InputSource source;
  const bool has_input = body["stdin"] == Value(true);
  if (has_input && args.has("detach"))
    return fail(
        Errc::invalid_params,
        "--stdin: cannot be combined with --detach, because p2p_admin must keep running to send the input");
  if (auto opened = has_input ? source.open(!body["batch"].is_null()) : Result<void>(); !opened)
    return fail(opened.error());
  const Result<Value> job = plan_or_start(args, cli, session.client(), body, how);
  if (!job && job.error().code() == Errc::node_not_found && body["retry_of"].is_null())
    return report_no_match(args, cli);
  if (!job) return fail(job.error());
  print_job_warnings(cli, *job, how.shown_plan);
  if ((*job)["total_count"] == Value(0)) {
    cli.terminal.note("nothing to retry: another retry has run on these nodes meanwhile\n");
    return 0;
  }
  if (args.has("dry-run")) {
    is_machine_readable(cli.output) ? print_document(cli.terminal, cli.output, *job)
                                    : cli.terminal.out(job_plan_text(*job));
    return 0;
  }
  const std::string id = cell_text((*job)["job_id"]);
  if (!args.has("detach"))
    cli.terminal.note(fmt::format("job {} on {}; to reattach: p2p_admin jobs attach {}\n", id,
                                  quantity((*job)["nodes"].size(), "node"), id));
  std::optional<JobInput> input;
  if (has_input) input.emplace(cli, session.client(), source, *job);
  const Result<int> status =
      args.has("detach")
          ? print_detached(cli, *job)
          : follow_job(args, cli, session, *job, OnInterrupt::cancel_job, input ? &*input : nullptr);
  return status;
}

Command run_command() {
  return {
      .name = "run",
      .purpose = "run a shell command or a script on many nodes",
      .run = &run_job,
      .arguments = {{.name = "COMMAND",
                     .purpose = "the command that each node's shell runs; put -- before it",
                     .takes_rest = true}},
      .options =
          {as_option,
           in_option,
           {.names = "--stdin", .purpose = "send standard input to the command on every node"},
           {"--batch", "N|N%", "act on this many nodes at a time; implies --max-failures 0", "all"},
           {"--batch-wait", "DUR", "wait this long between batches of nodes (see --batch)"},
           {"--max-failures", "N|N%", "skip the remaining nodes when more than N have failed"},
           plan_job_option,
           {.names = "--exec",
            .purpose = "pass the arguments exactly as given, without shell interpretation"},
           group_option,
           raw_option,
           {"--timeout", "DUR", "time limit on each node, such as 10m or 2h", "none"},
           {"--wait-offline", "DUR",
            "run the command on machines that are off when they return within this time, such as 7d"},
           detach_job_option,
           {.names = "--script",
            .value = "FILE|-",
            .purpose = "run this local script with the interpreter in its #! line; the words of COMMAND "
                       "become the script's arguments",
            .value_kind = ValueKind::file},
           {.names = "--line-endings",
            .value = "auto|lf|keep",
            .purpose = "the script's line endings: auto converts CRLF to LF and rejects CR or mixed "
                       "endings, lf converts all to LF, and keep sends the exact bytes",
            .default_value = "auto",
            .choices = "auto|lf|keep"},
           {.names = "--env",
            .value = "NAME",
            .purpose = "pass this environment variable to the command; its value is not stored with the job",
            .repeatable = true},
           {.names = "--var",
            .value = "NAME",
            .purpose =
                "pass each machine's value of this variable from `var set`; secrets are masked in the output",
            .repeatable = true},
           {"--dir", "PATH", "the working directory on each node", "/, or the service's with --in"},
           {"--runbook", "NAME",
            "start this runbook; the words of COMMAND are its parameters, as NAME=VALUE, and selectors "
            "narrow its machines"},
           accept_option,
           keep_available_spelling},
      .option_sets = fleet_change_options,
      .examples =
          {"p2p_admin run --node 'web-*' -- systemctl is-active nginx",
           "p2p_admin run --as root --role worker --batch 25% -- 'apt-get update && apt-get -y upgrade'",
           "p2p_admin run --stdin --node db-1 --as postgres -- psql < fix.sql",
           "p2p_admin run --in shop -- python3 manage.py clearsessions", "p2p_admin run --group -- uname -r",
           "p2p_admin run --node web-1 --exec -- find /srv -name '*.tmp'",
           "p2p_admin run --node db-1 --raw -- tar -cz /etc > etc.tar.gz",
           "p2p_admin run --node db-1 --env PGPASSWORD -- pg_dump -f /srv/shop.sql shop",
           "p2p_admin run --label env=prod --var DB_PASSWORD --script dump.sh",
           "p2p_admin run --node 'edge-*' --wait-offline 7d --script rotate.sh",
           "p2p_admin run --runbook vacuum table=users --node db-1",
           "p2p_admin run --script patch.sh --timeout 2h -- --reboot"},
      .description =
          "Prints each line of output as it arrives, prefixed with the name of its node, and then lists the "
          "nodes that did not succeed. Unless you select nodes, the command runs on all machines; add "
          "--status alive to skip those that are off. With --wait-offline, `run` returns when only machines "
          "that are off remain, and the job waits for them.\n"
          "With --as, the command runs outside the node's sandbox and survives a restart of the node. With "
          "--stdin, a command whose input breaks off is killed and counts as failed.\n"
          "With --in, the command runs in a service's environment, also while that service is down, and the "
          "service's secrets are masked. Unless you select nodes, it runs on one machine that has the "
          "service.\n"
          "The job continues if you lose this terminal; reattach from any node with `jobs attach`. Ctrl-C "
          "cancels the job.\n"
          "Exits with status 0 if the command succeeded on every selected machine and all output was "
          "printed, and with status 7 otherwise."};
}

}  // namespace p2p
