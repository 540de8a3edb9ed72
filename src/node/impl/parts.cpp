#include "node/impl/parts.hpp"

#include <signal.h>
#include <system/cgroup_limits.hpp>
#include <unistd.h>

#include "base/json.hpp"
#include "base/units.hpp"
#include "hosting/builtin_instance.hpp"
#include "net/systemd.hpp"
#include "node/quiet_point.hpp"
#include "node/system_settings.hpp"
#include "node/token_keys.hpp"
#include "node/version.hpp"
#include "state/machine_traits.hpp"
#include "state/node_id.hpp"

extern const p2p::PluginEntry p2p_builtin_system;

namespace p2p {
namespace {

/// The first byte of connections that carry gossip (message types of the Serf protocol). 10 is encrypted
/// gossip; the others are accepted only to be rejected with a proper error.
constexpr std::string_view gossip_first_bytes{"\x00\x06\x08\x09\x0a\xf4", 6};
// added to the compile timeout for commands on services
constexpr std::chrono::seconds reload_margin{60};
// added to the drain timeout: what the watchdog needs at most to leave the cluster and to write the audit log
constexpr std::chrono::seconds stop_margin{10};

ServiceAction action_of(ServiceCommand command) {
  switch (command) {
    case ServiceCommand::reload: return ServiceAction::reload;
    case ServiceCommand::restart: return ServiceAction::restart;
    case ServiceCommand::enable: return ServiceAction::enable;
    case ServiceCommand::disable: return ServiceAction::disable;
  }
  return ServiceAction::reload;
}

/// The other nodes. Members without the tag `inst` are not nodes of p2p_admin and have no services.
std::vector<InvalidationSender::Node> others_in(const ClusterView& view) {
  std::vector<InvalidationSender::Node> others;
  for (const ClusterMember& member : view.members()) {
    if (!member.is_self && !member.tag("inst").empty()) others.push_back({member.id, member.is_living()});
  }
  return others;
}

/// The services folder is read after the node has begun to listen.
Error not_scanned(std::string_view path) {
  return {Errc::unavailable,
          std::string(path) + " is not available yet: this node is still starting its services",
          Value{{"retry_after", 1}}};
}

}  // namespace

/// In network mode the configured secrets only verify, and only on the coordinator: a worker that knew them could issue
/// tokens for administrators.
Result<KeyRing> make_keys(const Config& config, const ClusterKeys& cluster, bool is_networked) {
  const bool has_secret = config.jwt_secret && (!is_networked || config.role == "coordinator");
  if (!has_secret) return KeyRing::from_seed(cluster.jwt_seed);
  Result<KeyRing> keys =
      is_networked ? KeyRing::from_seed(cluster.jwt_seed) : KeyRing::from_secret(*config.jwt_secret);
  if (!keys) return keys;
  if (is_networked)
    if (auto added = keys->add_previous_secret(*config.jwt_secret); !added) return fail(added.error());
  if (config.jwt_previous)
    if (auto added = keys->add_previous_secret(*config.jwt_previous); !added) return fail(added.error());
  return keys;
}

HttpLimits limits_of_loop(const Config& config) {
  HttpLimits limits = config.http;
  limits.total_buffered /= static_cast<std::size_t>(config.threads);
  return limits;
}

void P2PAdminSystem::Parts::make_trace_exporter(const Config& config, const std::string& node_id) {
  std::vector<std::string> warnings;
  std::optional<OtlpSettings> settings = OtlpSettings::read(config.variables, warnings);
  for (const std::string& warning : warnings) log.warn("Trace", "{}", warning);
  if (!settings) return;
  std::vector<std::pair<std::string, std::string>> resource{{"service.name", "p2p_admin"},
                                                            {"service.version", std::string(product_version)},
                                                            {"service.instance.id", node_id},
                                                            {"host.name", host_name()}};
  for (const auto& [key, value] : settings->resource) {
    std::erase_if(resource, [&key](const auto& attribute) { return attribute.first == key; });
    resource.emplace_back(key, value);
  }
  OtlpDocument document(resource, std::string(product_version));
  trace_exporter.emplace(*std::move(settings), std::move(document), clock, random, log);
  for (TraceRing& ring : traces) ring.export_to(&trace_exporter->queue());
  log.info("Trace", "traces are exported to {}", trace_exporter->settings().url);
}

void P2PAdminSystem::Parts::make_call_path(const Config& config, const std::string& node_id) {
  runner.emplace(methods, loop, calls.loop(0), &*audit, node_id);
  runner->on_slow_step([this](std::string_view service, std::chrono::milliseconds time) {
    counters.stalled(time);
    log.warn("Main",
             "{} blocked the main loop for {} ms and delayed everything else: blocking work belongs into "
             "run_blocking, and very "
             "large parameters or results take time, too",
             service, time.count());
  });
  bridge.emplace(*runner, log, LocalNode{node_id, config.role, &tags});
  rpc.emplace(*runner, &*audit, RPCMethods::Limits{});
  rpc->set_traces(&traces.front());
  records.emplace(OwnRecords::Sources{log.ring(), *audit, traces, [this] { return node->own_load(); }, clock,
                                      [this] { return node->own_problems(live.refusal()); },
                                      [this] { return audit_checks->verify(); }},
                  node_id);
}

void P2PAdminSystem::Parts::make_jobs(const std::string& node_id) {
  jobs.emplace(Jobs::Parts{loop, *rpc, *state, log, random, [this] { return node->known_nodes(); },
                           [this](const JobRecord& job) { audit->job_ended(job); }},
               node_id, node_folder(listen.port) + "/jobs");
  loop.post([this] { jobs->resume(); });
}

void P2PAdminSystem::Parts::make_cache(const Config& config, const ClusterKeys& keys,
                                       const std::string& node_id) {
  results.emplace(loop, random, log, config.cache, keys.cluster_key, keys.cluster_id, node_id);
  RedisCache* const redis = results->redis();
  invalidation_sender.emplace(
      loop,
      [this](const std::string& to, Value entries, InvalidationSender::Done done) {
        // for nodes that do not respond in time, Redis is used as well
        constexpr std::chrono::milliseconds timeout{500};
        call_system(
            {to, "invalidate_results", Value{{"results", std::move(entries)}}, Role::operator_, timeout},
            std::move(done));
      },
      [redis](const std::vector<std::string>& to, const Value& entries) {
        if (redis == nullptr) return;
        Value nodes = Value::array();
        for (const std::string& node : to) nodes.push_back(node);
        redis->publish(Value{{"to", std::move(nodes)}, {"invalidate", entries}});
      });
  if (redis != nullptr)
    redis->subscribe([this, node_id](const Value& message) { on_redis_invalidation(node_id, message); });
}

/// An invalidation that came through Redis, from a node that could not reach this one.
void P2PAdminSystem::Parts::on_redis_invalidation(const std::string& node_id, const Value& message) {
  const Value &to = message["to"], &entries = message["invalidate"];
  if (!to.is_array() || !entries.is_array() ||
      std::ranges::find(to.as_array(), Value(node_id)) == to.as_array().end())
    return;
  for (const Value& entry : entries.as_array())
    if (const auto invalidation = Invalidation::parse(entry))
      (void)invalidate_results(runner->snapshot(), &*results, *invalidation);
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
    audit->service_loaded(service, hash, succeeded);
  };
  hooks.any_changed = [this] {
    if (node_events) node_events->services_changed(*services, node->self());
    if (own_catalogue) own_catalogue->schedule_update();  // a page was added
  };
  services.emplace(
      methods, *dependencies, ServiceTimeouts{},
      [this](Job job) { after_quiet_point(loop, side_executors, std::move(job)); }, std::move(hooks));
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
  settings.hosts.variables = config.variables;
  settings.hosts.environments = (state->path() / "venv").string();
  settings.hosts.random = &random;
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
  folder.emplace(loop, log, *services, std::move(settings));
  actions.emplace(loop, *services, *folder);
}

