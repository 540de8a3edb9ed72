#include "cache/invalidation_sender.hpp"

#include <algorithm>
#include <set>

#include "base/json/json.hpp"

namespace p2p {
namespace {

/// Reduces a long list of invalidations to fewer ones that cover at least as much: without parameters and
/// duplicates or, if that is not enough, one for all results.
Value coarsen(const Value& entries, std::size_t most) {
  Value fewer = Value::array();
  std::set<std::string> seen;
  for (const Value& entry : entries.as_array()) {
    Value without_params = Value::object();
    for (const auto& [name, value] : entry.as_object())
      if (name != "params") without_params.set(name, value);
    if (seen.insert(json::dump(without_params)).second) fewer.push_back(std::move(without_params));
  }
  return fewer.size() <= most ? fewer : Value::array({Value{{"all", true}}});
}

/// Anyone may read what is published, so it names only methods, services and tags.
Value for_publishing(const Value& entries) { return coarsen(entries, InvalidationSender::max_entries); }

/// Whether the error is temporary, so that the message should be sent again.
bool is_temporary(Errc code) {
  return code == Errc::node_unreachable || code == Errc::timeout || code == Errc::unavailable ||
         code == Errc::overloaded || code == Errc::draining || code == Errc::cancelled;
}

}  // namespace

InvalidationSender::~InvalidationSender() {
  *alive_ = false;
  for (const auto& [node, peer] : peers_) loop_.cancel(peer.timer);
}

void InvalidationSender::send_to_all(const Value& results) {
  const Value all = results.is_array() ? results : Value::array({results});
  std::vector<std::string> unreachable;
  for (auto& [node, peer] : peers_) {
    for (const Value& entry : all.as_array()) add(peer, entry);
    if (!peer.living)
      unreachable.push_back(node);
    else if (peer.timer == 0 && !peer.sending)
      send(node, peer);
  }
  if (!unreachable.empty()) publish_fallback_(unreachable, for_publishing(all));
}

void InvalidationSender::add(Peer& peer, const Value& entry) {
  const Array& waiting = peer.waiting.as_array();
  if (!waiting.empty() && waiting.back() == entry) return;
  peer.waiting.push_back(entry);
  if (peer.waiting.size() > max_entries) peer.waiting = coarsen(peer.waiting, max_entries / 2);
}

void InvalidationSender::send(const std::string& node, Peer& peer) {
  if (peer.waiting.size() == 0 || !peer.living) return;
  peer.sending = true;
  peer.sent = std::exchange(peer.waiting, Value::array());
  send_(node, peer.sent, [this, alive = alive_, node](const Result<Value>& result) {
    if (*alive) on_sent(node, result);
  });
}

void InvalidationSender::on_sent(const std::string& node, const Result<Value>& result) {
  const auto found = peers_.find(node);
  if (found == peers_.end()) return;
  Peer& peer = found->second;
  peer.sending = false;
  const bool retry = !result && is_temporary(result.error().code());
  if (retry) {
    publish_fallback_({node}, for_publishing(peer.sent));
    // Before the entries that were added meanwhile.
    const Value later = std::exchange(peer.waiting, std::exchange(peer.sent, Value::array()));
    for (const Value& entry : later.as_array()) add(peer, entry);
  }
  loop_.cancel(peer.timer);  // set if the node was forgotten and has returned meanwhile
  peer.timer = loop_.post_at(loop_.clock().now() + (retry ? retry_delay : min_interval), [this, node] {
    const auto next = peers_.find(node);
    if (next == peers_.end()) return;
    next->second.timer = 0;
    if (!next->second.sending) send(node, next->second);
  });
}

void InvalidationSender::cluster_changed(const std::vector<Node>& others) {
  auto at = peers_.begin();
  const auto forget = [&] {
    loop_.cancel(at->second.timer);
    at = peers_.erase(at);
  };
  for (const Node& node : others) {
    while (at != peers_.end() && at->first < node.id) forget();
    if (at == peers_.end() || at->first != node.id) at = peers_.try_emplace(at, node.id);
    Peer& peer = at++->second;
    peer.living = node.living;
    if (peer.timer == 0 && !peer.sending) send(node.id, peer);
  }
  while (at != peers_.end()) forget();
}

}  // namespace p2p
