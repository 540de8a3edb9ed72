#include "auth/bearer.hpp"
#include "base/files/write_queue.hpp"
#include "base/json/json.hpp"
#include "feature/placements.hpp"
#include "fleet/routed_broadcast.hpp"
#include "net/http/http_head.hpp"
#include "node/impl/parts.hpp"

namespace p2p {
namespace {

/// The other nodes. Members without the tag `inst` are not nodes of p2p_admin and have no services.
std::vector<InvalidationSender::Node> others_in(const ClusterView& view) {
  std::vector<InvalidationSender::Node> others;
  for (const ClusterMember& member : view.members()) {
    if (!member.is_self && !member.tag("inst").empty()) others.push_back({member.id, member.is_living()});
  }
  return others;
}

}  // namespace

/// Features get it before the cluster exists, and use it only afterwards.
void P2PAdminSystem::Parts::make_peers() {
  Peers::Network network{.rpc = &*rpc, .sockets = &loop};
  network.members = [this] { return cluster ? cluster->view() : std::make_shared<const ClusterView>(); };
  network.send = [this](PeerHttpRequest request, Peers::TextDone done) {
    cluster->peer_client().send(std::move(request), std::move(done));
  };
  network.connect = [this](PeerHttpRequest request, PeerHttpClient::ConnectCallback done) {
    cluster->peer_client().connect(std::move(request), std::move(done));
  };
  network.set_tag = [this](std::string_view key, std::string value) {
    cluster->set_tag(key, std::move(value));
  };
  network.send_event = [this](std::string name) { cluster->send_event(std::move(name), {}); };
  network.forget = [this](std::string id, auto done) { cluster->forget(std::move(id), std::move(done)); };
  leadership.emplace(peers.emplace(loop, facts.node_id, std::move(network)));
}

Result<void> P2PAdminSystem::Parts::make_cluster(const Config& config, const ClusterKeys& keys,
                                                 std::unique_ptr<UdpSocket> udp) {
  const std::string peers_file = node_folder(listen.port) + "/peers.json";
  NodeCluster::Hooks hooks;
  hooks.seeds = access->coordinator_seeds();
  hooks.join_failed = [this] { give_up_joining(); };
  hooks.id_in_use = [this](const std::string& other) { stop_for_duplicate_id(other); };
  hooks.relayed = [this](RelayedConnection connection) {
    const std::optional<AccessTable::Hub> hub = access->table()->find_hub(connection.hub);
    const Relayed stranger = hub && hub->admits_users ? Relayed::user : Relayed::guest;
    server.accept_relayed(std::move(connection.socket), connection.origin,
                          connection.is_guest ? stranger : Relayed::member);
  };
  hooks.save_members = [this, peers_file](const std::vector<std::string>& addresses) {
    Value list = Value::array();
    for (const std::string& address : addresses) list.push_back(address);
    if (auto saved = state->write(peers_file, json::dump(Value{{"peers", std::move(list)}}) + '\n'); !saved)
      log.warn("Cluster",
               "peers.json: the addresses of the other nodes could not be saved: {}; after a restart, this "
               "node may be unable to rejoin the cluster while the coordinator is down; check that the state "
               "directory is writable and has free space",
               saved.error().message());
  };
  if (!is_networked)  // else the access table has them
    hooks.save_keys = [this, is_logged = false](const std::vector<Secret>& newest) mutable {
      const Result<void> saved = write_gossip_keys(*state, newest);
      if (!std::exchange(is_logged, !saved) && !saved)
        log.error("Cluster",
                  "gossip.keys: the keys that encrypt gossip could not be saved, so nodes that start now "
                  "cannot join: {}; retrying every second; check that the state directory is writable and "
                  "has free space",
                  saved.error().message());
      return saved.has_value();
    };
  hooks.sign = [this](const PeerHttpClient::UnsignedRequest& request) {
    return access->identity().sign({request.method, request.target, request.body}, request.node,
                                   request.instance);
  };
  hooks.changed = std::bind_front(&Parts::cluster_changed, this);
  hooks.before_change = [this] { update_deployed_names(); };
  hooks.fleet = [this] { return peers->machines(); };
  hooks.moved = [this](const std::string& id) { links->address_changed(id); };
  hooks.verify = std::bind_front(&PeerIdentity::check_proof, &access->identity());
  if (is_networked) hooks.address_of = std::bind_front(&PeerIdentity::address_of, &access->identity());
  std::vector<std::string> remembered;
  if (const Result<Secret> text = state->read(peers_file))
    if (const Result<Value> document = json::parse(text->reveal()))
      if (const Value& saved_peers = (*document)["peers"]; saved_peers.is_array())
        for (const Value& at : saved_peers.as_array())
          if (at.is_string() && remembered.size() < 32) remembered.push_back(at.as_string());
  std::vector<Secret> gossip_keys;
  gossip_keys.reserve(keys.gossip_keys.size());
  for (const Secret& key : keys.gossip_keys) gossip_keys.push_back(key.clone());
  auto made = NodeCluster::make(config, facts, std::move(gossip_keys), std::move(remembered), std::move(udp),
                                {loop, clock, random, pool, log}, std::move(hooks));
  if (!made) return fail(made.error());
  cluster = *std::move(made);
  if (Tunnels* const tunnels = cluster->tunnels())
    access->identity().use_route(std::bind_front(&Tunnels::route, tunnels));
  return {};
}

void P2PAdminSystem::Parts::cluster_changed(const ClusterViewPtr& view,
                                            const std::vector<gossip::MemberEvent>& events) {
  std::vector<std::string_view> names;
  for (const gossip::MemberEvent& event : events)
    if (event.kind == gossip::MemberEventKind::user_event) names.push_back(event.name);
  for (const auto& feature : features) feature->cluster_changed(view, names);
  if (!wiring->placements->exclusive_services().empty()) update_deployed_names();  // a holder may be stopping
  node_events->cluster_changed(view, events);
  stop_beside_other_coordinator(*view);
  peer_usage->forget_except([&view](std::string_view id) {
    const ClusterMember* const member = view->find(id);
    return member != nullptr && member->is_living();
  });
  invalidation_sender->cluster_changed(others_in(*view));
  links->update_health(
      [&view](std::string_view id, std::string_view inst) { return peer_health(*view, id, inst); });
}

void P2PAdminSystem::Parts::make_links() {
  PeerLinks::Hooks hooks;
  hooks.connect = [this](const std::string& to, PeerLinks::Hooks::ConnectCallback done) {
    // The load balancer sees a new node before gossip's notification arrives. A refusal here would open its breaker.
    cluster->peer_client().cluster_changed(peers->machines());
    cluster->peer_client().connect(
        {.node = to,
         .purpose = "link",
         .target = "/peer",
         .upgrade = "p2p-rpc/1",
         .socket_kind = SocketKind::any},
        [this, done = std::move(done)](Result<PeerHttpClient::Connection> connection) mutable {
          if (!connection) {
            if (connection.error().detail()["certificate"] == Value(true))
              log.warn("Peer", "{}",
                       connection.error().message());  // nothing else would tell an administrator
            return done(fail(std::move(connection.error())));
          }
          const Role limit = access->identity().role_limit(connection->socket);
          done(PeerConnection{std::move(connection->socket), std::move(connection->instance),
                              std::move(connection->read), limit});
        });
  };
  hooks.suspect_node = [this](const std::string& id) { cluster->probe_soon(id); };
  const std::string& self = facts.node_id;
  links.emplace(loop, PeerLink::Identity{self, facts.version}, *rpc, log, std::move(hooks));
  LoadBalancer::Sources sources{[this] { return peers->machines(); }, [this] { return cluster->catalogue(); },
                                LocalNode{self, facts.role, &tags}};
  load_balancer.emplace(std::move(sources), clock, random.next());
  const auto make_broadcast = [this](CallRunner& caller, CallRecord& record, RemoteCallRequest request) {
    RoutedBroadcast::Sources from{loop, *rpc, [this] { return cluster->catalogue(); },
                                  [this] { return node->known_nodes(); }};
    return std::make_shared<RoutedBroadcast>(std::move(from), caller, record, std::move(request));
  };
  load_deployed_names();
  const auto is_deployed = [this](std::string_view service) {
    if (loop.on_loop()) update_deployed_names();  // the other loops use those of the last second
    return deployed->contains(service);
  };
  const auto update_moving = [this] {
    if (loop.on_loop()) update_deployed_names();
    return loop.on_loop();
  };
  router.emplace(CallRouter::Parts{loop,
                                   *load_balancer,
                                   *links,
                                   [this] { return cluster->catalogue(); },
                                   make_broadcast,
                                   *rpc,
                                   remote_calls.loop(0),
                                   traces.front(),
                                   {self, facts.role, &tags},
                                   !is_networked || facts.role == "coordinator",
                                   is_deployed,
                                   std::bind_front(&LoadBalancer::advise_mapping, &*load_balancer),
                                   update_moving},
                 std::array{random.next(), random.next()});
  runner->set_remote_router(&*router);
  peer_usage.emplace(clock, [this](const std::string& of, std::function<void(const Result<Value>&)> done) {
    peers->call_as_node({of, "get_activity"}, std::move(done));
  });
  api.prove_identity = std::bind_front(&Parts::prove_identity, this);
  context->add_routes({{.verb = "GET",
                        .pattern = "/peer",
                        .handler = std::bind_front(&Parts::open_link, this),
                        .policy = policies::peer}});
}

/// A link through a hub takes five round trips to open, so a coordinator keeps one to every node that dials out.
void P2PAdminSystem::Parts::prepare_links() {
  if (facts.role != "coordinator" || !is_networked) return;
  const ClusterViewPtr view = cluster->view();
  std::vector<std::string> nodes;
  for (const ClusterMember& member : view->members())
    if (!member.via.empty()) nodes.push_back(member.id);
  links->prepare(std::move(nodes));
}

Result<std::string> P2PAdminSystem::Parts::prove_identity(const Request& request) const {
  if (request.http.tls != nullptr) return std::string();  // the certificate is the proof
  const Result<std::string_view> token = bearer_token(request.headers.authorization);
  if (!token) return fail(token.error());
  const Result<std::string> proof = access->identity().make_proof(request.caller->subject, *token);
  return proof ? "X-P2P-Proof: " + *proof + "\r\n" : proof;
}

/// GET /peer opens the connection on which two nodes call each other (docs/protocol/peer-rpc.md). The response proves this
/// node's identity, since calls will carry users' names and parameters.
void P2PAdminSystem::Parts::open_link(ApiContext& http, const Request& request, HttpExchange& exchange) {
  if (!same_ignoring_case(request.http.header("upgrade"), "p2p-rpc/1")) {
    exchange.set_extra_headers("Upgrade: p2p-rpc/1\r\nConnection: Upgrade\r\n");
    return respond_error(
        http, request, exchange,
        Error(
            Errc::upgrade_required,
            "this URL is only for connections between nodes, and requires the header `Upgrade: p2p-rpc/1`"));
  }
  const std::string& peer = request.caller->subject;
  const Result<std::string> proof = http.settings.prove_identity(request);
  if (!proof) return respond_error(http, request, exchange, proof.error());
  const std::string headers = "Upgrade: p2p-rpc/1\r\nConnection: Upgrade\r\n" + *proof;
  record_response(http, request.route, 101, request.trace, "GET /peer", request.started);
  exchange.upgrade(headers,
                   [this, peer](RawConnection connection) { accept_link(peer, std::move(connection)); });
}

/// The link belongs to the current start of that node: the token for this request was signed by a live member.
void P2PAdminSystem::Parts::accept_link(const std::string& from, RawConnection connection) {
  const ClusterViewPtr view = cluster->view();
  const ClusterMember* member = view->find(from);
  if (member == nullptr || stopping) return;
  const Role limit = access->identity().role_limit(connection.socket);
  links->add_incoming(from, {std::move(connection.socket), std::string(member->tag("inst")),
                             std::move(connection.read), limit});
}

PeerHealth P2PAdminSystem::Parts::peer_health(const ClusterView& view, std::string_view id,
                                              std::string_view inst) {
  const ClusterMember* member = view.find(id);
  const bool gone = member == nullptr || member->status == MemberStatus::dead ||
                    member->status == MemberStatus::left || member->tag("inst") != inst;
  if (gone) return PeerHealth::gone;
  return member->degraded_reasons().starts_with("loop") ? PeerHealth::stalled : PeerHealth::healthy;
}

void P2PAdminSystem::Parts::load_deployed_names() {
  const std::string file = node_folder(listen.port) + "/service-names.json";
  const Result<Secret> saved = state->read(file);
  const auto writes = std::make_shared<WriteQueue>(&loop);
  deployed.emplace(saved ? saved->reveal() : std::string_view(), [this, file,
                                                                  writes](const std::string& text) {
    writes->replace([this, file, text] { return state->write(file, text); },
                    [this](const Result<void>& written) {
                      if (!written)
                        log.warn("Cluster",
                                 "service-names.json: the names of deployed services could not be saved: {}",
                                 written.error().message());
                    });
  });
}

void P2PAdminSystem::Parts::update_deployed_names() {
  if (stopping || cluster == nullptr || !deployed) return;
  std::vector<std::string> folders;
  for (const auto& feature : features)
    std::ranges::move(feature->expected_services(), std::back_inserter(folders));
  deployed->update(std::move(folders), cluster->catalogue());
  const auto exclusive = deployed->by_name(wiring->placements->exclusive_services());
  if (router && router->moving().update(exclusive, cluster->catalogue(), clock.now()) && own_catalogue)
    own_catalogue->schedule_update();
}

}  // namespace p2p
