#include "node/p2p_admin_system.hpp"

#include <filesystem>

#include <signal.h>
#include <unistd.h>

#include "access/certificates/certificate_files.hpp"
#include "auth/secret_check.hpp"
#include "base/files/disk_wait.hpp"
#include "base/files/write_queue.hpp"
#include "config/gossip_timing.hpp"
#include "config/written_path.hpp"
#include "hosting/libraries/crash_line.hpp"
#include "node/impl/parts.hpp"
#include "node/listening.hpp"
#include "node/version.hpp"
#include "settings/node_settings.hpp"
#include "state/machine_traits.hpp"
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
  return fail(Errc::invalid_params, "node.state_dir: " + config.state_dir +
                                        ": this user has no home folder (HOME is " + std::string(no_home) +
                                        "); choose a folder with --state-dir, P2P_NODE_STATE_DIR or "
                                        "node.state_dir in a configuration file");
}

}  // namespace

P2PAdminSystem::P2PAdminSystem(Config config, ReadConfig read, ManagedStore* managed)
    : config_(std::move(config)), read_(std::move(read)), managed_(managed) {}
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

Result<void> P2PAdminSystem::start(InstallFeature extra) {
  if (auto checked = check(config_); !checked) return checked;
  parts_ = std::make_unique<Parts>(std::move(config_), std::move(read_));
  Parts& p = *parts_;
  const Config& config = p.live.current();
  if (auto opened = p.log.reopen(config.log_file); !opened) return opened;
  const Result<ClusterKeys> keys = p.open_state(config);
  if (!keys) return fail(keys.error());

  Result<BoundPort> listen = listen_on(p.server, config, p.clock, p.log);
  if (!listen) return fail(listen.error());
  p.listen = listen->address;
  if (auto told = p.running->set_port(p.listen.port); !told) return told;
  Result<ResolvedNodeId> settled = resolve_node_id(*p.state, p.listen.port, config.node_id, config.role);
  if (!settled) return fail(std::move(settled.error()));
  p.settled_id = *std::move(settled);
  p.facts = {p.settled_id.id, config.role,    keys->cluster_id, std::string(product_version),
             p.listen,        p.clock.wall(), p.clock.now(),    host_name()};
  p.facts.instance = instance_tag(p.facts.started_wall, p.random);
  p.log.set_node(p.facts.node_id);
  if (auto opened = p.open_audit(config); !opened) return opened;

  p.make_call_path();
  p.make_peers();
  p.make_cache(config, *keys);
  // NOLINTBEGIN(bugprone-unchecked-optional-access): each is made before it is used
  p.inherited.emplace(*p.state, node_folder(p.listen.port), config.services_dir, p.log);
  p.make_services(config);
  p.make_health_checker();
  p.health->connect_inherited(p.inherited->faults());
  // NOLINTEND(bugprone-unchecked-optional-access)
  p.make_state();
  if (auto made = p.make_context(config); !made) return made;
  if (auto installed = p.install_access(); !installed) return installed;
  if (auto made = p.make_cluster(config, *keys, std::move(listen->udp)); !made) return made;
  p.make_catalogue();
  p.make_links();
  if (auto installed = p.install_features(); !installed) return installed;
  p.features.push_back(install_node_settings(*p.context, managed_));
  if (extra != nullptr) {
    Installed feature = extra(*p.context);
    if (!feature) return fail(std::move(feature.error()));
    p.features.push_back(*std::move(feature));
  }
  if (auto made = p.make_loops(config, *keys); !made) return made;
  p.make_watchdog();
  p.node->connect({p.cluster.get(), &*p.own_catalogue, p.watchdog.get(), &*p.router, &*p.links,
                   &p.remote_calls, &*p.peer_usage, &*p.load_balancer});
  p.access->activate(*keys);
  p.apply(config);
  p.live.on_change([&p](const std::vector<ConfigChange>& changes) { p.config_changed(changes); });
  p.log_startup(config);
  p.listen_on_api_socket();
  return {};
}

std::string P2PAdminSystem::introduction() { return parts_->access->introduction(); }

std::span<const Route> P2PAdminSystem::routes() const { return parts_->layer->routes().all(); }

void P2PAdminSystem::print_warnings(std::function<void(const std::string&)> print) {
  parts_->print_on_terminal = std::move(print);
}

int P2PAdminSystem::run() {
  Parts& p = *parts_;
  p.offer_builtin();  // not in `start`: it has threads, which only a node that runs can stop
  ::signal(SIGPIPE, SIG_IGN);
  set_crash_log(p.live.current().log_file, p.live.current().log_format == Log::Format::json);
  install_crash_handler();
  p.folder->start();
  p.cluster->start();
  p.tick();
  p.look_for_proxy();
  p.loop.post([&p] { p.write_ready_line(p.live.current().ready_fd); });
  p.start_loops();
  p.watchdog->start();
  {
    const LimitedDiskWaits limited;
    p.loop.run();
  }
  p.watchdog->main_loop_ended();
  (void)WriteQueue::finish_all();  // cannot fail without the limit
  p.access->save();
  p.cluster->stop();
  p.audit_log->stop();
  p.log.info("Main", "stopped");
  if (p.services->versions().leaked() > 0)
    _exit(p.exit_code);  // code of a service may still run: do not destroy anything
  for (const auto& side : p.sides) side->stop();
  return p.exit_code;
}

}  // namespace p2p
