// The part of SerfCore for intents to join and to leave, received by gossip and push/pull or sent by this
// node.
#include <algorithm>
#include <string_view>
#include <utility>

#include "gossip/serf_core.hpp"

namespace p2p::gossip {
namespace {

std::uint32_t to_32_bits(LamportTime ltime) {
  return static_cast<std::uint32_t>(ltime);
}  // lossless: the ceiling of intent_clock

}  // namespace

void SerfCore::on_leave_intent(TimePoint now, const LeaveIntent& intent) {
  if (intent_clock_.witness(intent.ltime) && apply_leave_intent(now, intent))
    (void)broadcast(now, BroadcastPriority::intents, intent);
}

void SerfCore::on_join_intent(TimePoint now, const JoinIntent& intent) {
  if (intent_clock_.witness(intent.ltime) && apply_join_intent(now, intent))
    (void)broadcast(now, BroadcastPriority::intents, intent);
}

/// True when the intent is new and must be forwarded.
bool SerfCore::apply_leave_intent(TimePoint now, const LeaveIntent& intent) {
  Record* record = swim_.record(intent.node);
  if (record == nullptr) return recent_intents_.add({intent.node, IntentKind::leave, intent.ltime, now});
  if (intent.ltime <= record->status_ltime) return false;
  if (record->info == swim_.me() && !leaving_) {
    announce_join(now);  // an error, or about an earlier start of this node
    return false;
  }
  mark_leaving(*record, intent.ltime);
  if (intent.prune) prune(*record);
  return true;
}

bool SerfCore::apply_join_intent(TimePoint now, const JoinIntent& intent) {
  Record* record = swim_.record(intent.node);
  if (record == nullptr) return recent_intents_.add({intent.node, IntentKind::join, intent.ltime, now});
  if (intent.ltime <= record->status_ltime) return false;
  record->status_ltime = to_32_bits(intent.ltime);
  if (status_of(*record) != MemberStatus::leaving || (record->info == swim_.me() && leaving_)) return true;
  record->status = MemberStatus::alive;
  std::erase(prune_when_gone_, intent.node);
  notify(MemberEventKind::updated, *record);
  return true;
}

void SerfCore::mark_leaving(Record& record, LamportTime ltime) {
  record.status_ltime = to_32_bits(ltime);
  const MemberStatus before = status_of(record);
  if (before == MemberStatus::alive) {
    record.status = MemberStatus::leaving;
    notify(MemberEventKind::updated, record);
  } else if (before == MemberStatus::failed) {
    record.status = MemberStatus::left;
    notify(MemberEventKind::left, record);
  }
}

/// Another node's state claims that a member has left. This is not accepted for a member that responds: it
/// has returned, or the claim is false, and unlike a gossiped intent the member would never see it to object.
void SerfCore::apply_left_claim(TimePoint now, const LeaveIntent& claim) {
  Record* record = swim_.record(claim.node);
  if (record == nullptr) {
    (void)recent_intents_.add({claim.node, IntentKind::leave, claim.ltime, now});
  } else if (record->info == swim_.me()) {
    if (!leaving_ && claim.ltime > record->status_ltime) announce_join(now);
  } else if ((record->state == NodeState::suspect && claim.ltime > record->status_ltime) ||
             (record->state == NodeState::dead && claim.ltime >= record->status_ltime)) {
    mark_leaving(*record, claim.ltime);
  }
}

void SerfCore::prune(const Record& record) {
  const std::string& node = record.info->name;
  if (record.is_dead_or_left()) return prune_now_.push_back(node);
  const bool known = std::ranges::find(prune_when_gone_, node) != prune_when_gone_.end();
  if (!known && prune_when_gone_.size() < config_.recent_intents) prune_when_gone_.push_back(node);
}

void SerfCore::forget_pruned(TimePoint now) {
  for (const std::string& node : std::exchange(prune_now_, {})) swim_.forget(now, node);
}

/// Called when SWIM reports a member as joined: earlier intents no longer apply.
void SerfCore::on_member_joined(TimePoint now, Record& record) {
  record.status = MemberStatus::alive;
  std::erase(prune_when_gone_, record.info->name);
  const auto intent = recent_intents_.take(now, record.info->name);
  if (!intent || intent->ltime <= record.status_ltime) return;
  record.status_ltime = to_32_bits(intent->ltime);
  if (intent->kind == IntentKind::leave) record.status = MemberStatus::leaving;
}

void SerfCore::announce_join(TimePoint now) {
  if (leaving_) return;
  const JoinIntent intent{intent_clock_.tick(), swim_.me()->name};
  swim_.record(intent.node)->status_ltime = to_32_bits(intent.ltime);
  (void)broadcast(now, BroadcastPriority::intents, intent);
}

Result<void> SerfCore::forget(TimePoint now, const std::string& node) {
  const Record* record = swim_.record(node);
  if (record == nullptr) return fail(Errc::node_not_found, "no member \"" + node + "\"");
  if (!record->is_dead_or_left())
    return fail(Errc::conflict, "\"" + node + "\" is alive; only members that died or left can be forgotten");
  (void)broadcast(now, BroadcastPriority::intents, LeaveIntent{intent_clock_.tick(), node, true});
  prune_now_.push_back(node);
  finish_call(now);
  return {};
}

void SerfCore::leave(TimePoint now) {
  if (leaving_) return;
  leaving_ = true;
  const LeaveIntent intent{intent_clock_.tick(), swim_.me()->name, false};
  mark_leaving(*swim_.record(intent.node), intent.ltime);
  leave_ticket_ = broadcast(now, BroadcastPriority::intents, intent);
  leave_intent_until_ = now + config_.leave_intent_ms * milliseconds_us;
  finish_call(now);
}

void SerfCore::continue_leaving(TimePoint now) {
  if (leave_intent_until_ == never) return;
  const bool alone = swim_.members().living_count() <= 1;
  if (!alone && now < leave_intent_until_ && swim_.is_queued(BroadcastPriority::intents, leave_ticket_))
    return;
  leave_intent_until_ = never;
  swim_.leave(now);
}

}  // namespace p2p::gossip
