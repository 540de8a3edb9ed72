// The access table in network mode: where it comes from, and which parts of the node use it.
#include <algorithm>

#include "base/json.hpp"
#include "base/pool_job.hpp"
#include "net/host_port.hpp"
#include "net/http_fetch.hpp"
#include "node/access_survey.hpp"
#include "node/impl/parts.hpp"
#include "pki/serial_number.hpp"
#include "state/network_files.hpp"

namespace p2p {
namespace {

constexpr std::uint16_t default_port = 8001;

}  // namespace

/// The first version: no users yet, and the keys that the cluster has.
Result<void> write_first_access_table(const StateDir& state, const ClusterCa& ca, const ClusterKeys& keys) {
  const Result<KeyRing> ring = KeyRing::from_seed(keys.jwt_seed);
  if (!ring) return fail(ring.error());
  AccessTable table;
  table.version = 1;
  table.token_keys.push_back({ring->public_key(), {}});
  for (const Secret& key : keys.gossip_keys) table.gossip_keys.emplace_back(key.reveal());
  const Result<Secret> document = AccessStore::sign(ca, table);
  if (!document) return fail(document.error());
  return state.write(access_file, document->reveal());
}

Result<void> P2PAdminSystem::Parts::open_access_table() {
  Result<CaFiles> files = read_ca(*state);
  if (!files) return fail(std::move(files.error()));
  auto opened = AccessStore::open(*state, std::move(files->certificate),
                                  enrolment ? &enrolment->ca() : nullptr, clock, random);
  if (!opened) return fail(std::move(opened.error()));
  access_store = *std::move(opened);
  // A node that has the CA's key needs no join token, so it returns after a removal by starting again.
  if (const std::uint64_t epoch = access_store->table()->node_epoch(settled_id.id);
      epoch != 0 && tls->ca() != nullptr) {
    tls->set_epoch(epoch);
    if (auto issued = tls->issue(*state, std::vector(tls->certificate().hosts), clock.wall()); !issued)
      return issued;
    server.require_tls(tls->server());
  }
  return authenticator->use(access_store->table());
}

/// Without the nodes of this state directory, which a restore sets back too.
std::vector<ServerAddress> P2PAdminSystem::Parts::machine_addresses() const {
  std::vector<ServerAddress> addresses;
  const ClusterView machines = inventory->inventory().complete({}, clock.now(), clock.wall());
  for (const ClusterMember& machine : machines.members())
    if (!read_node_certificate(*state, machine.id).value_or(std::nullopt))
      addresses.push_back(tls->address_of(machine.endpoint, machine.id));
  return addresses;
}

/// The coordinator may have been restored from a backup, and cannot tell. So it collects the tables of the other machines
/// on a loop of its own, while connections wait in the listener's queue. False when none has answered.
bool P2PAdminSystem::Parts::survey_access_tables(std::vector<ServerAddress> machines) {
  Loop own_loop(clock, nullptr);
  bool has_answer = false;
  const auto take = [&](std::string_view document) {
    const Result<bool> accepted = access_store->accept(document);
    if (!accepted)
      return log.warn("Access", "a machine's table was not taken over: {}", accepted.error().message());
    has_answer = true;
    if (*accepted) log.warn("Access", "took over changes of the access table that this coordinator had lost");
  };
  AccessSurvey{std::move(machines), take, [&own_loop] { own_loop.stop(); }}.start(own_loop);
  own_loop.run();
  if (!has_answer)
    log.warn("Access", "no other machine has answered; the access table is merged when one does");
  return has_answer;
}

void P2PAdminSystem::Parts::make_access(const Config& config) {
  if (!tls) return;
  AccessSync::Hooks hooks;
  hooks.is_coordinator = enrolment.has_value();
  hooks.changed = [this] {
    apply_access_table();
    loop.post([this] { access_control->resume(); });
  };
  hooks.merged = [this](const std::string& report) {
    AuditEvent event;
    event.action = "access.merge";
    event.outcome = "ok";
    event.params = Value{{"report", report}};
    audit->record(event, [](bool) {});
  };
  hooks.view = [this] { return fleet(); };
  hooks.send = [this](PeerHttpRequest request, PeerHttpClient::Done done) {
    cluster->peer_client().send(std::move(request), std::move(done));
  };
  hooks.exchange_directly = [this, coordinators = config.coordinators](Job done) {
    enrolment ? exchange_with_machines(std::move(done))
              : exchange_with_coordinators(coordinators, std::move(done));
  };
  access_sync.emplace(loop, log, *access_store, std::move(hooks));
  if (enrolment) {
    const std::vector<ServerAddress> machines = machine_addresses();
    const bool has_answer = !machines.empty() && survey_access_tables(machines);
    access_sync->set_alone(!has_answer && !machines.empty());
    if (!has_answer) enrolment->hold_tokens();
  }
  access_sync->merge();
  access_control.emplace(AccessControl::Parts{
      .store = *access_store,
      .sync = *access_sync,
      .enrolment = enrolment ? &*enrolment : nullptr,
      .clock = clock,
      .random = random,
      .self = tls->self(),
      .token_lifetime = token_lifetime(config),
      .view = [this] { return cluster->view(); },
      .apply = [this] { apply_access_table(); },
      .signing_key = [this] { return authenticator->keys().public_key(); },
      .use_signing_key = [this](Secret seed) { return use_signing_key(std::move(seed)); },
      .forget_node = [this](const std::string& id) { cluster->forget(id, [](const Result<void>&) {}); },
      .drop_machine =
          [this](const std::string& id) {
            const Machine* const machine = inventory->inventory().find(id);
            const bool is_listed = machine != nullptr && machine->state != Machine::State::removed;
            return is_listed ? inventory->drop(id, Machine::State::removed) : Result<void>();
          }});
  node->set_access(*access_control,
                   [this](std::string_view id, const TlsPeer& peer) { return is_removed(id, peer); });
  apply_access_table();
  access_control->replace_retired_signing_key();
}

void P2PAdminSystem::Parts::start_access() {
  constexpr std::chrono::seconds until_others_are_known{10};
  if (!access_sync) return;
  access_sync->start();
  // By then, workers that the inventory lacks, or has under another address, have sent their tables by themselves.
  constexpr auto until_workers_have_reported = AccessSync::poll_interval + std::chrono::seconds(2);
  if (enrolment)
    loop.post_at(clock.now() + until_workers_have_reported, [this] { enrolment->release_tokens(); });
  loop.post_at(clock.now() + until_others_are_known, [this] { access_control->resume(); });
}

/// All parts of the node use the current table from now on.
void P2PAdminSystem::Parts::apply_access_table() {
  const AccessTablePtr table = access_store->table();
  if (auto used = authenticator->use(table); !used)
    log.error("Access", "the new access table cannot be used: {}", used.error().message());
  const RevocationRule rule{++applied_tables,
                            [table](const TokenOrigin& token) { return table->is_revoked(token); }};
  for (const auto& side : sides) side->use_access_table(table, rule);
  runner->end_revoked(rule);
  cluster->use_access_table(*table, access_version_of(*access_store));
  if (RedisCache* const redis = results->redis()) redis->use_gossip_keys(table->gossip_keys);
  if (const AccessTablePtr before = std::exchange(applied_table, table))
    close_links_of_removed(*before, *table);
}

void P2PAdminSystem::Parts::close_links_of_removed(const AccessTable& before, const AccessTable& table) {
  const ClusterViewPtr view = cluster->view();
  links->update_health([&](std::string_view id, std::string_view inst) {
    return table.node_epoch(id) != before.node_epoch(id) ? PeerHealth::gone : peer_health(*view, id, inst);
  });
}

bool P2PAdminSystem::Parts::is_removed(std::string_view node_id, const TlsPeer& certificate) const {
  return access_store->table()->is_removed(node_id, certificate.valid_until - certificate_lifetime,
                                           epoch_of_serial(certificate.serial));
}

/// How to reach a member, which must not have been removed.
ServerAddress P2PAdminSystem::Parts::secured_address_of(const ClusterMember& member) const {
  const std::string role =
      member.role() == "coordinator" ? "coordinator" : "";  // the tag alone proves nothing
  ServerAddress address = tls->address_of(member.endpoint, member.id, role);
  address.check_server = [this, id = member.id,
                          check = std::move(address.check_server)](const TlsPeer& peer) {
    if (auto is_right = check(peer); !is_right) return is_right;
    if (!is_removed(id, peer)) return Result<void>();
    return Result<void>(fail(Errc::forbidden, id + " was removed from the cluster"));
  };
  return address;
}

void P2PAdminSystem::Parts::exchange_with_machines(Job done) {
  std::vector<ServerAddress> machines = machine_addresses();
  if (machines.empty()) access_sync->set_alone(false);  // they were forgotten meanwhile
  const auto take = [this](std::string_view document) {
    if (const Result<bool> accepted = access_sync->accept(document); !accepted)
      log.warn("Access", "a machine's table was not taken over: {}", accepted.error().message());
  };
  AccessSurvey{std::move(machines), take, [done = std::make_shared<Job>(std::move(done))] { (*done)(); }}
      .start(loop);
}

/// With the first configured coordinator that responds, since gossip shows none.
void P2PAdminSystem::Parts::exchange_with_coordinators(std::vector<std::string> coordinators, Job done) {
  if (coordinators.empty()) return done();
  const auto find_endpoint = [first = coordinators.front(), v6 = listen.v6]() -> Result<Endpoint> {
    const Result<HostPort> host = split_host_port(first, default_port);
    const Result<std::vector<Endpoint>> all = host ? resolve_all(*host) : fail(host.error());
    if (!all) return fail(all.error());
    const auto same_family = std::ranges::find(*all, v6, &Endpoint::v6);
    return same_family == all->end() ? all->front() : *same_family;
  };
  coordinators.erase(coordinators.begin());
  run_on_pool(loop, alive, find_endpoint,
              [this, others = std::move(coordinators),
               done = std::move(done)](const Result<Endpoint>& found) mutable {
                if (found) return exchange_with_coordinator(*found, std::move(others), std::move(done));
                log.debug("Access", "coordinator: {}", found.error().message());
                exchange_with_coordinators(std::move(others), std::move(done));
              });
}

void P2PAdminSystem::Parts::exchange_with_coordinator(const Endpoint& coordinator,
                                                      std::vector<std::string> others, Job done) {
  const ServerAddress address = tls->address_of(coordinator, {}, "coordinator");
  http_fetch(loop, address, {.target = "/peer/access", .body_limit = AccessTable::max_bytes},
             [this, address, others = std::move(others),
              done = std::move(done)](const Result<HttpFetchResponse>& response) mutable {
               if (response && response->status == 200) {
                 take_coordinators_table(address, response->body);
                 return done();
               }
               if (response && response->status == 403 && !std::exchange(is_removal_logged, true))
                 log.error("Access",
                           "this node was removed from the cluster; to return it needs a new join token: "
                           "worker --join-token");
               log.debug(
                   "Access", "coordinator: {}",
                   response ? "HTTP status " + std::to_string(response->status) : response.error().message());
               exchange_with_coordinators(std::move(others), std::move(done));
             });
}

/// A coordinator that was restored from a backup may have older gossip keys, and then hears of nobody.
void P2PAdminSystem::Parts::take_coordinators_table(const ServerAddress& coordinator,
                                                    std::string_view its_document) {
  if (const Result<bool> accepted = access_sync->accept(its_document); !accepted)
    log.warn("Access", "the coordinator's access table could not be taken over: {}",
             accepted.error().message());
  else if (*accepted)
    log.info("Access", "took over the coordinator's access table, with new keys");
  for (const std::string_view document : access_store->missing_in(its_document))
    http_fetch(loop, coordinator,
               {.target = "/peer/access", .json = json::dump(Value{{"document", document}})},
               [this](const Result<HttpFetchResponse>& response) {
                 if (response && response->status == 200)
                   log.info("Access", "the coordinator lacked changes of the access table, and has got them");
               });
}

/// The new key is known to all nodes; this one signs with it, also after a restart.
Result<void> P2PAdminSystem::Parts::use_signing_key(Secret seed) {
  if (auto written = write_jwt_seed(*state, seed); !written) return written;
  const Result<ClusterKeys> keys = load_cluster_keys(*state, random);
  if (!keys) return fail(keys.error());
  const auto make_ring = [&] { return make_keys(live.current(), *keys, is_networked); };
  for (const auto& side : sides)
    if (Result<KeyRing> ring = make_ring()) side->replace_keys(*std::move(ring));
  Result<KeyRing> ring = make_ring();
  if (!ring) return fail(std::move(ring.error()));
  return authenticator->replace_keys(*std::move(ring));
}

std::chrono::seconds P2PAdminSystem::Parts::token_lifetime(const Config& config) const {
  constexpr std::chrono::hours on_the_network{1};
  return is_networked && !config.origins.contains("auth.token_ttl") ? on_the_network : config.token_ttl;
}

}  // namespace p2p
