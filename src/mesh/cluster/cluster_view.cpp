#include "cluster/cluster_view.hpp"

#include <algorithm>
#include <charconv>
#include <utility>

#include "model/previous_release.hpp"
#include "model/protocol_level.hpp"

namespace p2p {

std::string_view status_name(MemberStatus status) noexcept {
  switch (status) {
    case MemberStatus::alive: return "alive";
    case MemberStatus::suspected: return "suspected";
    case MemberStatus::dead: return "dead";
    case MemberStatus::left: return "left";
  }
  return "";
}

bool is_reserved_tag(std::string_view key) noexcept {
  return key.starts_with('@') || std::ranges::find(node_tag_keys, key) != node_tag_keys.end();
}

bool started_before(std::string_view instance, std::string_view other) {
  const std::string_view own = instance.substr(0, instance.find('-')), its = other.substr(0, other.find('-'));
  return own.size() != its.size() ? own.size() < its.size() : own < its;  // base 36 numbers
}

gossip::Tags with_node_tags(gossip::Tags tags, std::string_view degraded_reasons, bool draining) {
  if (!degraded_reasons.empty()) tags["deg"] = degraded_reasons;
  if (draining) tags["drain"] = "1";
  for (const char* dispensable : {"cat_index", "scheme", "svc"})
    if (!gossip::encode_tags(tags)) tags.erase(dispensable);
  if (!degraded_reasons.empty() && !gossip::encode_tags(tags))
    tags["deg"] = degraded_reasons.substr(0, degraded_reasons.find(','));  // the worst
  if (!gossip::encode_tags(tags)) tags.erase("ver");
  return tags;
}

int ClusterMember::level() const {
  const std::string_view text = tag("proto_level");
  int number = 1;
  std::from_chars(text.data(), text.data() + text.size(), number);
  return number;
}

void shut_out_if_too_old(ClusterMember& member) {
  if (member.is_living() && !member.is_self && member.is_node() && is_too_old(member.level()))
    member.status = MemberStatus::dead;
}

gossip::Tags ClusterMember::operator_tags() const {
  gossip::Tags user_tags;
  for (const auto& tag : tags)
    if (!is_reserved_tag(tag.first)) user_tags.insert(tag);
  return user_tags;
}

ClusterView::ClusterView(std::vector<ClusterMember> members) : members_(std::move(members)) {
  if (!std::ranges::is_sorted(members_, {}, &ClusterMember::id))
    std::ranges::sort(members_, {}, &ClusterMember::id);
}

ClusterView ClusterView::with_members(std::vector<ClusterMember> members) const {
  ClusterView view(std::move(members));
  view.detached = detached;
  view.is_withdrawn = is_withdrawn;
  view.joined = joined;
  view.join_status = join_status;
  view.is_joining = is_joining;
  view.health_score = health_score;
  return view;
}

const ClusterMember* ClusterView::find(std::string_view id) const {
  const auto found = std::ranges::lower_bound(
      members_, id, {}, [](const ClusterMember& member) -> std::string_view { return member.id; });
  return found == members_.end() || found->id != id ? nullptr : &*found;
}

void ClusterView::compare_with(const ClusterView& before, const MemberVisitor& visit) const {
  auto old = before.members_.begin();
  for (const ClusterMember& member : members_) {
    while (old != before.members_.end() && old->id < member.id) ++old;
    const bool was_there = old != before.members_.end() && old->id == member.id;
    visit(was_there ? &*old++ : nullptr, member);
  }
}

std::size_t ClusterView::count(MemberStatus status) const noexcept {
  return static_cast<std::size_t>(std::ranges::count(members_, status, &ClusterMember::status));
}

}  // namespace p2p
