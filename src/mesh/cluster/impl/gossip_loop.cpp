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
// joining, saved members and keys, and conflicts of node names. gossip_publishing.cpp has the view and this node's tags.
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

constexpr TimePoint late_timer = 50 * milliseconds_us;  // from here on a timer reads the socket first
constexpr std::string_view undecryptable_stream =
    "a TCP message not encrypted with a key of this cluster (the file gossip.keys in the state directory)";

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

}  // namespace p2p
