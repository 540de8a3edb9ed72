// test: starts a temporary cluster on this machine and checks it, isolated from running nodes.
#include <fmt/format.h>

#include "base/time/units.hpp"
#include "cli/command_line/invocation.hpp"
#include "cli/commands/self_test/report.hpp"
#include "cli/output/errors.hpp"

namespace p2p {
namespace {

using Outcome = SelfTestResult::Outcome;

std::vector<SelfTestCheck> all_checks() {
  std::vector<SelfTestCheck> all;
  for (const auto& part : {api_checks(), call_checks(), broadcast_checks(), cache_checks(), failure_checks()})
    all.insert(all.end(), part.begin(), part.end());
  return all;
}

void print_check_result(CliContext& cli, const SelfTestResult& result) {
  if (cli.output == OutputFormat::table || cli.output == OutputFormat::wide)
    cli.terminal.out(self_test_line(result, cli.terminal));
  else if (cli.output == OutputFormat::ndjson)
    print_document(cli.terminal, OutputFormat::ndjson, self_test_row(result));
  else if (cli.output == OutputFormat::name)
    cli.terminal.out(std::string(result.name) + '\n');
}

void print_summary(CliContext& cli, const std::vector<SelfTestResult>& results,
                   std::chrono::nanoseconds took) {
  if (cli.output == OutputFormat::table || cli.output == OutputFormat::wide)
    return cli.terminal.out(self_test_summary(results, took));
  Value document = self_test_document(results, took);
  if (cli.output != OutputFormat::ndjson && cli.output != OutputFormat::name)
    return print_document(cli.terminal, cli.output, document);
  document.set("checks", nullptr);
  if (cli.output == OutputFormat::ndjson)
    print_document(cli.terminal, OutputFormat::ndjson, Value{{"summary", std::move(document)}});
}

/// Runs the checks until Ctrl-C.
std::vector<SelfTestResult> run_checks(CliContext& cli, SelfTestCluster& cluster) {
  std::vector<SelfTestResult> results;
  for (const SelfTestCheck& check : all_checks()) {
    const Instant began = cli.clock.now();
    const Result<void> end = check.run(cluster);
    if (cluster.environment->interrupted()) break;
    results.push_back(self_test_result(check, end, cli.clock.now() - began));
    print_check_result(cli, results.back());
  }
  return results;
}

/// Keeps the logs and prints where they are.
void keep_logs(CliContext& cli, SelfTestEnvironment& environment) {
  environment.keep_folder();
  cli.terminal.err("logs:  " + environment.folder() + '\n');
}

Result<int> run_self_test(const Invocation& args, CliContext& cli) {
  const auto timeout = args.duration("timeout", std::chrono::minutes(1));
  if (!timeout) return fail(timeout.error());
  const Instant began = cli.clock.now();
  const Result<std::unique_ptr<SelfTestEnvironment>> environment =
      SelfTestEnvironment::make(cli.clock, *timeout);
  if (!environment) return fail(environment.error());
  Result<SelfTestCluster> cluster = SelfTestCluster::start(**environment);
  if (!cluster && (*environment)->interrupted()) return fail(interrupted_error());
  if (!cluster) {
    keep_logs(cli, **environment);
    return fail(Errc::node_unreachable, "the nodes of the test cluster did not start",
                Value{{"cause", cluster.error().message()}});
  }
  cli.terminal.note(fmt::format("{}, {}, {} up in {:.2f} s\n", cluster->coordinator->id(),
                                cluster->first_worker->id(), cluster->second_worker->id(),
                                seconds(cli.clock.now() - began)));
  const std::vector<SelfTestResult> results = run_checks(cli, *cluster);
  print_summary(cli, results, cli.clock.now() - began);
  const bool failed = count_of(results, Outcome::failed) > 0;
  if (failed || args.has("keep")) keep_logs(cli, **environment);
  if ((*environment)->interrupted())
    return print_error(cli.terminal, OutputFormat::table, interrupted_error());
  return failed ? 1 : 0;
}

}  // namespace

Command test_command() {
  return {.name = "test",
          .purpose = "start a temporary cluster on this machine and test it",
          .run = &run_self_test,
          .options = {{"--timeout", "DUR", "time limit for each step", "60s"},
                      {.names = "--keep", .purpose = "keep the logs of the nodes even if all checks passed"}},
          .option_sets = message_options | output_options,
          .examples = {"p2p_admin test", "p2p_admin test -o json | jq .failed"},
          .description =
              "Starts a coordinator and two workers on free ports, with temporary state. Nodes that are "
              "already running are not affected.\n"
              "Exits with status 1 if a check failed, and with status 3 if the nodes do not start."};
}

}  // namespace p2p
