#include "node/impl/parts.hpp"

#include <signal.h>
#include <system/cgroup_limits.hpp>

#include "access/joining/network_mode.hpp"
#include "base/files/staged_file.hpp"
#include "base/time/units.hpp"
#include "endpoints/endpoints_feature.hpp"
#include "framework/event_handlers.hpp"
#include "model/method_path.hpp"
#include "net/addresses/local_address.hpp"
#include "net/processes/systemd.hpp"
#include "node/boot_warning.hpp"
#include "node/quiet_point.hpp"
#include "node/version.hpp"
#include "state/node_id.hpp"

namespace p2p {
namespace {

/// The first byte of connections that carry gossip (message types of the Serf protocol). 10 is encrypted
/// gossip; the others are accepted only to be rejected with a proper error.
constexpr std::string_view gossip_first_bytes{"\x00\x06\x08\x09\x0a\xf4", 6};
// added to the drain timeout: what the watchdog needs at most to leave the cluster and to write the audit log
constexpr std::chrono::seconds stop_margin{10};

}  // namespace

HttpLimits limits_of_loop(const Config& config) {
  HttpLimits limits = config.http;
  limits.total_buffered /= static_cast<std::size_t>(config.threads);
  return limits;
}

/// Opens the state directory, chooses the mode, and returns the keys of the cluster.
Result<ClusterKeys> P2PAdminSystem::Parts::open_state(const Config& config) {
  Result<StateDir> opened = StateDir::open(config.state_dir);
  if (!opened) return fail(opened.error());
  state.emplace(*std::move(opened));
  const Result<bool> mode = choose_mode(config, *state, clock, random);
  if (!mode) return fail(mode.error());
  is_networked = *mode;
  Result<RunningNode> entered = RunningNode::enter(*state);  // from here on the keys do not change
  if (!entered) return fail(entered.error());
  running.emplace(*std::move(entered));
  Result<ClusterKeys> keys = load_cluster_keys(*state, random);
  Result<KeyRing> ring = keys ? make_keys(config, keys->jwt_seed, is_networked) : fail(keys.error());
  if (!ring) return fail(ring.error());
  authenticator.emplace(*std::move(ring), keys->cluster_id, random);
  return keys;
}

Result<void> P2PAdminSystem::Parts::open_audit(const Config& config) {
  const Result<std::filesystem::path> home = state->directory(node_folder(listen.port));
  if (!home) return fail(home.error());
  const std::filesystem::path file =
      config.audit_file.empty() ? *home / "audit.jsonl" : std::filesystem::path(config.audit_file);
  auto opened = AuditLog::open(file, AuditSettings{.node = facts.node_id}, loop, clock, log);
  if (!opened) return fail(opened.error());
  audit_log = *std::move(opened);
  audit.emplace(facts.node_id).open(*audit_log, file, loop);
  return {};
}

void P2PAdminSystem::Parts::make_call_path() {
  runner.emplace(methods, loop, calls.loop(0), &*audit, facts.node_id);
  runner->on_slow_step([this](std::string_view service, std::chrono::milliseconds time) {
    counters.stalled(time);
    log.warn("Main",
             "{} blocked the main loop for {} ms and delayed everything else; in the service's code, move "
             "blocking work into run_blocking() (very large parameters or results also take time)",
             service, time.count());
  });
  bridge.emplace(*runner, log, LocalNode{facts.node_id, facts.role, &tags});
  rpc.emplace(*runner, &*audit, RPCMethods::Limits{});
  rpc->set_traces(&traces.front());
}

void P2PAdminSystem::Parts::make_cache(const Config& config, const ClusterKeys& keys) {
  results.emplace(loop, random, log, config.cache, keys.cluster_key, keys.cluster_id, facts.node_id);
  RedisCache* const redis = results->redis();
  invalidation_sender.emplace(
      loop,
      [this](const std::string& to, Value entries, InvalidationSender::Done done) {
        // for nodes that do not respond in time, Redis is used as well
        constexpr std::chrono::milliseconds timeout{500};
        peers->call_as_node(
            {to, "invalidate_results", Value{{"results", std::move(entries)}}, Role::operator_, timeout},
            std::move(done));
      },
      [redis](const std::vector<std::string>& to, const Value& entries) {
        if (redis == nullptr) return;
        Value nodes = Value::array();
        for (const std::string& node : to) nodes.push_back(node);
        redis->publish(Value{{"to", std::move(nodes)}, {"invalidate", entries}});
      });
  if (redis != nullptr) redis->subscribe([this](const Value& message) { on_redis_invalidation(message); });
}

/// An invalidation that came through Redis, from a node that could not reach this one.
void P2PAdminSystem::Parts::on_redis_invalidation(const Value& message) {
  const Value &to = message["to"], &entries = message["invalidate"];
  if (!to.is_array() || !entries.is_array() ||
      std::ranges::find(to.as_array(), Value(facts.node_id)) == to.as_array().end())
    return;
  for (const Value& entry : entries.as_array())
    if (const auto invalidation = Invalidation::parse(entry))
      (void)invalidate_results(runner->snapshot(), &*results, *invalidation);
}

/// Release 1.4.0 kept no such file. A service that it has started has a folder in `data`.
static void restore_start_limits(StartLimits& limits, const StateDir& state, const std::string& folder,
                                 Log& log) {
  const std::string file = folder + "/start_limits";
  const Result<Secret> saved = state.read(file);
  limits.restore(saved ? std::string(saved->reveal()) : "", [path = state.path() / file,
                                                             &log](const std::string& text) {
    if (const auto written = write_atomically(path, text, {.is_durable = false}); !written)
      log.warn("Hosting",
               "{}; after a restart of the node, a program may get only the time of a new version to start",
               written.error().message());
  });
  if (saved) return;
  std::error_code error;
  for (std::filesystem::directory_iterator entry(state.path() / folder / "data", error), end;
       !error && entry != end; entry.increment(error))
    if (const std::string name = entry->path().filename(); is_service_name(name)) limits.assume_has_run(name);
  // Otherwise the next start would assume the same of a program that has never passed its check.
  if (!error) limits.save();
}

std::shared_ptr<ProgramPorts> P2PAdminSystem::Parts::make_program_ports() {
  const std::string file = node_folder(listen.port) + "/ports";
  ProgramPorts::Hooks hooks;
  hooks.host = [this] {  // behind NAT, nothing can listen on the advertised address
    return (is_local_address(cluster->advertised()) ? cluster->advertised() : listen).address_text();
  };
  hooks.save = [this, file](const std::string& text) {
    if (const auto saved = write_atomically(state->path() / file, text, {.is_durable = false}); !saved)
      log.warn("Hosting", "{}; programs may get other ports when the node restarts", saved.error().message());
  };
  // NOLINTNEXTLINE(bugprone-unchecked-optional-access): the state directory is opened first
  const Result<Secret> saved = state->read(file);
  return std::make_shared<ProgramPorts>(clock, saved ? std::string(saved->reveal()) : "", random.next(),
                                        std::move(hooks));
}

void P2PAdminSystem::Parts::make_services(const Config& config) {
  dependencies.emplace(ServiceDependencies{*runner, *bridge, log, cells, std::string(product_version),
                                           [this](const std::string& service) -> Result<std::string> {
                                             Result<std::filesystem::path> path = state->directory(
                                                 node_folder(listen.port) + "/data/" + service);
                                             if (!path) return fail(path.error());
                                             return path->string();
                                           }});
  dependencies->result_cache = &*results;
  dependencies->broadcast_invalidation = [this](const Value& entries) {
    invalidation_sender->send_to_all(entries);
  };
  ServiceRegistry::Hooks hooks;
  hooks.reload_folder = [this](const std::string& name) {
    if (name == "system")
      offer_builtin();
    else
      folder->force_load(name);
  };
  hooks.loaded = [this](const std::string& service, const std::string& hash, bool succeeded) {
    counters.loaded(service, succeeded);
    audit->record_own("service.load", service + (hash.empty() ? "" : " sha256:" + hash),
                      succeeded ? "ok" : "failed");
  };
  hooks.any_changed = [this] {
    if (health) health->update();
    if (node_events) node_events->services_changed(*services, node->self());
    if (own_catalogue) own_catalogue->schedule_update();  // a page was added
    if (update_endpoints) update_endpoints();
  };
  services.emplace(
      methods, *dependencies, ServiceTimeouts{},
      [this](Job job) { after_quiet_point(loop, side_executors, std::move(job)); }, std::move(hooks));
  // NOLINTNEXTLINE(bugprone-unchecked-optional-access): the state directory is opened first
  restore_start_limits(services->start_limits(), *state, node_folder(listen.port), log);
  HostingSettings settings;
  settings.services_dir = config.services_dir;
  settings.state_dir = state->path().string();
  settings.compiler = config.compiler;
  settings.compile_timeout = config.compile_timeout;
  settings.compile_jobs = config.compile_jobs;
  if (const auto limits = system_service::read_limits())
    settings.limits = {limits->cpus.value_or(0), static_cast<std::uint64_t>(limits->memory.value_or(0))};
  settings.watch = config.watch;
  settings.scan_interval = config.scan_interval;
  settings.sdk_include = config.sdk_include;
  settings.sdk_library = config.sdk_library;
  settings.hosts.python_sdk = config.sdk_python;
  settings.hosts.program = config.host_program;
  // NOLINTNEXTLINE(bugprone-unchecked-optional-access): the state directory is opened first
  settings.hosts.endpoints_dir = endpoints_folder(config, *state);
  settings.hosts.variables = config.variables;
  settings.hosts.environments = (state->path() / "venv").string();
  settings.accounts = {config.require_account,
                       config.allow_shared_account,
                       listen.port,
                       config.sdk_python,
                       (state->path() / node_folder(listen.port)).string(),
                       config.services_dir,
                       runs_in_packaged_unit(config.role)};
  if (settings.accounts.is_packaged)
    settings.accounts.inherited = open_inherited_accounts(settings.accounts, log);
  if (state->directory(node_folder(listen.port))) settings.inherited_types = {settings.accounts, log};
  settings.hosts.random = &random;
  settings.hosts.ports = make_program_ports();
  settings.hosts.audit = &*audit;
  settings.hosts.leftovers =
      &leftovers.emplace(loop, log, (state->path() / node_folder(listen.port)).string(), random.next());
  settings.hosts.node = Value{{"role", config.role}, {"port", listen.port}};
  if (const auto run = state->directory(node_folder(listen.port) + "/run"))
    settings.hosts.run_dir = run->string();
  const std::string disabled = node_folder(listen.port) + "/disabled";
  settings.read_disabled = [this, disabled]() -> Result<std::string> {
    Result<Secret> text = state->read(disabled);
    if (!text) return fail(std::move(text.error()));
    return std::string(text->reveal());
  };
  settings.write_disabled = [this, disabled](const std::string& text) {
    return state->write(disabled, text);
  };
  folder.emplace(loop, log, *services, settings);
  ServiceTasks::Hooks task_hooks;
  task_hooks.fill_vars = [this](const std::string& name, ServiceSettings& version) {
    return wiring->for_vars.fill_for_task(name, version);
  };
  task_hooks.check_secrets = [this](const std::string& name, const ServiceSettings& version,
                                    const std::vector<std::string>& owned) {
    return wiring->for_vars.check_secrets_for_owner(name, version, owned);
  };
  task_hooks.expects_files = [this](const std::string& name) {
    return wiring->deployed_data->expects_files(name);
  };
  task_hooks.find_place = [this](const std::string& name, std::function<void(Result<DataPlace>)> done) {
    wiring->deployed_data->find_place(name, std::move(done));
  };
  service_tasks.emplace(loop, *services, *folder, std::move(settings), std::move(task_hooks));
  actions.emplace(loop, *services, *folder);
}

void P2PAdminSystem::Parts::make_health_checker() {
  HealthChecker::Hooks hooks;
  hooks.changed = [this] {
    if (update_endpoints) update_endpoints();
    if (own_catalogue) own_catalogue->schedule_update();
  };
  hooks.announce = [this](const std::string& service, const std::string& reason) {
    node_events->health_changed(service, reason, node->self());
  };
  health.emplace(*services, random, log, std::move(hooks));
}

void P2PAdminSystem::Parts::make_state() {
  node.emplace(NodeState::Parts{facts, loop, log, live, *services, *health, methods, calls, cells, counters,
                                *results, *audit, *peers, *leadership, features,
                                [this] { return folder->first_scan_done(); },
                                [this] { return leftovers->problems(); }, api.token_lifetime});
  node_events.emplace(
      node->events(), facts.node_id, [this](const ClusterMember& member) { return node->row_of(member); },
      clock,
      [this](std::string event) {
        if (cluster) cluster->send_event(std::string(NodeEvents::shared_event), std::move(event));
      });
  node_events->on_reload([this](std::string_view at, std::string_view service) {
    if (load_balancer) load_balancer->forget_failures(at, service);
  });
}

void P2PAdminSystem::Parts::make_catalogue() {
  OwnCatalogue::ServiceDetails details;
  details.version = [this](std::string_view service) {
    const ServiceSlot* slot = services->find(service);
    return slot == nullptr || slot->running == nullptr ? std::string() : slot->running->info().version;
  };
  details.is_program = [this](std::string_view service) {
    const ServiceSlot* slot = services->find(service);
    return slot != nullptr && slot->running != nullptr &&
           slot->running->settings().process.program.has_value();
  };
  details.has_page = [this](std::string_view service) {
    const ServiceSlot* slot = services->find(service);
    return slot != nullptr && slot->has_page;
  };
  details.unhealthy_reason = [this](std::string_view service) { return health->announced_reason(service); };
  details.awaits_check = [this] { return health->awaits_first_result(); };
  details.events = [this](std::string_view service) { return subscriptions_of(services->find(service)); };
  details.folder = [this](std::string_view service) {
    const ServiceSlot* slot = services->find(service);
    return slot == nullptr ? std::string() : slot->folder;
  };
  details.package = [this](std::string_view service) {
    const ServiceSlot* slot = services->find(service);
    return slot == nullptr ? std::string() : node->running_package(slot->folder);
  };
  details.is_moving = [this](std::string_view service) {
    return router && router->is_moving({}, service) && router->moving().is_planned(service);
  };
  details.stopping_without_lease = [this] {
    std::set<std::string> names;
    for (const auto& version : services->versions().retiring())
      if (!version->settings().exclusive) names.insert(version->name());
    return names;
  };
  details.timeout_ms = [this](const MethodEntry& method) { return runner->timeout_of(method) / 1'000'000; };
  own_catalogue.emplace(
      methods, loop, log, std::move(details), [this] { return cluster->catalogue()->nodes().size(); },
      [this](std::vector<std::string> names, const CatalogueDocumentPtr& document) {
        // While the node stops, its services are not withdrawn one by one.
        if (!stopping)
          cluster->announce_services(std::move(names), document, own_catalogue->hash(),
                                     folder->first_scan_done() && services->is_settled());
      });
  rpc->set_not_found_handler([this](const CallRequest& request, Error error) {
    const bool may_read_cluster = request.caller != nullptr && request.caller->has_scope("read:cluster");
    if (!folder->first_scan_done()) return not_scanned(request.path.text());
    error = router->for_missing_copy(std::move(error), request.path);
    if (is_no_copy_error(error)) return error;
    return may_read_cluster ? add_offering_nodes(std::move(error), *cluster->catalogue(), request.path)
                            : error;
  });
}

/// Each step of a service's stop has a time limit, but may block the main loop until then.
void P2PAdminSystem::Parts::allow_time_for_cleanup() {
  const std::chrono::milliseconds timeout = services->versions().longest_stop_timeout();
  watchdog->set_cleanup_timeout(timeout);
  if (timeout.count() == 0) return;
  const std::chrono::microseconds longest = timeout + stop_margin;
  notify_systemd(live.current().notify_socket, fmt::format("EXTEND_TIMEOUT_USEC={}", longest.count()));
}

void P2PAdminSystem::Parts::make_watchdog() {
  Watchdog::Hooks hooks;
  hooks.stop = [this, systemd = live.current().notify_socket](int number) {
    log.info("Main", "{}: stopping; running calls have {} to finish",
             number == SIGTERM ? "SIGTERM" : "SIGINT", duration_text(watchdog->drain_timeout()));
    cluster->set_draining(true);  // at once, since the main loop may be blocked
    const std::chrono::microseconds longest = watchdog->drain_timeout() + stop_margin;
    notify_systemd(systemd, fmt::format("STOPPING=1\nEXTEND_TIMEOUT_USEC={}", longest.count()));
    loop.post([this] { stop(); });
  };
  hooks.reload = [this] { loop.post([this] { reload(); }); };
  hooks.samples_are_old = [this] { return node->samples_are_old(); };
  hooks.degraded_changed = [this](const std::string& why) { cluster->set_degraded_reasons(why); };
  hooks.node_stalled = [this](std::chrono::milliseconds time) {
    loop.post([this, time] { counters.stalled(time); });
  };
  hooks.leave = [this] { cluster->leave_without_main_loop(); };
  hooks.has_left = [this] { return cluster->has_left(); };
  hooks.close = [this] { audit_log->stop(); };
  watchdog = std::make_unique<Watchdog>(clock, pool, log, std::move(hooks));
  watchdog->watch("the main loop", pulse, runner->work());
  for (const auto& side : sides)
    watchdog->watch("loop " + std::to_string(side->number()), side->pulse(), side->runner().work());
}

/// The HTTP API of the main loop, and the side loops.
Result<void> P2PAdminSystem::Parts::make_loops(const Config& config, const ClusterKeys& cluster_keys) {
  context->add_routes(peer_routes(*peers));
  layer.emplace(api, *rpc, *runner, *authenticator, *node, log, clock, random);
  layer->use_key_claims(key_claims);
  node->add_loop(server, *layer, pulse);
  handler.set(*layer);
  const auto take_gossip = [this](HttpServer::Diverted connection) {
    cluster->accept_stream(std::move(connection));
  };
  server.divert_non_http(gossip_first_bytes, take_gossip);
  const SideLoop::Shared shared{clock,   random,  log,   pool,   loop,  handler,
                                *runner, methods, calls, *audit, *node, api};
  for (unsigned number = 1; number < calls.loops(); ++number) {
    Result<KeyRing> keys = make_keys(config, cluster_keys.jwt_seed, is_networked);
    if (!keys) return fail(keys.error());
    auto side_authenticator =
        std::make_unique<Authenticator>(*std::move(keys), cluster_keys.cluster_id, random);
    if (const AccessTablePtr table = access->table())
      if (auto used = side_authenticator->use(table); !used) return used;
    SideLoop& side =
        *sides.emplace_back(std::make_unique<SideLoop>(number, shared, std::move(side_authenticator)));
    if (auto listens = side.listen_beside(server); !listens) return listens;
    side.runner().on_slow_step([this, number](std::string_view service, std::chrono::milliseconds time) {
      loop.post([this, time] { counters.stalled(time); });
      log.warn("Main",
               "{} blocked event loop {} for {} ms and delayed the other calls on that loop; in the "
               "service's code, move blocking work into run_blocking()",
               service, number, time.count());
    });
    dependencies->side_runners.push_back(&side.runner());
    side_executors.push_back(&side.loop());
    side.runner().set_remote_router(&*router);
    side.server().divert_non_http(gossip_first_bytes, take_gossip);
    if (tls_server) side.server().require_tls(tls_server);
    node->add_loop(side.server(), side.layer(), side.pulse());
    side.rpc().set_traces(&traces[number]);
  }
  return {};
}

}  // namespace p2p
