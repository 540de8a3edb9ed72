#include "gossip/swim_core.hpp"

#include <algorithm>
#include <utility>

namespace p2p::gossip {
namespace {

TimePoint random_part_of(Prng& random, std::int64_t interval_ms) {
  return static_cast<TimePoint>(random.fraction() * static_cast<double>(interval_ms * milliseconds_us));
}

}  // namespace

SwimCore::SwimCore(SwimConfig config, NodeInfoPtr me, std::uint64_t seed, TimePoint now,
                   SwimDelegate* delegate)
    : normal_config_(config),
      config_(config),
      delegate_(delegate != nullptr ? *delegate : no_delegate_),
      random_(seed),
      awareness_(config_.max_health_score),
      dissemination_(config_),
      membership_(config_, std::move(me), random_, awareness_, dissemination_, *this, now),
      prober_(config_, membership_.me(), membership_.table(), awareness_, random_, *this, now),
      gossip_phase_(now + random_part_of(random_, config_.gossip_interval_ms)) {
  schedule_push_pull(now, random_.fraction());
  finish_call(now);
}

void SwimCore::on_packet(TimePoint now, const Endpoint& from, std::span<const Message> parts) {
  // Updates first: the Ack to a ping then already carries the refutation of a suspicion received with it.
  for (const Message& part : parts) apply_update(now, part);
  for (const Message& part : parts) handle_probe_message(now, from, part);
  finish_call(now);
}

void SwimCore::apply_update(TimePoint now, const Message& part) {
  if (const auto* alive = std::get_if<Alive>(&part)) return membership_.alive(now, *alive);
  if (const auto* suspect = std::get_if<Suspect>(&part)) return membership_.suspect(now, *suspect);
  if (const auto* dead = std::get_if<Dead>(&part)) return membership_.dead(now, *dead);
  if (const auto* user = std::get_if<User>(&part)) return delegate_.on_user(now, user->body);
}

void SwimCore::handle_probe_message(TimePoint now, const Endpoint& from, const Message& part) {
  if (const auto* ack = std::get_if<Ack>(&part)) return prober_.on_ack(now, ack->seq);
  if (const auto* nack = std::get_if<Nack>(&part)) return prober_.on_nack(nack->seq);
  if (const auto* request = std::get_if<IndirectPing>(&part))
    return prober_.relay(now, *request, request->source.value_or(from));
  const auto* ping = std::get_if<Ping>(&part);
  if (ping == nullptr || (!ping->node.empty() && ping->node != me()->name)) return;
  std::vector<Message> parts;
  parts.emplace_back(Ack{ping->seq, std::nullopt});
  send(ping->source.value_or(from), std::move(parts));
}

void SwimCore::on_timer(TimePoint now) {
  if (leave_phase_ == LeavePhase::done) return;
  membership_.on_timer(now);
  prober_.on_timer(now);
  if (now >= next_gossip_) gossip(now);
  push_pull_when_due(now);
  finish_call(now);
}

TimePoint SwimCore::next_deadline() const noexcept {
  if (leave_phase_ == LeavePhase::done) return never;
  return std::min({membership_.next_deadline(), prober_.next_deadline(), next_gossip_, next_push_pull_,
                   extra_push_pulls_[0], extra_push_pulls_[1], leave_until_});
}

/// Called at the end of each public function.
void SwimCore::finish_call(TimePoint now) {
  continue_leaving(now);
  schedule_gossip(now);
}

/// Gossip runs only while there are messages to send and members to receive them.
void SwimCore::schedule_gossip(TimePoint now) noexcept {
  if (dissemination_.empty() || no_gossip_targets_) {
    next_gossip_ = never;
  } else if (next_gossip_ == never) {
    const TimePoint interval = config_.gossip_interval_ms * milliseconds_us;
    const TimePoint past = now - gossip_phase_;
    next_gossip_ = past < 0 ? gossip_phase_ : gossip_phase_ + (past / interval + 1) * interval;
  }
}

bool SwimCore::is_gossip_target(TimePoint now, const Record& record) const noexcept {
  if (membership_.is_me(record)) return false;
  if (record.state == NodeState::dead)  // if it is alive after all, it learns of this and refutes it
    return membership_.ms_since(now, record.changed_ms) <= config_.gossip_to_dead_ms;
  return record.state != NodeState::left;
}

void SwimCore::gossip(TimePoint now) {
  const auto targets = members().pick_random(
      random_, config_.gossip_nodes, [&](const Record& record) { return is_gossip_target(now, record); });
  no_gossip_targets_ = targets.empty();
  for (const NodeTable::Position at : targets) {
    std::vector<Message> parts;
    dissemination_.piggyback(parts, members().living_count());
    if (parts.empty()) break;
    actions_.emplace_back(SendPacket{members()[at].info->endpoint, std::move(parts)});
  }
  const TimePoint interval = config_.gossip_interval_ms * milliseconds_us;
  next_gossip_ += ((now - next_gossip_) / interval + 1) * interval;
}

void SwimCore::send(const Endpoint& to, std::vector<Message> parts) {
  dissemination_.piggyback(parts, members().living_count());
  actions_.emplace_back(SendPacket{to, std::move(parts)});
}

void SwimCore::on_probe_failed(TimePoint now, const std::string& node, std::uint32_t incarnation) {
  membership_.suspect(now, Suspect{incarnation, node, me()->name});
}

void SwimCore::on_change(TimePoint now, MemberEventKind kind, Record& record) {
  no_gossip_targets_ = false;
  MemberEvent event;
  event.kind = delegate_.on_member_change(now, kind, record);
  event.node = record.info;
  event.incarnation = record.incarnation;
  notify(std::move(event));
}

void SwimCore::on_conflict(TimePoint now, const Record& record, const NodeInfo& info) {
  if (now < next_conflict_) return;  // gossip repeats it many times a second
  next_conflict_ = now + seconds_us;
  MemberEvent event;
  event.kind = MemberEventKind::conflict;
  event.node = record.info;
  event.incarnation = record.incarnation;
  event.other = info.endpoint;
  event.payload = info.meta;
  notify(std::move(event));
}

void SwimCore::set_meta(TimePoint now, Bytes meta) {
  membership_.set_meta(now, std::move(meta));
  finish_call(now);
}

void SwimCore::set_address(TimePoint now, const Endpoint& at) {
  membership_.set_address(now, at);
  finish_call(now);
}

void SwimCore::probe_soon(TimePoint now, const std::string& node) {
  prober_.probe_soon(now, node);
  finish_call(now);
}

void SwimCore::set_slowdown(TimePoint now, std::int64_t factor) {
  const bool has_recovered =
      factor == 1 && config_.push_pull_interval_ms != normal_config_.push_pull_interval_ms;
  // A refutation must still reach healthy nodes before their shortest suspicion ends.
  constexpr std::int64_t max_gossip_factor = 4;
  config_.gossip_interval_ms = normal_config_.gossip_interval_ms * std::min(factor, max_gossip_factor);
  for (const auto time : {&SwimConfig::probe_interval_ms, &SwimConfig::probe_timeout_ms,
                          &SwimConfig::suspicion_max_ms, &SwimConfig::push_pull_interval_ms})
    config_.*time = normal_config_.*time * factor;
  // The next push/pull repairs what was lost during the overload, and may have been planned for minutes later.
  if (has_recovered && leave_phase_ == LeavePhase::none) schedule_push_pull(now, random_.fraction());
}

void SwimCore::forget(TimePoint now, std::string_view node) {
  membership_.forget(now, node);
  finish_call(now);
}

BroadcastQueue::Ticket SwimCore::broadcast(TimePoint now, BroadcastPriority priority, Bytes serf_message) {
  const BroadcastQueue::Ticket ticket = dissemination_.broadcast(priority, std::move(serf_message));
  schedule_gossip(now);
  return ticket;
}

Record* SwimCore::record(std::string_view name) noexcept {
  const NodeTable::Position at = members().find(name);
  return at == NodeTable::not_found ? nullptr : &membership_.table().at(at);
}

void SwimCore::add_alive_members(TimePoint now, std::span<const NodeInfoPtr> members) {
  membership_.add_alive_members(now, members);
  no_gossip_targets_ = false;
  schedule_push_pull(now, random_.fraction());
  finish_call(now);
}

void SwimCore::leave(TimePoint now) {
  if (leave_phase_ != LeavePhase::none) return;
  membership_.leave(now);
  leave_phase_ = LeavePhase::broadcasting;
  leave_until_ = now + config_.leave_timeout_ms * milliseconds_us;
  finish_call(now);
}

void SwimCore::continue_leaving(TimePoint now) {
  const bool over = now >= leave_until_ || members().living_count() == 0;  // or there is no other node
  if (leave_phase_ == LeavePhase::broadcasting && (over || !dissemination_.has_message_about(me()->name))) {
    leave_phase_ = LeavePhase::lingering;
    leave_until_ = now + config_.leave_linger_ms * milliseconds_us;
    if (members().living_count() > 0) return;
  }
  if (leave_phase_ != LeavePhase::lingering || (now < leave_until_ && members().living_count() > 0)) return;
  leave_phase_ = LeavePhase::done;
  leave_until_ = never;
  actions_.emplace_back(LeaveDone{});
}

}  // namespace p2p::gossip
