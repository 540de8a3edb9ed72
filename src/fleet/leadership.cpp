#include "fleet/leadership.hpp"

#include <algorithm>

namespace p2p {

bool Leadership::is_leader() const {
  if (is_networked()) return signer_.may_sign();
  const ClusterViewPtr view = peers_.members();
  if (!view->joined) return false;
  const ClusterMember* leader = nullptr;
  for (const ClusterMember& member : view->members()) {
    if (!member.is_living()) continue;
    if (leader == nullptr || (member.role() == "coordinator" && leader->role() != "coordinator"))
      leader = &member;
  }
  return leader != nullptr && leader->is_self;
}

Result<void> Leadership::check_may_write() const {
  return signer_.may_sign() ? Result<void>() : fail(not_leader());
}

Error Leadership::not_leader() const {
  Error error(Errc::unavailable, "only the coordinator can do this, and " + peers_.self() + " is a worker");
  const ClusterViewPtr view = peers_.members();
  const ClusterMember* const coordinator = coordinator_in(*view);
  if (coordinator == nullptr)
    return error.with("hint",
                      "this worker cannot reach the coordinator; check with `p2p_admin nodes` that the "
                      "coordinator is running, then try again");
  const std::string address = coordinator->endpoint.text();
  return error.with("coordinator", address).with("hint", "send it to the coordinator: --coord " + address);
}

const ClusterMember* Leadership::coordinator_in(const ClusterView& view) {
  const auto found = std::ranges::find_if(view.members(), [](const ClusterMember& member) {
    return member.role() == "coordinator" && member.status == MemberStatus::alive;
  });
  return found == view.members().end() ? nullptr : &*found;
}

void Leadership::forward_to_leader(const PeerRoute& route, PeerMessage message, NodeDone done) const {
  const ClusterViewPtr view = peers_.members();
  const ClusterMember* const coordinator = coordinator_in(*view);
  if (coordinator == nullptr) return done(fail(Errc::node_unreachable, "no coordinator is reachable"));
  message.node = coordinator->id;
  peers_.request(route, std::move(message), std::move(done));
}

}  // namespace p2p
