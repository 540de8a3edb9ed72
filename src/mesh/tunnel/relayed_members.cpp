#include "tunnel/relayed_members.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

#include "tunnel/member_feed.hpp"
#include "tunnel/tunnel_message.hpp"

namespace p2p {
namespace {

using EventKind = gossip::MemberEventKind;

/// Whether one hub's row of a member counts instead of another's. A hub may be slow to notice a restart or a goodbye.
bool is_better_row(const ClusterMember& row, const ClusterMember& other) {
  const auto is_current = [](const ClusterMember& member) {
    return member.is_living() || member.dials_out();
  };
  if (is_current(row) != is_current(other)) return is_current(row);
  if (row.tag("inst") != other.tag("inst")) return started_before(other.tag("inst"), row.tag("inst"));
  return row.dials_out() ? row.status > other.status : row.status < other.status;
}

EventKind kind_of_change(const ClusterMember* before, const ClusterMember& now) {
  if (now.is_living() && (before == nullptr || !before->is_living())) return EventKind::joined;
  if (before != nullptr && before->status == now.status) return EventKind::updated;
  switch (now.status) {
    case MemberStatus::alive: return EventKind::alive_again;
    case MemberStatus::suspected: return EventKind::suspected;
    case MemberStatus::dead: return EventKind::failed;
    case MemberStatus::left: return EventKind::left;
  }
  return EventKind::updated;
}

/// Sets the times of `next`, and reports how it differs from `before`. False when it does not.
bool record_change(const ClusterMember* before, ClusterMember& next, Instant now,
                   std::vector<gossip::MemberEvent>& events) {
  const bool is_same_status = before != nullptr && before->status == next.status;
  next.status_since = is_same_status ? before->status_since : now;
  next.last_seen =
      before == nullptr || before->status == MemberStatus::alive || next.status == MemberStatus::alive
          ? now
          : before->last_seen;
  if (is_same_status && std::tie(before->tags, before->endpoint) == std::tie(next.tags, next.endpoint))
    return before->via != next.via;
  if (before != nullptr || next.is_living()) {
    gossip::MemberEvent& event = events.emplace_back();
    event.kind = kind_of_change(before, next);
    event.node = new gossip::NodeInfo(next.id, next.endpoint, {});
  }
  return true;
}

}  // namespace

Result<void> RelayedMembers::apply(const std::string& hub, const Value& message, Instant now) {
  const Value &rows = message["rows"], &gone = message["gone"];
  const bool is_complete = message["complete"] == Value(true);
  if (!rows.is_array() || (!is_complete && (!gone.is_array() || !follows(hub))))
    return fail(Errc::invalid_params, "the hub has sent an invalid list of members");
  const auto is_new = [&](const Value& row) { return !hubs_[hub].contains(message_text(row["id"])); };
  if (rows.size() > max_rows ||
      (!is_complete &&
       std::cmp_greater(std::ranges::count_if(rows.as_array(), is_new), max_rows - hubs_[hub].size())))
    return fail(Errc::too_large, "the hub lists more than " + std::to_string(max_rows) + " members");
  std::vector<ClusterMember> changed;
  for (const Value& row : rows.as_array()) {
    Result<ClusterMember> member = read_member_row(row);
    if (!member) return fail(std::move(member.error()));
    if (member->id != self_) changed.push_back(*std::move(member));
  }
  if (hubs_.empty()) connected_at_ = now;
  Rows& known = hubs_[hub];
  if (is_complete) known.clear();
  if (!is_complete)
    for (const Value& id : gone.as_array()) known.erase(message_text(id));
  for (ClusterMember& member : changed) known[member.id] = std::move(member);
  has_news_ = true;
  return {};
}

void RelayedMembers::lose(const std::string& hub) { has_news_ = hubs_.erase(hub) > 0 || has_news_; }

RelayedMembers::Rows RelayedMembers::listed() const {
  Rows best;
  for (const auto& [hub, rows] : hubs_)
    for (const auto& [id, row] : rows) {
      const auto [known, is_first] = best.try_emplace(id, row);
      if (!is_first && is_better_row(row, known->second)) known->second = row;
      if (row.dials_out() && known->second.is_living() && row.tag("inst") == known->second.tag("inst"))
        known->second.via.push_back(hub);
    }
  return best;
}

MemberStatus RelayedMembers::unlisted_status(const ClusterMember& member, Instant now) const {
  if (member.status != MemberStatus::suspected)
    return member.is_living() ? MemberStatus::suspected : member.status;
  if (hubs_.empty() && !site_.empty() && member.site() == site_) return MemberStatus::suspected;
  // Others may need a while to find a hub that has only just returned.
  return now - std::max(member.status_since, connected_at_) < suspicion_time ? MemberStatus::suspected
                                                                             : MemberStatus::dead;
}

bool RelayedMembers::update(Instant now, std::vector<gossip::MemberEvent>& events) {
  bool has_changed = false;
  if (std::exchange(has_news_, false)) {
    Rows current = listed();
    unlisted_.clear();
    for (const auto& [id, member] : members_)
      if (!current.contains(id)) unlisted_.push_back(id);
    for (auto& [id, next] : current) {
      const auto before = members_.find(id);
      has_changed = record_change(before == members_.end() ? nullptr : &before->second, next, now, events) ||
                    has_changed;
      members_[id] = std::move(next);
    }
  }
  std::erase_if(unlisted_, [&](const std::string& id) {
    ClusterMember &known = members_.at(id), next = known;
    if (!known.is_living() && now - known.status_since >= remembered_for)
      return has_changed = members_.erase(id) > 0;
    next.status = unlisted_status(known, now);
    next.via.clear();
    has_changed = record_change(&known, next, now, events) || has_changed;
    known = std::move(next);
    return false;
  });
  return has_changed;
}

ClusterView with_relayed(const ClusterView& gossip, const ClusterView& relayed) {
  const auto counts = [&gossip](const ClusterMember& member) {
    const ClusterMember* const direct = gossip.find(member.id);
    return member.dials_out() && (direct == nullptr || !direct->is_living());
  };
  std::vector<ClusterMember> members;
  members.reserve(gossip.members().size() + relayed.members().size());
  std::ranges::copy_if(relayed.members(), std::back_inserter(members), counts);
  for (const ClusterMember& member : gossip.members())
    if (const ClusterMember* const same = relayed.find(member.id); same == nullptr || !counts(*same))
      members.push_back(member);
  ClusterView view = gossip.with_members(std::move(members));
  view.is_joining = gossip.is_joining || relayed.is_joining;
  return view;
}

}  // namespace p2p
