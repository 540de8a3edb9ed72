#include "node/start/node_launch.hpp"

#include <algorithm>
#include <filesystem>
#include <iterator>
#include <utility>
#include <vector>

#include <sys/prctl.h>
#include <sys/resource.h>

#include "base/processes/process_limits.hpp"
#include "node/p2p_admin_system.hpp"
#include "node/start/late_address.hpp"
#include "node/start/network_start.hpp"
#include "state/network_files.hpp"

namespace p2p {
namespace {

constexpr int exit_try_again = 75, exit_refused = 78;  // EX_TEMPFAIL and EX_CONFIG of sysexits.h

/// At the start, the error can name the limit. Later, it would show as a crash or as an unrelated error.
Result<void> check_limits(std::vector<std::string>& warnings) {
  for (LowLimit& low : low_process_limits()) {
    if (low.is_fatal) return fail(Errc::unavailable, std::move(low.text));
    warnings.push_back(std::move(low.text));
  }
  return {};
}

int refuse_start(const NodeLaunch& launch, const Error& error) {
  launch.print_error(error);
  return exit_refused;
}

/// One start of the node. With `undone`, it uses those values of `config set`, and saves them if the start succeeds.
Result<int> start_once(const NodeLaunch& launch, const std::optional<ManagedSettings>& undone,
                       bool& has_run) {
  std::vector<std::string> warnings;
  if (auto enough = check_limits(warnings); !enough) return refuse_start(launch, enough.error());
  Result<Config> config = undone ? launch.read_config(undone->values) : launch.read_config(std::nullopt);
  if (auto added = config ? add_network_defaults(*config) : Result<void>(); !added)
    config = fail(added.error());
  if (!config && config.error().detail()["usage"] == Value(true)) return fail(config.error());
  if (!config) return refuse_start(launch, config.error());
  if (config->role == "coordinator" && launch.has_coord_flag && launch.join_token.empty() &&
      !std::filesystem::exists(std::filesystem::path(config->state_dir) / joined_coordinator_file))
    return fail(
        Errc::invalid_params, "--coord: a coordinator needs --join-token to join an existing cluster",
        Value{{"hint", "create the token on the first coordinator: p2p_admin token join --coordinator"}});
  if (auto there = await_own_address(*config, !launch.join_token.empty(), launch.clock, launch.print);
      !there) {
    launch.print_error(there.error());
    return exit_try_again;
  }
  if (auto fits = check_dial_out_options(*config, launch.join_token); !fits) return fail(fits.error());
  if (auto joined = join_if_ordered(Secret(std::string(launch.join_token.reveal())), *config, launch.clock,
                                    launch.print);
      !joined)
    return joined.error().detail()["refused"] == Value(true)
               ? Result<int>(refuse_start(launch, joined.error()))
               : fail(joined.error());
  std::ranges::move(warnings, std::back_inserter(config->warnings));
  const std::string state_dir = config->state_dir;
  if (has_run) config->ready_fd = -1;  // the first start has closed it
  const auto read_again = [&launch, network = NetworkSettings(*config)] {
    Result<Config> changed = launch.read_config(std::nullopt);
    if (changed) network.complete(*changed);
    return changed;
  };
  P2PAdminSystem system(*std::move(config), read_again, &launch.store);
  if (auto started = system.start(); !started) {
    if (started.error().code() == Errc::conflict) return fail(started.error());
    return refuse_start(launch, started.error());
  }
  if (auto saved = undone ? launch.store.save(*undone) : Result<void>(); !saved)
    launch.print(saved.error().message() + '\n');
  has_run = true;
  launch.introduce(system.introduction(), state_dir);
  system.print_warnings([&launch](const std::string& line) { launch.print(line + '\n'); });
  return system.run();
}

}  // namespace

void keep_memory_private() {
  const rlimit none{0, 0};
  setrlimit(RLIMIT_CORE, &none);
  prctl(PR_SET_DUMPABLE, 0);
}

/// The starts with new values of `config set` are counted, since those may also crash the node.
Result<int> launch_node(const NodeLaunch& launch) {
  constexpr int max_trial_starts = 3, exit_not_joined = 3;
  bool has_run = false;
  const auto start = [&](const std::optional<ManagedSettings>& undone) {
    return start_once(launch, undone, has_run);
  };
  const ManagedSettings trial = launch.store.load().value_or(ManagedSettings());
  if (trial.is_on_trial() && trial.starts >= max_trial_starts)
    return start(trial.undone("the node stopped three times before it reached the cluster"));
  Result<int> status = start({});
  if (launch.store.needs_restart && status == 0) return launch.has_systemd ? exit_try_again : start({});
  if (!trial.is_on_trial() || (has_run && status != exit_not_joined)) return status;
  if (!status) launch.print_error(status.error());
  launch.print("trying again without the latest values of `config set`\n");
  return start(trial.undone(has_run ? "the node did not reach the cluster" : "the node failed to start"));
}

}  // namespace p2p
