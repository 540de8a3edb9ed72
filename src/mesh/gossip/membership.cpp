#include "gossip/membership.hpp"

#include <algorithm>

#include "gossip/limits.hpp"

namespace p2p::gossip {

Membership::Membership(const SwimConfig& config, NodeInfoPtr me, Prng& random, Awareness& awareness,
                       Dissemination& dissemination, MembershipListener& listener, TimePoint now)
    : config_(config),
      me_(std::move(me)),
      random_(random),
      awareness_(awareness),
      dissemination_(dissemination),
      listener_(listener),
      started_at_(now) {
  const Position at = table_.insert(me_, random_);
  table_.at(at).incarnation = incarnation_;
  table_.set_state(at, NodeState::alive, stamp(now));
  broadcast_self();
}

/// The valid form of `info`, with the port filled in; null when it is invalid.
NodeInfoPtr Membership::validated(const NodeInfoPtr& info) {
  if (info == nullptr || info->name.empty() || info->name.size() > name_limit) return nullptr;
  const ProtocolVersions& v = info->versions;
  if (info->meta.size() > meta_limit || v[0] == 0 || v[1] == 0 || v[0] > v[1]) return nullptr;
  if (config_.accepts_address != nullptr && !config_.accepts_address(info->endpoint)) {
    ++rejected_addresses_;
    return nullptr;
  }
  if (info->endpoint.port != 0) return info;
  Endpoint at = info->endpoint;  // port 0: an old notation for the cluster's common port
  at.port = me_->endpoint.port;
  return new NodeInfo(info->name, at, info->meta, info->versions);
}

/// Limits the incarnation instead of rejecting the message: a node that has missed some refutations could
/// otherwise never accept the member's messages again.
std::uint32_t Membership::limited_incarnation(const std::string& node, std::uint32_t incarnation) {
  if (incarnation <= max_unchecked_incarnation) return incarnation;
  const Position at = table_.find(node);
  const std::uint32_t known = at == NodeTable::not_found ? 0 : table_[at].incarnation;
  const std::uint64_t max_incarnation =
      std::max<std::uint64_t>(max_unchecked_incarnation, std::uint64_t{known} + max_incarnation_step);
  if (incarnation <= max_incarnation && incarnation < UINT32_MAX) return incarnation;
  ++forged_incarnations_.count;
  forged_incarnations_.last = node;
  return static_cast<std::uint32_t>(std::min<std::uint64_t>(max_incarnation, UINT32_MAX - 1));
}

bool Membership::may_change_address(TimePoint now, const Record& record) const noexcept {
  if (record.state == NodeState::left) return true;
  return record.state == NodeState::dead && config_.reclaim_ms > 0 &&
         ms_since(now, record.changed_ms) > config_.reclaim_ms;
}

bool Membership::is_same_process(const Record& record, const NodeInfo& info) const {
  return config_.is_same_process != nullptr && config_.is_same_process(record.info->meta, info.meta);
}

void Membership::alive(TimePoint now, const Alive& message) {
  const NodeInfoPtr info = validated(message.info);
  if (info == nullptr || (leaving_ && info->name == me_->name)) return;
  const std::uint32_t incarnation = limited_incarnation(info->name, message.incarnation);
  Position at = table_.find(info->name);
  const bool unknown = at == NodeTable::not_found;
  if (unknown) {
    if (table_.size() >= config_.max_members) return;
    at = table_.insert(info, random_);
  }
  const Record& known = table_[at];
  const bool moves = info->endpoint != known.info->endpoint;
  const bool takes_name = moves && may_change_address(now, known);
  if (moves && !takes_name && !is_same_process(known, *info)) {
    listener_.on_conflict(now, known, *info);
  } else if (is_me(known)) {
    const bool same = !moves && info->meta == me_->meta && info->versions == me_->versions;
    if (incarnation > incarnation_ || (incarnation == incarnation_ && !same)) refute(incarnation);
  } else if (unknown || takes_name || incarnation > known.incarnation) {
    apply_alive(now, at, Alive{incarnation, info});
  }
}

void Membership::apply_alive(TimePoint now, Position at, const Alive& message) {
  end_suspicion(message.info->name);
  dissemination_.broadcast_about(message.info->name, message);
  Record& record = table_.at(at);
  const NodeState before = record.state;
  const bool same = record.info->has_same_content(*message.info);
  if (!same) record.info = message.info;  // else keep ours, which other tables may share
  record.incarnation = message.incarnation;
  table_.set_state(at, NodeState::alive, stamp(now));
  if (before == NodeState::dead || before == NodeState::left)
    return listener_.on_change(now, MemberEventKind::joined, record);
  if (before == NodeState::suspect) listener_.on_change(now, MemberEventKind::alive_again, record);
  if (!same) listener_.on_change(now, MemberEventKind::updated, record);
}

void Membership::suspect(TimePoint now, const Suspect& message) {
  const Position at = table_.find(message.node);
  if (at == NodeTable::not_found) return;
  if (const std::uint32_t less = limited_incarnation(message.node, message.incarnation);
      less != message.incarnation)
    return suspect(now, Suspect{less, message.node, message.from});
  if (message.incarnation < table_[at].incarnation) return repeat_own_refutation(table_[at]);
  if (const auto running = suspicions_.find(message.node); running != suspicions_.end()) {
    const TimePoint before = running->second.due();
    if (!running->second.confirm(message.from)) return;
    suspicion_deadlines_.erase({before, message.node});
    suspicion_deadlines_.emplace(running->second.due(), message.node);
    return dissemination_.broadcast_about(message.node, message);
  }
  Record& record = table_.at(at);
  if (record.state != NodeState::alive) return;
  if (is_me(record)) return refute(message.incarnation);
  dissemination_.broadcast_about(message.node, message);
  record.incarnation = message.incarnation;
  start_suspicion(now, message.node, message.from);
  table_.set_state(at, NodeState::suspect, stamp(now));
  listener_.on_change(now, MemberEventKind::suspected, record);
}

void Membership::dead(TimePoint now, const Dead& message) {
  const Position at = table_.find(message.node);
  if (at == NodeTable::not_found) return;
  if (const std::uint32_t less = limited_incarnation(message.node, message.incarnation);
      less != message.incarnation)
    return dead(now, Dead{less, message.node, message.from});
  if (message.incarnation < table_[at].incarnation) return repeat_own_refutation(table_[at]);
  end_suspicion(message.node);
  Record& record = table_.at(at);
  if (record.is_dead_or_left()) return;
  if (is_me(record) && !leaving_) return refute(message.incarnation);
  dissemination_.broadcast_about(message.node, message);
  record.incarnation = message.incarnation;
  const bool left = message.from == message.node;
  table_.set_state(at, left ? NodeState::left : NodeState::dead, stamp(now));
  listener_.on_change(now, left ? MemberEventKind::left : MemberEventKind::failed, record);
}

void Membership::merge(TimePoint now, std::span<const PushNode> remote_nodes) {
  for (const PushNode& node : remote_nodes) {
    if (node.info == nullptr) continue;
    const std::string& name = node.info->name;
    switch (node.state) {
      case NodeState::alive: alive(now, Alive{node.incarnation, node.info}); break;
      case NodeState::left: dead(now, Dead{node.incarnation, name, name}); break;
      case NodeState::suspect:
      case NodeState::dead: suspect(now, Suspect{node.incarnation, name, me_->name}); break;
    }
  }
}

bool Membership::is_compatible(std::span<const PushNode> remote_nodes) const {
  ProtocolVersions common{0, 255, 0, 0, 255, 0};  // lowest and highest that all support
  const auto narrow = [&](const ProtocolVersions& v) {
    for (const std::size_t of : {0U, 3U}) {
      common[of] = std::max(common[of], v[of]);
      common[of + 1] = std::min(common[of + 1], v[of + 1]);
    }
  };
  const auto supports = [&](const ProtocolVersions& v) {
    return v[2] >= common[0] && v[2] <= common[1] && v[5] >= common[3] && v[5] <= common[4];
  };
  const auto is_alive = [&](const auto& node) {
    return node.state == NodeState::alive && node.info != nullptr;
  };
  const auto all_support = [&](const auto& check) {
    return std::ranges::all_of(remote_nodes,
                               [&](auto& n) { return !is_alive(n) || check(n.info->versions); }) &&
           std::ranges::all_of(table_.records(),
                               [&](auto& n) { return !is_alive(n) || check(n.info->versions); });
  };
  (void)all_support([&](const ProtocolVersions& v) { return narrow(v), true; });
  return all_support(supports);
}

std::vector<PushNode> Membership::push_nodes() const {
  std::vector<PushNode> nodes;
  nodes.reserve(table_.size());
  for (const Record& record : table_.records())
    nodes.push_back({record.info, record.incarnation, record.state});
  return nodes;
}

void Membership::refute(std::uint32_t accused_incarnation) {
  const std::uint32_t above = std::max(incarnation_, accused_incarnation);
  if (above == UINT32_MAX) return;  // reached only after a million forged messages
  incarnation_ = above + 1;
  awareness_.degrade(1);
  table_.at(table_.find(me_->name)).incarnation = incarnation_;
  broadcast_self();
}

/// A node that still repeats a refuted suspicion has missed the refutation, perhaps by packet loss: broadcast
/// it again, unless it is already queued.
void Membership::repeat_own_refutation(const Record& accused) {
  if (is_me(accused) && !leaving_ && !dissemination_.has_message_about(me_->name)) broadcast_self();
}

void Membership::broadcast_self() { dissemination_.broadcast_about(me_->name, Alive{incarnation_, me_}); }

void Membership::set_meta(TimePoint now, Bytes meta) {
  if (meta.size() > meta_limit) return;
  announce(now, new NodeInfo(me_->name, me_->endpoint, std::move(meta), me_->versions));
}

void Membership::set_address(TimePoint now, const Endpoint& at) {
  announce(now, new NodeInfo(me_->name, at, me_->meta, me_->versions));
}

void Membership::announce(TimePoint now, NodeInfoPtr me) {
  if (leaving_ || incarnation_ == UINT32_MAX) return;
  Record& record = table_.at(table_.find(me_->name));
  me_ = std::move(me);
  record.info = me_;
  record.incarnation = ++incarnation_;
  broadcast_self();
  listener_.on_change(now, MemberEventKind::updated, record);
}

void Membership::leave(TimePoint now) {
  leaving_ = true;
  dead(now, Dead{incarnation_, me_->name, me_->name});
}

std::int64_t Membership::keep_left_ms(TimePoint now) const {
  if (table_.count(NodeState::left) <= config_.max_left) return config_.forget_ms;
  std::vector<std::int64_t> ages;
  for (const Record& record : table_.records())
    if (record.state == NodeState::left) ages.push_back(ms_since(now, record.changed_ms));
  const auto first_surplus = ages.begin() + static_cast<std::ptrdiff_t>(config_.max_left);
  std::ranges::nth_element(ages, first_surplus);
  return std::min(config_.forget_ms, std::max(config_.surplus_left_ms, *first_surplus - 1));
}

void Membership::reap(TimePoint now) {
  const std::int64_t left_ms = keep_left_ms(now);
  std::vector<Record> forgotten;
  table_.erase_if([&](const Record& record) {
    const std::int64_t keep_ms = record.state == NodeState::left ? left_ms : config_.forget_ms;
    if (!record.is_dead_or_left() || is_me(record) || ms_since(now, record.changed_ms) <= keep_ms)
      return false;
    forgotten.push_back(record);
    return true;
  });
  for (Record& record : forgotten) listener_.on_change(now, MemberEventKind::forgotten, record);
}

void Membership::forget(TimePoint now, std::string_view name) {
  const Position at = table_.find(name);
  if (at == NodeTable::not_found || is_me(table_[at])) return;
  end_suspicion(name);
  Record last = table_[at];
  table_.erase(at);
  listener_.on_change(now, MemberEventKind::forgotten, last);
}

void Membership::add_alive_members(TimePoint now, std::span<const NodeInfoPtr> members) {
  table_.reserve(members.size() + table_.size());
  for (const NodeInfoPtr& info : members) {
    if (table_.find(info->name) != NodeTable::not_found) continue;
    const Position at = table_.insert(info, random_);
    table_.at(at).incarnation = 1;
    table_.set_state(at, NodeState::alive, stamp(now));
  }
}

void Membership::start_suspicion(TimePoint now, const std::string& node, std::string accuser) {
  Suspicion suspicion(Suspicion::Timing::for_cluster(config_, table_.living_count()), std::move(accuser),
                      now);
  suspicion_deadlines_.emplace(suspicion.due(), node);
  suspicions_.emplace(node, std::move(suspicion));
}

void Membership::end_suspicion(std::string_view node) {
  if (suspicions_.empty()) return;
  const auto running = suspicions_.find(std::string(node));
  if (running == suspicions_.end()) return;
  suspicion_deadlines_.erase({running->second.due(), running->first});
  suspicions_.erase(running);
}

void Membership::on_timer(TimePoint now) {
  while (next_deadline() <= now) {
    const std::string node = suspicion_deadlines_.begin()->second;
    const Record& accused = table_[table_.find(node)];
    Suspicion& suspicion = suspicions_.find(node)->second;
    suspicion_deadlines_.erase(suspicion_deadlines_.begin());
    if (suspicion.take_final_ping(now)) {
      suspicion_deadlines_.emplace(suspicion.due(), node);
      listener_.on_suspicion_ending(accused);
    } else if (suspicion.deadline() > now) {
      suspicion_deadlines_.emplace(suspicion.due(), node);
    } else {
      dead(now, Dead{accused.incarnation, node, me_->name});
    }
  }
}

}  // namespace p2p::gossip
