// The part of SwimCore for streams: push/pull of complete states, and pings where UDP fails.
#include <algorithm>
#include <cmath>
#include <utility>

#include "gossip/swim_core.hpp"

namespace p2p::gossip {

void SwimCore::join(TimePoint now, const Endpoint& seed) {
  start_push_pull(now, seed, true);
  finish_call(now);
}

void SwimCore::start_push_pull(TimePoint now, const Endpoint& to, bool join) {
  opened_streams_.emplace(++last_stream_, OpenedStream{0, join, to});
  const TimePoint deadline = now + config_.stream_timeout_ms * milliseconds_us;
  actions_.emplace_back(OpenStream{last_stream_, to, state(join), deadline});
}

void SwimCore::ping_over_tcp(const Endpoint& to, Ping ping, TimePoint deadline) {
  opened_streams_.emplace(++last_stream_, OpenedStream{ping.seq, false, to});
  actions_.emplace_back(OpenStream{last_stream_, to, std::move(ping), deadline});
}

Message SwimCore::state(bool join) {
  return PushPull{join, membership_.push_nodes(), delegate_.local_state(join)};
}

bool SwimCore::merge(TimePoint now, const PushPull& remote_state) {
  if (remote_state.nodes.size() > config_.max_members || !membership_.is_compatible(remote_state.nodes))
    return false;
  membership_.merge(now, remote_state.nodes);
  if (!remote_state.user_state.empty())
    delegate_.merge_remote_state(now, remote_state.user_state, remote_state.join);
  return true;
}

void SwimCore::on_stream(TimePoint now, StreamId id, const Message& message) {
  if (id >= incoming_stream) {
    on_request(now, id, message);
  } else if (const auto found = opened_streams_.find(id); found != opened_streams_.end()) {
    const OpenedStream opened = found->second;
    opened_streams_.erase(found);
    on_response(now, opened, message);
  }
  finish_call(now);
}

void SwimCore::on_response(TimePoint now, const OpenedStream& opened, const Message& response) {
  if (opened.ping != 0) {
    if (const auto* ack = std::get_if<Ack>(&response); ack != nullptr && ack->seq == opened.ping)
      prober_.on_stream_ack(ack->seq);
    return;
  }
  if (const auto* remote_state = std::get_if<PushPull>(&response))
    return merge(now, *remote_state) ? finish_join(now, opened, {}, {})
                                     : finish_join(now, opened, Errc::conflict,
                                                   "the two nodes use incompatible protocol versions for "
                                                   "gossip; run the same release on both");
  const auto* refusal = std::get_if<ErrorReply>(&response);
  finish_join(now, opened, Errc::node_unreachable,
              refusal != nullptr
                  ? refusal->error
                  : "it responded to the request to join with a gossip message of an unexpected type");
}

void SwimCore::on_stream_failed(TimePoint now, StreamId id, Errc why) {
  if (const auto found = opened_streams_.find(id); found != opened_streams_.end()) {
    const OpenedStream opened = found->second;
    opened_streams_.erase(found);
    if (opened.ping == 0) finish_join(now, opened, why, {});
  }
  finish_call(now);
}

void SwimCore::finish_join(TimePoint now, const OpenedStream& opened, std::optional<Errc> error,
                           std::string why) {
  if (!opened.join) return;
  if (!error) {
    last_seed_ = opened.to;
    for (std::size_t i = 0; i < extra_push_pulls_.size(); ++i)
      extra_push_pulls_[i] = now + config_.extra_push_pulls_ms[i] * milliseconds_us;
  }
  JoinResult result{opened.to, error, std::move(why)};
  delegate_.on_join_result(now, result);
  actions_.emplace_back(std::move(result));
}

void SwimCore::on_request(TimePoint now, StreamId id, const Message& request) {
  if (const auto* remote_state = std::get_if<PushPull>(&request)) {
    actions_.emplace_back(StreamReply{id, state(remote_state->join)});  // our state before merging theirs
    (void)merge(now, *remote_state);
  } else if (const auto* ping = std::get_if<Ping>(&request); ping != nullptr && ping->node == me()->name) {
    actions_.emplace_back(StreamReply{id, Ack{ping->seq, std::nullopt}});
  } else if (const auto* user = std::get_if<User>(&request)) {
    delegate_.on_user(now, user->body);
    actions_.emplace_back(CloseStream{id});
  } else {
    actions_.emplace_back(CloseStream{id});
  }
}

void SwimCore::schedule_push_pull(TimePoint now, double share) {
  const std::size_t n = members().size();
  const double stretch = n <= 32 ? 1 : std::ceil(std::log2(static_cast<double>(n)) - 5) + 1;
  next_push_pull_ =
      now + static_cast<TimePoint>(share * stretch *
                                   static_cast<double>(config_.push_pull_interval_ms * milliseconds_us));
}

bool SwimCore::has_living_member_at(const Endpoint& at) const {
  return std::ranges::any_of(members().records(), [&](const Record& record) {
    return record.state == NodeState::alive && record.info->endpoint == at;
  });
}

/// Two parts of a cluster that considered each other dead learn of this by the join, and each refutes it
/// within its own part. These refutations still have to be exchanged, which is possible only with the seed.
void SwimCore::push_pull_after_join(TimePoint now) {
  if (has_living_member_at(last_seed_))
    push_pull_with_random(now);
  else
    start_push_pull(now, last_seed_, false);
}

void SwimCore::push_pull_with_random(TimePoint now) {
  const auto with = members().pick_random(random_, 1, [&](const Record& record) {
    return record.state == NodeState::alive && !membership_.is_me(record);
  });
  if (!with.empty()) start_push_pull(now, members()[with.front()].info->endpoint, false);
}

void SwimCore::push_pull_when_due(TimePoint now) {
  for (TimePoint& extra : extra_push_pulls_) {
    if (now < extra) continue;
    extra = never;
    push_pull_after_join(now);
  }
  if (now < next_push_pull_) return;
  schedule_push_pull(now, 1);
  push_pull_with_random(now);
}

}  // namespace p2p::gossip
