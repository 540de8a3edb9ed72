#include "node/p2p_admin_system.hpp"

#include <filesystem>

#include <signal.h>
#include <unistd.h>

#include "auth/secret_check.hpp"
#include "hosting/crash_line.hpp"
#include "node/certificate_files.hpp"
#include "node/gossip_timing.hpp"
#include "node/impl/parts.hpp"
#include "node/listening.hpp"
#include "node/written_path.hpp"
#include "state/node_id.hpp"

namespace p2p {
namespace {

Result<void> check_address(const Config& config) {
  const Result<Endpoint> address = Endpoint::parse(config.address, 0);
  return address ? Result<void>() : fail(address.error());
}

Result<void> check_threads(const Config& config) {
  constexpr int most = Pins::max_loops;
  if (config.threads >= 1 && config.threads <= most) return {};
  return fail(Errc::invalid_params, "--threads " + std::to_string(config.threads) +
                                        ": expected a number from 1 to " + std::to_string(most));
}

/// The default is below the home folder. Its own error would be that /nonexistent cannot be created.
Result<void> check_state_dir(const Config& config) {
  std::error_code ignored;
  const std::string folder = std::string(no_home) + '/';
  if (!config.state_dir.starts_with(folder) || std::filesystem::exists(no_home, ignored)) return {};
  return fail(Errc::invalid_params,
              "node.state_dir: " + config.state_dir + ": this user has no home folder (HOME is " +
                  std::string(no_home) +
                  "); choose a folder with --state-dir, P2P_NODE_STATE_DIR or in a file");
}

}  // namespace

P2PAdminSystem::P2PAdminSystem(Config config, ReadConfig read)
    : config_(std::move(config)), read_(std::move(read)) {}
P2PAdminSystem::~P2PAdminSystem() = default;

Result<void> P2PAdminSystem::check(const Config& config) {
  if (auto loopback = check_address(config); !loopback) return loopback;
  if (auto loops = check_threads(config); !loops) return loops;
  if (auto folder = check_state_dir(config); !folder) return folder;
  if (auto timing = check_gossip_timing(config.gossip); !timing) return timing;
  if (auto certificate = check_certificate_paths(config); !certificate) return certificate;
  for (const auto* secret : {&config.jwt_secret, &config.jwt_previous})
    if (*secret)
      if (auto strong = check_secret((*secret)->reveal()); !strong) return strong;
  return {};
}

Result<void> P2PAdminSystem::start() {
  if (auto checked = check(config_); !checked) return checked;
  parts_ = std::make_unique<Parts>(std::move(config_), std::move(read_));
  Parts& p = *parts_;
  const Config& config = p.live.current();
  if (auto opened = p.log.reopen(config.log_file); !opened) return opened;
  Result<StateDir> state = StateDir::open(config.state_dir);
  if (!state) return fail(state.error());
  p.state.emplace(*std::move(state));
  if (auto chosen = p.choose_mode(config); !chosen) return chosen;
  Result<RunningNode> running = RunningNode::enter(*p.state);  // from here on the keys do not change
  if (!running) return fail(running.error());
  p.running.emplace(*std::move(running));
  Result<ClusterKeys> cluster = load_cluster_keys(*p.state, p.random);
  if (!cluster) return fail(cluster.error());
  Result<KeyRing> keys = make_keys(config, *cluster, p.is_networked);
  if (!keys) return fail(keys.error());
  p.authenticator.emplace(*std::move(keys), cluster->cluster_id, p.random);

  Result<BoundPort> listen = listen_on(p.server, config, p.clock, p.log);
  if (!listen) return fail(listen.error());
  p.listen = listen->address;
  if (auto told = p.running->set_port(p.listen.port); !told) return told;
  Result<ResolvedNodeId> settled = resolve_node_id(*p.state, p.listen.port, config.node_id, config.role);
  if (!settled) return fail(std::move(settled.error()));
  p.settled_id = *std::move(settled);
  const std::string& node_id = p.settled_id.id;
  p.log.set_node(node_id);
  p.audit.emplace(node_id);
  const Result<std::filesystem::path> home = p.state->directory(node_folder(p.listen.port));
  if (!home) return fail(home.error());
  const std::filesystem::path audit_file =
      config.audit_file.empty() ? *home / "audit.jsonl" : std::filesystem::path(config.audit_file);
  auto audit_log = AuditLog::open(audit_file, AuditSettings{.node = node_id}, p.loop, p.clock, p.log);
  if (!audit_log) return fail(audit_log.error());
  p.audit_log = *std::move(audit_log);
  p.audit->open(*p.audit_log, audit_file, p.loop);

  if (auto secured = p.make_network(config, *cluster); !secured) return secured;
  if (p.enrolment) p.inventory->seed(audit_file);
  p.make_trace_exporter(config, node_id);
  p.make_call_path(config, node_id);
  p.make_jobs(node_id);
  p.make_cache(config, *cluster, node_id);
  p.make_services(config);
  p.make_api(config, node_id, cluster->cluster_id);
  if (auto sides = p.make_side_loops(config, *cluster); !sides) return sides;
  if (auto made = p.make_cluster(config, *std::move(cluster), std::move(listen->udp)); !made) return made;
  if (auto made = p.make_audit_checks(); !made) return made;
  p.make_watchdog();
  p.apply(config);
  p.live.on_change([&p](const std::vector<ConfigChange>& changes) { p.config_changed(changes); });
  p.log_startup(config);
  p.start_certificate_files();
  p.listen_on_api_socket();
  p.offer_builtin();  // last: nothing started before it, so an error above needs no cleanup
  return {};
}

std::string P2PAdminSystem::introduction() { return parts_->introduction(); }

void P2PAdminSystem::print_warnings(std::function<void(const std::string&)> print) {
  parts_->print_on_terminal = std::move(print);
}

int P2PAdminSystem::run() {
  Parts& p = *parts_;
  ::signal(SIGPIPE, SIG_IGN);
  set_crash_log(p.live.current().log_file, p.live.current().log_format == Log::Format::json);
  install_crash_handler();
  p.folder->start();
  p.cluster->start();
  p.renew_certificate();
  p.start_access();
  p.tick();
  p.look_for_proxy();
  p.loop.post([&p] { p.write_ready_line(p.live.current().ready_fd); });
  p.start_loops();
  p.watchdog->start();
  p.loop.run();
  p.watchdog->main_loop_ended();
  if (p.access_sync) p.access_sync->stop();
  if (p.inventory) p.inventory->save();
  p.cluster->stop();
  p.audit_log->stop();
  p.log.info("Main", "stopped");
  if (p.services->leaked() > 0)
    _exit(p.exit_code);  // code of a service may still run: do not destroy anything
  for (const auto& side : p.sides) side->stop();
  return p.exit_code;
}

}  // namespace p2p
