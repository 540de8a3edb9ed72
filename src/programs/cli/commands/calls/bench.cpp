// bench: measures latency and throughput of one method over HTTP.
#include <algorithm>
#include <cmath>

#include <fmt/format.h>

#include "base/json/json.hpp"
#include "cli/command_line/confirmation.hpp"
#include "cli/command_line/invocation.hpp"
#include "cli/commands/calls/call_arguments.hpp"
#include "cli/connection/hints.hpp"
#include "cli/connection/node_session.hpp"
#include "cli/connection/one_node.hpp"
#include "cli/output/cells.hpp"
#include "cli/output/errors.hpp"
#include "client/load_run.hpp"
#include "client/metrics_snapshot.hpp"
#include "model/method_path.hpp"

namespace p2p {
namespace {

constexpr std::int64_t max_connections = 10'000;
constexpr std::chrono::milliseconds default_duration{5'000}, default_warm_up{500};

struct BenchOptions {
  std::size_t connections = 1;
  std::uint64_t calls = 0;
  std::chrono::milliseconds duration{0}, warm_up{0};
};

Result<BenchOptions> parse_bench_options(const Invocation& args) {
  const auto connections = args.number("connections", 1, 1, max_connections);
  const auto calls = args.number("number", 0, 1, 1'000'000'000);
  const auto duration =
      args.duration("duration", args.has("number") ? std::chrono::milliseconds(0) : default_duration);
  if (!connections) return fail(connections.error());
  if (!calls) return fail(calls.error());
  if (!duration) return fail(duration.error());
  BenchOptions options{static_cast<std::size_t>(*connections), static_cast<std::uint64_t>(*calls), *duration};
  if (options.calls > 0) options.connections = std::min<std::size_t>(options.connections, options.calls);
  if (args.text("warmup") == "0") return options;
  const auto warm_up = args.duration("warmup", default_warm_up);
  if (!warm_up) return fail(warm_up.error());
  if (options.calls == 0)
    options.warm_up = *warm_up;
  else if (args.has("warmup"))
    return fail(Errc::invalid_params, "-n and --warmup cannot be combined: -n is the total number of calls");
  return options;
}

Result<LoadPlan> load_plan(const Invocation& args, P2PClient& client, const Value& known,
                           const BenchOptions& options, std::chrono::milliseconds drain_timeout) {
  const std::string method = args.text("METHOD");
  const Result<MethodPath> path = MethodPath::parse(method);
  if (!path)
    return fail(Errc::invalid_params, "'" + method + "' is not the name of a method",
                Value{{"hint", "write service.method; 'p2p_admin methods' lists them"}});
  Result<Value> parameters = call_parameters(args, [&] { return known; });
  if (!parameters) return fail(parameters.error());
  Value envelope{{"params", *std::move(parameters)}, {"id", 1}};
  if (args.has("node")) {
    const Result<std::string> node = one_live_node(args, client);
    if (!node) return fail(node.error());
    envelope.set("target", *node);
  }
  const Result<std::string> token = client.authorization();
  if (!token) return fail(token.error());
  return LoadPlan{.target = "/rpc/" + path->text(),
                  .headers = *token + "Content-Type: application/json\r\n" +
                             (args.has("no-cache") ? "Cache-Control: no-cache\r\n" : ""),
                  .body = json::dump(envelope),
                  .connections = options.connections,
                  .drain_timeout = drain_timeout};
}

/// The text of the confirmation before a method that is not idempotent is called many times.
std::string risk_text(const std::string& method, const Value& known, const BenchOptions& options) {
  return fmt::format("bench will call {} {}, which may have side effects: {}", method,
                     options.calls > 0 ? quantity(options.calls, "time") : std::string("many times"),
                     known.is_null()
                         ? "your access token is not allowed to check whether the method is idempotent"
                         : "the method is not declared idempotent");
}

/// CPU seconds that the node has used so far; none when its metrics cannot be read.
std::optional<double> node_cpu(P2PClient& client) {
  const Result<ClientResponse> response = client.send({.target = "/metrics"});
  if (!response || response->status != 200) return std::nullopt;
  return MetricsSnapshot::parse(response->body).sum("process_cpu_seconds_total");
}

double rounded_ms(std::chrono::nanoseconds time) { return std::round(p2p::milliseconds(time) * 1e4) / 1e4; }

Value document_of_report(const std::string& method, const BenchOptions& options, const LoadReport& report,
                         std::optional<double> cpu_seconds) {
  const Latencies& times = report.latencies;
  Value latency{{"min", rounded_ms(times.least())},           {"p50", rounded_ms(times.quantile(0.5))},
                {"p90", rounded_ms(times.quantile(0.9))},     {"p99", rounded_ms(times.quantile(0.99))},
                {"p99_9", rounded_ms(times.quantile(0.999))}, {"max", rounded_ms(times.greatest())}};
  Value errors = Value::object();
  for (const auto& [name, count] : report.errors) errors.set(name, count);
  const std::uint64_t calls = times.count() + report.failed();
  Value document{{"method", method},
                 {"connections", options.connections},
                 {"calls", calls},
                 {"failed", report.failed()},
                 {"seconds", std::round(seconds(report.took) * 1e4) / 1e4},
                 {"calls_per_second",
                  std::round(static_cast<double>(calls) / std::max(1e-9, seconds(report.took)) * 10) / 10},
                 {"latency_ms", std::move(latency)},
                 {"errors", std::move(errors)},
                 {"interrupted", report.interrupted}};
  document.set("server_cpu_us_per_call",
               cpu_seconds && calls > 0
                   ? Value(std::round(*cpu_seconds * 1e8 / static_cast<double>(calls)) / 100)
                   : Value());
  return document;
}

std::string report_text(const Value& report) {
  const Value& latency = report["latency_ms"];
  std::string text =
      fmt::format("{} over {}: {} in {:.2f} s, {:.0f} calls/s\n", report["method"].as_string(),
                  quantity(static_cast<std::size_t>(report["connections"].as_int()), "connection"),
                  quantity(static_cast<std::size_t>(report["calls"].as_int()), "call"),
                  report["seconds"].as_double(), report["calls_per_second"].as_double());
  text += "latency ms ";
  for (const char* name : {"min", "p50", "p90", "p99", "p99_9", "max"})
    text += fmt::format("  {} {:.3f}", std::string_view(name) == "p99_9" ? "p99.9" : name,
                        latency[name].as_double());
  text += "\nerrors       ";
  if (report["errors"].size() == 0) text += "none";
  for (const auto& [name, count] : report["errors"].as_object())
    text += fmt::format("{} {}  ", count.as_int(), name);
  text += "\nserver CPU   ";
  text += report["server_cpu_us_per_call"].is_null()
              ? "not reported by the node"
              : fmt::format("{:.2f} us per call", report["server_cpu_us_per_call"].as_double());
  return text + '\n';
}

Result<int> bench(const Invocation& args, CliContext& cli) {
  const Result<BenchOptions> options = parse_bench_options(args);
  if (!options) return fail(options.error());
  Result<std::unique_ptr<NodeSession>> session = NodeSession::open(args, cli, false);
  if (!session) return fail(session.error());
  P2PClient& client = (*session)->client();
  const std::string method = args.text("METHOD");
  std::chrono::milliseconds duration = options->duration;
  if ((*session)->deadline())
    duration = duration.count() == 0 ? (*session)->timeout() : std::min(duration, (*session)->timeout());
  client.set_timeout((*session)->timeout());
  const Result<Value> known = fetch_method_info(client, method);
  if (!known) return fail(known.error());
  Result<LoadPlan> plan = load_plan(args, client, *known, *options, (*session)->timeout());
  if (!plan) return fail(plan.error());
  if ((*known)["idempotent"] != Value(true))
    if (auto agreed = confirm_risk(args, cli, client, risk_text(method, *known, *options)); !agreed)
      return fail(agreed.error());
  if (auto agreed = confirm(args, cli, **session, "bench of " + method); !agreed) return fail(agreed.error());
  LoadRun load(client, *std::move(plan));
  if (options->calls == 0) {  // opens the connections and checks that the method works
    const auto warm = load.run(options->warm_up.count() > 0 ? 0 : options->connections, options->warm_up);
    if (!warm) return fail(with_method_hint(client, method, warm.error()));
  }
  // With --node, the connected node may only pass the calls on.
  const auto cpu_before = args.has("node") ? std::nullopt : node_cpu(client);
  const Result<LoadReport> report = load.run(options->calls, duration);
  if (!report) return fail(with_method_hint(client, method, report.error()));
  client.set_timeout((*session)->timeout());
  const auto cpu_after = report->interrupted ? std::nullopt : node_cpu(client);
  const auto cpu = cpu_before && cpu_after ? std::optional(*cpu_after - *cpu_before) : std::nullopt;
  const Value document = document_of_report(method, *options, *report, cpu);
  if (is_machine_readable(cli.output))
    print_document(cli.terminal, cli.output, document);
  else
    cli.terminal.out(report_text(document));
  if (report->interrupted) return exit_interrupted;
  return report->failed() == 0 ? 0 : 1;
}

}  // namespace

Command bench_command() {
  return {.name = "bench",
          .purpose = "measure the latency and throughput of a method",
          .run = &bench,
          .arguments = {method_argument, parameter_argument},
          .options = {{"-c,--connections", "N", "number of connections; each makes one call at a time", "1"},
                      {"-n,--number", "N", "make exactly N calls, with no warm-up"},
                      {"--duration", "DUR", "how long to measure", "5s without -n"},
                      {"--warmup", "DUR", "how long to run before measuring; 0 skips the warm-up",
                       "500ms without -n"},
                      one_node_option("run the calls on this node"),
                      data_option,
                      no_cache_option},
          .option_sets = request_options | confirmation_options,
          .examples = {"p2p_admin bench system.ping -c 64 --duration 10s",
                       "p2p_admin bench system.get_system_info -n 10000 -o json"},
          .description =
              "Calls the method many times, so it asks for confirmation unless the method is idempotent."};
}

}  // namespace p2p
