#include "gossip/serf_core.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

namespace p2p::gossip {

MemberStatus status_of(const Record& record) noexcept {
  if (record.status != MemberStatus::none) return record.status;
  switch (record.state) {
    case NodeState::alive:
    case NodeState::suspect: return MemberStatus::alive;
    case NodeState::dead: return MemberStatus::failed;
    case NodeState::left: return MemberStatus::left;
  }
  return MemberStatus::failed;
}

SerfCore::SerfCore(SerfConfig config, NodeInfoPtr me, std::uint64_t seed, TimePoint now, KeyringControl* keys)
    : config_(config),
      started_at_(now),
      keys_(keys),
      recent_intents_(config_.recent_intents, config_.recent_intent_ms),
      events_(config_.past_event_bytes),
      swim_(config_.swim, std::move(me), seed, now, this),
      next_reconnect_(now + static_cast<TimePoint>((1 + swim_.random().fraction()) / 2 *
                                                   static_cast<double>(config_.reconnect_interval_ms) *
                                                   milliseconds_us)) {
  swim_.record(swim_.me()->name)->status = MemberStatus::alive;
}

void SerfCore::on_packet(TimePoint now, const Endpoint& from, std::span<const Message> parts) {
  swim_.on_packet(now, from, parts);
  finish_call(now);
}

void SerfCore::on_stream(TimePoint now, StreamId id, const Message& message) {
  is_response_to_us_ = id < incoming_stream;
  swim_.on_stream(now, id, message);
  finish_call(now);
}

void SerfCore::on_stream_failed(TimePoint now, StreamId id, Errc why) {
  swim_.on_stream_failed(now, id, why);
  finish_call(now);
}

void SerfCore::on_timer(TimePoint now) {
  swim_.on_timer(now);
  if (now >= next_reconnect_) reconnect(now);
  finish_call(now);
}

TimePoint SerfCore::next_deadline() const noexcept {
  if (swim_.leave_phase() == LeavePhase::done) return never;
  return std::min({swim_.next_deadline(), next_reconnect_, leave_intent_until_});
}

void SerfCore::finish_call(TimePoint now) {
  forget_pruned(now);
  continue_leaving(now);
}

std::vector<Action> SerfCore::take_actions() {
  std::vector<Action> actions = swim_.take_actions();
  std::ranges::move(actions_, std::back_inserter(actions));
  actions_.clear();
  std::erase_if(actions, [this](const Action& action) {
    const auto* result = std::get_if<JoinResult>(&action);
    if (result == nullptr) return false;
    const auto reconnect = std::ranges::find(finished_reconnects_, result->seed);
    if (reconnect == finished_reconnects_.end()) return false;
    finished_reconnects_.erase(reconnect);
    return true;
  });
  return actions;
}

void SerfCore::join(TimePoint now, const Endpoint& seed) {
  std::erase(pending_reconnects_, seed);  // if a reconnect is running: report its result to the driver
  swim_.join(now, seed);
  finish_call(now);
}

Result<void> SerfCore::set_tags(TimePoint now, const Tags& tags) {
  Result<Bytes> meta = encode_tags(tags);
  if (!meta) return fail(std::move(meta.error()));
  if (*meta != swim_.me()->meta) swim_.set_meta(now, std::move(*meta));
  finish_call(now);
  return {};
}

void SerfCore::set_address(TimePoint now, const Endpoint& at) {
  swim_.set_address(now, at);
  finish_call(now);
}

BroadcastQueue::Ticket SerfCore::broadcast(TimePoint now, BroadcastPriority priority,
                                           const SerfMessage& message) {
  constexpr std::size_t around = 1 + 2 + 2;  // type byte, and the overhead of a compound with one part
  const std::size_t room = config_.swim.packet_bytes - config_.swim.encryption_bytes - around;
  if (encoded_serf_size(message) > room) return 0;  // it would never be sent; push/pulls also carry events
  return swim_.broadcast(now, priority, encode_serf(message));
}

void SerfCore::notify(MemberEventKind kind, const Record& record) {
  MemberEvent event;
  event.kind = kind;
  event.node = record.info;
  event.incarnation = record.incarnation;
  swim_.notify(std::move(event));
}

void SerfCore::on_user(TimePoint now, const Bytes& body) {
  const Result<SerfMessage> message = decode_serf(body);
  if (!message) return;
  if (const auto* leave = std::get_if<LeaveIntent>(&*message)) return on_leave_intent(now, *leave);
  if (const auto* join = std::get_if<JoinIntent>(&*message)) return on_join_intent(now, *join);
  if (const auto* event = std::get_if<UserEvent>(&*message))
    return on_user_event(now, *event, event_clock_.horizon(), Source::gossip);
  if (const auto* query = std::get_if<Query>(&*message)) return on_query(now, *query);
  if (const auto* relay = std::get_if<Relay>(&*message)) return on_relay(*relay);
  // Responses to queries are ignored: this node sends no queries.
}

MemberEventKind SerfCore::on_member_change(TimePoint now, MemberEventKind kind, Record& record) {
  switch (kind) {
    case MemberEventKind::joined: on_member_joined(now, record); break;
    // It has refuted a suspicion, so an intent to leave no longer counts. If it leaves after all, SWIM
    // reports `left`.
    case MemberEventKind::alive_again: record.status = MemberStatus::alive; break;
    case MemberEventKind::failed:
      if (status_of(record) == MemberStatus::leaving) kind = MemberEventKind::left;
      record.status = kind == MemberEventKind::left ? MemberStatus::left : MemberStatus::failed;
      break;
    case MemberEventKind::left: record.status = MemberStatus::left; break;
    case MemberEventKind::forgotten: tags_.erase(record.info->name); break;
    case MemberEventKind::updated:
    case MemberEventKind::suspected:
    case MemberEventKind::user_event:
    case MemberEventKind::conflict: break;
  }
  if (record.is_dead_or_left() && std::erase(prune_when_gone_, record.info->name) > 0)
    prune_now_.push_back(record.info->name);
  return kind;
}

void SerfCore::on_join_result(TimePoint now, const JoinResult& result) {
  if (const auto reconnect = std::ranges::find(pending_reconnects_, result.seed);
      reconnect != pending_reconnects_.end()) {
    pending_reconnects_.erase(reconnect);
    finished_reconnects_.push_back(result.seed);
  } else if (!result.error) {
    has_joined_ = true;
    announce_join(now);
  }
}

/// Tries one failed member from time to time, more often if many have failed. After a partition nothing else
/// contacts the other side.
void SerfCore::reconnect(TimePoint now) {
  const TimePoint interval = config_.reconnect_interval_ms * milliseconds_us;
  next_reconnect_ += ((now - next_reconnect_) / interval + 1) * interval;
  if (leaving_ || swim_.members().count(NodeState::dead) == 0) return;
  std::uint32_t failed = 0, living = 0;
  const Record* chosen = nullptr;
  for (const Record& record : swim_.members().records()) {
    living += record.is_dead_or_left() ? 0 : 1;
    if (status_of(record) != MemberStatus::failed) continue;
    if (swim_.random().below(++failed) == 0) chosen = &record;
  }
  if (chosen == nullptr || swim_.random().fraction() * living > failed) return;
  const Endpoint to = chosen->info->endpoint;
  if (std::ranges::find(pending_reconnects_, to) != pending_reconnects_.end()) return;
  pending_reconnects_.push_back(to);
  swim_.join(now, to);
}

Result<LamportTime> SerfCore::user_event(TimePoint now, std::string name, Bytes payload, bool coalesce) {
  if (name.empty()) return fail(Errc::invalid_params, "a Serf user event needs a name");
  if (leaving_) return fail(Errc::draining, "this node is leaving the cluster");
  if (const std::size_t size = name.size() + payload.size(); size > config_.user_event_bytes)
    return fail(Errc::too_large, fmt::format("the event \"{}\" was not sent to the other nodes: it has {} "
                                             "bytes with its payload; at most {} are allowed",
                                             name.substr(0, 64), size, config_.user_event_bytes));
  const LamportTime ltime = event_clock_.tick();
  on_user_event(now, UserEvent{ltime, std::move(name), std::move(payload), coalesce}, event_clock_.horizon(),
                Source::gossip);
  finish_call(now);
  return ltime;
}

void SerfCore::on_user_event(TimePoint now, const UserEvent& event, LamportTime horizon, Source source) {
  if (!event_clock_.witness(event.ltime, horizon) || !events_.add(event, event_clock_.time())) return;
  MemberEvent happened;
  happened.kind = MemberEventKind::user_event;
  happened.ltime = event.ltime;
  happened.name = event.name;
  happened.payload = event.payload;
  swim_.notify(std::move(happened));
  if (source == Source::gossip) (void)broadcast(now, BroadcastPriority::events, event);
}

Member SerfCore::view(TimePoint now, const Record& record, WithTags with_tags) {
  const auto now_ms = static_cast<std::uint32_t>((now - started_at_) / milliseconds_us);
  const std::uint32_t ago_ms = now_ms - record.changed_ms;
  return {.info = record.info,
          .tags = with_tags == WithTags::yes ? tags_of(record.info) : nullptr,
          .state = record.state,
          .status = status_of(record),
          .incarnation = record.incarnation,
          .changed = now - TimePoint{ago_ms} * milliseconds_us};
}

std::shared_ptr<const Tags> SerfCore::tags_of(const NodeInfoPtr& info) {
  DecodedTags& decoded = tags_[info->name];
  if (decoded.info != info) {
    const bool same = decoded.info != nullptr && decoded.info->meta == info->meta;
    decoded.info = info;
    if (!same) decoded.tags = std::make_shared<const Tags>(decode_tags(info->meta).value_or(Tags{}));
  }
  return decoded.tags;
}

std::vector<Member> SerfCore::members(TimePoint now, WithTags with_tags) {
  std::vector<Member> all;
  all.reserve(swim_.members().size());
  for (const Record& record : swim_.members().records()) all.push_back(view(now, record, with_tags));
  return all;
}

std::optional<Member> SerfCore::member(TimePoint now, std::string_view name) {
  const Record* record = swim_.record(name);
  if (record == nullptr) return std::nullopt;
  return view(now, *record);
}

}  // namespace p2p::gossip
