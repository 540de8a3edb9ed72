// Hubs: adds and removes hubs, on the writer.
#include <algorithm>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "fleet/hub_loss.hpp"
#include "hubs/hub_plan.hpp"
#include "hubs/hubs.hpp"

namespace p2p {
namespace {

constexpr std::chrono::milliseconds hub_poll{100};

Value hub_settings(const std::optional<AccessTable::Hub>& hub) {
  if (!hub) return {};
  return {{"address", hub->address}, {"port", hub->port}, {"users", hub->admits_users}};
}

}  // namespace

Result<void> Hubs::check_may_change() const {
  if (auto possible = check_network_mode(); !possible) return possible;
  return node_.leadership.check_may_write();
}

Result<void> Hubs::check_network_mode() const {
  if (parts_.tunnels != nullptr) return {};
  return fail(Errc::unavailable, "a cluster in local mode has no hubs",
              Value{{"hint", "start the coordinator with --listen 0.0.0.0"}});
}

Result<void> Hubs::preview_hub(const std::string& id, const Edit& edit, Differences& differences) const {
  AccessTable next = *parts_.table();
  if (auto edited = edit(next); !edited) return edited;
  differences.compare("hub " + id, hub_settings(parts_.table()->find_hub(id)),
                      hub_settings(next.find_hub(id)));
  return {};
}

void Hubs::add(const std::string& id, const AddHubRequest& request, const Acceptance& accepted,
               const Preview& preview, Added done) {
  if (auto allowed = check_may_change(); !allowed) return done(fail(allowed.error()));
  const AccessTable::Hub hub = requested_hub(id, request);
  if (auto fits = check_hub_candidate(*node_.peers.machines(), id); !fits) return done(fail(fits.error()));
  const auto addition = std::make_shared<Addition>(hub, parts_.table()->find_hub(id), std::move(done));
  const std::optional<AccessTable::Hub>& before = addition->before;
  const bool is_moved = before && (before->address != hub.address || before->port != hub.port);
  const HubLoss loss = is_moved ? HubLoss::of({id}, *parts_.table(), *node_.peers.machines()) : HubLoss();
  if (auto allowed = accepted.check(loss.risks()); !allowed) return addition->done(fail(allowed.error()));
  const Edit edit = [&hub](AccessTable& table) { return table.set_hub(hub); };
  if (preview) {
    if (auto possible = preview_hub(id, edit, *preview); !possible)
      return addition->done(fail(possible.error()));
    return addition->done(AddedHub{.hub = hub, .loss = loss.if_any()});
  }
  parts_.change_table(edit, [this, addition, loss](const Result<Confirmations>& changed) {
    if (!changed) return addition->done(fail(changed.error()));
    addition->result = {*changed, addition->hub, loss.if_any()};
    addition->result.differences.compare("hub " + addition->hub.node_id, hub_settings(addition->before),
                                         hub_settings(addition->hub));
    addition->deadline = node_.clock.now() + connect_time;
    follow_table();
    check_listening(addition);
  });
}

/// A node that has just joined may not have the new table yet, or not know this node.
void Hubs::check_listening(const AdditionPtr& addition) {
  NodeDone decide = [this, addition](const Result<Value>& report) {
    const bool knows_change = report && (*report)["port"] == Value(addition->hub.port);
    if (knows_change && (*report)["error"].is_null()) return wait_for_tunnel(addition);
    if (knows_change)
      return undo(
          addition,
          Error(Errc::conflict, message_text((*report)["error"]))
              .with("hint",
                    "choose a free port above 1023 with --port; a router can forward another port to it"));
    if (node_.clock.now() >= addition->deadline)
      return undo(addition, {Errc::node_unreachable,
                             report ? "it has not received the change" : report.error().message()});
    node_.loop.post_at(node_.clock.now() + hub_poll, [this, addition] { check_listening(addition); });
  };
  const std::string& id = addition->hub.node_id;
  id == node_.facts.node_id ? report_listening(std::move(decide))
                            : node_.peers.request(listening_route, {.node = id}, std::move(decide));
}

void Hubs::undo(const AdditionPtr& addition, const Error& cause) {
  const std::optional<AccessTable::Hub>& before = addition->before;
  const std::string& id = addition->hub.node_id;
  parts_.change_table(
      [&](AccessTable& table) { return before ? table.set_hub(*before) : table.remove_hub(id); },
      [addition, cause](const Result<Confirmations>& undone) {
        addition->done(fail(cause.code(),
                            fmt::format("{} cannot be a hub: {}; {}", addition->hub.node_id, cause.message(),
                                        undone ? "nothing was changed"
                                               : "it is still listed as one: " + undone.error().message()),
                            cause.detail()));
      });
}

/// Without this node's tunnel no machine could join through the hub, so the result says if it is missing.
void Hubs::wait_for_tunnel(const AdditionPtr& addition) {
  const std::shared_ptr<const TunnelStatus> status = parts_.tunnels->status();
  const auto uplink = std::ranges::find(status->uplinks, addition->hub.node_id, &UplinkStatus::hub);
  const bool is_known = uplink != status->uplinks.end(), is_up = is_known && uplink->is_up;
  if (!is_up && node_.clock.now() < addition->deadline) {
    node_.loop.post_at(node_.clock.now() + hub_poll, [this, addition] { wait_for_tunnel(addition); });
    return;
  }
  AddedHub& result = addition->result;
  // The hub has shown meanwhile that it has the table.
  result.confirmations.confirmed += std::erase(result.confirmations.unreachable, addition->hub.node_id);
  result.is_connected = is_up;
  if (!is_up) result.error = is_known && !uplink->error.empty() ? uplink->error : "it does not respond";
  addition->done(result);
}

void Hubs::remove(const std::string& id, const ImpactOptions& options, const Preview& preview, Removed done) {
  if (auto allowed = check_may_change(); !allowed) return done(fail(allowed.error()));
  const HubLoss loss = HubLoss::of({id}, *parts_.table(), *node_.peers.machines());
  reserve_impact(node_, *node_.maintenance,
                 {.change = {.stopped = {loss.stranded.begin(), loss.stranded.end()}},
                  .options = options,
                  .risks = loss.risks()},
                 std::bind_front(&Hubs::remove_now, this, id, options.accept, preview, std::move(done)));
}

void Hubs::remove_now(const std::string& id, const Acceptance& accepted, const Preview& preview,
                      const Removed& done, const AssessedImpact& assessed) {
  if (!assessed) return done(fail(assessed.error()));
  const ServiceImpact& impact = **assessed;
  if (auto allowed = check_may_change(); !allowed) return done(fail(allowed.error()));
  // Another hub may have been removed meanwhile.
  const HubLoss loss = HubLoss::of({id}, *parts_.table(), *node_.peers.machines());
  if (auto allowed = accepted.check(loss.risks()); !allowed) return done(fail(allowed.error()));
  const Edit edit = [&id](AccessTable& table) { return table.remove_hub(id); };
  if (preview) {
    if (auto possible = preview_hub(id, edit, *preview); !possible) return done(fail(possible.error()));
    return done(RemovedHub{{}, id, loss.if_any(), impact});
  }
  Differences differences;
  differences.compare("hub " + id, hub_settings(parts_.table()->find_hub(id)), Value());
  parts_.change_table(
      edit, [id, loss, done, differences, held = *assessed](const Result<Confirmations>& changed) mutable {
        const ServiceImpact released = *std::exchange(held, nullptr);
        if (!changed) return done(fail(changed.error()));
        done(RemovedHub{*changed, id, loss.if_any(), released, differences});
      });
}

}  // namespace p2p
