#include "access/machines/label_routes.hpp"

#include <algorithm>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "access/documents/labels.hpp"
#include "access/route_checks.hpp"
#include "access/users/rule_texts.hpp"
#include "feature/service_impact.hpp"
#include "fleet/confirmation.hpp"
#include "fleet/fan_out.hpp"
#include "fleet/replicated_table.hpp"
#include "model/protocol_level.hpp"

namespace p2p {
namespace {

/// A machine checks rules against its own labels, so it gets a change at once, and not only with the inventory.
constexpr PeerRoute label_notice{.verb = "POST",
                                 .pattern = "/peer/labels",
                                 .scope = "admin:nodes",
                                 .timeout = Replication::confirm_timeout};

constexpr std::chrono::milliseconds label_retry_pause{200}, label_retry_time = Replication::confirm_timeout;

/// A machine that has just joined refuses the notice until gossip has shown it this node, and then refuses its labels until it
/// has fetched the inventory, which the notice makes it do.
bool may_have_just_joined(const Error& refusal) {
  return refusal.code() == Errc::forbidden || refusal.code() == Errc::conflict;
}

Error no_labels() {
  return {
      Errc::unavailable, "labels need network mode, and this node listens only on loopback",
      Value{{"hint",
             "start the coordinator with --listen 0.0.0.0, or use tags: p2p_admin worker --tag env=prod"}}};
}

LabelChange label_change_of(const LabelRequest& request) {
  LabelChange change{{request.nodes.begin(), request.nodes.end()}, request.set.value_or(Labels()), {}};
  if (request.remove) change.remove.insert(request.remove->begin(), request.remove->end());
  return change;
}

/// A machine confirms its labels only once it has the variables that they select:
///
///  1. A label gives web-1 the secret that its service lacks, and the command returns.
///  2. The next command deploys the service, which fails if web-1 has not fetched the secret yet.
void confirm_with_variables(AccessContext& node, NodeDone done) {
  node.vars->follow_labels(
      [reply = std::make_shared<NodeDone>(std::move(done))](const Result<void>& fetched) {
        (*reply)(fetched ? Result<Value>(Value::object()) : fail(fetched.error()));
      });
}

void notify_machine(AccessContext& node, const InventorySync& inventory, const std::string& id,
                    Instant deadline, NodeDone done) {
  if (id == node.facts.node_id) return confirm_with_variables(node, std::move(done));
  const ClusterViewPtr members = node.peers.members();
  const ClusterMember* const member = members->find(id);
  const Machine* const machine = inventory.inventory().find(id);
  if (member == nullptr || machine == nullptr || !member->is_living())
    return done(fail(Errc::node_unreachable, "the machine is off; it gets its labels when it returns"));
  if (node.view.row_of(*member).level() < labels_level)
    return done(fail(Errc::unavailable, "it runs an older release, and gets its labels when it is upgraded"));
  request_confirmation(
      node.peers, label_notice,
      {.node = id, .body = machine->labels.document(), .timeout = Replication::confirm_timeout},
      [&node, &inventory, id, deadline, done = std::move(done)](Result<Value> stored) mutable {
        if (stored || !may_have_just_joined(stored.error()) || node.is_stopping ||
            node.clock.now() >= deadline)
          return done(std::move(stored));
        node.loop.post_at(node.clock.now() + label_retry_pause,
                          [&node, &inventory, id, deadline, late = std::move(done)]() mutable {
                            notify_machine(node, inventory, id, deadline, std::move(late));
                          });
      });
}

/// `rows`: as from InventorySync::change_labels. Machines without a change are notified too, so that a repeated request
/// says whether they have their labels by now.
void confirm_labels(AccessContext& node, const InventorySync& inventory, std::vector<LabelledMachine> rows,
                    AccessDone<LabelResponse> done) {
  std::vector<std::string> ids;
  for (const LabelledMachine& row : rows) ids.push_back(row.node_id);
  const auto notify = [&node, &inventory, deadline = node.clock.now() + label_retry_time](
                          std::size_t, const std::string& id, NodeDone notified) {
    notify_machine(node, inventory, id, deadline, std::move(notified));
  };
  fan_out(node.loop, std::move(ids), Peers::request_rules, notify,
          [rows = std::move(rows), done = std::move(done)](const std::vector<FanOutRow>& outcomes) mutable {
            for (const FanOutRow& outcome : outcomes) {
              LabelledMachine& row = rows[outcome.index];
              row.is_confirmed = outcome.ok();
              if (outcome.error) row.reason = outcome.error->message();
            }
            done(LabelResponse{std::move(rows)});
          });
}

void add_secret_changes(const AccessContext& node, const ClusterView& earlier, LabelledMachine& row) {
  const std::string& id = row.node_id;
  const std::vector<std::string> before = node.vars->secrets_of(rule_machines(&earlier, {id}).front()),
                                 after = node.vars->secrets_of({id, row.labels});
  std::ranges::set_difference(after, before, std::back_inserter(row.secrets_granted));
  std::ranges::set_difference(before, after, std::back_inserter(row.secrets_to_replace));
}

void apply_labels(AccessContext& node, InventorySync& inventory, const LabelChange& change,
                  const Preview& preview, ChangeCall& call, AccessDone<LabelResponse> done) {
  if (auto allowed = node.leadership.check_may_write(); !allowed) return done(fail(allowed.error()));
  const ClusterViewPtr earlier = node.peers.machines();
  std::map<std::string, Labels> before;
  for (const std::string& id : change.nodes)
    if (const Machine* const machine = inventory.inventory().find(id))
      before[id] = inventory.inventory().labels_of(*machine);
  for (const auto& [id, labels] : before)
    if (auto same =
            check_match(call.query.get("if_match"), definition_digest(labels_value(labels)), "machine " + id);
        !same)
      return done(fail(same.error()));
  Result<std::vector<LabelledMachine>> rows = inventory.change_labels(change, preview != nullptr);
  if (!rows) return done(fail(std::move(rows.error())));
  for (LabelledMachine& row : *rows) add_secret_changes(node, *earlier, row);
  Differences made;
  for (const LabelledMachine& row : *rows)
    (preview ? *preview : made)
        .compare("machine " + row.node_id, Value{{"labels", labels_value(before[row.node_id])}},
                 Value{{"labels", labels_value(row.labels)}});
  if (preview) return done(LabelResponse{*std::move(rows)});
  made.record_in(call.event.params);
  confirm_labels(node, inventory, *std::move(rows), std::move(done));
}

/// `done` keeps `call` alive.
void assess_labels(AccessContext& node, InventorySync& inventory, const LabelChange& change,
                   const ImpactOptions& options, const Preview& preview, ChangeCall& call,
                   AccessDone<LabelResponse> done) {
  const Result<std::vector<LabelledMachine>> rows = inventory.change_labels(change, /*is_dry_run=*/true);
  if (!rows) return done(fail(rows.error()));
  // A label can carry rights and secrets.
  ImpactQuestion question{.options = options, .is_urgent = true};
  const ClusterViewPtr machines = node.peers.machines();
  std::vector<NodeRow> relabelled;
  for (const LabelledMachine& row : *rows) {
    const ClusterMember* const machine = machines->find(row.node_id);
    if (machine == nullptr) continue;
    NodeRow& changed = question.change.relabelled[machine->id] = node.view.row_of(*machine);
    changed.labels = row.labels;
    relabelled.push_back(changed);
  }
  auto respond = [losses = node.vars->warn_of_labels(relabelled),
                  done = std::move(done)](Result<LabelResponse> response) mutable {
    if (response) std::ranges::move(losses, std::back_inserter(response->impact.warnings));
    done(std::move(response));
  };
  assess_change<LabelResponse>(
      node, *node.maintenance, std::move(question), std::move(respond),
      [&node, &inventory, change, preview, &call](AccessDone<LabelResponse> changed) {
        apply_labels(node, inventory, change, preview, call, std::move(changed));
      });
}

Result<void> prepare_labels(const LabelRequest& request, ChangeCall& call) {
  const std::set<std::string> nodes = label_change_of(request).nodes;
  call.event.object =
      nodes.size() == 1 ? nodes.begin()->substr(0, 64) : fmt::format("{} nodes", nodes.size());
  return ImpactOptions::prepare(call);
}

void change_labels(AccessContext& node, InventorySync* inventory,
                   const RouteChange<LabelRequest, LabelResponse>& change) {
  if (auto allowed = node.leadership.check_may_write(); !allowed) return change.done(fail(allowed.error()));
  change.call().event.params = to_request(change.body());
  const Preview preview = preview_of(change.call());
  assess_labels(node, *inventory, label_change_of(change.body()), ImpactOptions::of(change.call()), preview,
                change.call(), ending(change, preview));
}

}  // namespace

void add_label_routes(AccessContext& node, InventorySync* inventory) {
  node.peers.handle(label_notice, [&node, inventory](const PeerCall& call, NodeDone reply) {
    const Result<void> taken =
        inventory == nullptr ? fail(no_labels()) : inventory->take_own_labels(call.body);
    if (!taken) return reply(fail(taken.error()));
    confirm_with_variables(node, std::move(reply));
  });
  const RouteCheck writes = [&node, inventory](ApiContext&, const Request&) {
    return inventory == nullptr ? fail(no_labels()) : node.leadership.check_may_write();
  };
  // clang-format off
  node.add_routes({
      checked_first(writes, change_route<LabelRequest, LabelResponse>(
        {.verb = "POST", .pattern = "/admin/labels",
         .policy = policies::manage_nodes, .query = {"dry_run", "keep_available", "if_match"}, .needs_writer = true,
         .doc = {.id = "changeLabels", .tag = "Administration", .summary = "Set and remove labels of machines",
                 .description = "The change applies to all machines in `nodes`, or to none if it is refused for one of "
                                "them. `GET /cluster/nodes` shows the labels.",
                 .example = R"({"nodes": ["web-3"], "set": {"env": "prod"}, "remove": ["team"]})",
                 .errors = {Errc::invalid_params, Errc::node_not_found, Errc::conflict, Errc::unavailable}}},
        "node.label", std::bind_front(&change_labels, std::ref(node), inventory), &prepare_labels)),
  });
  // clang-format on
}

}  // namespace p2p
