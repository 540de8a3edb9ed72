#include <unistd.h>

#include "base/threads/work_thread.hpp"
#include "control/control.hpp"
#include "data_archive/data_archive_feature.hpp"
#include "deploy/deploy.hpp"
#include "deploy/machine/running_packages.hpp"
#include "deploy/routes/deployment_reader.hpp"
#include "endpoints/endpoints_feature.hpp"
#include "events/events_feature.hpp"
#include "exec/exec_feature.hpp"
#include "facts/facts_feature.hpp"
#include "files/files_feature.hpp"
#include "gateway/gateway_feature.hpp"
#include "history/history_feature.hpp"
#include "hosting/libraries/builtin_instance.hpp"
#include "hubs/hubs_feature.hpp"
#include "jobs/jobs_feature.hpp"
#include "jobs/machine/release_feature.hpp"
#include "leases/leases_feature.hpp"
#include "model/machine_credential.hpp"
#include "node/boot_warning.hpp"
#include "node/cluster_files.hpp"
#include "node/impl/parts.hpp"
#include "node/problem_metrics.hpp"
#include "node/reachability_feature.hpp"
#include "node/stall_feature.hpp"
#include "node/system_settings.hpp"
#include "notify/notify_feature.hpp"
#include "records/records.hpp"
#include "service_store/service_store_feature.hpp"
#include "shell/shell_feature.hpp"
#include "state/generation.hpp"
#include "vars/vars_feature.hpp"

extern const p2p::PluginEntry p2p_builtin_system;