void P2PAdminSystem::Parts::offer_builtin() {
  auto builtin = builtin_instance(p2p_builtin_system, [this](BaseService& object) {
    system_service::set_node_records(object, *records);
    system_service::set_node_jobs(object, *jobs);
  });
  if (builtin)
    services->offer("system", *std::move(builtin), system_settings(live.current().system));
  else
    services->report_failure("system", std::move(builtin.error()));
}

void P2PAdminSystem::Parts::make_api(const Config& config, const std::string& node_id,
                                     const std::string& cluster_id) {
  NodeFacts facts{node_id, config.role,  cluster_id,  std::string(product_version),
                  listen,  clock.wall(), clock.now(), host_name()};
  node.emplace(std::move(facts), loop, *services, methods, calls, cells, *audit, log, counters,
               live.current());
  node->set_cache(*results);
  if (trace_exporter) node->set_trace_exporter(*trace_exporter);
  node->set_scanned([this] { return folder->first_scan_done(); });
  node->set_job_starter([this](JobStart start) { jobs->start(std::move(start)); });
  actions->set_system_guard(
      {.close = [this] { return jobs->close_commands(); }, .reopen = [this] { jobs->reopen_commands(); }});
  node->set_service_command_runner([this, limit = config.compile_timeout + reload_margin](
                                       std::string_view service, ServiceCommand command, Role by, auto done) {
    actions->run_as(
        by, action_of(command), service, limit, [this, done = std::move(done)](Result<Value> result) mutable {
          loop.post(
              [done = std::move(done), result = std::move(result)]() mutable { done(std::move(result)); });
        });
  });
  node_events.emplace(
      node->events(), node_id, [this](const ClusterMember& member) { return node->row_of(member); }, clock,
      [this](std::string event) {
        if (cluster) cluster->send_event(std::string(NodeEvents::shared_event), std::move(event));
      });
  make_node_commands();
  make_reachability();
  if (tls) node->set_network(*tls, enrolment ? &*enrolment : nullptr, *inventory);
  layer.emplace(api_settings(config), *rpc, *runner, *authenticator, *node, log, clock, random);
  node->add_loop(server, *layer, pulse, traces.front());
  handler.set(*layer);
}

