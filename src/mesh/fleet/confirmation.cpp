#include "fleet/confirmation.hpp"

namespace p2p {
namespace {

struct ConfirmationRequest {
  static constexpr std::chrono::milliseconds pause{100};

  Peers& peers;
  PeerRoute route;
  PeerMessage message;
  NodeDone done;
  Instant deadline = now() + message.timeout;

  [[nodiscard]] Instant now() const { return peers.loop().clock().now(); }
  [[nodiscard]] bool is_node_dead() const {
    const ClusterViewPtr view = peers.members();
    const ClusterMember* const member = view->find(message.node);
    return member != nullptr && member->status == MemberStatus::dead;
  }

  static void send(const std::shared_ptr<ConfirmationRequest>& self) {
    self->peers.request(self->route, self->message,
                        [self, was_dead = self->is_node_dead()](Result<Value> response) {
                          if (response || was_dead || !self->is_node_dead())
                            return self->done(std::move(response));
                          await_return(self, response.error());
                        });
  }

  static void await_return(const std::shared_ptr<ConfirmationRequest>& self, const Error& error) {
    self->message.timeout = std::chrono::ceil<std::chrono::milliseconds>(self->deadline - self->now());
    if (self->message.timeout < pause) return self->done(fail(error));
    if (!self->is_node_dead()) return send(self);
    self->peers.loop().post_at(self->now() + pause, [self, error] { await_return(self, error); });
  }
};

}  // namespace

void request_confirmation(Peers& peers, const PeerRoute& route, PeerMessage message, NodeDone done) {
  ConfirmationRequest::send(std::make_shared<ConfirmationRequest>(
      ConfirmationRequest{peers, route, std::move(message), std::move(done)}));
}

}  // namespace p2p