namespace p2p {

/// Those after `access`. Their order is that of their ticks, routes and problems; no installation depends on it.
Result<void> P2PAdminSystem::Parts::install_features() {
  // An archive may be unpacked by hand. The feature `jobs` removes this sign of it.
  if (leadership->signer().ca != nullptr && is_restored_folder(*state, context->home + "/jobs")) {
    log.warn("Cluster",
             "the state directory comes from a backup or copy; later changes are lost unless another node "
             "has them");
    // The node must start even so, or nobody could free its disk.
    if (auto raised = raise_generation(*state, clock.wall()); !raised)
      log.error("Cluster", "{}; copies of services keep the epochs of that backup", raised.error().message());
  }
  const auto reachability = [this] {
    return install_reachability(
        *context, loop, *access,
        [this](const std::string& text) {
          log.warn("Cluster", "{}", text);
          if (print_on_terminal && !live.current().log_file.empty()) print_on_terminal("warning: " + text);
        },
        [this] { cluster->withdraw(); });
  };
  const auto hubs = [this] {
    return install_hubs(wiring->for_hubs,
                        {cluster->tunnels(), [this] { return access->table(); },
                         [this] { return std::pair(access->tls()->server(), access->tls()->client()); },
                         std::bind_front(&AccessFeature::change_table, access)});
  };
  const auto retired = [this] { return access->retired_machines(); };
  const auto refuse = [this](bool is_drained) { drain(is_drained); };
  const auto announce = [this](Value programs) { own_catalogue->set_programs(std::move(programs)); };
  const RequestKeyHooks key_hooks{
      [this](std::string_view token) { return authenticator->authenticate(token, clock.wall()); },
      [this](KeyClaims& claims) { key_claims = &claims; }};
  NodeMethods& node_methods = router->node_methods();
  std::vector<Job> connections;
  const auto provide = [&]<class T>(Provided<T>& interface,
                                    std::type_identity_t<Result<Providing<T>>> made) -> Installed {
    if (!made) return fail(std::move(made.error()));
    connections.emplace_back([&interface, &provider = made->provided] { interface.connect(provider); });
    return std::move(made->feature);
  };
  const auto provide_deploy = [&]() -> Installed {
    Result<InstalledDeploy> made = install_deploy(wiring->for_deploy, refuse);
    if (!made) return fail(std::move(made.error()));
    node->connect_deployments(std::bind_front(&DeploymentReader::outlines, &made->reader));
    node->connect_packages(std::bind_front(&RunningPackages::of, &made->running_packages));
    made->running_packages.on_change([this] { own_catalogue->schedule_update(); });
    connections.emplace_back([this, provided = made->provided] {
      wiring->placements.connect(provided.placements);
      wiring->maintenance.connect(provided.maintenance);
      wiring->drain.connect(provided.drain);
      wiring->store_problems.connect(provided.store_problems);
      wiring->deployed_data.connect(provided.data);
    });
    return std::move(made->feature);
  };
  const std::vector<std::function<Installed()>> all{
      [&] { return install_records(*context, loop, retired); },
      [&] { return provide(wiring->vars, install_vars(wiring->for_vars)); },
      [&] { return provide(wiring->jobs, install_jobs(wiring->for_jobs, node_methods)); },
      [&] { return provide(wiring->release_tasks, install_release_tasks(*context)); },
      [&] { return install_gateway(*context); },
      [&] { return install_files(*context, loop); },
      [&] { return install_shell(*context); },
      [&] { return install_exec(*context, loop); },
      [&] { return install_control(wiring->for_control, node_methods); },
      provide_deploy,
      [&] { return install_data_archive(wiring->for_data_archive, loop); },
      [&] { return install_leases(wiring->for_leases); },
      [&] { return install_endpoints(wiring->for_endpoints, announce, update_endpoints); },
      [&] {
        // NOLINTNEXTLINE(bugprone-unchecked-optional-access): it is made before the services
        const auto use_sizes = [this](StoreSizeReader sizes) { inherited->connect_stores(std::move(sizes)); };
        return provide(wiring->store_recovery,
                       install_service_store(wiring->for_service_store, node_methods,
                                             std::make_unique<WorkThread>("stores"), key_hooks, use_sizes));
      },
      [&] { return provide(wiring->fact_source, install_facts(*context)); },
      [&] { return install_history(*context); },
      reachability,
      hubs,
      [&] {
        return install_events(wiring->for_events, node_methods,
                              {node_events->on_change, own_catalogue->idle_services,
                               [this] { own_catalogue->schedule_update(); }});
      },
      [&] { return provide(wiring->notifications, install_notify(wiring->for_notify, loop)); },
      [&] { return install_boot_warning(*context); },
      [&] { return install_stall_report(*context); },
      [&] { return install_problem_metrics(*context); }};
  for (const auto& install : all) {
    Installed feature = install();
    if (!feature) return fail(std::move(feature.error()));
    features.push_back(*std::move(feature));
  }
  wiring->inventory.connect(*access);
  for (Job& connection : connections) connection();
  api.match_facts = std::bind_front(&FactSource::match_facts, &*wiring->fact_source);
  return {};
}

Result<void> P2PAdminSystem::Parts::make_context(const Config& config) {
  const Result<Endpoint> first_address = advertised_address(config, listen);
  if (!first_address) return fail(first_address.error());
  api.self = {facts.node_id, config.role, &tags};
  api.listen_address = listen.address_text();
  api.port = listen.port;
  api.loopback = !is_networked;
  api.local_trust = config.local_trust;
  api.node_uid = getuid();
  api.allowed_origins = config.allowed_origins;
  api.metrics = config.metrics;
  api.ui_dir = config.ui_dir;
  api.request_rates = &request_rates;
  const auto start_in_service = [this](const TaskService& service, std::vector<std::string> command,
                                       UniqueFd input, ServiceTasks::Done started) {
    service_tasks->start(
        {service.name, service.other_version, service.needs_only_data, service.may_fill_lost_data,
         std::move(command), std::move(input), service.number, service.owned_services},
        std::move(started));
  };
  const auto kill_in_service = [this](const TaskService& service) {
    service_tasks->kill(service.name, service.number);
  };
  context.emplace(NodeContext{
      {.loop = loop,
       .clock = clock,
       .random = random,
       .log = log,
       .facts = facts,
       .state = *state,
       .home = node_folder(listen.port),
       .peers = *peers,
       .leadership = *leadership,
       .audit = *audit,
       .api = api,
       .is_stopping = stopping},
      {.config = config,
       .live_config = live,
       .cluster_files = all_cluster_files(),
       .channels = channels.emplace(loop, config.program, start_in_service, kill_in_service),
       .view = *node,
       .services = *services,
       .health = *health,
       .services_folder = *folder,
       .actions = *actions,
       .traces = traces,
       .advertised = [this, first = *first_address] { return cluster ? cluster->advertised() : first; },
       .streams = [this]() -> const FollowedStreams& { return layer->streams(); }}});
  wiring.emplace(*context);
  return {};
}

Result<void> P2PAdminSystem::Parts::install_access() {
  AccessFeature::Hooks hooks;
  hooks.use_tls = [this](const TlsServerPtr& secured) {  // for new connections; open ones continue
    tls_server = secured;
    server.require_tls(secured);
    for (const auto& side : sides)
      side->loop().post([at = side.get(), secured] { at->server().require_tls(secured); });
  };
  hooks.use_table = [this](const AccessTablePtr& table) { use_access_table(table); };
  hooks.use_token_keys = [this](const std::function<Result<KeyRing>()>& make_ring) {
    for (const auto& side : sides)
      if (Result<KeyRing> ring = make_ring()) side->replace_keys(*std::move(ring));
    Result<KeyRing> ring = make_ring();
    return ring ? authenticator->replace_keys(*std::move(ring)) : fail(ring.error());
  };
  hooks.join = [this](const Endpoint& at) { cluster->join(at); };
  hooks.hold_requests = [this](bool is_held) {
    gate.hold(is_held);
    for (const auto& side : sides) side->hold_requests(is_held);
  };
  hooks.exit = [this](const std::string& why) { stop_as_removed_coordinator(why); };
  auto installed =
      AccessFeature::install(wiring->for_access, loop, *authenticator, is_networked, std::move(hooks));
  if (!installed) return fail(std::move(installed.error()));
  access = installed->get();
  features.push_back(*std::move(installed));
  return {};
}

void P2PAdminSystem::Parts::use_access_table(const AccessTablePtr& table) {
  if (auto used = authenticator->use(table); !used)
    log.error(
        "Access",
        "the updated list of users, revocations and keys cannot be used: {}; this node still checks "
        "tokens against the previous list, so the latest changes, including revocations, have no effect here",
        used.error().message());
  const AccessTablePtr before = std::exchange(applied_table, table);
  const auto is_removed = [table, before](std::string_view id) {
    return before != nullptr && table->node_epoch(id) != before->node_epoch(id);
  };
  RevocationRule rule{++applied_tables,
                      [table, is_removed](const TokenOrigin& token) {
                        return token.subject == machine_subject ? is_removed(token.id)
                                                                : table->is_revoked(token);
                      },
                      access->rights_for_side_loops(*table)};
  for (const auto& side : sides) side->use_access_table(table, rule);
  rule.rights = access->rights(*table);
  runner->end_revoked(rule);
  cluster->set_keys(std::vector<Secret>(table->gossip_keys.begin(), table->gossip_keys.end()));
  if (RedisCache* const redis = results->redis()) redis->use_gossip_keys(table->gossip_keys);
  if (before == nullptr) return;
  const ClusterViewPtr view = cluster->view();
  links->update_health([&](std::string_view id, std::string_view inst) {  // closes the links to removed nodes
    return is_removed(id) ? PeerHealth::gone : peer_health(*view, id, inst);
  });
}

void P2PAdminSystem::Parts::offer_builtin() {
  auto builtin = builtin_instance(p2p_builtin_system, [this](BaseService& object) {
    for (const auto& feature : features) feature->attach(object);
  });
  if (builtin)
    services->offer("system", *std::move(builtin), system_settings(live.current().system));
  else
    services->report_failure("system", std::move(builtin.error()));
}

}  // namespace p2p
