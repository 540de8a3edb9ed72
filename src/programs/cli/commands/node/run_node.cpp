// coordinator, worker: runs a node in this process.
#include "cli/commands/node/run_node.hpp"

#include <algorithm>
#include <array>
#include <iterator>

#include <sys/prctl.h>
#include <sys/resource.h>

#include "base/processes/process_limits.hpp"
#include "cli/command_line/invocation.hpp"
#include "cli/commands/node/late_address.hpp"
#include "cli/commands/node/managed_file.hpp"
#include "cli/commands/node/network_start.hpp"
#include "cli/connection/secret_file.hpp"
#include "cli/output/errors.hpp"
#include "node/p2p_admin_system.hpp"
#include "state/network_files.hpp"

namespace p2p {
namespace {

struct FlagKey {
  std::string_view flag, key;
};
constexpr std::array flag_keys = std::to_array<FlagKey>({{"port", "node.port"},
                                                         {"address", "node.address"},
                                                         {"advertise", "node.advertise"},
                                                         {"node-id", "node.id"},
                                                         {"tag", "node.tags"},
                                                         {"threads", "node.threads"},
                                                         {"state-dir", "node.state_dir"},
                                                         {"services-dir", "services.dir"},
                                                         {"redis-url", "cache.redis_url"},
                                                         {"ui-dir", "ui.dir"},
                                                         {"log-level", "log.level"},
                                                         {"log-format", "log.format"},
                                                         {"log-file", "log.file"}});
constexpr std::array join_keys =
    std::to_array<FlagKey>({{"coord", "join.coordinators"}, {"join-timeout", "join.timeout"}});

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

/// Shows how other machines join. Without a terminal the text would end up in a log, so it goes to a private file.
void introduce(const std::string& text, const std::string& state_dir, CliContext& cli) {
  if (text.empty()) return;
  if (cli.terminal.info().err_is_terminal) return cli.terminal.err(text);
  const std::string path = state_dir + "/first-start.txt";
  if (auto written = write_secret_file(path, text); !written)
    return cli.terminal.err(written.error().message() + '\n');
  cli.terminal.err("instructions for joining other machines: " + path + '\n');
}

/// One start of the node. With `undone`, it uses those values of `config set`, and saves them if the start succeeds.
Result<int> start_node(const Invocation& args, CliContext& cli, ManagedFile& managed,
                       const Secret& join_token, const std::optional<ManagedSettings>& undone,
                       bool& has_run) {
  std::vector<std::string> warnings;
  if (auto enough = check_limits(warnings); !enough) return print_refusal(cli, enough.error());
  Result<Config> config = undone ? managed.read(undone->values) : managed.read();
  if (auto added = config ? add_network_defaults(*config) : Result<void>(); !added)
    config = fail(added.error());
  if (!config && config.error().detail()["usage"] == Value(true)) return fail(config.error());
  if (!config) return print_refusal(cli, config.error());
  if (config->role == "coordinator" && args.has("coord") && join_token.empty() &&
      !std::filesystem::exists(std::filesystem::path(config->state_dir) / joined_coordinator_file))
    return fail(
        Errc::invalid_params, "--coord: a coordinator needs --join-token to join an existing cluster",
        Value{{"hint", "create the token on the first coordinator: p2p_admin token join --coordinator"}});
  if (auto there = await_own_address(*config, !join_token.empty(), cli.clock, cli.terminal); !there) {
    print_error(cli.terminal, cli.output, there.error());
    return exit_try_again;
  }
  if (auto fits = check_dial_out_options(*config, join_token); !fits) return fail(fits.error());
  if (auto joined = join_if_ordered(Secret(std::string(join_token.reveal())), *config, cli); !joined)
    return joined.error().detail()["refused"] == Value(true) ? Result<int>(print_refusal(cli, joined.error()))
                                                             : fail(joined.error());
  std::ranges::move(warnings, std::back_inserter(config->warnings));
  const std::string state_dir = config->state_dir;
  if (has_run) config->ready_fd = -1;  // it is closed
  const auto read_again = [&managed, network = NetworkSettings(*config)] {
    Result<Config> changed = managed.read();
    if (changed) network.complete(*changed);
    return changed;
  };
  P2PAdminSystem system(*std::move(config), read_again, &managed.store);
  if (auto started = system.start(); !started) {
    if (started.error().code() == Errc::conflict) return fail(started.error());
    return print_refusal(cli, started.error());
  }
  if (auto saved = undone ? managed.store.save(*undone) : Result<void>(); !saved)
    cli.terminal.err(saved.error().message() + '\n');
  has_run = true;
  introduce(system.introduction(), state_dir, cli);
  system.print_warnings([&cli](const std::string& line) { cli.terminal.err(line + '\n'); });
  return system.run();
}

/// Starts the node again if new values of `config set` have failed. Their starts are counted, since they may also crash it.
Result<int> run_node(const Invocation& args, CliContext& cli) {
  constexpr int max_trial_starts = 3, exit_not_joined = 3;
  keep_memory_private();
  Environment environment = Environment::capture();
  const bool has_systemd = !environment.get("NOTIFY_SOCKET").empty();
  const Result<Secret> join_token = read_join_token(args, environment);
  if (!join_token) return fail(join_token.error());
  Result<ConfigSources> sources = node_sources(args, std::move(environment));
  if (!sources) return fail(sources.error());
  ManagedFile managed(*std::move(sources), cli);
  bool has_run = false;
  const auto start = [&](const std::optional<ManagedSettings>& undone) {
    return start_node(args, cli, managed, *join_token, undone, has_run);
  };
  const ManagedSettings trial = managed.store.load().value_or(ManagedSettings());
  if (trial.is_on_trial() && trial.starts >= max_trial_starts)
    return start(trial.undone("the node stopped three times before it reached the cluster"));
  Result<int> status = start({});
  if (managed.store.needs_restart && status == 0) return has_systemd ? exit_try_again : start({});
  if (!trial.is_on_trial() || (has_run && status != exit_not_joined)) return status;
  if (!status) print_error(cli.terminal, cli.output, status.error());
  cli.terminal.err("trying again without the latest values of `config set`\n");
  return start(trial.undone(has_run ? "the node did not reach the cluster" : "the node failed to start"));
}

std::vector<Option> node_options() {
  return {
      {"--port", "N", "the TCP and UDP port for HTTP and for gossip between nodes; 0 picks any free port",
       "8001; a worker takes the first free port from 8001 (local mode: 8002)"},
      {"--address,--listen", "ADDR",
       "the address to listen on; use 0.0.0.0 to accept other machines, over TLS", "127.0.0.1"},
      {"--node-id,--name", "NAME", "unique node id, kept across restarts", "<role>-<port>"},
      {"--advertise", "HOST[:PORT]", "address that other nodes connect to", "the listen address"},
      {.names = "--tag",
       .value = "KEY=VALUE",
       .purpose = "tag this node, so that commands can select it with --tag; repeatable",
       .repeatable = true},
      {"--threads", "N", "number of threads that handle calls; with 1, service code needs no locking", "1"},
      {.names = "--services-dir",
       .value = "DIR",
       .purpose = "services directory (env SERVICES_DIR)",
       .default_value = "./services",
       .value_kind = ValueKind::folder},
      {"--redis-url", "URL",
       "cache method results in this Redis server as well as in memory; an empty value disables Redis (env "
       "REDIS_URL)",
       "redis://localhost:6379"},
      {.names = "--ui-dir",
       .value = "DIR",
       .purpose = "serve the dashboard at /ui/ from this folder",
       .default_value = "built in",
       .value_kind = ValueKind::folder},
      {.names = "--config",
       .value = "FILE",
       .purpose = "a configuration file whose settings override /etc/p2p_admin/config.toml (env P2P_CONFIG)",
       .value_kind = ValueKind::file},
      {.names = "--log-level",
       .value = "LEVEL",
       .purpose = "the lowest level to log: trace, debug, info, warn or error",
       .default_value = "info",
       .choices = "trace|debug|info|warn|error"},
      {.names = "--log-format",
       .value = "text|json",
       .purpose = "write the log as readable lines, or as one JSON object per line",
       .default_value = "text",
       .choices = "text|json"},
      {.names = "--log-file",
       .value = "FILE",
       .purpose = "write the log to this file instead of stderr",
       .value_kind = ValueKind::file},
      {"--ready-fd", "N",
       "when the node is ready, write its id, port and pid to this file descriptor as a line of JSON"},
      {.names = "-v,--verbose", .purpose = "same as --log-level debug"}};
}

std::vector<Option> with_join_options(const Option& coord, std::string_view token_purpose) {
  std::vector<Option> options{
      coord,
      {"--join-token", "TOKEN", token_purpose},
      {.names = "--join-token-file",
       .value = "FILE",
       .purpose = "read the join token from a file (env P2P_JOIN_TOKEN_FILE)",
       .value_kind = ValueKind::file},
      {"--join-timeout", "DUR",
       "exit with status 3 if no coordinator responds within this time; 0 waits forever", "0"}};
  std::ranges::copy(node_options(), std::back_inserter(options));
  return options;
}

}  // namespace

Result<ConfigSources> node_sources(const Invocation& args, Environment environment) {
  ConfigSources sources;
  sources.role = args.command->name;
  const auto ready_fd = args.number("ready-fd", -1, 0, 65535);
  if (!ready_fd) return fail(ready_fd.error());
  sources.ready_fd = static_cast<int>(*ready_fd);
  sources.files = ConfigSources::default_files(environment, args.text("config"));
  sources.environment = std::move(environment);
  const auto take = [&](const FlagKey& entry) {
    if (args.has(entry.flag))
      sources.flags.push_back({entry.key, "--" + std::string(entry.flag), args.all(entry.flag)});
  };
  for (const FlagKey& entry : flag_keys) take(entry);
  for (const FlagKey& entry : join_keys) take(entry);
  std::ranges::move(dial_out_settings(args), std::back_inserter(sources.flags));
  if (args.has("verbose")) sources.flags.push_back({"log.level", "--verbose", {"debug"}});
  return sources;
}

Command coordinator_command() {
  return {.name = "coordinator",
          .purpose = "run a coordinator (default 127.0.0.1:8001)",
          .run = &run_node,
          .options = with_join_options(
              {.names = "--coord",
               .value = "HOST:PORT",
               .purpose = "join the cluster of this coordinator, as a further coordinator",
               .repeatable = true,
               .list = true},
              "the token from `token join --coordinator`; with --coord (env P2P_JOIN_TOKEN)"),
          .option_sets = state_dir_options,
          .examples = {"p2p_admin coordinator --verbose",
                       "p2p_admin coordinator --port 9001 --services-dir /srv/services",
                       "p2p_admin coordinator --listen 0.0.0.0",
                       "p2p_admin coordinator --coord 10.0.0.5:8001 --join-token p2pj1..."}};
}

Command worker_command() {
  std::vector<Option> options = with_join_options(
      {.names = "--coord,--coordinator",
       .value = "HOST:PORT",
       .purpose = "the coordinator to join; further addresses (repeated or comma-separated) are fallbacks",
       .default_value = "127.0.0.1:8001",
       .repeatable = true,
       .list = true},
      "the token from `token join`, needed to join a coordinator on another machine (env P2P_JOIN_TOKEN)");
  const std::vector<Option> dial_out = dial_out_options();
  options.insert(std::ranges::find(options, "--port", &Option::names), dial_out.begin(), dial_out.end());
  return {.name = "worker",
          .purpose = "run a worker and join a coordinator",
          .run = &run_node,
          .options = std::move(options),
          .option_sets = state_dir_options,
          .examples = {"p2p_admin worker --coord 127.0.0.1:8001 --port 8002",
                       "p2p_admin worker --coord 10.0.0.5:8001 --join-token p2pj1...",
                       "p2p_admin worker --hub hub1.example.com:8443 --join-token p2pj1... --roaming"}};
}

}  // namespace p2p
