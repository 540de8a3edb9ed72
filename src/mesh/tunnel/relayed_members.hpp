// RelayedMembers: the members that this node knows from its hubs, and their liveness. A member is what the hubs say as long
// as any of them lists it. Then it is suspected for a minute, and then dead, so that the restart of a hub kills nobody.
//
// Threads: one at a time. No I/O.
#pragma once

#include <chrono>
#include <map>
#include <string>
#include <vector>

#include "base/result.hpp"
#include "cluster/cluster_view.hpp"
#include "gossip/action.hpp"

namespace p2p {

class RelayedMembers {
 public:
  static constexpr std::chrono::seconds suspicion_time{60};
  /// For a member that is off and that no hub lists. From then on only the inventory knows it.
  static constexpr std::chrono::seconds remembered_for{10};
  static constexpr std::size_t max_rows = 20'000;  ///< of one hub; as many as the inventory holds

  /// Without any hub, the members of `site` stay suspected, since they may still be reached directly.
  RelayedMembers(std::string self, std::string site) : self_(std::move(self)), site_(std::move(site)) {}

  /// Takes a message of MemberFeed. After an error nothing has changed.
  [[nodiscard]] Result<void> apply(const std::string& hub, const Value& message, Instant now);
  /// The tunnel to this hub has closed.
  void lose(const std::string& hub);
  [[nodiscard]] bool follows(const std::string& hub) const { return hubs_.contains(hub); }

  /// Call it after `apply` and `lose`, and once a second. Returns whether `members` has changed, and adds to `events`.
  [[nodiscard]] bool update(Instant now, std::vector<gossip::MemberEvent>& events);
  /// Without this node.
  [[nodiscard]] const std::map<std::string, ClusterMember>& members() const noexcept { return members_; }

 private:
  using Rows = std::map<std::string, ClusterMember>;

  [[nodiscard]] Rows listed() const;
  [[nodiscard]] MemberStatus unlisted_status(const ClusterMember& member, Instant now) const;

  const std::string self_, site_;
  std::map<std::string, Rows> hubs_;
  Rows members_;
  std::vector<std::string> unlisted_;  // as of the last update
  Instant connected_at_{};             // when this node last got a hub after having none
  bool has_news_ = false;
};

/// The members of gossip with those of the hubs. A live member of gossip keeps its name.
[[nodiscard]] ClusterView with_relayed(const ClusterView& gossip, const ClusterView& relayed);

}  // namespace p2p
