#include "gossip/prober.hpp"

#include <algorithm>
#include <bit>
#include <utility>

namespace p2p::gossip {
namespace {

bool can_be_stream_pinged(const NodeInfo& node) { return node.versions[1] >= 3; }
bool sends_nacks(const NodeInfo& node) { return node.versions[1] >= 4; }

}  // namespace

Prober::Prober(const SwimConfig& config, const NodeInfoPtr& me, NodeTable& table, Awareness& awareness,
               Prng& random, ProbeListener& listener, TimePoint now)
    : config_(config),
      me_(me),
      table_(table),
      awareness_(awareness),
      random_(random),
      listener_(listener),
      next_tick_(now +
                 static_cast<TimePoint>(random.fraction() * static_cast<double>(config.probe_interval_ms) *
                                        milliseconds_us)) {}

Ping Prober::ping(std::uint32_t seq, const std::string& node) const {
  return {seq, node, me_->endpoint, me_->name};
}

void Prober::on_timer(TimePoint now) {
  expire_relays(now);
  if (probe_ && !probe_->indirect_sent && now >= probe_->indirect_at) send_indirect_pings(*probe_);
  // Before the timeout check: a tick at the same moment counts as missed.
  if (now >= next_tick_) on_tick(now);
  if (probe_ && now >= probe_->end) {
    const Probe timed_out = *probe_;
    probe_.reset();
    on_probe_timeout(now, timed_out);
  }
}

TimePoint Prober::next_deadline() const noexcept {
  TimePoint next = next_tick_;
  if (probe_)
    next = std::min(next, probe_->indirect_sent ? probe_->end : std::min(probe_->indirect_at, probe_->end));
  if (!relays_.empty()) next = std::min(next, relays_.front().end);
  return next;
}

void Prober::on_tick(TimePoint now) {
  const TimePoint interval = config_.probe_interval_ms * milliseconds_us;
  next_tick_ += ((now - next_tick_) / interval + 1) * interval;
  if (probe_)
    missed_tick_ = true;
  else
    start_next_probe(now);
}

void Prober::start_next_probe(TimePoint now) {
  if (const NodeTable::Position target = next_target(now); target != NodeTable::not_found)
    start_probe(now, target);
}

NodeTable::Position Prober::next_target(TimePoint now) {
  const auto usable = [&](const Record& record) { return !record.is_dead_or_left() && record.info != me_; };
  for (int round = 0; round < 2; ++round) {
    for (; cursor_ < table_.size(); ++cursor_)
      if (usable(table_[cursor_])) return cursor_++;
    cursor_ = 0;
    listener_.on_round_end(now);
    if (table_.living_count() < 2) break;  // no member to probe: no need to shuffle
    table_.shuffle(random_);
  }
  return NodeTable::not_found;
}

void Prober::start_probe(TimePoint now, NodeTable::Position target) {
  const Record& record = table_[target];
  const TimePoint all = awareness_.scale(config_.probe_interval_ms) * milliseconds_us;
  Probe probe{.target = record.info, .incarnation = record.incarnation, .seq = ++last_seq_};
  probe.begun = now;
  probe.indirect_at = now + std::min(config_.probe_timeout_ms * milliseconds_us, all);
  probe.end = now + all;
  probe_ = std::move(probe);
  send_ping(last_seq_, record);
}

void Prober::ping_suspect(const Record& suspect) { send_ping(++last_seq_, suspect); }

void Prober::send_ping(std::uint32_t seq, const Record& target) {
  std::vector<Message> parts;
  parts.emplace_back(ping(seq, target.info->name));
  if (target.state == NodeState::suspect)  // so that it can refute the suspicion at once
    parts.emplace_back(Suspect{target.incarnation, target.info->name, me_->name});
  listener_.send(target.info->endpoint, std::move(parts));
}

void Prober::send_indirect_pings(Probe& probe) {
  probe.indirect_sent = true;
  const auto others = table_.pick_random(random_, config_.indirect_checks, [&](const Record& record) {
    return record.state == NodeState::alive && record.info != me_ && record.info->name != probe.target->name;
  });
  for (const NodeTable::Position at : others) {
    const NodeInfoPtr other = table_[at].info;
    const bool nack = sends_nacks(*other);
    if (nack) ++probe.nacks_expected;
    std::vector<Message> parts;
    parts.emplace_back(
        IndirectPing{probe.seq, probe.target->endpoint, probe.target->name, nack, me_->endpoint, me_->name});
    listener_.send(other->endpoint, std::move(parts));
  }
  if (config_.tcp_ping && can_be_stream_pinged(*probe.target))
    listener_.ping_over_tcp(probe.target->endpoint, ping(probe.seq, probe.target->name), probe.end);
}

void Prober::on_ack(TimePoint now, std::uint32_t seq) {
  if (probe_ && probe_->seq == seq) {
    if (!probe_->indirect_sent) last_result_ = {last_result_.number + 1, probe_->target, now - probe_->begun};
    awareness_.improve();
    return finish_probe(now, true);
  }
  const auto relay = std::ranges::find(relays_, seq, &Relay::seq);
  if (relay == relays_.end()) return;
  const Relay done = *relay;
  relays_.erase(relay);
  std::vector<Message> parts;
  parts.emplace_back(Ack{done.requester_seq, std::nullopt});
  listener_.send(done.requester, std::move(parts));
}

void Prober::on_nack(std::uint32_t seq) {
  if (probe_ && probe_->seq == seq && probe_->nacks < probe_->nacks_expected) ++probe_->nacks;
}

void Prober::on_stream_ack(std::uint32_t seq) {
  if (probe_ && probe_->seq == seq) probe_->tcp_acked = true;
}

void Prober::on_probe_timeout(TimePoint now, const Probe& probe) {
  if (probe.tcp_acked) {  // it is alive, but UDP does not reach it
    awareness_.improve();
    return finish_probe(now, true);
  }
  // If relays report that the target did not respond to them either (Nack), this node's own health is fine.
  awareness_.degrade(probe.nacks_expected > 0 ? probe.nacks_expected - probe.nacks : 1);
  listener_.on_probe_failed(now, probe.target->name, probe.incarnation);
  finish_probe(now, false);
}

void Prober::finish_probe(TimePoint now, bool has_response) {
  probe_.reset();
  history_ = ((history_ << 1) | (has_response ? 0U : 1U)) & 0x3ffU;
  if (start_hinted_probe(now) || !missed_tick_) return;
  missed_tick_ = false;
  start_next_probe(now);
}

std::uint32_t Prober::failed_of_last_ten() const noexcept {
  return static_cast<std::uint32_t>(std::popcount(history_));
}

void Prober::relay(TimePoint now, const IndirectPing& request, const Endpoint& requester) {
  if (relays_.size() >= config_.max_relays) return;
  const std::uint32_t seq = ++last_seq_;
  relays_.push_back(
      {seq, request.seq, requester, request.nack, now + config_.probe_timeout_ms * milliseconds_us});
  std::vector<Message> parts;
  parts.emplace_back(ping(seq, request.node));
  listener_.send(request.target, std::move(parts));
}

void Prober::expire_relays(TimePoint now) {
  while (!relays_.empty() && relays_.front().end <= now) {
    const Relay over = relays_.front();
    relays_.erase(relays_.begin());
    if (!over.nack) continue;
    std::vector<Message> parts;
    parts.emplace_back(Nack{over.requester_seq});
    listener_.send(over.requester, std::move(parts));
  }
}

bool Prober::can_probe(const std::string& node) const {
  const NodeTable::Position at = table_.find(node);
  return at != NodeTable::not_found && !table_[at].is_dead_or_left() && table_[at].info != me_;
}

void Prober::probe_soon(TimePoint now, const std::string& node) {
  const bool known = std::ranges::find(hints_, node) != hints_.end();
  if (known || !can_probe(node) || (probe_ && probe_->target->name == node)) return;
  if (now - hints_since_ >= seconds_us) {
    hints_since_ = now;
    hints_taken_ = 0;
  }
  if (hints_taken_ >= config_.max_hints_per_second || hints_.size() >= config_.max_hints_per_second) return;
  ++hints_taken_;
  hints_.push_back(node);
  if (!probe_) (void)start_hinted_probe(now);
}

bool Prober::start_hinted_probe(TimePoint now) {
  while (!hints_.empty()) {
    const std::string node = std::move(hints_.front());
    hints_.erase(hints_.begin());
    if (!can_probe(node)) continue;
    start_probe(now, table_.find(node));
    return true;
  }
  return false;
}

}  // namespace p2p::gossip
