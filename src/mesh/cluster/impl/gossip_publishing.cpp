// GossipLoop: what it publishes, which is the view of the cluster for this node, and this node's tags for the others.
#include <algorithm>
#include <utility>

#include "cluster/impl/gossip_loop.hpp"
#include "gossip/tags.hpp"

namespace p2p {
namespace {

using gossip::milliseconds_us;
using gossip::seconds_us;
using gossip::TimePoint;

constexpr TimePoint min_tags_interval = 1 * seconds_us;  // each change is sent to every node
constexpr std::size_t max_queued_for_degraded = 16, max_members_for_pause = 600;
constexpr std::uint64_t degraded_pause_per_member = 100 * milliseconds_us;

MemberStatus view_status_of(const gossip::Member& member) {
  if (member.status == gossip::MemberStatus::left) return MemberStatus::left;
  switch (member.state) {
    case gossip::NodeState::alive: return MemberStatus::alive;
    case gossip::NodeState::suspect: return MemberStatus::suspected;
    case gossip::NodeState::dead: return MemberStatus::dead;
    case gossip::NodeState::left: return MemberStatus::left;
  }
  return MemberStatus::dead;
}

}  // namespace

void GossipLoop::each_second() {
  save_members_when_due();
  save_keys();
  update_detached();
  warn_of_forged_incarnations();
  log_rejected_streams();
  log_.summarise(now());
  broadcast_degraded_when_due();
  const TimePoint due = now() + seconds_us;
  loop_.post_at(instant(due), [this, due] {
    adapt_speed(due);
    each_second();
  });
}

void GossipLoop::update_detached() {
  const TimePoint at = now();
  const std::uint32_t failed = core_.swim().probes_failed_of_last_ten();
  const bool has_dead = core_.swim().members().count(gossip::NodeState::dead) > 0;
  if (failed == 0 && !has_dead && !partition_detector_.detached()) return;  // saves reading all members
  const PartitionDetector::Observation observation =
      PartitionDetector::observe(core_.members(at, gossip::WithTags::no), failed, at);
  switch (partition_detector_.update(observation)) {
    case PartitionDetector::Change::none: return;
    case PartitionDetector::Change::began:
      dependencies_.log.warn("Gossip",
                             "this node has lost contact with many nodes (detached): {} of the last 10 "
                             "probes failed, {} of {} nodes died within a minute; check whether those "
                             "nodes are down or this machine has lost its network",
                             failed, observation.recently_dead, observation.members);
      break;
    case PartitionDetector::Change::ended:
      dependencies_.log.info("Gossip", "this node can reach the cluster again (no longer detached)");
      break;
  }
  publish_soon();
}

void GossipLoop::warn_of_forged_incarnations() {
  const gossip::Membership::ForgedIncarnations& forged = core_.swim().forged_incarnations();
  if (const std::uint64_t more = forged_incarnations_warning_.take(forged.count, now()); more != 0)
    dependencies_.log.warn(
        "Gossip",
        "received {} gossip messages with an impossibly high incarnation (the version "
        "number of a node's state), most recently about {}; their sender, which can be "
        "a different node, has the gossip key and is faulty or hostile; if this "
        "continues, remove any machine that you do not trust with `p2p_admin forget --remove NODE`, "
        "then run `p2p_admin keys rotate gossip`",
        more, forged.last);
}

void GossipLoop::record_round_trip() {
  const gossip::ProbeResult& probe = core_.swim().last_probe_result();
  if (probe.number == last_recorded_probe_) return;
  last_recorded_probe_ = probe.number;
  dependencies_.counters.round_trips.record(probe.node->name, std::chrono::microseconds(probe.round_trip));
}

/// An overload makes many nodes degraded at once, and every announcement costs all nodes CPU time. In a large cluster, a
/// change therefore waits for a random time after the previous one, and after gossip was busy with other updates.
void GossipLoop::broadcast_degraded_when_due() {
  if (newest_degraded_reasons_ == degraded_reasons_) return;
  const std::size_t members = core_.swim().members().living_count();
  const bool is_busy = core_.swim().queued_updates() > max_queued_for_degraded;
  if (now() < degraded_not_before_) return;
  if (members > max_queued_for_degraded)
    degraded_not_before_ =
        now() +
        static_cast<TimePoint>(dependencies_.random.next() %
                               (std::min(members, max_members_for_pause) * degraded_pause_per_member));
  if (is_busy) return;
  degraded_reasons_ = newest_degraded_reasons_;
  broadcast_tags();
}

void GossipLoop::broadcast_tags() {
  const TimePoint at = now(), due = tags_sent_at_ + min_tags_interval;
  if (tags_sent_at_ != 0 && at < due) {
    if (!std::exchange(tags_planned_, true))
      loop_.post_at(instant(due), [this] {
        tags_planned_ = false;
        broadcast_tags();
      });
    return;
  }
  if (phase_ != Phase::not_started) tags_sent_at_ = at;  // before the start nothing is sent
  if (auto result = core_.set_tags(at, with_node_tags(settings_.tags, degraded_reasons_, draining_)); !result)
    dependencies_.log.error("Gossip",
                            "cannot announce this node's tags, so the other nodes still see the old ones: {}",
                            result.error().message());
  act();
  publish_soon();
}

void GossipLoop::note_suspicion(const gossip::MemberEvent& event) {
  using Kind = gossip::MemberEventKind;
  if (event.kind == Kind::suspected) suspected_[event.node->name] = now();
  if (event.kind == Kind::joined || event.kind == Kind::alive_again || event.kind == Kind::forgotten)
    suspected_.erase(event.node->name);
}

TimePoint GossipLoop::last_seen(const gossip::Member& member) const {
  const MemberStatus status = view_status_of(member);
  if (status == MemberStatus::alive) return published_at_;
  const auto suspicion = suspected_.find(member.info->name);
  return suspicion == suspected_.end() || status == MemberStatus::left
             ? member.changed
             : std::min(suspicion->second, member.changed);
}

/// Publishes a view soon, but not for each of many changes.
void GossipLoop::publish_soon() {
  if (std::exchange(publish_planned_, true)) return;
  const TimePoint due = std::max(now(), pace_.earliest());
  loop_.post_at(instant(due), [this] { publish(); });
}

std::vector<ClusterMember> GossipLoop::view_members() {
  std::vector<gossip::Member> all = core_.members(now());
  // Here, because these are cheaper to move than the members of a view.
  std::ranges::sort(all, {},
                    [](const gossip::Member& known) -> std::string_view { return known.info->name; });
  std::vector<ClusterMember> members;
  members.reserve(all.size());
  auto old = published_->members().begin();
  const auto old_end = published_->members().end();
  for (const gossip::Member& known : all) {
    while (old != old_end && old->id < known.info->name) ++old;
    ClusterMember& member = members.emplace_back();
    member.id = known.info->name;
    member.endpoint = known.info->endpoint;
    member.tags = old != old_end && &old->tags.all() == known.tags.get() ? old->tags : MemberTags(known.tags);
    member.status = view_status_of(known);
    member.incarnation = known.incarnation;
    member.status_since = instant(known.changed);
    member.last_seen = instant(last_seen(known));
    member.is_self = known.info->name == settings_.node_id;
    shut_out_if_too_old(member);
  }
  return members;
}

bool GossipLoop::is_joining(std::size_t members) const {
  // When all machines start again, the coordinator may be the first.
  constexpr gossip::TimePoint others_return_within = 30 * gossip::seconds_us;
  const bool was_not_alone = !settings_.saved_members.empty();
  if (was_not_alone && members <= 1 && now() - started_at_ < others_return_within) return true;
  if (joiner_.joined()) return false;
  return !joiner_.has_no_seeds() || joiner_.will_try_saved_members() || !resolving_.empty() ||
         std::ranges::any_of(seed_endpoints_,
                             [](const auto& seed) { return seed.second.pending_responses > 0; });
}

void GossipLoop::publish() {
  publish_planned_ = false;
  published_at_ = now();
  auto view = std::make_shared<ClusterView>(view_members());
  const std::string conflict_status = name_conflict_status();
  view->joined = (joiner_.joined() || joiner_.has_no_seeds()) && conflict_status.empty();
  view->is_joining = is_joining(view->members().size());
  view->join_status = conflict_status.empty() ? joiner_.status() : conflict_status;
  view->detached = partition_detector_.detached();
  view->is_withdrawn = is_withdrawn_;
  view->health_score = core_.swim().health_score();
  pace_.published(published_at_, view->members().size(), slowdown_.factor());
  published_ = std::move(view);
  dependencies_.view.set(published_);
  dependencies_.main.post(
      [&listener = dependencies_.listener, published_view = published_, events = std::exchange(events_, {})] {
        listener.on_cluster_changed(published_view, events);
      });
}

}  // namespace p2p
