// The part of SerfCore for push/pulls: clocks, the status of all members, past events.
#include <algorithm>
#include <limits>
#include <utility>

#include <boost/unordered/unordered_flat_set.hpp>

#include "gossip/serf_core.hpp"

namespace p2p::gossip {
namespace {

/// A state contains the clock's next time; the last stamped one is one before.
LamportTime last_stamped(LamportTime time) { return time == 0 ? 0 : time - 1; }

}  // namespace

Bytes SerfCore::local_state(bool) {
  SerfState state;
  state.ltime = intent_clock_.time();
  state.event_ltime = event_clock_.time();
  state.query_ltime = query_clock_.time();
  state.status_ltimes.reserve(swim_.members().size());
  for (const Record& record : swim_.members().records()) {
    const MemberStatus status = status_of(record);
    // A time stands for a join unless the member is listed as left; a leaving one is not, so send the time
    // before.
    const LamportTime ltime =
        status == MemberStatus::leaving ? last_stamped(record.status_ltime) : record.status_ltime;
    state.status_ltimes.emplace_back(record.info->name, ltime);
    if (status == MemberStatus::left) state.left_members.push_back(record.info->name);
  }
  state.events = events_.past();
  return encode_serf(state);
}

void SerfCore::merge_remote_state(TimePoint now, const Bytes& body, bool join) {
  Result<SerfMessage> message = decode_serf(body);
  auto* state = message ? std::get_if<SerfState>(&*message) : nullptr;
  if (state == nullptr) return;
  const LamportTime horizon = intent_clock_.horizon(), events_horizon = event_clock_.horizon();
  intent_clock_.witness(last_stamped(state->ltime), horizon);
  event_clock_.witness(last_stamped(state->event_ltime), events_horizon);
  query_clock_.witness(last_stamped(state->query_ltime));

  boost::unordered_flat_map<std::string_view, LamportTime> times;
  for (const auto& [node, ltime] : state->status_ltimes)
    if (intent_clock_.witness(ltime, horizon)) times.insert_or_assign(node, ltime);
  for (const std::string& node : state->left_members) {
    const auto time = times.find(node);
    if (time == times.end()) continue;
    apply_left_claim(now, LeaveIntent{time->second, node, false});
    times.erase(time);
  }
  const bool will_announce = join && is_response_to_us_;
  if (const auto own_time = times.find(swim_.me()->name); own_time != times.end()) {
    // A later intent about this node, which it has not received: that it is leaving, or has left.
    if (!will_announce && own_time->second > swim_.record(own_time->first)->status_ltime) announce_join(now);
    times.erase(own_time);
  }
  for (const auto& [node, ltime] : times) (void)apply_join_intent(now, JoinIntent{ltime, std::string(node)});

  if (join && is_response_to_us_ && !has_joined_ && config_.ignore_old_events)
    events_.ignore_before(std::min(state->event_ltime, event_clock_.time()));
  replay(now, std::move(state->events), events_horizon);
}

void SerfCore::replay(TimePoint now, std::vector<PastEvents> past, LamportTime horizon) {
  std::ranges::sort(past, {}, &PastEvents::ltime);
  for (PastEvents& time : past)
    for (PastEvents::Event& event : time.events)
      on_user_event(now, UserEvent{time.ltime, std::move(event.name), std::move(event.payload), false},
                    horizon, Source::state);
}

}  // namespace p2p::gossip