void P2PAdminSystem::Parts::make_node_commands() {
  NodeCommands::Node functions;
  functions.id = node->facts().node_id;
  functions.row = [this] { return node->self(); };
  functions.row_of = [this](const ClusterMember& member) { return node->row_of(member); };
  functions.running = [this] { return node->running_calls(); };
  functions.set_drained = [this](bool drained) { drain(drained); };
  functions.view = [this] { return fleet(); };
  functions.forget = [this](std::string id, NodeCommands::Forgotten done) {
    forget_machine(std::move(id), std::move(done));
  };
  functions.send_request = [this](PeerHttpRequest request, PeerHttpClient::Done done) {
    cluster->peer_client().send(std::move(request), std::move(done));
  };
  functions.unlisted = [this](const std::string& id) { return unlisted_machine(id); };
  node_commands.emplace(loop, std::move(functions));
  node->set_node_command_runner(
      [this](const std::string& id, const NodeCommandRequest& request, NodeCommands::Done done) {
        node_commands->run(id, request, std::move(done));
      });
}

Result<void> P2PAdminSystem::Parts::make_cluster(const Config& config, ClusterKeys keys,
                                                 std::unique_ptr<UdpSocket> udp) {
  const std::string peers = node_folder(listen.port) + "/peers.json";
  NodeCluster::Hooks hooks;
  hooks.join_failed = [this] { give_up_joining(); };
  hooks.id_in_use = [this](const Endpoint& at) { stop_for_duplicate_id(at); };
  hooks.save_members = [this, peers](const std::vector<std::string>& living) {
    Value list = Value::array();
    for (const std::string& at : living) list.push_back(at);
    if (auto saved = state->write(peers, json::dump(Value{{"peers", std::move(list)}}) + '\n'); !saved)
      log.warn("Cluster", "peers.json: the members could not be saved for the next start: {}",
               saved.error().message());
  };
  if (!tls)  // else the access table has them
    hooks.save_keys = [this, is_logged = false](const std::vector<Secret>& newest) mutable {
      const Result<void> saved = write_gossip_keys(*state, newest);
      if (!std::exchange(is_logged, !saved) && !saved)
        log.error(
            "Cluster",
            "gossip.keys: the keys in use could not be saved, so nodes that start now cannot join: {}; it is "
            "tried again each second",
            saved.error().message());
      return saved.has_value();
    };
  hooks.sign = [this](const PeerHttpClient::UnsignedRequest& request) {
    return authenticator->sign_for_peer(node->facts().node_id, {request.method, request.target, request.body},
                                        peer_audience(request.node, request.instance), clock.wall());
  };
  hooks.changed = [this](const ClusterViewPtr& view, const std::vector<gossip::MemberEvent>& events) {
    update_inventory(events);
    node_events->cluster_changed(view, events);
    if (view->joined) check_own_address();
    report_other_secrets(*view);
    node_commands->cluster_changed(view);
    if (access_sync) access_sync->cluster_changed(view);
    renew_at_coordinator(*view);
    stop_beside_other_coordinator(*view);
    if (access_control) access_control->cluster_changed(view);
    if (deployments) deployments->cluster_changed(view);
    peer_usage->forget_except([&view](std::string_view id) {
      const ClusterMember* const member = view->find(id);
      return member != nullptr && member->is_living();
    });
    invalidation_sender->cluster_changed(others_in(*view));
    links->update_health(
        [this, &view](std::string_view id, std::string_view inst) { return peer_health(*view, id, inst); });
  };
  if (inventory) hooks.fleet = [this] { return fleet(); };
  hooks.moved = [this](const std::string& id) { links->address_changed(id); };
  hooks.verify = [this](const std::string& expected_id, std::string_view proof, std::string_view token) {
    return check_proof(expected_id, proof, token);
  };
  if (tls) hooks.address_of = [this](const ClusterMember& member) { return secured_address_of(member); };
  std::vector<std::string> remembered;
  if (const Result<Secret> text = state->read(peers))
    if (const Result<Value> document = json::parse(text->reveal()))
      if (const Value& saved_peers = (*document)["peers"]; saved_peers.is_array())
        for (const Value& at : saved_peers.as_array())
          if (at.is_string() && remembered.size() < 32) remembered.push_back(at.as_string());
  const std::string token_keys = tls ? "" : token_key_marks(authenticator->keys(), keys.cluster_key);
  auto made = NodeCluster::make(config, node->facts(), std::move(keys.gossip_keys), std::move(remembered),
                                std::move(udp), {loop, clock, random, pool, log}, std::move(hooks));
  if (!made) return fail(made.error());
  cluster = *std::move(made);
  if (!tls) cluster->announce_token_keys(token_keys);
  node->set_cluster(*cluster);
  const auto take = [this](HttpServer::Diverted connection) {
    cluster->accept_stream(std::move(connection));
  };
  server.divert_non_http(gossip_first_bytes, take);
  for (const auto& side : sides) side->server().divert_non_http(gossip_first_bytes, take);
  make_catalogue();
  make_service_pages(config);
  if (auto made = make_packages(config); !made) return made;
  make_links(config);
  make_access(config);
  make_deployments(config);
  return {};
}

