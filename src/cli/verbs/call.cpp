// call: calls a method. Prints the result to stdout; node, path and time to stderr.
#include <algorithm>

#include <fmt/format.h>

#include "base/json.hpp"
#include "cli/call_parameters.hpp"
#include "cli/call_target.hpp"
#include "cli/cells.hpp"
#include "cli/confirmation.hpp"
#include "cli/error_output.hpp"
#include "cli/loading_service.hpp"
#include "cli/method_hint.hpp"
#include "cli/node_session.hpp"
#include "cli/result_printer.hpp"
#include "cli/verbs/verbs.hpp"
#include "client/method_call.hpp"

namespace p2p {
namespace {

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
    cli.terminal.note(
        "progress: " + (at["text"].is_string() ? cell_text(Cell::text, at["text"], {}) + ' ' : "") +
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

}  // namespace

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
  Result<CallTarget> target = resolve_target(args, client);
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
    const Result<CallOutcome> outcome = call_method(client, call);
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

}  // namespace p2p
