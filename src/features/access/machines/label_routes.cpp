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
#include "service_layer/batch_route.hpp"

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

/// Lets the other coordinators fetch the change before the command returns:
///
///  1. `label` changes web-1 through the writer, and returns.
///  2. `export` or `apply --check` asks another coordinator, which would still list the former labels.
///
/// A coordinator that does not respond, or whose release refuses the request, gets the change with its next poll.
void refresh_coordinators(AccessContext& node, Job done) {
  const ClusterViewPtr members = node.peers.members();
  std::vector<std::string> ids = node.leadership.other_coordinators();
  std::erase_if(ids, [&members](const std::string& id) {
    const ClusterMember* const member = members->find(id);
    return member == nullptr || member->status != MemberStatus::alive;
  });
  if (ids.empty()) return done();
  const auto refresh = [&node](std::size_t, const std::string& id, NodeDone refreshed) {
    node.peers.request(label_notice, {.node = id, .body = Value{{"refresh", true}}}, std::move(refreshed));
  };
  fan_out(node.loop, std::move(ids), Peers::request_rules, refresh,
          [done = std::move(done)](const std::vector<FanOutRow>&) mutable { done(); });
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
          [&node, rows = std::move(rows),
           done = std::move(done)](const std::vector<FanOutRow>& outcomes) mutable {
            for (const FanOutRow& outcome : outcomes) {
              LabelledMachine& row = rows[outcome.index];
              row.is_confirmed = outcome.ok();
              if (outcome.error) row.reason = outcome.error->message();
            }
            refresh_coordinators(
                node, [response = LabelResponse{std::move(rows)}, respond = std::move(done)]() mutable {
                  respond(std::move(response));
                });
          });
}

void add_secret_changes(const AccessContext& node, const ClusterView& earlier, LabelledMachine& row) {
  const std::string& id = row.node_id;
  const std::vector<std::string> before = node.vars->secrets_of(rule_machines(&earlier, {id}).front()),
                                 after = node.vars->secrets_of({id, row.labels});
  std::ranges::set_difference(after, before, std::back_inserter(row.secrets_granted));
  std::ranges::set_difference(before, after, std::back_inserter(row.secrets_to_replace));
}

/// The changes of one request, or of the parts of a batch.
struct LabelChanges {
  std::vector<LabelChange> all{};
  std::map<std::string, std::string> if_match{};  ///< of each machine
  std::function<void(const Differences&)> record{};

  /// False if one of its machines already has a change.
  bool add(const LabelRequest& request, std::string_view digest) {
    all.push_back(label_change_of(request));
    return std::ranges::all_of(all.back().nodes,
                               [&](const std::string& id) { return if_match.emplace(id, digest).second; });
  }
};

void apply_labels(AccessContext& node, InventorySync& inventory, const LabelChanges& changes,
                  const Preview& preview, AccessDone<LabelResponse> done) {
  if (auto allowed = node.leadership.check_may_write(); !allowed) return done(fail(allowed.error()));
  const ClusterViewPtr earlier = node.peers.machines();
  std::map<std::string, Labels> before;
  for (const auto& [id, digest] : changes.if_match)
    if (const Machine* const machine = inventory.inventory().find(id))
      before[id] = inventory.inventory().labels_of(*machine);
  for (const auto& [id, labels] : before)
    if (auto same =
            check_match(changes.if_match.at(id), definition_digest(labels_value(labels)), "machine " + id);
        !same)
      return done(fail(same.error()));
  Result<std::vector<LabelledMachine>> rows = inventory.change_labels(changes.all, preview != nullptr);
  if (!rows) return done(fail(std::move(rows.error())));
  for (LabelledMachine& row : *rows) add_secret_changes(node, *earlier, row);
  Differences made;
  for (const LabelledMachine& row : *rows)
    (preview ? *preview : made)
        .compare("machine " + row.node_id, Value{{"labels", labels_value(before[row.node_id])}},
                 Value{{"labels", labels_value(row.labels)}});
  if (preview) return done(LabelResponse{*std::move(rows)});
  changes.record(made);
  confirm_labels(node, inventory, *std::move(rows), std::move(done));
}

void assess_labels(AccessContext& node, InventorySync& inventory, const LabelChanges& changes,
                   const ImpactOptions& options, const Preview& preview, AccessDone<LabelResponse> done) {
  const Result<std::vector<LabelledMachine>> rows = inventory.change_labels(changes.all, /*is_dry_run=*/true);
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
  assess_change<LabelResponse>(node, *node.maintenance, std::move(question), std::move(respond),
                               [&node, &inventory, changes, preview](AccessDone<LabelResponse> changed) {
                                 apply_labels(node, inventory, changes, preview, std::move(changed));
                               });
}

std::string audited_label_nodes(const LabelRequest& request) {
  const std::set<std::string> nodes = label_change_of(request).nodes;
  return nodes.size() == 1 ? nodes.begin()->substr(0, 64) : fmt::format("{} nodes", nodes.size());
}

