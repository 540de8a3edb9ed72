#include "hubs/hubs.hpp"

#include <algorithm>
#include <cmath>

#include "fleet/hub_loss.hpp"
#include "hubs/hub_plan.hpp"

namespace p2p {
namespace {

Value text_or_null(const std::string& text) { return text.empty() ? Value() : Value(text); }

Value tunnel_row(const UplinkStatus& uplink) {
  return {{"hub", text_or_null(uplink.hub)},
          {"address", uplink.address.text()},
          {"proxy", uplink.proxy ? Value(uplink.proxy->text()) : Value()},
          {"connected", uplink.is_up},
          {"rtt_ms", uplink.is_up ? Value(static_cast<double>(uplink.round_trip.count()) / 1000) : Value()},
          {"failed_step", text_or_null(uplink.failed_step)},
          {"error", text_or_null(uplink.error)}};
}

}  // namespace

Installed install_hubs(HubsContext& node, HubParts parts) {
  auto hubs = std::make_unique<Hubs>(node, std::move(parts));
  add_hub_routes(node, *hubs);
  return hubs;
}

void Hubs::follow_table() {
  if (parts_.tunnels == nullptr) return;
  const AccessTablePtr table = parts_.table();
  const bool dials_out = node_.config.dials_out();
  if (table->hub_list.serial == 0 && !dials_out) return;
  const std::shared_ptr<const TunnelStatus> status = parts_.tunnels->status();
  if (dials_out && std::ranges::none_of(status->uplinks, &UplinkStatus::is_up))
    for (const UplinkStatus& uplink : status->uplinks)  // a hub with an older table may be wrong
      if (std::cmp_greater_equal(uplink.removed_in, table->version)) node_.vars->erase_own();
  const auto [server, client] = parts_.tls();
  std::vector<HubTarget> targets = hub_targets(
      *table, *node_.peers.members(), dials_out ? node_.config.dial_out.hubs : std::vector<std::string>());
  if (table == table_ && server == server_ && targets == targets_) return;
  table_ = table;
  server_ = server;
  targets_ = targets;
  parts_.tunnels->use_plan(
      {{server, client, std::bind_front(&identify_member, table, node_.facts.cluster_id)},
       std::move(targets),
       dials_out ? std::nullopt : own_hub_settings(*table, node_.facts.node_id, node_.facts.listen)});
  if (!dials_out) return;
  const std::vector<AccessTable::Hub> hubs = table->hubs();
  const auto open = std::ranges::find(hubs, true, &AccessTable::Hub::admits_users);
  node_.leadership.use_hub_for_users(open == hubs.end() ? "" : open->address);
}

void Hubs::report_listening(NodeDone done) {
  if (parts_.tunnels == nullptr) return done(Value::object());
  follow_table();
  parts_.tunnels->current_status([done = std::move(done)](const TunnelStatus& status) mutable {
    done(status.own_hub
             ? Value{{"port", status.own_hub->port}, {"error", text_or_null(status.own_hub->error)}}
             : Value::object());
  });
}

Value Hubs::list() const {
  Array hubs, tunnels;
  if (parts_.tunnels != nullptr) {
    const std::shared_ptr<const TunnelStatus> status = parts_.tunnels->status();
    const ClusterViewPtr view = node_.peers.members();
    for (const UplinkStatus& uplink : status->uplinks) tunnels.push_back(tunnel_row(uplink));
    for (const AccessTable::Hub& hub : parts_.table()->hubs()) {
      const bool is_connected = std::ranges::any_of(status->uplinks, [&hub](const UplinkStatus& uplink) {
        return uplink.hub == hub.node_id && uplink.is_up;
      });
      const auto machines = std::ranges::count_if(view->members(), [&hub](const ClusterMember& member) {
        return std::ranges::count(member.via, hub.node_id) > 0;
      });
      hubs.push_back({{"node_id", hub.node_id},
                      {"address", hub.address},
                      {"port", hub.port},
                      {"users", hub.admits_users},
                      {"status", is_connected ? "running" : "unreachable"},
                      {"machines", is_connected ? Value(machines) : Value()}});
    }
  }
  return {{"node_id", node_.facts.node_id},
          {"dial_out", node_.config.dials_out()},
          {"hubs", std::move(hubs)},
          {"tunnels", std::move(tunnels)}};
}

/// A hub that is off is reported as any other node.
std::vector<FeatureProblem> Hubs::problems() const {
  std::vector<FeatureProblem> all;
  if (parts_.tunnels == nullptr) return all;
  const std::shared_ptr<const TunnelStatus> status = parts_.tunnels->status();
  if (status->own_hub && !status->own_hub->error.empty())
    all.push_back(make_problem(ProblemCode::hub_not_listening, {status->own_hub->error}));
  const ClusterViewPtr view = node_.peers.members();
  for (const UplinkStatus& uplink : status->uplinks)
    if (const ClusterMember* const hub = view->find(uplink.hub);
        !uplink.error.empty() && hub != nullptr && hub->status == MemberStatus::alive)
      all.push_back(make_problem(ProblemCode::tunnel_down, {uplink.hub, uplink.error}));
  if (const AccessTablePtr table = parts_.table();
      node_.leadership.is_leader() && table->hub_list.serial != 0 && table->hubs().empty()) {
    std::vector<std::string> stranded;
    const ClusterViewPtr machines = node_.peers.machines();
    for (const ClusterMember& machine : machines->members())
      if (machine.dials_out() && !machine.is_dropped) stranded.push_back(machine.id);
    if (!stranded.empty())
      all.push_back(make_problem(ProblemCode::no_hub_left, {machine_names_text(stranded)}));
  }
  return all;
}

void Hubs::add_metrics(MetricsText& text) const {
  if (parts_.tunnels == nullptr) return;
  const std::shared_ptr<const TunnelStatus> status = parts_.tunnels->status();
  for (const AccessTable::Hub& hub : parts_.table()->hubs())
    text.gauge("p2p_tunnel_up", "1 if this node has a tunnel to the hub",
               std::ranges::any_of(
                   status->uplinks,
                   [&hub](const UplinkStatus& uplink) { return uplink.hub == hub.node_id && uplink.is_up; })
                   ? 1
                   : 0,
               {{"hub", hub.node_id}});
  if (!status->own_hub) return;
  const HubStatus& own = *status->own_hub;
  const auto number = [](std::uint64_t count) { return static_cast<double>(count); };
  text.gauge("p2p_hub_machines", "Machines that dial out and are connected to this hub",
             number(own.dial_out_nodes));
  text.gauge("p2p_hub_streams", "Open streams on all tunnels of this hub; a relayed connection has two",
             number(own.streams));
  text.gauge("p2p_hub_queued_bytes", "Bytes that wait in this hub for slow receivers",
             number(own.queued_bytes));
  text.counter("p2p_hub_relayed_bytes_total", "Bytes that this hub has passed from one node to another",
               number(own.relayed_bytes));
  text.counter("p2p_hub_refusals_total", "Tunnels, streams and guests that this hub has refused",
               number(own.refusals));
}

}  // namespace p2p
