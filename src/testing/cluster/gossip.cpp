#include "testing/cluster/gossip.hpp"

#include <algorithm>

#include "model/protocol_level.hpp"
#include "testing/cluster/cluster.hpp"

namespace p2p::sim {
namespace {

constexpr std::chrono::milliseconds gossip_interval{500};
constexpr std::chrono::seconds time_until_suspected{2}, time_until_dead{7};

}  // namespace

void Gossip::join() {
  const NodeFacts& facts = node_.context.facts;
  tags_ = {{"inst", facts.instance}, {"role", facts.role}, {"proto_level", std::to_string(protocol_level)}};
  listen_to_all();
  publish();
}

void Gossip::start() {
  node_.loop.post([this] { node_.cluster_changed({}); });
  listen_later();
}

void Gossip::listen_later() {
  node_.loop.post_after(gossip_interval, [this] {
    listen_later();
    if (!listen_to_all() && events_.empty()) return;
    publish();
    node_.cluster_changed(std::exchange(events_, {}));
  });
}

void Gossip::set_tag(std::string_view key, std::string value) { tags_.set(key, std::move(value)); }

void Gossip::send_event(const std::string& name) {
  for (Machine* other : node_.cluster.members())
    if (other->node != nullptr && hears(*other)) other->node->gossip.events_.push_back(name);
}

bool Gossip::hears(const Machine& other) const {
  const Cluster& cluster = node_.cluster;
  const Machine& own = node_.machine;
  if (!cluster.is_cut(own, other)) return true;
  return std::ranges::any_of(cluster.members(), [&](const Machine* third) {
    return third->responds() && !cluster.is_cut(own, *third) && !cluster.is_cut(*third, other);
  });
}

bool Gossip::listen_to_all() {
  const auto is_removed = [this](const auto& each) { return !node_.cluster.machine(each.first).is_member; };
  bool has_changed = std::erase_if(known_, is_removed) > 0;
  for (const Machine* other : node_.cluster.members())
    if (other->responds() && hears(*other) ? note_alive(*other) : note_silent(*other)) has_changed = true;
  return has_changed;
}

bool Gossip::note_alive(const Machine& other) {
  node_.adopt_roster(other.roster);
  const Instant now = node_.loop.clock().now();
  const MemberTags& tags = other.node->gossip.tags_;
  const auto [entry, is_new] = known_.try_emplace(other.id);
  ClusterMember& member = entry->second;
  member.last_seen = now;
  const bool has_returned = is_new || member.status != MemberStatus::alive;
  if (!has_returned && member.tags == tags && member.labels == other.labels) return false;
  if (has_returned) member.status_since = now;
  member.id = member.hostname = other.id;
  member.is_self = &other == &node_.machine;
  member.status = MemberStatus::alive;
  member.tags = tags;
  member.labels = other.labels;
  return true;
}

bool Gossip::note_silent(const Machine& other) {
  const auto entry = known_.find(other.id);
  if (entry == known_.end() || !entry->second.is_living()) return false;
  ClusterMember& member = entry->second;
  const Instant now = node_.loop.clock().now();
  // A node that has been frozen itself counts from its first probe afterwards.
  if (member.status == MemberStatus::alive)
    member.last_seen = std::max(member.last_seen, now - time_until_suspected);

  MemberStatus status = member.status;
  if (other.has_left && hears(other))
    status = MemberStatus::left;
  else if (now >= member.last_seen + time_until_dead)
    status = MemberStatus::dead;
  else if (now >= member.last_seen + time_until_suspected)
    status = MemberStatus::suspected;
  if (status == member.status) return false;
  member.status = status;
  member.status_since = now;
  return true;
}

void Gossip::publish() {
  std::vector<ClusterMember> rows;
  rows.reserve(node_.cluster.members().size());
  for (const auto& [id, member] : known_) rows.push_back(member);
  ClusterView view(rows);
  view.joined = true;
  members_ = std::make_shared<const ClusterView>(view);

  for (const Machine* other : node_.cluster.members()) {
    if (known_.contains(other->id)) continue;
    ClusterMember& member = rows.emplace_back();
    member.id = member.hostname = other->id;
    member.status = MemberStatus::dead;
    member.status_since = member.last_seen = node_.context.facts.started;
    member.tags = {{"inst", "0"}, {"role", other->is_coordinator ? "coordinator" : "worker"}};
    member.labels = other->labels;
  }
  machines_ = std::make_shared<const ClusterView>(view.with_members(std::move(rows)));
}

}  // namespace p2p::sim
