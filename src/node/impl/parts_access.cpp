// The access table in network mode: where it comes from, and which parts of the node use it.
#include <algorithm>
#include <span>

#include "base/json.hpp"
#include "base/pool_job.hpp"
#include "net/host_port.hpp"
#include "net/http_fetch.hpp"
#include "node/impl/parts.hpp"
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
  auto opened =
      AccessStore::open(*state, std::move(files->certificate), enrolment ? &enrolment->ca() : nullptr, clock);
  if (!opened) return fail(std::move(opened.error()));
  access_store = *std::move(opened);
  return authenticator->use(access_store->table());
}

void P2PAdminSystem::Parts::make_access(const Config& config) {
  if (!tls) return;
  AccessSync::Hooks hooks;
  hooks.node_id = node->facts().node_id;
  hooks.version = [this] { return access_store->table()->version; };
  hooks.hash = [this] { return access_store->hash(); };
  hooks.accept = [this](std::string_view document, bool also_equal) {
    return accept_access_table(document, also_equal);
  };
  hooks.view = [this] { return fleet(); };
  hooks.send = [this](PeerHttpRequest request, PeerHttpClient::Done done) {
    cluster->peer_client().send(std::move(request), std::move(done));
  };
  if (!enrolment)
    hooks.compare_with_coordinator = [this, coordinators = config.coordinators](PeerHttpClient::Done done) {
      compare_access_tables(coordinators, std::move(done));
    };
  access_sync.emplace(loop, log, std::move(hooks));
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
      .accept = [this](std::string_view document) { return accept_access_table(document, false); },
      .signing_key = [this] { return authenticator->keys().public_key(); },
      .use_signing_key = [this](Secret seed) { return use_signing_key(std::move(seed)); },
      .forget_node = [this](const std::string& id) { cluster->forget(id, [](const Result<void>&) {}); },
      .drop_machine =
          [this](const std::string& id) { return inventory->drop(id, Machine::State::removed); }});
  node->set_access(*access_control, [this](std::string_view id, WallTime issued) {
    return access_store->table()->is_removed(id, issued);
  });
  apply_access_table();
}

void P2PAdminSystem::Parts::start_access() {
  constexpr std::chrono::seconds until_others_are_known{10};
  if (!access_sync) return;
  access_sync->start();
  loop.post_at(clock.now() + until_others_are_known, [this] { access_control->resume(); });
}

Result<bool> P2PAdminSystem::Parts::accept_access_table(std::string_view document, bool also_equal) {
  Result<bool> accepted = access_store->accept(document, also_equal);
  if (!accepted || !*accepted) return accepted;
  apply_access_table();
  loop.post([this] { access_control->resume(); });  // this coordinator may have been restored from a backup
  return accepted;
}

/// All parts of the node use the current table from now on.
void P2PAdminSystem::Parts::apply_access_table() {
  const AccessTablePtr table = access_store->table();
  if (auto used = authenticator->use(table); !used)
    log.error("Access", "the new access table cannot be used: {}", used.error().message());
  for (const auto& side : sides) side->use_access_table(table);
  layer->end_revoked_streams(*table);
  jobs->cancel_revoked([&table](const Caller& by, WallTime started) {
    return table->is_revoked(by.jti, by.subject, started);
  });
  cluster->use_access_table(*table);
  if (RedisCache* const redis = results->redis()) redis->use_gossip_keys(table->gossip_keys);
  close_links_of_removed(*table);
}

void P2PAdminSystem::Parts::close_links_of_removed(const AccessTable& table) {
  const ClusterViewPtr view = cluster->view();
  const std::size_t known = std::exchange(known_removals, table.removed_nodes.size());
  const std::span added = std::span(table.removed_nodes).subspan(std::min(known, table.removed_nodes.size()));
  links->update_health([&](std::string_view id, std::string_view inst) {
    const bool is_removed = std::ranges::find(added, id, &AccessTable::RemovedNode::node_id) != added.end();
    return is_removed ? PeerHealth::gone : peer_health(*view, id, inst);
  });
}

/// How to reach a member, which must not have been removed.
ServerAddress P2PAdminSystem::Parts::secured_address_of(const ClusterMember& member) const {
  const std::string role =
      member.role() == "coordinator" ? "coordinator" : "";  // the tag alone proves nothing
  ServerAddress address = tls->address_of(member.endpoint, member.id, role);
  address.check_server = [this, id = member.id,
                          check = std::move(address.check_server)](const TlsPeer& peer) {
    if (auto is_right = check(peer); !is_right) return is_right;
    if (!access_store->table()->is_removed(id, peer.valid_until - certificate_lifetime))
      return Result<void>();
    return Result<void>(fail(Errc::forbidden, id + " was removed from the cluster"));
  };
  return address;
}

/// Requests the table of the first configured coordinator that responds, since gossip shows none.
void P2PAdminSystem::Parts::compare_access_tables(std::vector<std::string> coordinators,
                                                  PeerHttpClient::Done done) {
  if (coordinators.empty()) return done(fail(Errc::node_unreachable, "no coordinator is configured"));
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
                if (found) return compare_access_tables_with(*found, std::move(others), std::move(done));
                if (others.empty()) return done(fail(found.error()));
                compare_access_tables(std::move(others), std::move(done));
              });
}

void P2PAdminSystem::Parts::compare_access_tables_with(const Endpoint& coordinator,
                                                       std::vector<std::string> others,
                                                       PeerHttpClient::Done done) {
  const ServerAddress address = tls->address_of(coordinator, {}, "coordinator");
  http_fetch(loop, address, {.target = "/peer/access", .body_limit = AccessTable::max_bytes},
             [this, address, others = std::move(others),
              done = std::move(done)](Result<HttpFetchResponse> response) mutable {
               if (response && response->status == 200) {
                 send_newer_access_table(address, response->body);
                 return done(std::move(response->body));
               }
               if (response && response->status == 403 && !std::exchange(is_removal_logged, true))
                 log.error("Access",
                           "this node was removed from the cluster; to return it needs a new join token: "
                           "worker --join-token");
               if (!others.empty()) return compare_access_tables(std::move(others), std::move(done));
               done(response ? fail(Errc::unavailable, "HTTP status " + std::to_string(response->status))
                             : Result<std::string>(fail(response.error())));
             });
}

/// A coordinator that was restored from a backup may have older gossip keys, and then hears of nobody.
void P2PAdminSystem::Parts::send_newer_access_table(const ServerAddress& coordinator,
                                                    std::string_view its_document) {
  const Result<AccessTable> its_table = AccessStore::verify(its_document, tls->ca_certificate());
  if (!its_table || its_table->version >= access_store->table()->version) return;
  http_fetch(loop, coordinator,
             {.target = "/peer/access", .json = json::dump(Value{{"document", access_store->document()}})},
             [this](const Result<HttpFetchResponse>& response) {
               if (response && response->status == 200)
                 log.info("Access",
                          "the coordinator has an older access table, and took over that of this node");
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
