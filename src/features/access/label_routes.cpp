#include "access/label_routes.hpp"

#include <algorithm>
#include <functional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "access/change_outcome.hpp"
#include "access/rule_texts.hpp"
#include "feature/service_impact.hpp"
#include "fleet/confirmation.hpp"
#include "fleet/fan_out.hpp"
#include "fleet/replicated_table.hpp"
#include "model/protocol_level.hpp"
#include "service_layer/audit_start.hpp"

namespace p2p {
namespace {

constexpr int label_level = 5;  // the protocol level from which nodes store labels

/// A machine checks rules against its own labels, so it gets a change at once, and not only with the inventory.
constexpr PeerRoute label_notice{.verb = "POST",
                                 .pattern = "/peer/labels",
                                 .scope = "admin:nodes",
                                 .timeout = Replication::confirm_timeout};

/// A machine that has just joined refuses its labels until it has fetched the inventory, which the notice makes it do.
constexpr std::chrono::milliseconds label_retry_pause{200}, label_retry_time = Replication::confirm_timeout;

Error no_labels() {
  return {
      Errc::unavailable, "labels need network mode, and this node listens only on loopback",
      Value{{"hint",
             "start the coordinator with --listen 0.0.0.0, or use tags: p2p_admin worker --tag env=prod"}}};
}

Result<std::set<std::string>> read_name_set(const Value& list, const std::string& member) {
  std::set<std::string> names;
  if (list.is_null()) return names;
  if (!list.is_array() || !std::ranges::all_of(list.as_array(), &Value::is_string))
    return fail(Errc::invalid_params, member + ": expected a list of strings");
  for (const Value& name : list.as_array()) names.insert(name.as_string());
  return names;
}

Result<LabelChange> read_label_change(const Value& body) {
  for (const auto& [member, value] : body.as_object())
    if (member != "nodes" && member != "set" && member != "remove")
      return fail(Errc::invalid_request,
                  "unknown member " + member.substr(0, 64) + "; expected nodes, set and remove");
  auto nodes = read_name_set(body["nodes"], "nodes"), remove = read_name_set(body["remove"], "remove");
  Result<Labels> set = read_labels(body["set"]);
  if (!nodes || !remove || !set) return fail(!nodes ? nodes.error() : !remove ? remove.error() : set.error());
  if (nodes->empty()) return fail(Errc::invalid_params, "nodes: expected the name of at least one node");
  if (set->empty() && remove->empty())
    return fail(Errc::invalid_params,
                "nothing to change; give the labels to set in the field `set`, or the keys of the labels to "
                "remove in the field `remove`");
  for (const std::string& key : *remove) {
    if (auto valid = check_label_key(key); !valid) return fail(std::move(valid.error()));
    if (set->contains(key))
      return fail(Errc::invalid_params, "label '" + key + "': it cannot be both set and removed");
  }
  return LabelChange{*std::move(nodes), *std::move(set), *std::move(remove)};
}

void notify_machine(AccessContext& node, const InventorySync& inventory, const std::string& id,
                    Instant deadline, NodeDone done) {
  if (id == node.facts.node_id) return done(Value());
  const ClusterViewPtr members = node.peers.members();
  const ClusterMember* const member = members->find(id);
  const Machine* const machine = inventory.inventory().find(id);
  if (member == nullptr || machine == nullptr || !member->is_living())
    return done(fail(Errc::node_unreachable, "the machine is off; it gets its labels when it returns"));
  if (node.view.row_of(*member).level() < label_level)
    return done(fail(Errc::unavailable, "it runs an older release, and gets its labels when it is upgraded"));
  request_confirmation(
      node.peers, label_notice,
      {.node = id, .body = machine->labels.document(), .timeout = Replication::confirm_timeout},
      [&node, &inventory, id, deadline, done = std::move(done)](Result<Value> stored) mutable {
        if (stored || stored.error().code() != Errc::conflict || node.is_stopping ||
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
void confirm_labels(AccessContext& node, const InventorySync& inventory, Array rows, NodeDone done) {
  std::vector<std::string> ids;
  for (const Value& row : rows) ids.push_back(row["node_id"].as_string());
  const auto notify = [&node, &inventory, deadline = node.clock.now() + label_retry_time](
                          std::size_t, const std::string& id, NodeDone notified) {
    notify_machine(node, inventory, id, deadline, std::move(notified));
  };
  fan_out(node.loop, std::move(ids), Peers::request_rules, notify,
          [rows = std::move(rows), done = std::move(done)](const std::vector<FanOutRow>& outcomes) mutable {
            for (const FanOutRow& outcome : outcomes) {
              Value& row = rows[outcome.index];
              row.set("confirmed", outcome.ok());
              if (outcome.error) row.set("reason", outcome.error->message());
            }
            done(Value{{"nodes", std::move(rows)}});
          });
}

void add_secret_changes(const AccessContext& node, const ClusterView& earlier, Value& row) {
  const std::string id = row["node_id"].as_string();
  const std::vector<std::string> before = node.vars->secrets_of(rule_machines(&earlier, {id}).front()),
                                 after = node.vars->secrets_of(
                                     {id, read_labels(row["labels"]).value_or(Labels())});
  Array granted, lost;
  std::ranges::set_difference(after, before, std::back_inserter(granted));
  std::ranges::set_difference(before, after, std::back_inserter(lost));
  if (!granted.empty()) row.set("secrets_granted", std::move(granted));
  if (!lost.empty()) row.set("secrets_to_replace", std::move(lost));
}

void apply_labels(AccessContext& node, InventorySync& inventory, const LabelChange& change, bool is_dry_run,
                  NodeDone done) {
  if (auto allowed = node.leadership.check_may_write(); !allowed) return done(fail(allowed.error()));
  const ClusterViewPtr earlier = node.peers.machines();
  Result<Array> rows = inventory.change_labels(change, is_dry_run);
  if (!rows) return done(fail(std::move(rows.error())));
  for (Value& row : *rows) add_secret_changes(node, *earlier, row);
  if (!is_dry_run) return confirm_labels(node, inventory, *std::move(rows), std::move(done));
  for (Value& row : *rows) row.set("confirmed", false);
  done(Value{{"nodes", *std::move(rows)}});
}

void assess_labels(AccessContext& node, InventorySync& inventory, const LabelChange& change,
                   const ImpactOptions& options, NodeDone done) {
  const Result<Array> rows = inventory.change_labels(change, /*is_dry_run=*/true);
  if (!rows) return done(fail(rows.error()));
  // A label can carry rights and secrets.
  ImpactQuestion question{.options = options, .is_urgent = true};
  const ClusterViewPtr machines = node.peers.machines();
  for (const Value& row : *rows) {
    const ClusterMember* const machine = machines->find(row["node_id"].as_string());
    if (machine == nullptr) continue;
    NodeRow& changed = question.change.relabelled[machine->id] = node.view.row_of(*machine);
    changed.labels = readable_part<NodeRow>(row).labels;
  }
  assess_impact(node, *node.placements, std::move(question), std::move(done),
                [&node, &inventory, change, options](const ServiceImpact&, NodeDone changed) {
                  apply_labels(node, inventory, change, options.is_dry_run, std::move(changed));
                });
}

void change_labels(AccessContext& node, InventorySync* inventory, ApiContext& api, const Request& request,
                   HttpExchange& exchange) {
  if (inventory == nullptr) return respond_error(api, request, exchange, no_labels());
  if (auto allowed = node.leadership.check_may_write(); !allowed)
    return respond_error(api, request, exchange, allowed.error());
  const Result<Value> body = read_body(api, request);
  const Result<LabelChange> change = body ? read_label_change(*body) : fail(body.error());
  if (!change) return respond_error(api, request, exchange, change.error());
  const auto options = ImpactOptions::read(api, request, exchange);
  if (!options) return;
  if (options->is_dry_run)
    return assess_labels(node, *inventory, *change, *options, responder(api, request, exchange));
  const std::string object = change->nodes.size() == 1 ? change->nodes.begin()->substr(0, 64)
                                                       : fmt::format("{} nodes", change->nodes.size());
  if (!is_start_recorded(api, request, exchange, "node.label", object)) return;
  AuditEvent event = make_audit_event(request, "node.label", object);
  event.params = Value{{"set", (*body)["set"]}, {"remove", (*body)["remove"]}, {"nodes", (*body)["nodes"]}};
  NodeDone done = [&node, event = std::move(event),
                   respond = responder(api, request, exchange)](Result<Value> result) {
    node.audit.record_outcome(event, with_change_outcome(std::move(result)), respond);
  };
  assess_labels(node, *inventory, *change, *options, std::move(done));
}

}  // namespace

void add_label_routes(AccessContext& node, InventorySync* inventory) {
  node.peers.handle(label_notice, [inventory](const PeerCall& call, NodeDone reply) {
    const Result<void> taken =
        inventory == nullptr ? fail(no_labels()) : inventory->take_own_labels(call.body);
    reply(taken ? Result<Value>(Value::object()) : fail(taken.error()));
  });
  // clang-format off
  node.add_routes({
      {.verb = "POST", .pattern = "/admin/labels", .handler = std::bind_front(&change_labels, std::ref(node), inventory),
       .policy = policies::manage_nodes, .query = {"dry_run", "keep_available"}, .needs_writer = true,
       .doc = {.id = "changeLabels", .tag = "Administration", .summary = "Set and remove labels of machines",
               .description = "The change applies to all machines in `nodes`, or to none if it is refused for one of "
                              "them. `GET /cluster/nodes` shows the labels.",
               .body = R"({"type": "object", "required": ["nodes"], "additionalProperties": false, "properties": {
                 "nodes": {"type": "array", "items": {"type": "string"}, "description": "Node ids, without globs"},
                 "set": {"type": "object", "additionalProperties": {"type": "string"}},
                 "remove": {"type": "array", "items": {"type": "string"}, "description": "Keys"}}})",
               .example = R"({"nodes": ["web-3"], "set": {"env": "prod"}, "remove": ["team"]})",
               .response = R"({"type": "object", "required": ["nodes"], "properties": {"dry_run": {"type": "boolean"},
                 "service_losses": {"$ref": "#/components/schemas/ServiceLosses"}, "warnings": {"type": "array", "items": {"type": "string"}},
                 "nodes": {"type": "array",
                 "items": {"type": "object", "required": ["node_id", "labels", "changed", "confirmed"], "properties": {
                 "node_id": {"type": "string"}, "labels": {"type": "object", "additionalProperties": {"type": "string"}},
                 "changed": {"type": "boolean"},
                 "secrets_granted": {"type": "array", "items": {"type": "string"}},
                 "secrets_to_replace": {"type": "array", "items": {"type": "string"}},
                 "warning": {"type": "string", "description": "Why another machine could use these labels"},
                 "confirmed": {"type": "boolean", "description": "Whether the machine itself has stored its labels"},
                 "reason": {"type": "string", "description": "Why it has not confirmed"}}}}}})",
               .errors = {Errc::invalid_params, Errc::node_not_found, Errc::conflict, Errc::unavailable, Errc::audit_unavailable}}},
  });
  // clang-format on
}

}  // namespace p2p
