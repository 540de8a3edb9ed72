#include "fleet/leadership.hpp"

#include <algorithm>

namespace p2p {

bool Leadership::is_writer() const {
  if (!signer_.may_sign() || has_resigned_) return false;
  return store_->is_shared() ? store_->may_write()
                             : coordinators_.empty() || coordinators_.front() == peers_.self();
}

bool Leadership::is_standby() const {
  return signer_.may_sign() && !has_resigned_ && !is_writer() &&
         std::ranges::count(coordinators_, peers_.self()) > 0;
}

std::vector<std::string> Leadership::other_coordinators() const {
  std::vector<std::string> others = coordinators_;
  return signer_.may_sign() && std::erase(others, peers_.self()) > 0 ? others : std::vector<std::string>();
}

bool Leadership::is_leader() const {
  if (is_networked()) return is_writer();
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

Result<void> Leadership::check_may_write() const { return is_writer() ? Result<void>() : fail(not_leader()); }

Result<void> Leadership::check_may_order() const { return is_standby() ? Result<void>() : check_may_write(); }

Error Leadership::not_leader() const {
  const std::string& self = peers_.self();
  if (signer_.may_sign() && !is_standby())
    return Error(Errc::unavailable, self + " is no longer a coordinator of this cluster")
        .with("hint", "connect to the current coordinator: --coord HOST:PORT");
  if (store_->is_shared()) return store_->refusal();
  Error error(Errc::unavailable, is_standby()
                                     ? "only the writer " + coordinators_.front() + " can do this, and " +
                                           self + " is its standby"
                                     : "only the coordinator can do this, and " + self + " is a worker");
  const ClusterViewPtr view = peers_.members();
  const ClusterMember* const coordinator = coordinator_in(*view);
  if (is_standby() && (coordinator == nullptr || coordinator->is_self))
    return error.with("hint", coordinators_.front() +
                                  " is off or unreachable; start it again or, if it is lost for good, make " +
                                  self + " the writer: p2p_admin coordinators recover");
  if (coordinator == nullptr)
    return error.with("hint",
                      "this worker cannot reach the coordinator; check with `p2p_admin nodes` that the "
                      "coordinator is running, then try again");
  const std::string address = hub_for_users_.value_or(coordinator->endpoint.text());
  if (address.empty())
    return error.with("hint",
                      "this machine dials out; run the command on a machine that reaches " + coordinator->id +
                          ", or let a hub admit users: p2p_admin hub add NODE --address HOST:PORT --users");
  return error.with("coordinator", address).with("hint", "send it to the coordinator: --coord " + address);
}

const ClusterMember* Leadership::coordinator_in(const ClusterView& view) const {
  const auto is_available = [](const ClusterMember& member) {
    return member.role() == "coordinator" && member.status == MemberStatus::alive;
  };
  for (const std::string& id : coordinators_)
    if (const ClusterMember* const member = view.find(id); member != nullptr && is_available(*member))
      return member;
  const auto found = std::ranges::find_if(view.members(), is_available);
  return !coordinators_.empty() || found == view.members().end() ? nullptr : &*found;
}

void Leadership::forward_to_leader(const PeerRoute& route, PeerMessage message, NodeDone done) const {
  const ClusterViewPtr view = peers_.members();
  const ClusterMember* const coordinator = coordinator_in(*view);
  if (coordinator == nullptr) return done(fail(Errc::node_unreachable, "no coordinator is reachable"));
  message.node = coordinator->id;
  peers_.request(route, std::move(message), std::move(done));
}

}  // namespace p2p