void P2PAdminSystem::Parts::make_catalogue() {
  OwnCatalogue::ServiceDetails details;
  details.version = [this](std::string_view service) {
    const ServiceSlot* slot = services->find(service);
    return slot == nullptr || slot->running == nullptr ? std::string() : slot->running->info().version;
  };
  details.has_page = [this](std::string_view service) {
    const ServiceSlot* slot = services->find(service);
    return slot != nullptr && slot->has_page;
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
  node->set_own_catalogue(*own_catalogue);
  rpc->set_not_found_handler([this](const CallRequest& request, Error error) {
    const bool may_read_cluster = request.caller != nullptr && request.caller->has_scope("read:cluster");
    if (!folder->first_scan_done()) return not_scanned(request.path.text());
    return may_read_cluster ? add_offering_nodes(std::move(error), *cluster->catalogue(), request.path)
                            : error;
  });
}

void P2PAdminSystem::Parts::make_service_pages(const Config& config) {
  PageFetches::Functions functions;
  functions.catalogue = [this] { return cluster->catalogue(); };
  functions.send_request = [this](PeerHttpRequest request, PeerHttpClient::Done done) {
    cluster->peer_client().send(std::move(request), std::move(done));
  };
  service_pages.emplace(loop, *services, config.services_dir, std::move(functions));
  node->set_page_reader([this](std::string_view service, std::string_view path, bool only_here, auto done) {
    auto or_later = [this, name = std::string(service), only_here,
                     done = std::move(done)](Result<std::string> file) mutable {
      const CatalogueViewPtr view = cluster->catalogue();
      const bool is_known = services->find(name) != nullptr || view->services().contains(name);
      if (!file && !is_known && !folder->first_scan_done())
        file = fail(not_scanned(name));
      else if (!file && !is_known && !only_here)
        file = fail(or_awaited(std::move(file.error()), view->awaited, name, clock.now()));
      done(std::move(file));
    };
    service_pages->read(service, path, only_here, std::move(or_later));
  });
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
  node->set_watchdog(*watchdog);
}

ApiSettings P2PAdminSystem::Parts::api_settings(const Config& config) {
  ApiSettings settings;
  settings.self = {node->facts().node_id, config.role, &tags};
  settings.listen_address = listen.address_text();
  settings.port = listen.port;
  settings.loopback = !is_networked;
  settings.local_trust = config.local_trust;
  settings.node_uid = getuid();
  settings.token_lifetime = token_lifetime(config);
  settings.allowed_origins = config.allowed_origins;
  settings.metrics = config.metrics;
  settings.ui_dir = config.ui_dir;
  settings.request_rates = &request_rates;
  if (trace_exporter) settings.trace_sampler = trace_exporter->settings().sampler;
  return settings;
}

Result<void> P2PAdminSystem::Parts::make_side_loops(const Config& config, const ClusterKeys& cluster_keys) {
  const ApiSettings settings = api_settings(config);
  const SideLoop::Shared shared{clock,   random,  log,   pool,   loop,  handler,
                                *runner, methods, calls, *audit, *node, settings};
  for (unsigned number = 1; number < calls.loops(); ++number) {
    Result<KeyRing> keys = make_keys(config, cluster_keys, is_networked);
    if (!keys) return fail(keys.error());
    auto side_authenticator =
        std::make_unique<Authenticator>(*std::move(keys), cluster_keys.cluster_id, random);
    if (access_store)
      if (auto used = side_authenticator->use(access_store->table()); !used) return used;
    SideLoop& side =
        *sides.emplace_back(std::make_unique<SideLoop>(number, shared, std::move(side_authenticator)));
    if (auto listens = side.listen_beside(server); !listens) return listens;
    side.runner().on_slow_step([this, number](std::string_view service, std::chrono::milliseconds time) {
      loop.post([this, time] { counters.stalled(time); });
      log.warn("Main", "{} blocked loop {} for {} ms and delayed its other calls", service, number,
               time.count());
    });
    dependencies->side_runners.push_back(&side.runner());
    side_executors.push_back(&side.loop());
    if (tls) side.server().require_tls(tls->server());
    node->add_loop(side.server(), side.layer(), side.pulse(), traces[number]);
    side.rpc().set_traces(&traces[number]);
  }
  return {};
}

}  // namespace p2p
