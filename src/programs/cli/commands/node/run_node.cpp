// coordinator, worker: their options and output. `launch_node` runs the node in this process.
#include "cli/commands/node/run_node.hpp"

#include <algorithm>
#include <array>
#include <iterator>

#include "cli/command_line/invocation.hpp"
#include "cli/commands/node/join_options.hpp"
#include "cli/commands/node/managed_file.hpp"
#include "cli/connection/secret_file.hpp"
#include "cli/output/errors.hpp"
#include "node/start/node_launch.hpp"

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

/// Shows how other machines join. Without a terminal the text would end up in a log, so it goes to a private file.
void introduce(const std::string& text, const std::string& state_dir, CliContext& cli) {
  if (text.empty()) return;
  if (cli.terminal.info().err_is_terminal) return cli.terminal.err(text);
  const std::string path = state_dir + "/first-start.txt";
  if (auto written = write_secret_file(path, text); !written)
    return cli.terminal.err(written.error().message() + '\n');
  cli.terminal.err("instructions for joining other machines: " + path + '\n');
}

Result<int> run_node(const Invocation& args, CliContext& cli) {
  keep_memory_private();
  Environment environment = Environment::capture();
  const bool has_systemd = !environment.get("NOTIFY_SOCKET").empty();
  const Result<Secret> join_token = read_join_token(args, environment);
  if (!join_token) return fail(join_token.error());
  Result<ConfigSources> sources = node_sources(args, std::move(environment));
  if (!sources) return fail(sources.error());
  ManagedFile managed(*std::move(sources), cli);
  return launch_node(
      {.clock = cli.clock,
       .join_token = *join_token,
       .store = managed.store,
       .read_config =
           [&managed](const std::optional<ManagedSettings::Texts>& values) { return managed.read(values); },
       .has_coord_flag = args.has("coord"),
       .has_systemd = has_systemd,
       .print = [&cli](const std::string& text) { cli.terminal.err(text); },
       .print_error = [&cli](const Error& error) { print_error(cli.terminal, cli.output, error); },
       .introduce = [&cli](const std::string& text,
                           const std::string& state_dir) { introduce(text, state_dir, cli); }});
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
