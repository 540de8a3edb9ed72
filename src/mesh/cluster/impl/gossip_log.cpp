#include "cluster/impl/gossip_log.hpp"

namespace p2p {
namespace {

constexpr std::size_t max_warned_sources = 1'024;  // above that all are forgotten, and may be logged again

std::string_view describe_event_kind(gossip::MemberEventKind kind) {
  using Kind = gossip::MemberEventKind;
  switch (kind) {
    case Kind::joined: return "a node joins";
    case Kind::updated: return "a node changes its tags or address";
    case Kind::suspected: return "a node is suspected";
    case Kind::alive_again: return "a suspected node is alive";
    case Kind::failed: return "a node dies";
    case Kind::left: return "a node leaves";
    case Kind::forgotten: return "a node is forgotten";
    case Kind::user_event: return "an event arrives";
    case Kind::conflict: return "two nodes have the same name";
  }
  return "something else";
}

}  // namespace

void GossipLog::event(const gossip::MemberEvent& event, gossip::TimePoint now) {
  switch (events_.next(static_cast<std::size_t>(event.kind), now)) {
    case LogRateLimiter::Decision::write: return write(event);
    case LogRateLimiter::Decision::write_last:
      write(event);
      return log_.warn("Gossip",
                       "the event '{}' happens too often to log; further events are only counted for the "
                       "rest of this minute; 'p2p_admin nodes' shows the current status",
                       describe_event_kind(event.kind));
    case LogRateLimiter::Decision::suppress: return;
  }
}

void GossipLog::summarise(gossip::TimePoint now) {
  for (std::size_t kind = 0; kind < LogRateLimiter::kinds; ++kind)
    if (const std::size_t more = events_.take_suppressed(kind, now); more != 0)
      log_.warn(
          "Gossip",
          "the event '{}' happened too often to log each time; occurrences not logged in the last minute: {}",
          describe_event_kind(static_cast<gossip::MemberEventKind>(kind)), more);
}

void GossipLog::rejected(const Endpoint& from, std::string_view what, gossip::TimePoint now) {
  const std::string source = from.address_text();
  if (const auto last = last_rejected_.find(source);
      last != last_rejected_.end() && now - last->second < CountedWarning::min_interval)
    return;
  if (last_rejected_.size() >= max_warned_sources) last_rejected_.clear();
  last_rejected_[source] = now;
  log_.warn("Gossip",
            "rejected gossip from {}: {}; repeats within a minute are not logged; if this continues, "
            "check that the sender is a node of this cluster",
            from.text(), what);
}

void GossipLog::write(const gossip::MemberEvent& event) const {
  using Kind = gossip::MemberEventKind;
  const std::string node =
      event.node ? event.node->name + " (" + event.node->endpoint.text() + ')' : std::string();
  switch (event.kind) {
    case Kind::joined: return log_.info("Gossip", "{} has joined", node);
    case Kind::updated: return log_.debug("Gossip", "{} has changed its tags or address", node);
    case Kind::suspected: return log_.info("Gossip", "{} is suspected: another node cannot reach it", node);
    case Kind::alive_again: return log_.info("Gossip", "{} is alive, no longer suspected", node);
    case Kind::failed: return log_.warn("Gossip", "{} is dead", node);
    case Kind::left:
      if (event.node->name == self_) return log_.info("Gossip", "this node has left the cluster");
      return log_.info("Gossip", "{} has left", node);
    case Kind::forgotten: return log_.info("Gossip", "{} was removed from the list of nodes", node);
    case Kind::user_event: return log_.debug("Gossip", "event {}", event.name);
    case Kind::conflict:
      return log_.warn("Gossip",
                       "two nodes are named {}: {} and {}; start one of them with another --node-id",
                       event.node->name, event.node->endpoint.text(), event.other.text());
  }
}

}  // namespace p2p
