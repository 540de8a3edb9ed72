// Hub: decides which tunnel holds a name, and announces the members.
#include <algorithm>
#include <ranges>

#include "base/json/json.hpp"
#include "tunnel/hub.hpp"

namespace p2p {
namespace {

/// Between announcements. Each is sent on every tunnel, so the pause grows with their number.
constexpr std::chrono::milliseconds pause_per_tunnel{1}, shortest_publish_pause{10},
    longest_publish_pause{1000};
/// A long announcement to many nodes is sent in parts, so that it takes neither the memory nor the time of their calls.
constexpr std::size_t max_published_at_once = std::size_t{4} << 20U;
constexpr std::chrono::milliseconds pause_between_parts{20};
/// Nodes refuse a longer message than `max_hub_message`.
constexpr std::size_t max_feed_bytes = max_hub_message / 8 * 7;

}  // namespace

/// The first row is the greeting. The certificate decides the name and the role, whatever the row says.
void Hub::on_row(Client& client, const Value& row) {
  const Result<CertificateIdentity> identity = trust_.identify(client.certificate);
  if (!identity) return refuse(client, "removed", identity.error().message(), identity.error().detail());
  Result<ClusterMember> member = read_member_row(row);
  if (!member) return refuse(client, "invalid", member.error().message());
  const bool is_first = client.state == Client::State::greeting;
  const bool is_same_start = is_first || (member->tag("inst") == client.row.tag("inst") &&
                                          member->dials_out() == client.row.dials_out());
  if (member->id != identity->node_id || !is_same_start ||
      (member->dials_out() && identity->role != "worker"))
    return refuse(client, "invalid", "its row does not match its certificate");
  member->status = MemberStatus::alive;
  if (member->site().empty()) {  // nobody can use its own address
    member->endpoint = client.origin;
    member->endpoint.port = 0;
  }
  const auto grows = [&, known = whole_feed_.rows().find(member->id)] {
    return known == whole_feed_.rows().end() ||
           json::dump(member_row(*member)).size() > json::dump(known->second).size();
  };
  if (member->dials_out() && whole_feed_.bytes() > max_feed_bytes && grows())
    return refuse(client, "busy",
                  "the hub's list of machines and their tags has reached its limit of " +
                      std::to_string(max_feed_bytes >> 20U) + " MiB");
  client.row = *std::move(member);
  if (!is_first) return announce(client.row.id);
  client.since = loop_.clock().now();
  client.state = client.certificate.is_expired ? Client::State::renewing : Client::State::claiming;
  if (client.state == Client::State::claiming) return settle_claim(client);
  client.tunnel->send({{"type", "expired"}});
  publish_soon();
}

/// A node that dials again replaces its own tunnel. Another start of it does so only if the first no longer responds, so
/// two machines with the same disk do not take turns.
void Hub::settle_claim(Client& client) {
  const std::string& id = client.row.id;
  const ClusterMember* const direct = gossip_->find(id);
  if (client.row.dials_out() && direct != nullptr && direct->is_living())
    return refuse(client, "busy",
                  "a node with this name still takes part in gossip, at " + direct->endpoint.text());
  if (const auto held = names_.find(id); held != names_.end()) {
    Client& holder = clients_.at(held->second);
    if (holder.row.tag("inst") != client.row.tag("inst")) {
      if (holder.tunnel->heard_at() > client.since)
        return refuse(client, "conflict",
                      "another running machine with this name, at " + holder.origin.address_text());
      return holder.tunnel->probe(challenge_time);
    }
    drop(holder, "the node has opened another one");
  }
  if (client.row.dials_out() && !dial_out_feed_.rows().contains(id) &&
      dial_out_feed_.rows().size() >= max_dial_out_nodes)
    return refuse(client, "busy",
                  "the hub has " + std::to_string(max_dial_out_nodes) + " machines, which is the limit");
  client.state = Client::State::attached;
  names_[id] = client.number;
  goodbyes_.erase(id);
  announce(id);
}

void Hub::gossip_changed(ClusterViewPtr view, const std::vector<TunnelEvent>& events) {
  const ClusterViewPtr before = std::exchange(gossip_, std::move(view));
  for (const ClusterMember& member : before->members())
    if (gossip_->find(member.id) == nullptr) announce(member.id);
  for (const ClusterMember& member : gossip_->members()) announce(member.id);
  for (const TunnelEvent& event : events) add_event(event, true);
}

void Hub::add_event(const TunnelEvent& event, bool is_from_gossip) {
  const bool is_added = whole_feed_.add_event(event, is_from_gossip);
  if (!(is_from_gossip || dial_out_feed_.add_event(event, false)) || !is_added) ++lost_events_;
  publish_soon();
}

/// Brings both feeds up to date for this name.
void Hub::announce(const std::string& id) {
  const Client* const client = attached(id);
  const auto goodbye = goodbyes_.find(id);
  const ClusterMember* direct = gossip_->find(id);
  // One that every node would reject must not end all tunnels.
  if (direct != nullptr && (direct->dials_out() || !read_member_row(member_row(*direct)))) direct = nullptr;
  const ClusterMember* relayed = client != nullptr && client->row.dials_out() ? &client->row
                                 : goodbye != goodbyes_.end()                 ? &goodbye->second.row
                                                                              : nullptr;
  if (direct != nullptr && direct->is_living()) relayed = nullptr;
  relayed != nullptr ? dial_out_feed_.set(*relayed) : dial_out_feed_.erase(id);
  const ClusterMember* const any = relayed != nullptr ? relayed : direct;
  any != nullptr ? whole_feed_.set(*any) : whole_feed_.erase(id);
  publish_soon();
}

void Hub::publish_soon() {
  if (publish_timer_ != 0) return;
  const auto pause = std::clamp(pause_per_tunnel * static_cast<std::int64_t>(clients_.size()),
                                shortest_publish_pause, longest_publish_pause);
  publish_timer_ = loop_.post_at(std::max(loop_.clock().now(), published_at_ + pause), [this] { publish(); });
}

/// A node that has not taken the last message gets nothing now, and a snapshot later.
void Hub::publish() {
  publish_timer_ = 0;
  const Instant now = loop_.clock().now();
  const bool is_due =
      !(has_unsent_changes_ || has_unsent_snapshots_) || now - published_at_ >= longest_publish_pause;
  if (is_due) dial_out_feed_.advance();
  if (is_due && !has_unsent_changes_) whole_feed_.advance();  // else the remaining nodes would need snapshots
  has_unsent_changes_ = has_unsent_snapshots_ = false;
  const StreamBudget& budget = *resources_->budget;
  const std::size_t most =
      budget.queued > budget.max_queued / 2 ? StreamBudget::small_window : max_published_at_once;
  std::size_t change_bytes = 0, snapshot_bytes = 0;
  for (auto& [number, client] : std::views::reverse(clients_)) {  // the newest wait to be accepted
    MemberFeed& feed = client.row.dials_out() ? whole_feed_ : dial_out_feed_;
    const bool listens = client.state == Client::State::attached || client.state == Client::State::renewing;
    if (!listens || client.version == feed.version() || client.tunnel->backlog() > 0) continue;
    const bool is_change = client.version + 1 == feed.version();
    std::size_t& sent = is_change ? change_bytes : snapshot_bytes;
    if (client.row.dials_out() && sent >= most) {
      (is_change ? has_unsent_changes_ : has_unsent_snapshots_) = true;
      continue;
    }
    const std::string_view message = feed.since(std::exchange(client.version, feed.version()));
    client.tunnel->send_encoded(message);
    sent += message.size();
    if (is_due) published_at_ = now;
  }
  if (has_unsent_changes_ || has_unsent_snapshots_)
    publish_timer_ = loop_.post_at(loop_.clock().now() + pause_between_parts, [this] { publish(); });
}

}  // namespace p2p
