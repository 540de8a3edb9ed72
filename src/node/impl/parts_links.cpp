#include "node/impl/parts.hpp"
#include "node/token_keys.hpp"
#include "node/version.hpp"

namespace p2p {
namespace {

/// What a node signs when it accepts GET /peer. The request's token identifies the request.
PeerRequest proof_request(std::string_view token) { return {"101", "/peer", token}; }

/// A call that the node makes for itself; deletes itself when it has ended.
class NodeOwnCall final : public RpcCall {
 public:
  explicit NodeOwnCall(std::function<void(const Result<Value>&)> done) : done_(std::move(done)) {}
  void on_result(Result<Value> result) override {
    done_(result);
    const std::unique_ptr<NodeOwnCall> self(this);  // not after std::bad_alloc: then it is called again
  }
  [[nodiscard]] std::string peer() const override { return "this node"; }

 private:
  std::function<void(const Result<Value>&)> done_;
};

}  // namespace

/// The caller gets only the role that the method requires.
void P2PAdminSystem::Parts::call_system(SystemCall call, std::function<void(const Result<Value>&)> done) {
  auto self = std::make_shared<Caller>();
  self->subject = "service:node@" + node->facts().node_id;
  self->role = call.role;
  self->expires = WallTime::max();
  CallRequest request;
  request.path = {call.service, call.method};
  request.target = call.node;
  request.params = std::move(call.params);
  request.caller = std::move(self);
  request.options.timeout_ns = std::chrono::nanoseconds(call.timeout).count();
  rpc->call(std::move(request), *std::make_unique<NodeOwnCall>(std::move(done)).release());
}

void P2PAdminSystem::Parts::make_links(const Config& config) {
  PeerLinks::Hooks hooks;
  hooks.connect = [this](const std::string& to, PeerLinks::Hooks::ConnectCallback done) {
    cluster->peer_client().connect(
        {.node = to, .purpose = "link", .target = "/peer", .upgrade = "p2p-rpc/1"},
        [this, done = std::move(done)](Result<PeerHttpClient::Connection> connection) mutable {
          if (!connection) {
            if (connection.error().detail()["certificate"] == Value(true))
              log.warn("Peer", "{}",
                       connection.error().message());  // nothing else would tell an administrator
            return done(fail(std::move(connection.error())));
          }
          const Role limit = role_limit(connection->socket);
          done(PeerConnection{std::move(connection->socket), std::move(connection->instance),
                              std::move(connection->read), limit});
        });
  };
  hooks.suspect_node = [this](const std::string& id) { cluster->probe_soon(id); };
  const std::string& self = node->facts().node_id;
  links.emplace(loop, PeerLink::Identity{self, std::string(product_version)}, *rpc, log, std::move(hooks));
  LoadBalancer::Sources sources{[this] { return fleet(); }, [this] { return cluster->catalogue(); },
                                LocalNode{self, config.role, &tags}};
  load_balancer.emplace(std::move(sources), clock, random.next());
  router.emplace(CallRouter::Parts{loop,
                                   *load_balancer,
                                   *links,
                                   [this] { return cluster->catalogue(); },
                                   [this] { return node->known_nodes(); },
                                   *rpc,
                                   remote_calls.loop(0),
                                   traces.front(),
                                   {self, config.role, &tags}},
                 std::array{random.next(), random.next()});
  runner->set_remote_router(&*router);
  for (const auto& side : sides) side->runner().set_remote_router(&*router);
  peer_usage.emplace(clock, [this](const std::string& of, std::function<void(const Result<Value>&)> done) {
    call_system({of, "get_activity"}, [this, of, done = std::move(done)](const Result<Value>& load) mutable {
      const bool is_older_node = !load && load.error().code() == Errc::method_not_found;
      if (!is_older_node) return done(load);
      call_system({of, "get_system_metrics"}, std::move(done));
    });
  });
  const auto send_request = [this](PeerHttpRequest request, PeerHttpClient::Done done) {
    cluster->peer_client().send(std::move(request), std::move(done));
  };
  node->set_links(
      {*router, *links, remote_calls, *peer_usage, send_request},
      [this](std::string_view peer, std::string_view token) -> Result<std::string> {
        const ClusterViewPtr view = cluster->view();
        const ClusterMember* member = view->find(peer);
        if (member == nullptr) return fail(Errc::forbidden, "the node is not a member of the cluster");
        return authenticator->sign_for_peer(node->facts().node_id, proof_request(token),
                                            peer_audience(peer, member->tag("inst")), clock.wall());
      },
      [this](const std::string& from, RawConnection connection) {
        accept_link(from, std::move(connection));
      });
}

Result<void> P2PAdminSystem::Parts::check_proof(const std::string& expected_id, std::string_view proof,
                                                std::string_view token) const {
  const Result<CallerPtr> peer =
      authenticator->authenticate_peer(proof, proof_request(token), node->peer_audience(), clock.wall());
  if (!peer) return fail(peer.error());
  if ((*peer)->subject != expected_id)
    return fail(Errc::unauthenticated, "connected to the wrong node, " + (*peer)->subject);
  return {};
}

/// Once for each start of a node, as long as it is a member. The other one does the same, so both logs have it.
void P2PAdminSystem::Parts::report_other_secrets(const ClusterView& view) {
  const ClusterMember* const self = view.find(node->facts().node_id);
  if (self == nullptr) return;
  std::set<std::string, std::less<>> reported;
  for (const ClusterMember& member : view.members()) {
    if (!refuse_tokens(*self, member)) continue;
    const std::string start(member.tag("inst"));
    const bool is_known = other_secrets.contains(start);
    if (!is_known && !member.is_living()) continue;
    if (!is_known)
      log.warn("Auth",
               "{} does not have the JWT_SECRET_KEY of this node, so they refuse each other's calls; start "
               "both with the same one ('p2p_admin config show --origin auth' says where it comes from)",
               member.id);
    reported.insert(start);
  }
  other_secrets = std::move(reported);
}

/// The link belongs to the current start of that node: the token for this request was signed by a living
/// member.
void P2PAdminSystem::Parts::accept_link(const std::string& from, RawConnection connection) {
  const ClusterViewPtr view = cluster->view();
  const ClusterMember* member = view->find(from);
  if (member == nullptr || stopping) return;
  const Role limit = role_limit(connection.socket);
  links->add_incoming(from, {std::move(connection.socket), std::string(member->tag("inst")),
                             std::move(connection.read), limit});
}

PeerHealth P2PAdminSystem::Parts::peer_health(const ClusterView& view, std::string_view id,
                                              std::string_view inst) const {
  const ClusterMember* member = view.find(id);
  const bool gone = member == nullptr || member->status == MemberStatus::dead ||
                    member->status == MemberStatus::left || member->tag("inst") != inst;
  if (gone) return PeerHealth::gone;
  return member->degraded_reasons().starts_with("loop") ? PeerHealth::stalled : PeerHealth::healthy;
}

}  // namespace p2p
