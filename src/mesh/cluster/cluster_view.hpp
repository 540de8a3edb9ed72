// ClusterView: the members of the cluster as this node sees them at one moment. Immutable, so readers need no
// lock.
//
// Threads: any.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/endpoint.hpp"
#include "base/time/clock.hpp"
#include "cluster/member_tags.hpp"
#include "gossip/tags.hpp"
#include "model/labels.hpp"

namespace p2p {

enum class MemberStatus : std::uint8_t { alive, suspected, dead, left };
/// "alive", "suspected", "dead", "left", as in the HTTP API.
[[nodiscard]] std::string_view status_name(MemberStatus status) noexcept;

/// Tags of nodes that dial out. Operators cannot write an "@", so no tag of theirs is displaced.
inline constexpr std::string_view dial_out_tag = "@dial_out", roaming_tag = "@roaming", site_tag = "@site";

struct ClusterMember {
  std::string id;
  Endpoint endpoint;
  MemberTags tags;  ///< set by the node (is_reserved_tag) and by the operator
  MemberStatus status = MemberStatus::alive;
  std::uint32_t incarnation = 0;
  Instant status_since;  ///< when `status` changed
  /// When the member was last known to be alive. For a member that is alive: when the view was made.
  /// Otherwise when it was first suspected; `status_since` if it left, or if its death was reported without a
  /// suspicion here.
  Instant last_seen;
  bool is_self = false;
  std::vector<std::string> via{};  ///< of a node that dials out: the hubs that connect it with this one

  // From the inventory (inventory/inventory.hpp); gossip does not know them.
  std::string hostname;       ///< empty: unknown
  Labels labels{};            ///< signed by the coordinator
  bool is_ephemeral = false;  ///< joined with `token join --ephemeral`
  bool is_dropped = false;    ///< forgotten or removed, although gossip still lists it

  /// Whether it is a node of p2p_admin, and not another program such as a Serf agent.
  [[nodiscard]] bool is_node() const { return !tag("inst").empty(); }
  /// Whether commands for the fleet have to account for it.
  [[nodiscard]] bool in_inventory() const { return is_node() && !is_ephemeral && !is_dropped; }
  [[nodiscard]] bool is_missing() const { return !is_living() && in_inventory(); }
  [[nodiscard]] std::string_view tag(std::string_view key) const { return tags.value(key); }
  [[nodiscard]] std::string_view role() const { return tag("role"); }
  /// Whether it is reached through hubs, and takes no part in gossip.
  [[nodiscard]] bool dials_out() const { return tags.contains(dial_out_tag); }
  /// As in model/protocol_level.hpp.
  [[nodiscard]] int level() const;
  /// Whether it is normal for it to be away.
  [[nodiscard]] bool is_roaming() const { return tags.contains(roaming_tag); }
  [[nodiscard]] std::string_view site() const { return tag(site_tag); }
  /// Alive, or suspected and not refuted yet.
  [[nodiscard]] bool is_living() const noexcept {
    return status == MemberStatus::alive || status == MemberStatus::suspected;
  }
  /// Why it is degraded, of "loop", "mem", "fd" and "sampler", the worst first: "loop,fd". Empty when it is
  /// not.
  [[nodiscard]] std::string_view degraded_reasons() const { return tag("deg"); }
  [[nodiscard]] bool draining() const { return !tag("drain").empty(); }
  /// The tags set by the operator.
  [[nodiscard]] gossip::Tags operator_tags() const;
};

class ClusterView {
 public:
  ClusterView() = default;
  /// `members` in any order.
  explicit ClusterView(std::vector<ClusterMember> members);

  /// Sorted by id.
  [[nodiscard]] const std::vector<ClusterMember>& members() const noexcept { return members_; }
  [[nodiscard]] const ClusterMember* find(std::string_view id) const;
  using MemberVisitor = std::function<void(const ClusterMember* before, const ClusterMember& now)>;
  /// Visits each member together with its entry in an earlier view, which is null for a new member.
  void compare_with(const ClusterView& before, const MemberVisitor& visit) const;
  [[nodiscard]] std::size_t count(MemberStatus status) const noexcept;
  /// The same state of this node with other members.
  [[nodiscard]] ClusterView with_members(std::vector<ClusterMember> members) const;

  bool detached = false;           ///< this node cannot reach most of the cluster
  bool is_withdrawn = false;       ///< no node can connect to this one, so it lets them consider it dead
  bool joined = false;             ///< a member has accepted this node, or it has no seeds
  std::string join_status;         ///< why it has not joined
  bool is_joining = false;         ///< it still looks for members: seeds, or those known before the last stop
  std::uint32_t health_score = 0;  ///< memberlist's measure of this node's own health; 0: healthy

 private:
  std::vector<ClusterMember> members_;
};
using ClusterViewPtr = std::shared_ptr<const ClusterView>;

/// Marks a live node as dead if its release is too old for this cluster. It is then neither selected nor asked, and its own
/// requests are refused. Call it for each member that gossip or a hub reports.
void shut_out_if_too_old(ClusterMember& member);

/// Whether the node with the tag `inst` started before the other one.
[[nodiscard]] bool started_before(std::string_view instance, std::string_view other);

/// Whether the node itself sets the tag `key`: operators may not set it.
[[nodiscard]] bool is_reserved_tag(std::string_view key) noexcept;

/// The tags to announce: `tags` with `deg` and `drain`. `degraded_reasons`: empty when healthy. If the operator's tags
/// leave too little room, tags that other nodes can do without are left out (docs/protocol/gossip.md).
[[nodiscard]] gossip::Tags with_node_tags(gossip::Tags tags, std::string_view degraded_reasons,
                                          bool draining);

}  // namespace p2p
