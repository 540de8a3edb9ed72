// call: calls a method. Prints the result to stdout; node, path and time to stderr.
#include "cli/commands/calls/call.hpp"

#include <algorithm>
#include <filesystem>

#include <fmt/format.h>

#include "base/json/json.hpp"
#include "cli/cli_context.hpp"
#include "cli/command_line/confirmation.hpp"
#include "cli/command_line/invocation.hpp"
#include "cli/commands/calls/call_arguments.hpp"
#include "cli/connection/hints.hpp"
#include "cli/connection/node_session.hpp"
#include "cli/output/cells.hpp"
#include "cli/output/errors.hpp"
#include "cli/settings/config_sources.hpp"
#include "client/method_call.hpp"
#include "client/p2p_client.hpp"
#include "model/method_path.hpp"

namespace p2p {
namespace {

// Waits for a service that the node is loading, so that a call right after `new service` works.

constexpr std::chrono::milliseconds pause{200}, compile_wait{120'000};
constexpr std::chrono::seconds notice_time{5};  // a node notices a new folder in less, also a busy one

/// Whether the folder is so new that a node on this machine may not have noticed it yet.
bool is_new_folder(const std::string& service) {
  const Result<Config> config = local_config();
  if (!config) return false;
  std::error_code error;
  const auto written =
      std::filesystem::last_write_time(std::filesystem::path(config->services_dir) / service, error);
  return !error && std::filesystem::file_time_type::clock::now() - written < notice_time;
}

bool may_be_loading(const Error& error) {
  return error.code() == Errc::service_not_found || error.code() == Errc::method_not_found ||
         error.code() == Errc::unavailable;
}

enum class LoadingState { none, loading, loaded };

LoadingState progress_of(P2PClient& client, const std::string& service) {
  const Result<Value> row = client.get("/local/services/" + service);
  if (!row && (!may_be_loading(row.error()) || !is_new_folder(service))) return LoadingState::none;
  if (!row || (*row)["status"] == Value("starting")) return LoadingState::loading;
  return (*row)["status"] == Value("running") ? LoadingState::loaded : LoadingState::none;
}

/// fetch_method_info, repeated while the node loads the service. `has_limit`: the user has set a time limit; else the
/// wait ends after 2 minutes, since a service in C++ is compiled first.
Result<Value> fetch_loading_method(CliContext& cli, P2PClient& client, const std::string& method,
                                   bool has_limit) {
  Result<Value> known = fetch_method_info(client, method);
  const Result<MethodPath> path = MethodPath::parse(method);
  if (known || !path || !may_be_loading(known.error())) return known;
  const std::string service(path->service);
  for (bool is_first = true; !known && may_be_loading(known.error()); is_first = false) {
    const LoadingState progress = progress_of(client, service);
    if (progress == LoadingState::none) break;
    if (progress == LoadingState::loaded) return fetch_method_info(client, method);  // since the last attempt
    if (is_first) cli.terminal.note("waiting until the node has loaded " + service + '\n');
    if (is_first && !has_limit) client.set_timeout(compile_wait);
    if (!client.wait(pause)) break;
    known = fetch_method_info(client, method);
  }
  return known;
}

constexpr std::int64_t most_repeats = 1'000'000;
constexpr int exit_failed = 1;  // as for an exception of the method

void print_call_info(const Invocation& args, CliContext& cli, const CallOutcome& outcome) {
  std::string line = fmt::format("{}, {}, {}", outcome.node.empty() ? "-" : outcome.node,
                                 outcome.path.empty() ? "-" : outcome.path,
                                 text_of_milliseconds(milliseconds(outcome.took)));
  if (!outcome.age.empty()) line += ", " + outcome.age + " s old";
  if (outcome.reported_failure) line += ", failed";
  if (args.has("trace")) line += ", trace " + outcome.trace_id;
  cli.terminal.note(line + '\n');
}

void print_call_times(CliContext& cli, std::vector<double> times) {
  if (times.size() < 2) return;
  std::ranges::sort(times);
  cli.terminal.note(
      fmt::format("{} calls: min {}, median {}, max {}\n", times.size(), text_of_milliseconds(times.front()),
                  text_of_milliseconds(times[times.size() / 2]), text_of_milliseconds(times.back())));
}

/// Prints the items of a streaming method as they arrive.
void print_streamed_items(MethodCall& call, CliContext& cli, bool verbose, ResultPrinter& printer) {
  call.on_item = [&cli, &printer](const Value& item) {
    printer.add_item(item);
    return !cli.terminal.reader_has_gone();
  };
  if (!verbose && !cli.terminal.info().err_is_terminal) return;
  call.on_progress = [&cli](const Value& at) {
    cli.terminal.note("progress: " + (at["text"].is_string() ? cell_text(at["text"]) + ' ' : "") +
                      escape_json_controls(json::dump(at["value"])) + '\n');
  };
}

/// Without --timeout a call may take as long as the method allows; the default of the other requests would end it.
std::chrono::milliseconds limit_of_method(const Result<Value>& known) {
  constexpr std::chrono::milliseconds longest{600'000};  // what a node allows
  const Value limit = known ? (*known)["timeout_ms"] : Value();
  return limit.kind() == Value::Kind::integer && limit.as_int() > 0
             ? std::chrono::milliseconds(limit.as_int())
             : longest;
}

/// A node takes a limit near that of the method, 600 s, as none. A method that has a limit of its own as a parameter, such
/// as system.execute_command, would then use its default.
void stay_below_limit_of_method(P2PClient& client, const Result<Value>& known) {
  constexpr std::chrono::milliseconds longest{594'000};
  const auto left = client.time_left();
  if (left && *left > longest && known && (*known)["params_schema"]["properties"].find("timeout") != nullptr)
    client.set_timeout(longest);
}

/// What a method had until its time was up, such as the output of a command, which comes with the error.
void print_partial_result(CliContext& cli, ResultPrinter& printer, const Error& error) {
  const Value* const result = error.detail().find("result");
  if (result != nullptr && !is_machine_readable(cli.output)) printer.print(*result);
}

/// An error after items: the last line for a program that reads lines, and a text for people.
int print_late_error(CliContext& cli, const Error& error) {
  if (cli.output == OutputFormat::ndjson) print_error(cli.terminal, cli.output, error);
  return print_error(cli.terminal, OutputFormat::table, error);
}

/// Whether the node cannot be asked at all, and the call would only wait longer.
bool is_out_of_reach(const Result<Value>& known) {
  if (known) return false;
  const Errc code = known.error().code();
  return code == Errc::timeout || code == Errc::node_unreachable || code == Errc::cancelled;
}

/// With --trace, adds the trace id to the error, by which the log can be searched.
Error with_trace_shown(const Invocation& args, Error error) {
  if (args.has("trace") && error.detail()["trace_id"].is_string() && error.detail()["cause"].is_null())
    error.with("cause", "trace " + error.detail()["trace_id"].as_string());
  return error;
}

Result<CallOutcome> call_past_drained_nodes(NodeSession& session, const MethodCall& call) {
  std::vector<std::string> drained;
  while (true) {
    Result<CallOutcome> outcome = call_method(session.client(), call);
    if (outcome || !session.leave_drained(outcome.error(), drained)) return outcome;
  }
}

Result<int> call(const Invocation& args, CliContext& cli) {
  const auto repeat = args.number("repeat", 1, 1, most_repeats);
  if (!repeat) return fail(repeat.error());
  Result<std::unique_ptr<NodeSession>> session = NodeSession::open(args, cli);
  if (!session) return fail(session.error());
  P2PClient& client = (*session)->client();
  MethodCall call{.method = args.text("METHOD"), .no_cache = args.has("no-cache")};
  const Result<Value> known = fetch_loading_method(cli, client, call.method, (*session)->has_limit());
  if (is_out_of_reach(known)) return fail(known.error());
  Result<Value> parameters = call_parameters(args, [&] { return known; });
  if (!parameters) return fail(parameters.error());
  call.params = *std::move(parameters);
  Result<CallTarget> target = resolve_target(args, cli, client);
  if (!target) return fail(target.error());
  if (target->nothing_matched) {
    cli.terminal.note("no node matches\n");
    return args.has("allow-empty") ? 0 : exit_nothing_matched;
  }
  call.target = target->text;
  if (auto agreed = confirm(args, cli, **session, call.method); !agreed) return fail(agreed.error());
  ResultPrinter printer(cli.terminal, cli.output);
  const bool is_stream = known && (*known)["stream"] == Value(true);
  if (cli.output == OutputFormat::ndjson || (is_stream && printer.prints_items()))
    print_streamed_items(call, cli, args.has("verbose"), printer);
  std::vector<double> times;
  for (std::int64_t i = 0; i < *repeat; ++i) {
    if ((*session)->has_limit())
      stay_below_limit_of_method(client, known);
    else
      client.set_timeout(limit_of_method(known));
    const Result<CallOutcome> outcome = call_past_drained_nodes(**session, call);
    printer.end_items(outcome && outcome->streamed);
    if (cli.terminal.reader_has_gone()) return 0;
    if (!outcome) {
      print_call_times(cli, std::move(times));
      Error error = with_trace_shown(args, with_method_hint(client, call.method, outcome.error()));
      if (printer.has_items()) return print_late_error(cli, error);
      print_partial_result(cli, printer, error);
      return fail(std::move(error));
    }
    if (!outcome->streamed) printer.print(outcome->result);
    print_call_info(args, cli, *outcome);
    times.push_back(milliseconds(outcome->took));
    if (!outcome->reported_failure) continue;
    print_call_times(cli, std::move(times));
    return exit_failed;
  }
  print_call_times(cli, std::move(times));
  return 0;
}

}  // namespace

bool ResultPrinter::is_array() const noexcept {
  return output_ == OutputFormat::table || output_ == OutputFormat::wide;
}

bool ResultPrinter::prints_items() const noexcept {
  return is_array() || output_ == OutputFormat::ndjson || output_ == OutputFormat::name;
}

void ResultPrinter::print(const Value& result) {
  if (output_ == OutputFormat::ndjson && result.is_array()) {
    for (const Value& item : result.as_array()) print_document(terminal_, output_, item);
  } else if (output_ == OutputFormat::name) {
    const Value list = result.is_array() ? result : Value::array({result});
    for (const Value& item : list.as_array()) {
      const std::string text = item.is_string() ? item.as_string() : escape_json_controls(json::dump(item));
      terminal_.out((terminal_.info().out_is_terminal ? escape_control_in_lines(text) : text) + '\n');
    }
  } else {
    print_document(terminal_, output_, result);
  }
}

void ResultPrinter::add_item(const Value& item) {
  any_ = true;
  if (!is_array()) return print(Value::array({item}));
  // The item as part of an array, without the brackets.
  std::string text = terminal_.info().out_is_terminal
                         ? pretty_json(Value::array({item}))
                         : escape_json_controls(json::dump(Value::array({item})));
  text.pop_back();
  if (text.ends_with('\n')) text.pop_back();
  if (open_++ > 0) text.front() = ',';
  terminal_.out(text);
}

void ResultPrinter::end_items(bool is_whole) {
  if (!is_array()) return;
  if (open_ > 0)
    terminal_.out(terminal_.info().out_is_terminal ? "\n]\n" : "]\n");
  else if (is_whole)
    terminal_.out("[]\n");
  open_ = 0;
}

Command call_command() {
  return {.name = "call",
          .purpose = "call a method on one node",
          .run = &call,
          .arguments = {method_argument, parameter_argument},
          .options = {data_option,
                      target_option,
                      no_cache_option,
                      {.names = "--trace",
                       .purpose = "print the call's trace id, which you can search for in the logs"},
                      {"--repeat", "N", "call the method N times, one after another", "1"}},
          .option_sets = fleet_change_options,
          .examples = {"p2p_admin call system.get_system_info",
                       "p2p_admin call system.execute_command command='uname -a'",
                       "p2p_admin call shop.upgrade -d '{\"version\":\"1.2\"}'",
                       "p2p_admin call system.get_system_metrics | jq .cpu_percent"},
          .description =
              "Prints the result to stdout as JSON. Prints to stderr which node answered, how the call was "
              "routed and how long it took. If you select nodes with --node, --tag or similar options, "
              "exactly one node must match. Without --timeout, the call can take as long as its method "
              "allows. Ctrl-C also cancels the call on the node.",
          .any_node = true};
}

}  // namespace p2p
