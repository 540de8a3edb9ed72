#include "tunnel/tunnel_loop.hpp"

#include <algorithm>

#include "net/addresses/local_address.hpp"
#include "tunnel/member_dial.hpp"

namespace p2p {
namespace {

/// After its start, a node waits so long for the members of its hubs before it reports that a method does not exist.
constexpr std::chrono::seconds hubs_expected_within{5};
constexpr std::chrono::seconds longest_wall_tick{5};  // the wall clock also runs while the machine sleeps
constexpr std::chrono::milliseconds stream_end_time{500}, goodbye_time{1500}, leave_poll{10};
constexpr std::size_t max_logged_members = 10;  // of one change

}  // namespace

TunnelLoop::TunnelLoop(Loop& loop, Log& log, Random& random, Outputs& outputs, ClusterMember self,
                       ProxyRules proxy)
    : loop_(loop),
      log_(log),
      outputs_(outputs),
      parts_{loop, log, random, std::make_shared<TunnelResources>(), {}, std::move(proxy), std::move(self)},
      members_(parts_.self.id, std::string(parts_.self.site())) {
  parts_.is_connected = std::bind_front(&TunnelLoop::is_connected, this);
  parts_.members = std::bind_front(&TunnelLoop::on_members, this);
  parts_.lost = [this](const std::string& hub) {
    members_.lose(hub);
    loop_.post([this] { publish(); });  // after the uplink has noted why
  };
  parts_.incoming = [&outputs](RelayedConnection connection) {
    outputs.main.post([&outputs, connection = std::move(connection)]() mutable {
      outputs.listener.incoming(std::move(connection));
    });
  };
  // A node that has been accepted before is not the newcomer, and a hub must not be able to stop it.
  parts_.conflict = [this](const std::string& reason) {
    if (parts_.self.dials_out() && !has_joined_)
      outputs_.main.post([&outputs = outputs_, reason] { outputs.listener.conflict(reason); });
  };
}

void TunnelLoop::start() {
  is_started_ = true;
  started_at_ = loop_.clock().now();
  ticked_at_ = loop_.clock().wall();
  choose_uplinks();
  publish(true);
  tick();
}

// ---------------------------------------------------------------- from the node

void TunnelLoop::use_plan(TunnelPlan plan) {
  if (is_leaving_) return;
  parts_.trust = plan.trust;
  targets_ = std::move(plan.hubs);
  if (!plan.own_hub && hub_) hub_->retire();
  if (plan.own_hub) {
    if (!hub_) hub_.emplace(loop_, log_, parts_.resources).gossip_changed(gossip_, {});
    hub_->configure(*std::move(plan.own_hub), std::move(plan.trust));
  }
  for (Uplink& uplink : uplinks_) uplink.check_trust();
  choose_uplinks();
  publish();
}

/// An address from `--hub` is dialled only while a hub of the table is missing, or the table has none.
void TunnelLoop::choose_uplinks() {
  if (!is_started_ || is_leaving_) return;
  const auto is_named = [](const HubTarget& target) { return !target.id.empty(); };
  const bool lacks_hub =
      std::ranges::none_of(targets_, is_named) || std::ranges::any_of(targets_, [&](const HubTarget& target) {
        return is_named(target) && !members_.follows(target.id);
      });
  const auto is_for = [](const Uplink& uplink, const HubTarget& target) {
    return uplink.target().id == target.id && (!target.id.empty() || uplink.target() == target);
  };
  std::erase_if(uplinks_, [&](Uplink& uplink) {
    const bool is_planned =
        std::ranges::any_of(targets_, [&](const HubTarget& target) { return is_for(uplink, target); });
    const bool is_open = uplink.holds(uplink.hub());
    if (is_planned) uplink.wanted_at = loop_.clock().now();
    if (is_open ? loop_.clock().now() - uplink.wanted_at < Hub::retirement_time
                : is_planned && (is_named(uplink.target()) || lacks_hub))
      return false;
    if (is_open) members_.lose(uplink.hub());
    return true;
  });
  for (const HubTarget& target : targets_) {
    const auto known =
        std::ranges::find_if(uplinks_, [&](const Uplink& uplink) { return is_for(uplink, target); });
    if (known != uplinks_.end())
      known->set_target(target);
    else if (is_named(target) || lacks_hub)
      uplinks_.emplace_back(parts_, target).wanted_at = loop_.clock().now();
  }
}

bool TunnelLoop::is_connected(const std::string& hub) const {
  return std::ranges::any_of(uplinks_, [&hub](const Uplink& uplink) { return uplink.holds(hub); });
}

void TunnelLoop::set_row(const gossip::Tags& tags, const Endpoint& address) {
  if (tags == parts_.self.tags.all() && address == parts_.self.endpoint) return;
  parts_.self.tags = tags;
  parts_.self.endpoint = address;
  for (Uplink& uplink : uplinks_) uplink.send_row();
  publish(true);
}

void TunnelLoop::gossip_changed(ClusterViewPtr view, const std::vector<TunnelEvent>& events) {
  gossip_ = std::move(view);
  if (hub_) hub_->gossip_changed(gossip_, events);
}

void TunnelLoop::send_event(const TunnelEvent& event) {
  for (const Uplink& uplink : uplinks_)
    if (const TunnelPtr tunnel = uplink.tunnel()) return tunnel->send(event.document().set("type", "event"));
}

void TunnelLoop::dial(const ClusterMember& member, SocketKind kind, DialCallback done) {
  std::vector<HubRoute> routes;
  for (const Uplink& uplink : uplinks_)
    if (TunnelPtr tunnel = uplink.tunnel()) routes.push_back({uplink.hub(), std::move(tunnel)});
  const bool is_neighbour =
      !member.site().empty() && member.site() == parts_.self.site() && !member.endpoint.is_loopback();
  // In another network, the address of a machine that roams, or of its neighbours, may belong to someone else.
  const bool may_be_away = member.is_roaming() || parts_.self.is_roaming();
  const bool tries_address = is_neighbour && (!may_be_away || routes.empty());
  dial_member(loop_, member, std::move(routes), tries_address, kind, std::move(done));
}

void TunnelLoop::probe() {
  for (const Uplink& uplink : uplinks_)
    if (const TunnelPtr tunnel = uplink.tunnel()) tunnel->probe();
}

void TunnelLoop::leave(Job done) {
  is_leaving_ = true;
  continue_leaving(loop_.clock().now(), false, std::move(done));
}

/// The last results of calls must not be overtaken by the news that this node has left.
void TunnelLoop::continue_leaving(Instant began, bool has_said_goodbye, Job done) {
  const auto waited = loop_.clock().now() - began;
  const auto has_streams = [](const Uplink& uplink) {
    return uplink.tunnel() != nullptr && uplink.tunnel()->streams() > 0;
  };
  if (!has_said_goodbye && (waited >= stream_end_time || std::ranges::none_of(uplinks_, has_streams))) {
    has_said_goodbye = true;
    for (Uplink& uplink : uplinks_) uplink.leave();
    hub_.reset();
  } else if (has_said_goodbye &&
             (waited >= goodbye_time || std::ranges::none_of(uplinks_, [](const Uplink& uplink) {
                return uplink.holds(uplink.hub());
              }))) {
    outputs_.has_left = true;
    return outputs_.main.post(std::move(done));
  }
  loop_.post_at(loop_.clock().now() + leave_poll,
                [this, began, has_said_goodbye, done = std::move(done)]() mutable {
                  continue_leaving(began, has_said_goodbye, std::move(done));
                });
}

// ---------------------------------------------------------------- from the hubs

/// Every hub passes on the events of gossip, so they are taken from the first one only.
Result<void> TunnelLoop::on_members(const std::string& hub, const Value& message) {
  if (auto applied = members_.apply(hub, message, loop_.clock().now()); !applied) return applied;
  has_joined_ = true;
  const auto first =
      std::ranges::find_if(uplinks_, [](const Uplink& uplink) { return uplink.tunnel() != nullptr; });
  const bool is_first = first != uplinks_.end() && first->hub() == hub;
  const Value& events = message["events"];
  for (std::size_t i = 0; events.is_array() && i < events.size(); ++i) {
    Result<TunnelEvent> event = TunnelEvent::read(events[i]);
    if (!event || (!is_first && events[i]["gossip"] == Value(true))) continue;
    gossip::MemberEvent& added = events_.emplace_back();
    added.kind = gossip::MemberEventKind::user_event;
    added.name = std::move(event->name);
    added.payload = std::move(event->payload);
  }
  publish();
  return {};
}

void TunnelLoop::tick() {
  notice_network_change();
  for (Uplink& uplink : uplinks_) uplink.tick();
  if (hub_) hub_->tick();
  if (hub_ && hub_->has_retired()) hub_.reset();
  choose_uplinks();
  publish();
  loop_.post_at(loop_.clock().now() + std::chrono::seconds(1), [this] { tick(); });
}

void TunnelLoop::notice_network_change() {
  if (!parts_.self.dials_out()) return;
  std::string addresses;
  for (const bool v6 : {false, true})
    addresses += default_address(v6).value_or(Endpoint()).address_text() + ' ';
  const WallTime now = loop_.clock().wall();
  const bool has_slept = now - std::exchange(ticked_at_, now) > longest_wall_tick;
  const std::string before = std::exchange(own_addresses_, std::move(addresses));
  if (has_slept || (!before.empty() && before != own_addresses_))
    for (Uplink& uplink : uplinks_) uplink.network_changed();
}

// ---------------------------------------------------------------- to the node

/// An uplink is left out if its hub is reached under another name.
void TunnelLoop::publish_status() {
  auto status = std::make_shared<TunnelStatus>();
  for (const Uplink& uplink : uplinks_)
    if (uplink.holds(uplink.hub()) || !is_connected(uplink.hub())) status->uplinks.push_back(uplink.status());
  if (hub_ && !hub_->is_retiring()) status->own_hub = hub_->status();
  outputs_.status.set(std::move(status));
}

std::string TunnelLoop::join_status() const {
  std::string text;
  for (const Uplink& uplink : uplinks_) {
    const UplinkStatus status = uplink.status();
    if (status.is_up) return {};
    if (!status.error.empty()) text += (text.empty() ? "" : "; ") + status.error;
  }
  return text.empty() ? "no hub has responded yet" : text;
}

void TunnelLoop::publish(bool is_forced) {
  if (is_leaving_) return;
  publish_status();
  const Instant now = loop_.clock().now();
  const bool has_changed = members_.update(now, events_) || !events_.empty();
  const ClusterViewPtr before = outputs_.view.get();
  const std::string status = parts_.self.dials_out() ? join_status() : std::string();
  const bool is_joining =
      !has_joined_ && !targets_.empty() && (!is_started_ || now - started_at_ < hubs_expected_within);
  if (!has_changed && !is_forced && status == before->join_status && is_joining == before->is_joining) return;
  std::vector<ClusterMember> members;
  for (const auto& [id, member] : members_.members()) shut_out_if_too_old(members.emplace_back(member));
  if (parts_.self.dials_out()) {
    ClusterMember& self = members.emplace_back(parts_.self);
    for (const Uplink& uplink : uplinks_)
      if (uplink.tunnel() != nullptr) self.via.push_back(uplink.hub());
    std::ranges::sort(self.via);
  }
  auto view = std::make_shared<ClusterView>(std::move(members));
  view->joined = status.empty() || (has_joined_ && before->joined);
  view->detached = view->joined && !status.empty();
  view->join_status = status;
  view->is_joining = is_joining;
  log_events();
  outputs_.view.set(view);
  outputs_.main.post([&outputs = outputs_, view, events = std::exchange(events_, {})] {
    outputs.listener.changed(view, events);
  });
}

void TunnelLoop::log_events() const {
  using Kind = gossip::MemberEventKind;
  for (const auto& [kind, text] : {std::pair{Kind::joined, "connected"},
                                   {Kind::suspected, "suspected"},
                                   {Kind::alive_again, "alive again"},
                                   {Kind::failed, "dead"},
                                   {Kind::left, "left"}}) {
    std::string names;
    std::size_t count = 0;
    for (const gossip::MemberEvent& event : events_)
      if (event.kind == kind && ++count <= max_logged_members)
        names += (count > 1 ? ", " : "") + event.node->name;
    if (count > max_logged_members) names += " and " + std::to_string(count - max_logged_members) + " more";
    if (count > 0) log_.info("Tunnel", "nodes reached through hubs, now {}: {}", text, names);
  }
}

}  // namespace p2p
