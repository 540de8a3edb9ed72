// coordinator, worker: runs a node in this process.
#include <algorithm>
#include <iterator>

#include <sys/prctl.h>
#include <sys/resource.h>

#include "base/process_limits.hpp"
#include "cli/error_output.hpp"
#include "cli/network_start.hpp"
#include "cli/node_config.hpp"
#include "cli/secret_file.hpp"
#include "cli/verbs/verbs.hpp"
#include "node/p2p_admin_system.hpp"

namespace p2p {
namespace {

/// Protects the keys in memory: no core dumps, and no access by other processes of the same user.
void keep_memory_private() {
  const rlimit none{0, 0};
  setrlimit(RLIMIT_CORE, &none);
  prctl(PR_SET_DUMPABLE, 0);
}

/// Found now, a limit has a name; later it is a crash or an error of something else.
Result<void> check_limits(std::vector<std::string>& warnings) {
  for (LowLimit& low : low_process_limits()) {
    if (low.is_fatal) return fail(Errc::unavailable, std::move(low.text));
    warnings.push_back(std::move(low.text));
  }
  return {};
}

int print_refusal(CliContext& cli, const Error& error) {
  print_error(cli.terminal, cli.output, error);
  return exit_refused;
}

/// The settings, with those that network mode adds.
Result<Config> read_config(const ConfigSources& sources) {
  Result<Config> config = sources.read();
  if (!config) return config;
  if (auto checked = P2PAdminSystem::check(*config); !checked)  // before a folder is created
    return fail(std::move(checked.error()));
  if (auto added = add_network_defaults(*config); !added) return fail(std::move(added.error()));
  return config;
}

/// Shows how other machines join. Without a terminal the text would end up in a log, so it goes to a private file.
void introduce(const std::string& text, const std::string& state_dir, CliContext& cli) {
  if (text.empty()) return;
  if (cli.terminal.info().err_is_terminal) return cli.terminal.err(text);
  const std::string path = state_dir + "/first-start.txt";
  if (auto written = write_secret_file(path, text); !written)
    return cli.terminal.err(written.error().message() + '\n');
  cli.terminal.err("how other machines join: " + path + '\n');
}

Result<int> run_node(const Invocation& args, CliContext& cli) {
  keep_memory_private();
  std::vector<std::string> warnings;
  if (auto enough = check_limits(warnings); !enough) return print_refusal(cli, enough.error());
  Environment environment = Environment::capture();
  Result<Secret> join_token = read_join_token(args, environment);
  if (!join_token) return fail(join_token.error());
  Result<ConfigSources> sources = node_sources(args, std::move(environment));
  if (!sources) return fail(sources.error());
  Result<Config> config = read_config(*sources);
  if (!config && config.error().detail()["usage"] == Value(true)) return fail(config.error());
  if (!config) return print_refusal(cli, config.error());
  if (auto joined = join_if_ordered(*std::move(join_token), *config, cli); !joined)
    return joined.error().detail()["refused"] == Value(true) ? Result<int>(print_refusal(cli, joined.error()))
                                                             : fail(joined.error());
  std::ranges::move(warnings, std::back_inserter(config->warnings));
  const std::string state_dir = config->state_dir;
  const auto reload_sources = std::make_shared<const ConfigSources>(*std::move(sources));
  const auto read_again = [reload_sources, network = NetworkSettings(*config)]() -> Result<Config> {
    Result<Config> changed = reload_sources->read();
    if (!changed) return changed;
    if (auto checked = P2PAdminSystem::check(*changed); !checked)  // as the next start would
      return fail(std::move(checked.error()));
    network.complete(*changed);
    return changed;
  };
  P2PAdminSystem system(*std::move(config), read_again);
  if (auto started = system.start(); !started) {
    if (started.error().code() == Errc::conflict) return fail(started.error());
    return print_refusal(cli, started.error());
  }
  introduce(system.introduction(), state_dir, cli);
  system.print_warnings([&cli](const std::string& line) { cli.terminal.err(line + '\n'); });
  return system.run();
}

}  // namespace

Result<int> run_coordinator(const Invocation& args, CliContext& cli) { return run_node(args, cli); }
Result<int> run_worker(const Invocation& args, CliContext& cli) { return run_node(args, cli); }

}  // namespace p2p
