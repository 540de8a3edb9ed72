#include "etcd/etcd_transport.hpp"

#include <algorithm>

#include "base/json/json.hpp"
#include "channel/sockets.hpp"
#include "net/http_client/http_fetch.hpp"
#include "net/sockets/unix_socket.hpp"

namespace p2p {
namespace {

constexpr std::chrono::seconds member_connect_timeout{2};
/// etcd dials a member that is off dozens of times per second, and each attempt may cost a TLS handshake.
constexpr std::chrono::milliseconds pause_after_failure{200};
/// An idle member sends three heartbeats in this time over the connections that were opened to it.
constexpr std::chrono::seconds max_member_silence{5};
constexpr std::size_t max_connecting = 8;

}  // namespace

Result<void> EtcdTransport::set_members(const std::vector<std::string>& nodes) {
  std::erase_if(links_, [&](const auto& each) { return std::ranges::count(nodes, each.first) == 0; });
  for (const std::string& node : nodes) {
    if (links_.contains(node)) continue;
    Result<UniqueFd> listener =
        listen_on_path(folder_.path_of(EtcdFolder::member_socket(node)), max_connections);
    if (!listener) return fail(std::move(listener.error()));
    Link& link = *(links_[node] = std::make_shared<Link>());
    link.listener = *std::move(listener);
    link.watch.emplace(loop_, link.listener.get(), [this, node] { connect(node, links_.at(node)); });
  }
  return {};
}

/// Closing etcd's connection tells it that the member is unreachable.
void EtcdTransport::connect(const std::string& node, const std::shared_ptr<Link>& link) {
  UniqueFd local = accept_connection(link->listener.get());
  if (!local || loop_.clock().now() < link->connect_at || link->connecting >= max_connecting ||
      link->outgoing.size() >= max_connections)
    return;
  const std::optional<ServerAddress> address = address_of_(node);
  if (!address) return;
  ++link->connecting;
  http_fetch(loop_, *address,
             {.target = std::string(route.pattern),
              .json = json::dump(Value{{"group", group_}}),
              .upgrade = std::string(Peers::channel_protocol),
              .timeout = member_connect_timeout},
             [this, weak = std::weak_ptr(link),
              local = std::move(local)](Result<HttpFetchResponse> response) mutable {
               const std::shared_ptr<Link> kept = weak.lock();
               if (kept == nullptr) return;
               --kept->connecting;
               const bool is_connected = response && response->status == 101;
               kept->connect_at = is_connected ? Instant() : loop_.clock().now() + pause_after_failure;
               if (!is_connected) return;
               const auto note_input = [&heard_at = kept->heard_at, &clock = loop_.clock()] {
                 heard_at = clock.now();
               };
               relay(kept->outgoing, std::move(local),
                     {.socket = std::move(response->socket),
                      .read = std::move(response->body),
                      .on_input = note_input});
             });
}

void EtcdTransport::accept(const PeerCall& call,
                           std::move_only_function<void(Result<RawConnectionHandler>)> reply) {
  const auto link = links_.find(call.from.subject);
  if (link == links_.end() || call.body["group"] != Value(group_))
    return reply(fail(Errc::conflict, call.from.subject + " is not a member of this node's etcd group"));
  if (link->second->incoming.size() >= max_connections)
    return reply(fail(Errc::overloaded, call.from.subject + " has too many connections to this node's etcd"));
  connect_to(loop_, ServerAddress(folder_.path_of(EtcdFolder::peer_socket)), member_connect_timeout,
             [this, weak = std::weak_ptr(link->second),
              reply = std::move(reply)](Result<StreamSocket> local) mutable {
               if (!local) return reply(fail(Errc::unavailable, "etcd does not run on this node"));
               reply([this, weak, socket = local->release()](RawConnection remote) mutable {
                 if (const std::shared_ptr<Link> kept = weak.lock())
                   relay(kept->incoming, std::move(socket),
                         {std::move(remote.socket), std::move(remote.read)});
               });
             });
}

void EtcdTransport::relay(Relays& relays, UniqueFd local, SpliceEnd remote) {
  const std::uint64_t number = ++last_relay_;
  relays[number] = channels_.relay({std::move(local)}, std::move(remote),
                                   [&relays, number](const SpliceTotals&) { relays.erase(number); });
}

bool EtcdTransport::reaches(const std::string& node) const {
  const auto link = links_.find(node);
  if (link == links_.end() || link->second->outgoing.empty()) return false;
  return link->second->heard_at.load() >
         std::max(link->second->connect_at, loop_.clock().now() - max_member_silence);
}

}  // namespace p2p
