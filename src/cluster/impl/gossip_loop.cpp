// How gossip runs. Each turn of the gossip thread takes the same steps:
//
//   input      a datagram, a message of a stream, the timer, or a call posted by GossipDriver: it is
//              decrypted, decoded and passed to core_ (SerfCore), which makes all decisions
//   act()      executes what core_ wants: send a packet, open a stream, report an event. That may lead to new
//              input at once, so act() repeats until no action is left
//   arm()      sets `timer_` to the earliest deadline of core_ and joiner_
//   publish()  passes the new ClusterView, and the events since the last one, to the main loop. Not for each
//              change: a cluster that starts has thousands
//
// A late timer reads the socket before core_ checks the deadlines of probes and suspicions. After the process was suspended the responses
// are still waiting there, and without them members that are alive would be suspected.
//
// States: not started (tags can be set, nothing is sent), joining, joined, leaving. gossip_joining.cpp has
// joining, saved members and keys, and conflicts of node names.
#include "cluster/impl/gossip_loop.hpp"

#include <algorithm>
#include <utility>

#include "gossip/codec.hpp"
#include "gossip/tags.hpp"

namespace p2p {
namespace {

using gossip::milliseconds_us;
using gossip::seconds_us;
using gossip::TimePoint;

constexpr TimePoint min_tags_interval = 1 * seconds_us;  // each change is sent to every node
constexpr TimePoint late_timer = 50 * milliseconds_us;   // from here on a timer reads the socket first
constexpr std::size_t max_queued_for_degraded = 16, max_members_for_pause = 600;
constexpr std::uint64_t degraded_pause_per_member = 100 * milliseconds_us;
constexpr std::string_view undecryptable_stream =
    "a TCP message not encrypted with a key of this cluster (the file gossip.keys in the state directory)";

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

gossip::NodeInfoPtr make_own_info(const GossipSettings& settings) {
  gossip::Bytes meta =
      gossip::encode_tags(with_node_tags(settings.tags, {}, false)).value_or(gossip::Bytes());
  return gossip::NodeInfoPtr(new gossip::NodeInfo(settings.node_id, settings.advertise, std::move(meta)));
}

gossip::SerfConfig make_serf_config(const GossipSettings& settings) {
  gossip::SerfConfig config = settings.config;
  // A node that listens on loopback only accepts no members at other addresses.
  if (settings.listen.is_loopback() && settings.advertise.is_loopback())
    config.swim.accepts_address = [](const Endpoint& at) { return at.is_loopback(); };
  config.swim.is_same_process = [](const gossip::Bytes& known, const gossip::Bytes& announced) {
    const std::string instance = instance_of(known);
    return !instance.empty() && instance == instance_of(announced);
  };
  return config;
}

}  // namespace

GossipLoop::GossipLoop(GossipDependencies dependencies, Loop& loop, GossipSettings settings,
                       gossip::Keyring keys, std::unique_ptr<UdpSocket> udp)
    : dependencies_(dependencies),
      loop_(loop),
      settings_(std::move(settings)),
      keys_(std::move(keys)),
      udp_(std::move(udp)),
      streams_(loop, *this),
      core_(make_serf_config(settings_), make_own_info(settings_), dependencies_.random.next(), now(),
            settings_.accepts_key_queries ? &key_control_ : nullptr),
      joiner_(settings_.seeds, settings_.saved_members, dependencies_.random.next(), now()),
      log_(dependencies.log, settings_.node_id),
      started_at_(now()) {
  published_at_ = now();
  auto first =
      std::make_shared<ClusterView>(view_members());  // this node alone, until this thread has started
  first->join_status = joiner_.status();
  dependencies_.view.set(std::move(first));
}

TimePoint GossipLoop::now() const {
  return std::chrono::duration_cast<std::chrono::microseconds>(dependencies_.clock.now().time_since_epoch())
      .count();
}

void GossipLoop::start() {
  phase_ = Phase::joining;
  udp_->receive(loop_, [this](const Endpoint& from, std::string_view bytes) { on_datagram(from, bytes); });
  each_second();
  try_seeds_when_due();
  act();
  publish();
}

// ---------------------------------------------------------------- input

void GossipLoop::log_rejected(const Endpoint& from, std::string_view what, Tally& counter) {
  ++counter;
  log_.rejected(from, what, now());
}

void GossipLoop::log_rejected_members(const Endpoint& from, std::uint64_t out_of_place_before) {
  if (core_.swim().rejected_addresses() == out_of_place_before) return;
  log_rejected(from,
               "it lists nodes on other machines, but this node listens on loopback only (see node.address)",
               dependencies_.counters.rejected_addresses);
}

void GossipLoop::on_datagram(const Endpoint& from, std::string_view sealed) {
  ++dependencies_.counters.packets_in;
  dependencies_.counters.bytes_in += sealed.size();
  const Result<gossip::Bytes> plain = keys_.open(sealed);
  if (!plain) {
    if (plain.error().code() == Errc::conflict)  // a copy of an earlier datagram
      ++dependencies_.counters.replayed;
    else
      log_rejected(
          from,
          "a datagram not encrypted with a key of this cluster (the file gossip.keys in the state directory)",
          dependencies_.counters.decrypt_failed);
    return;
  }
  const Result<std::vector<gossip::Message>> parts = gossip::decode_packet(*plain);
  if (!parts) return log_rejected(from, parts.error().message(), dependencies_.counters.malformed);
  for (const gossip::Message& part : *parts) ++dependencies_.counters.messages_in[part.index()];
  if (conflicting_node_ && is_conflict_ack(from, *parts)) return;
  if (stale_endpoint_) clear_stale_endpoint_if_pinged(*parts);
  const std::uint64_t before = core_.swim().rejected_addresses();
  core_.on_packet(now(), from, *parts);
  log_rejected_members(from, before);
  record_round_trip();
  act();
}

void GossipLoop::accept_stream(UniqueFd socket, const Endpoint& from, std::string read) {
  ++dependencies_.counters.streams_in;
  streams_.accept(std::move(socket), from, std::move(read));
  log_rejected_streams();
}

void GossipLoop::log_rejected_streams() {
  const std::uint64_t all = streams_.rejected();
  dependencies_.counters.rejected_streams += all - std::exchange(rejected_streams_counted_, all);
  if (const std::uint64_t more = rejected_streams_warning_.take(all, now()); more != 0)
    dependencies_.log.warn(
        "Gossip",
        "too many concurrent gossip connections: closed {} of them, most recently from {}; this may be an "
        "attempt to keep nodes from joining, so block that address if it is not one of your machines",
        more, streams_.last_rejected().text());
}

void GossipLoop::on_frame(gossip::StreamId id, std::string frame) {
  const bool incoming = (id & gossip::incoming_stream) != 0;
  const Result<gossip::Bytes> plain = keys_.open_frame(frame);
  if (incoming && plain && !streams_.mark_authenticated(id)) return log_rejected_streams();
  Result<gossip::Message> message = plain ? gossip::decode_stream(*plain) : fail(plain.error());
  if (!message && incoming) {
    log_rejected(streams_.peer(id), plain ? message.error().message() : undecryptable_stream,
                 plain ? dependencies_.counters.malformed : dependencies_.counters.decrypt_failed);
    return streams_.close(id);
  }
  if (!message) {
    ++(plain ? dependencies_.counters.malformed : dependencies_.counters.decrypt_failed);
    core_.on_stream_failed(now(), id, Errc::parse_error);
  } else {
    ++dependencies_.counters.messages_in[message->index()];
    if (incoming && std::holds_alternative<gossip::PushPull>(*message)) set_withdrawn(false);
    const Endpoint from = streams_.peer(id);
    const std::uint64_t before = core_.swim().rejected_addresses();
    core_.on_stream(now(), id, *message);
    log_rejected_members(from, before);
  }
  act();
}

void GossipLoop::on_stream_failed(gossip::StreamId id, const Error& why) {
  stream_error_ = why.message();
  core_.on_stream_failed(now(), id, why.code());
  act();
  stream_error_.clear();
}

// ---------------------------------------------------------------- actions

void GossipLoop::act() {
  if (std::exchange(acting_, true)) return;
  for (auto actions = core_.take_actions(); !actions.empty(); actions = core_.take_actions())
    for (const gossip::Action& action : actions)
      std::visit([this](const auto& typed_action) { act(typed_action); }, action);
  acting_ = false;
  arm();
}

void GossipLoop::act(const gossip::SendPacket& packet) {
  if (!is_withdrawn_) return send(packet);
  gossip::SendPacket rest = packet;
  std::erase_if(rest.parts, [this](const gossip::Message& part) {
    const auto* const alive = std::get_if<gossip::Alive>(&part);
    return alive != nullptr
               ? alive->info->name == settings_.node_id
               : std::holds_alternative<gossip::Suspect>(part) || std::holds_alternative<gossip::Dead>(part);
  });
  if (!rest.parts.empty()) send(rest);
}

void GossipLoop::send(const gossip::SendPacket& packet) {
  const gossip::Bytes sealed = keys_.seal(gossip::encode_packet(packet.parts));
  if (!udp_->send(packet.to, sealed)) {
    ++dependencies_.counters.not_sent;
    return;
  }
  for (const gossip::Message& part : packet.parts) ++dependencies_.counters.messages_out[part.index()];
  ++dependencies_.counters.packets_out;
  dependencies_.counters.bytes_out += sealed.size();
}

void GossipLoop::act(const gossip::OpenStream& stream) {
  if (is_withdrawn_ && std::holds_alternative<gossip::PushPull>(stream.first))
    return core_.on_stream_failed(now(), stream.id, Errc::node_unreachable);  // it would list this node
  ++dependencies_.counters.streams_out;
  ++dependencies_.counters.messages_out[stream.first.index()];
  streams_.open(stream.id, stream.to, keys_.seal_frame(gossip::encode_stream(stream.first)),
                instant(stream.deadline));
}

void GossipLoop::act(const gossip::StreamReply& reply) {
  ++dependencies_.counters.messages_out[reply.message.index()];
  streams_.reply(reply.id, keys_.seal_frame(gossip::encode_stream(reply.message)));
}

void GossipLoop::act(const gossip::Notify& notify) {
  if (notify.event.kind == gossip::MemberEventKind::conflict) on_name_conflict(notify.event);
  if (notify.event.kind == gossip::MemberEventKind::suspected) ++dependencies_.counters.suspicions;
  if (notify.event.kind == gossip::MemberEventKind::forgotten)
    dependencies_.counters.round_trips.forget(notify.event.node->name);
  note_suspicion(notify.event);
  log_.event(notify.event, now());
  events_.push_back(notify.event);
  publish_soon();
}

void GossipLoop::act(const gossip::LeaveDone&) {
  dependencies_.left.store(true, std::memory_order_release);
  dependencies_.main.post([&listener = dependencies_.listener] { listener.on_left(); });
}

/// The timer is set anew only when something is due earlier.
void GossipLoop::arm() {
  TimePoint due = std::min(core_.next_deadline(), joiner_.next_deadline());
  if (due == gossip::never) return;
  due = std::max(due, now());
  if (timer_ != 0 && armed_for_ <= due) return;
  if (timer_ != 0) loop_.cancel(timer_);
  armed_for_ = due;
  timer_ = loop_.post_at(instant(due), [this] { on_timer(); });
}

void GossipLoop::on_timer() {
  timer_ = 0;
  adapt_speed(armed_for_);
  if (now() - armed_for_ > late_timer) udp_->read_now();
  try_seeds_when_due();
  core_.on_timer(now());
  act();
}

void GossipLoop::adapt_speed(TimePoint timer_due) {
  slowdown_.on_timer(timer_due, now());
  core_.swim().set_slowdown(now(), slowdown_.factor());
  if (slowdown_.factor() == Slowdown::max_factor && !std::exchange(has_logged_slowdown_, true))
    dependencies_.log.warn("Gossip",
                           "this machine is short of CPU time, so this node takes up to {} times as long to "
                           "notice that another node has failed; check the machine's load",
                           Slowdown::max_factor);
  if (slowdown_.factor() == 1 && std::exchange(has_logged_slowdown_, false))
    dependencies_.log.info("Gossip",
                           "this node has enough CPU time again, and notices failures at normal speed");
}

// ---------------------------------------------------------------- calls from the main loop

void GossipLoop::set_tags(gossip::Tags tags) {
  settings_.tags = std::move(tags);
  broadcast_tags();
}

void GossipLoop::set_draining(bool draining) {
  if (std::exchange(draining_, draining) != draining) broadcast_tags();
}

void GossipLoop::set_advertised(const Endpoint& at) {
  settings_.advertise = at;
  set_withdrawn(false);
  core_.set_address(now(), at);
  act();
  publish_soon();
}

void GossipLoop::set_degraded_reasons(std::string reasons) {
  newest_degraded_reasons_ = std::move(reasons);
  broadcast_degraded_when_due();
}

void GossipLoop::set_withdrawn(bool is_withdrawn) {
  if (std::exchange(is_withdrawn_, is_withdrawn) == is_withdrawn) return;
  if (!is_withdrawn) dependencies_.log.info("Gossip", "this node takes part in the cluster again");
  publish_soon();
}

void GossipLoop::probe_soon(const std::string& node) {
  core_.probe_soon(now(), node);
  act();
}

void GossipLoop::forget(const std::string& node, std::move_only_function<void(Result<void>)> done) {
  Result<void> forgotten = core_.forget(now(), node);
  act();
  dependencies_.main.post(
      [done = std::move(done), forgotten = std::move(forgotten)]() mutable { done(std::move(forgotten)); });
}

void GossipLoop::user_event(std::string name, std::string payload) {
  if (auto result = core_.user_event(now(), std::move(name), std::move(payload), false);
      !result && result.error().code() != Errc::draining)
    dependencies_.log.warn("Gossip", "a gossip event was not sent: {}", result.error().message());
  act();
}

/// One that is not valid is skipped: the others keep this node connected.
void GossipLoop::set_keys(const std::vector<Secret>& keys) {
  for (const Secret& key : keys)
    if (auto added = keys_.add(key.clone()); !added)
      dependencies_.log.error(
          "Gossip",
          "a new key for encrypting gossip cannot be used and is skipped: {}; this node continues with its "
          "other keys; restart this node to reload the cluster's keys (you need not rotate the key again)",
          added.error().message());
  if (keys.empty() || !keys_.use(keys.front().reveal())) return;
  std::vector<Secret> old;
  for (const std::string_view known : keys_.keys())
    if (std::ranges::none_of(keys, [known](const Secret& key) { return key.reveal() == known; }))
      old.emplace_back(std::string(known));
  for (const Secret& key : old) (void)keys_.remove(key.reveal());
}

void GossipLoop::leave() {
  phase_ = Phase::leaving;
  // Decided here, because the published view may not show yet that this node has just joined.
  if (core_.swim().members().living_count() <= 1) return act(gossip::LeaveDone{});
  core_.leave(now());
  act();
}

// ---------------------------------------------------------------- published state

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
