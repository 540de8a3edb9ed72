// The states of a node's link:
//
//   none        until the first call to the node
//   connecting  calls wait in `queued_calls`; if the connection fails, they fail with `refused`. If the other
//               node does not know this one yet, connecting is retried for 2 s
//   open        until the connection breaks or the node dies; pending calls then fail. If the node reports that
//               its main loop is blocked, the link stays, and calls pending for 5 s fail with `node_stalled`
//
// A link that the other node opens (`add_incoming`) serves as well, and ends the wait. If both connect at the
// same time, both links stay: to drop one, the nodes would have to agree on which, and repeat its calls.
//
// A call's place in `pending_` is its id on the wire. A cancelled call loses its listener, but keeps the id
// until the other node has responded: else the late response would reach the next call with that id.
//
// No listener is called inside `send`, and a closed link is destroyed in the loop's next turn: one of its
// callbacks may be running.
#include "peer/peer_links.hpp"

#include <algorithm>

namespace p2p {
namespace {

constexpr std::chrono::seconds sweep_interval{1}, final_send_time{1};
constexpr std::chrono::milliseconds drain_poll_interval{20}, connect_retry_interval{100};

Error unreachable_error(const std::string& node, const char* reason, bool sent, const std::string& why) {
  return {Errc::node_unreachable, node + ": " + why,
          Value{{"reason", reason}, {"sent", sent}, {"node_id", node}}};
}

Error stalled_error(const std::string& node) {
  return {
      Errc::unavailable,
      node + " does not respond: its main loop has been blocked for 5 s; its log shows what is blocking it",
      Value{{"reason", "node_stalled"}, {"sent", true}, {"node_id", node}, {"retry_after", 1}}};
}

/// Why a call does not fit into a frame. Sending it would close the link, and end the calls of others.
std::optional<Error> check_call_size(const RemoteCall& call) {
  if (call.path.size() > 255)
    return Error(Errc::method_not_found,
                 "the name of the service and method is over 255 bytes; check the name");
  if (call.params.size() > max_document_size)
    return Error(Errc::too_large,
                 "parameters of a call to another node: over the limit of 16 MiB; send less data at once");
  return std::nullopt;
}

}  // namespace

PeerLinks::PeerLinks(Loop& loop, PeerLink::Identity self, RPCMethods& rpc, Log& log, Hooks hooks)
    : loop_(loop), local_node_(std::move(self)), rpc_(rpc), log_(log), hooks_(std::move(hooks)) {}

/// Calls that run here for other nodes are cancelled, and in turn cancel calls that they have sent from here.
PeerLinks::~PeerLinks() {
  *alive_ = false;
  loop_.cancel(sweep_timer_);
  for (SentCall& pending : pending_) pending.link = nullptr;
  for (auto& [node, peer] : peers_) {
    peer.outgoing.reset();
    peer.incoming.reset();
  }
  closed_links_.clear();
}

PeerLinks::PeerMap::value_type& PeerLinks::peer_entry(std::string_view node) {
  if (const auto found = peers_.find(node); found != peers_.end()) return *found;
  schedule_sweep();
  return *peers_.emplace(node, PeerState()).first;
}

// ---------------------------------------------------------------- calls

std::uint32_t PeerLinks::allocate_call(PeerMap::value_type& peer, RemoteListener& listener) {
  if (free_ids_.empty()) {
    pending_.emplace_back();
    free_ids_.push_back(static_cast<std::uint32_t>(pending_.size()));
  }
  const std::uint32_t id = free_ids_.back();
  free_ids_.pop_back();
  SentCall& pending = pending_[id - 1];
  pending.listener = &listener;
  pending.peer = &peer;
  ++peer.second.pending_calls;
  return id;
}

std::uint64_t PeerLinks::send(std::string_view node, const RemoteCall& call, RemoteListener& listener) {
  PeerMap::value_type& at = peer_entry(node);
  auto& [name, peer] = at;
  const std::uint32_t id = allocate_call(at, listener);
  pending_[id - 1].item_credit = call.options.wants_items ? initial_credit : 0;
  if (std::optional<Error> why = check_call_size(call)) {
    fail_later(id, *std::move(why));
  } else if (stopped_) {
    fail_later(id, unreachable_error(name, "refused", false, "this node is stopping"));
  } else if (peer.is_draining) {
    fail_later(id, Error(Errc::draining, name + " accepts no new calls",
                         Value{{"retry_after", 1}, {"node_id", name}, {"sent", false}}));
  } else if (peer.pending_calls > max_calls_per_node) {
    fail_later(
        id, Error(Errc::overloaded, std::to_string(max_calls_per_node) + " calls to " + name + " are pending",
                  Value{{"retry_after", 1}, {"node_id", name}, {"sent", false}}));
  } else if (const PeerLink* full = peer.open_link();
             full != nullptr && full->queued() > IncomingCalls::max_queued_bytes) {
    fail_later(id,
               Error(Errc::overloaded, name + " does not receive data as fast as it is sent; try again later",
                     Value{{"retry_after", 1}, {"node_id", name}, {"sent", false}}));
  } else if (PeerLink* link = peer.open_link()) {
    pending_[id - 1].link = link;
    link->send_call(id, call);
  } else {
    peer.queued_calls.push_back({id, call, std::string(call.path), std::string(call.params)});
    if (!peer.connecting) connect(name);
  }
  return id;
}

void PeerLinks::fail_later(std::uint32_t id, Error error) {
  loop_.post([this, alive = alive_, id, error = std::move(error)]() mutable {
    if (*alive) finish(id, fail(std::move(error)));
  });
}

/// Ends the call and frees its id.
void PeerLinks::finish(std::uint32_t id, Result<Value> result, std::int64_t age_ns) {
  SentCall& pending = pending_[id - 1];
  RemoteListener* listener = std::exchange(pending.listener, nullptr);
  --std::exchange(pending.peer, nullptr)->second.pending_calls;
  pending.link = nullptr;
  free_ids_.push_back(id);
  if (listener != nullptr) listener->remote_ended(std::move(result), age_ns);
}

void PeerLinks::cancel(std::uint64_t call, Stop why) {
  const auto id = static_cast<std::uint32_t>(call);
  SentCall& pending = pending_[id - 1];
  pending.listener = nullptr;
  if (pending.link != nullptr) return pending.link->cancel(id, why);  // the id is free after the response
  if (std::erase_if(pending.peer->second.queued_calls,
                    [id](const QueuedCall& waiting) { return waiting.id == id; }) > 0)
    finish(id, fail(Errc::cancelled, ""));
}

void PeerLinks::grant_items(std::uint64_t call, std::uint32_t items) {
  const auto id = static_cast<std::uint32_t>(call);
  pending_[id - 1].item_credit += items;
  if (PeerLink* link = pending_[id - 1].link) link->grant(id, items);
}

/// Null for an id that is not pending on this link: the other node may send anything.
PeerLinks::SentCall* PeerLinks::find_pending(const PeerLink& link, std::uint32_t id) {
  if (id == 0 || id > pending_.size() || pending_[id - 1].link != &link) return nullptr;
  return &pending_[id - 1];
}

void PeerLinks::on_result(PeerLink& link, std::uint32_t call, Result<Value> result, std::int64_t age_ns) {
  if (find_pending(link, call) != nullptr) finish(call, std::move(result), age_ns);
}

Result<void> PeerLinks::on_item(PeerLink& link, std::uint32_t call, Value item) {
  SentCall* pending = find_pending(link, call);
  if (pending == nullptr) return {};
  if (pending->item_credit == 0)
    return fail(Errc::invalid_request,
                "the other node sent more items of a stream than were requested; check that both nodes run "
                "the same release");
  --pending->item_credit;
  if (pending->listener != nullptr) pending->listener->remote_item(std::move(item));
  return {};
}

void PeerLinks::on_item_lost(PeerLink& link, std::uint32_t call, const Error& why) {
  if (find_pending(link, call) != nullptr) cancel_with_error(link, call, Stop::cancelled, why);
}

void PeerLinks::on_progress(PeerLink& link, std::uint32_t call, double value, std::string_view text) {
  const SentCall* pending = find_pending(link, call);
  if (pending != nullptr && pending->listener != nullptr) pending->listener->remote_progress(value, text);
}

// ---------------------------------------------------------------- links

/// Opens at most `max_connecting` connections at once: a broadcast may need a thousand.
void PeerLinks::connect(const std::string& node) {
  peers_[node].connecting = true;
  to_connect_.push_back(node);
  connect_next();
}

void PeerLinks::connect_next() {
  while (connecting_ < max_connecting && !to_connect_.empty()) {
    const std::string node = std::move(to_connect_.front());
    to_connect_.pop_front();
    PeerState& peer = peers_[node];
    peer.connecting =
        !peer.queued_calls.empty();  // else no call waits any more, or the node has opened a link
    if (peer.connecting) begin_attempt(node, peer, &PeerLinks::connecting_);
  }
}

void PeerLinks::prepare(std::vector<std::string> nodes) {
  to_prepare_ = std::move(nodes);
  prepare_next();
}

void PeerLinks::prepare_next() {
  const Instant now = loop_.clock().now();
  for (; !stopped_ && preparing_ < max_preparing && !to_prepare_.empty(); to_prepare_.pop_back()) {
    auto& [node, peer] = peer_entry(to_prepare_.back());
    if (peer.open_link() != nullptr || peer.connecting || now < peer.prepare_after) continue;
    peer.connecting = true;
    peer.prepare_after = now + prepare_pause;
    begin_attempt(node, peer, &PeerLinks::preparing_);
  }
}

/// `running` counts the attempt until it ends.
void PeerLinks::begin_attempt(const std::string& node, PeerState& peer, std::size_t PeerLinks::* running) {
  ++(this->*running);
  const std::uint32_t attempt = ++peer.attempt;
  hooks_.connect(node, [this, alive = alive_, node, attempt, running](Result<PeerConnection> connection) {
    if (!*alive) return;
    --(this->*running);
    on_connected(node, attempt, std::move(connection));
    prepare_next();
  });
}

void PeerLinks::on_connected(const std::string& node, std::uint32_t attempt,
                             Result<PeerConnection> connection) {
  if (stopped_) return;
  connect_next();
  PeerState& peer = peers_[node];
  if (attempt != peer.attempt) return;
  peer.connecting = false;
  if (!connection) {
    const Error& why = connection.error();
    if (peer.open_link() != nullptr) return send_queued(peer);  // the other node has opened a link meanwhile
    if (retry_unknown_node(node, peer, why)) return;
    log_.debug("Peer", "cannot connect to {}: {}", node, why.message());
    // Report node_unreachable whatever the code was: it concerns this node, not the callers.
    return fail_queued(peer, unreachable_error(node, "refused", false, "cannot connect: " + why.message()));
  }
  peer.is_draining = false;
  peer.rejected_since = {};
  peer.outgoing = std::make_unique<PeerLink>(loop_, local_node_, node, *std::move(connection), rpc_,
                                             static_cast<PeerLinkListener&>(*this));
  ++link_totals_.opened;
  log_.debug("Peer", "connected to {}", node);
  send_queued(peer);
}

/// Gossip about a node that has just started reaches some nodes before others: until then, one of the two
/// rejects the other's token, so connecting is retried for a while.
bool PeerLinks::retry_unknown_node(const std::string& node, PeerState& peer, const Error& why) {
  const Instant now = loop_.clock().now();
  const bool is_refused = why.code() == Errc::forbidden || why.code() == Errc::unauthenticated;
  if (!is_refused || peer.queued_calls.empty()) {
    peer.rejected_since = {};
    return false;
  }
  if (peer.rejected_since == Instant{}) peer.rejected_since = now;
  if (now - peer.rejected_since >= unknown_node_retry_time) return false;
  peer.connecting = true;
  loop_.post_at(now + connect_retry_interval, [this, alive = alive_, node] {
    if (*alive && !stopped_) connect(node);
  });
  return true;
}

void PeerLinks::add_incoming(const std::string& node, PeerConnection connection) {
  if (stopped_) return;
  PeerState& peer = peer_entry(node).second;
  if (peer.incoming != nullptr)
    close_link(node, peer.incoming,
               unreachable_error(
                   node, "connection_lost", true,
                   "the call was interrupted because the other node replaced its connection "
                   "with a new one; the method may have run, so check its effect before you call it again"));
  peer.is_draining = false;
  peer.incoming = std::make_unique<PeerLink>(loop_, local_node_, node, std::move(connection), rpc_,
                                             static_cast<PeerLinkListener&>(*this));
  ++link_totals_.opened;
  log_.debug("Peer", "connection accepted from {}", node);
  send_queued(peer);
}

void PeerLinks::send_queued(PeerState& peer) {
  for (QueuedCall& waiting : std::exchange(peer.queued_calls, {})) {
    PeerLink* link = peer.open_link();
    waiting.call.path = waiting.path;
    waiting.call.params = waiting.params;
    pending_[waiting.id - 1].link = link;
    link->send_call(waiting.id, waiting.call);
  }
}

void PeerLinks::fail_queued(PeerState& peer, const Error& why) {
  for (const QueuedCall& waiting : std::exchange(peer.queued_calls, {})) finish(waiting.id, fail(why));
}

/// Ends the calls pending on a link that is closed.
void PeerLinks::fail_calls(const PeerLink& link, const Error& why) {
  std::vector<std::uint32_t> over;
  for (std::uint32_t id = 1; id <= pending_.size(); ++id)
    if (pending_[id - 1].link == &link) over.push_back(id);
  for (const std::uint32_t id : over)
    if (pending_[id - 1].link == &link) finish(id, fail(why));
}

/// Ends the calls pending on a link that stays open. Their ids remain in use until the stalled node responds.
void PeerLinks::cancel_stalled_calls(PeerLink& link, const Error& why) {
  std::vector<std::uint32_t> waiting;
  for (std::uint32_t id = 1; id <= pending_.size(); ++id)
    if (pending_[id - 1].link == &link && pending_[id - 1].listener != nullptr) waiting.push_back(id);
  for (const std::uint32_t id : waiting) cancel_with_error(link, id, Stop::timeout, why);
}

void PeerLinks::cancel_with_error(PeerLink& link, std::uint32_t id, Stop stop, const Error& why) {
  RemoteListener* listener = std::exchange(pending_[id - 1].listener, nullptr);
  if (listener == nullptr) return;  // cancelled by an earlier callback
  link.cancel(id, stop);
  listener->remote_ended(fail(why), -1);
}

void PeerLinks::close_link(const std::string& node, std::unique_ptr<PeerLink>& link, const Error& why) {
  const PeerLink& over = *closed_links_.emplace_back(std::move(link));
  link_totals_.bytes_in += over.bytes_in();
  link_totals_.bytes_out += over.bytes_out();
  if (PeerState& peer = peers_[node]; peer.open_link() == nullptr)
    peer.is_draining = false;  // go_away applied to that link
  loop_.post([this, alive = alive_] {
    if (*alive) const auto gone = std::exchange(closed_links_, {});
  });
  fail_calls(over, why);
}

void PeerLinks::on_go_away(PeerLink& link) {
  PeerState& peer = peers_[link.node()];
  if (peer.outgoing.get() == &link || peer.incoming.get() == &link) peer.is_draining = true;
}

void PeerLinks::on_warning(const std::string& text) { log_.warn("Peer", "{}", text); }

void PeerLinks::on_link_closed(PeerLink& link, const std::string& why) {
  const std::string node = link.node();
  PeerState& peer = peers_[node];
  std::unique_ptr<PeerLink>& slot = peer.outgoing.get() == &link ? peer.outgoing : peer.incoming;
  if (slot.get() != &link) return;
  ++link_totals_.broken;
  const bool expected = peer.is_draining;
  log_.debug("Peer", "connection to {} closed: {}", node, why);
  close_link(node, slot,
             unreachable_error(node, "connection_lost", true,
                               "the connection to the called node was lost before its response arrived; the "
                               "method may have run, so check its effect before you call it again"));
  if (!expected) hooks_.suspect_node(node);
}

void PeerLinks::update_health(const HealthOf& health_of) {
  std::vector<std::string> nodes;
  for (const auto& [node, state] : peers_) nodes.push_back(node);
  for (const std::string& node : nodes) {
    PeerState& peer = peers_[node];
    for (std::unique_ptr<PeerLink>* link : {&peer.outgoing, &peer.incoming})
      if (*link != nullptr && health_of(node, (*link)->instance()) == PeerHealth::gone)
        close_link(node, *link,
                   unreachable_error(node, "node_died", true,
                                     "the called node is gone from the cluster or was restarted; the method "
                                     "may have run, so check its effect before you call it again"));
    const PeerLink* link = peer.open_link();
    const bool stalls = link != nullptr && health_of(node, link->instance()) == PeerHealth::stalled;
    if (stalls && peer.stalled == Instant{}) peer.stalled = loop_.clock().now();
    if (!stalls) {
      peer.stalled = {};
      peer.stalled_calls_failed = false;
    }
  }
}

void PeerLinks::address_changed(const std::string& node) {
  std::vector<std::string> concerned;
  for (const auto& [name, peer] : peers_)
    if (name == node || local_node_.id == node) concerned.push_back(name);
  for (const std::string& name : concerned) {
    for (std::unique_ptr<PeerLink>* link : {&peers_[name].outgoing, &peers_[name].incoming})
      if (*link != nullptr)
        close_link(
            name, *link,
            unreachable_error(name, "connection_lost", true, "the address of " + node + " has changed"));
    if (peers_[name].connecting) connect(name);  // the attempt that is running leads to the old address
  }
}

void PeerLinks::schedule_sweep() {
  if (sweep_timer_ == 0 && !stopped_)
    sweep_timer_ = loop_.post_at(loop_.clock().now() + sweep_interval, [this] {
      sweep_timer_ = 0;
      sweep();
    });
}

void PeerLinks::sweep() {
  const Instant now = loop_.clock().now();
  std::vector<std::string> nodes;
  for (const auto& [node, state] : peers_) nodes.push_back(node);
  for (const std::string& node : nodes) {
    PeerState& peer = peers_[node];
    const bool stalls = peer.stalled != Instant{};
    const bool gives_up = stalls && !peer.stalled_calls_failed && now - peer.stalled >= stalled_timeout;
    if (gives_up) peer.stalled_calls_failed = true;  // later calls to this node wait until their own deadline
    for (std::unique_ptr<PeerLink>* link : {&peer.outgoing, &peer.incoming}) {
      if (*link == nullptr) continue;
      const std::string_view why = (*link)->check_liveness(peer.pending_calls > 0);
      if (gives_up) {
        cancel_stalled_calls(**link, stalled_error(node));
      } else if (!why.empty() && !stalls) {  // a node that reports itself as stalled is alive
        const std::string reason(why);
        log_.warn("Peer", "connection to {} closed: {}", node, reason);
        close_link(node, *link, unreachable_error(node, "connection_lost", true, reason));
        hooks_.suspect_node(node);
      }
    }
    const bool idle = peer.open_link() == nullptr && !peer.connecting && peer.pending_calls == 0 &&
                      peer.queued_calls.empty() && now >= peer.prepare_after;
    if (idle) peers_.erase(node);
  }
  if (!peers_.empty()) schedule_sweep();
}

// ---------------------------------------------------------------- shutdown

void PeerLinks::send_go_away() {
  for (auto& [node, peer] : peers_)
    for (const auto* link : {&peer.outgoing, &peer.incoming})
      if (*link != nullptr) (*link)->send_go_away();
}

void PeerLinks::when_drained(Job done, Instant sent_by) {
  const Instant now = loop_.clock().now();
  std::size_t running = 0;
  bool sends = false;
  for (const auto& [node, peer] : peers_)
    for (const auto* link : {&peer.outgoing, &peer.incoming})
      if (*link != nullptr) {
        running += (*link)->running_incoming_calls();
        sends = sends || (*link)->queued() > 0;
      }
  if (running == 0 && (!sends || now >= sent_by)) return done();
  if (running == 0) sent_by = std::min(sent_by, now + final_send_time);
  loop_.post_at(now + drain_poll_interval, [this, alive = alive_, done = std::move(done), sent_by]() mutable {
    if (*alive) when_drained(std::move(done), sent_by);
  });
}

void PeerLinks::stop() {
  stopped_ = true;
  loop_.cancel(std::exchange(sweep_timer_, 0));
  for (auto& [node, peer] : peers_) {
    fail_queued(peer, unreachable_error(node, "refused", false, "this node is stopping"));
    for (std::unique_ptr<PeerLink>* link : {&peer.outgoing, &peer.incoming})
      if (*link != nullptr)
        close_link(node, *link, unreachable_error(node, "connection_lost", true, "this node is stopping"));
  }
}

PeerLinks::Stats PeerLinks::stats() const {
  Stats all = link_totals_;
  for (const auto& [node, peer] : peers_) {
    all.connecting += peer.connecting ? 1 : 0;
    for (const auto* link : {&peer.outgoing, &peer.incoming}) {
      if (*link == nullptr) continue;
      ++all.links;
      all.bytes_in += (*link)->bytes_in();
      all.bytes_out += (*link)->bytes_out();
    }
  }
  return all;
}

}  // namespace p2p