Result<void> prepare_labels(const LabelRequest& request, ChangeCall& call) {
  call.event.object = audited_label_nodes(request);
  return ImpactOptions::prepare(call);
}

void change_labels(AccessContext& node, InventorySync* inventory,
                   const RouteChange<LabelRequest, LabelResponse>& change) {
  if (auto allowed = node.leadership.check_may_write(); !allowed) return change.done(fail(allowed.error()));
  change.call().event.params = to_request(change.body());
  record_acceptance(ImpactOptions::of(change.call()).accept, change.call().event);
  const Preview preview = preview_of(change.call());
  LabelChanges changes{
      .record = [&params = change.call().event.params](const Differences& made) { made.record_in(params); }};
  changes.add(change.body(), change.call().query.get("if_match"));
  assess_labels(node, *inventory, changes, ImpactOptions::of(change.call()), preview,
                ending(change, preview));
}

Result<BatchStart> read_label_batch(AccessContext& node, InventorySync* inventory, BatchParts parts,
                                    ChangeCall& call) {
  if (auto valid = ImpactOptions::prepare(call); !valid) return fail(valid.error());
  LabelChanges changes{.record = std::bind_front(&record_batch_differences, parts)};
  for (BatchPart& part : parts) {
    const Result<LabelRequest> request = part.read<LabelRequest>("/admin/labels");
    if (!request) return fail(request.error());
    if (!changes.add(*request, part.if_match))
      return fail(Errc::invalid_params,
                  "nodes: a machine is in two parts of the batch; name each machine once");
    part.event.action = "node.label";
    part.event.object = audited_label_nodes(*request);
    for (const std::string& id : request->nodes) part.objects.push_back("machine " + id);
  }
  return BatchStart([&node, inventory, changes, parts, &call](const BatchDone& done) {
    for (BatchPart& part : parts) {
      part.event.params = part.body;
      record_acceptance(ImpactOptions::of(call).accept, part.event);
    }
    const Preview preview = preview_of(call);
    assess_labels(node, *inventory, changes, ImpactOptions::of(call), preview,
                  [preview, done](Result<LabelResponse> made) {
                    made = with_change_outcome(std::move(made));
                    done(made ? with_preview(to_response(*made), preview) : fail(made.error()));
                  });
  });
}

}  // namespace

void add_label_routes(AccessContext& node, InventorySync* inventory) {
  node.peers.handle(label_notice, [&node, inventory](const PeerCall& call, NodeDone reply) {
    if (inventory == nullptr) return reply(fail(no_labels()));
    if (call.body["refresh"] == Value(true))
      return inventory->refresh([respond = std::make_shared<NodeDone>(std::move(reply))](bool is_current) {
        (*respond)(Value{{"current", is_current}});
      });
    if (const Result<void> taken = inventory->take_own_labels(call.body); !taken)
      return reply(fail(taken.error()));
    confirm_with_variables(node, std::move(reply));
  });
  const RouteCheck writes = [&node, inventory](ApiContext&, const Request&) {
    return inventory == nullptr ? fail(no_labels()) : node.leadership.check_may_write();
  };
  // clang-format off
  node.add_routes({
      checked_first(writes, change_route<LabelRequest, LabelResponse>(
        {.verb = "POST", .pattern = "/admin/labels",
         .policy = policies::reviewable(policies::manage_nodes), .query = {"dry_run", "accept", "keep_available", "if_match"}, .needs_writer = true,
         .doc = {.id = "changeLabels", .tag = "Administration", .summary = "Set and remove labels of machines",
                 .description = "The change applies to all machines in `nodes`, or to none if it is refused for one of "
                                "them. `GET /cluster/nodes` shows the labels.",
                 .example = R"({"nodes": ["web-3"], "set": {"env": "prod"}, "remove": ["team"]})",
                 .errors = {Errc::invalid_params, Errc::node_not_found, Errc::conflict, Errc::unavailable}}},
        "node.label", std::bind_front(&change_labels, std::ref(node), inventory), &prepare_labels)),
      checked_first(writes, batch_route(
        {.verb = "POST", .pattern = "/batch/labels",
         .policy = policies::manage_nodes, .query = {"dry_run", "accept", "keep_available"}, .needs_writer = true,
         .doc = {.id = "changeManyLabels", .tag = "Administration", .summary = "Give machines different labels, all or none",
                 .description = "The parts are requests to `/admin/labels` for different machines.",
                 .example = R"({"parts": [{"path": "/admin/labels", "if_match": "44136fa355b3678a1146ad16f7e8649e", "body": {"nodes": ["web-3"], "set": {"env": "prod"}}}]})",
                 .response_type = &LabelResponse::document,
                 .errors = {Errc::node_not_found, Errc::conflict, Errc::unavailable}}},
        std::bind_front(&read_label_batch, std::ref(node), inventory))),
  });
  // clang-format on
}

}  // namespace p2p
