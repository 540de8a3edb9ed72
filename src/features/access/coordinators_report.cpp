// Coordinators: their state for administrators, and their routes.
#include <algorithm>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "access/access.hpp"
#include "access/change_outcome.hpp"
#include "access/coordinators.hpp"
#include "service_layer/api_context.hpp"
#include "service_layer/audit_start.hpp"

namespace p2p {
namespace {

void list_coordinators(const Coordinators* coordinators, ApiContext& api, const Request& request,
                       HttpExchange& exchange) {
  if (coordinators == nullptr)
    return respond_error(api, request, exchange,
                         Error(Errc::unavailable, "a cluster in local mode has no writer and no standby")
                             .with("hint", "start the coordinator with --listen 0.0.0.0"));
  Value own = coordinators->report();
  const Leadership& leadership = api.node.leadership();
  if (own["quorum"].is_null() || !leadership.other_coordinators().empty())
    return respond_json(api, request, exchange, own);
  leadership.forward_to_leader(Coordinators::report_route, {},
                               [own = std::move(own), respond = responder(api, request, exchange)](
                                   const Result<Value>& report) { respond(report ? *report : own); });
}

void hand_over_writing(Coordinators* coordinators, ApiContext& api, const Request& request,
                       HttpExchange& exchange) {
  constexpr const char* action = "coordinators.handover";
  if (coordinators == nullptr) return list_coordinators(coordinators, api, request, exchange);
  if (auto allowed = api.node.leadership().check_may_write(); !allowed)
    return respond_error(api, request, exchange, allowed.error());
  const std::string& self = api.settings.self.node_id;
  const Result<Value> body = request.http.body.empty() ? Value::object() : read_body(api, request);
  if (!body) return respond_error(api, request, exchange, body.error());
  if (!is_start_recorded(api, request, exchange, action, self)) return;
  api.node.audit().record_outcome(make_audit_event(request, action, self),
                                  coordinators->hand_over((*body)["from"]),
                                  responder(api, request, exchange));
}

Result<bool> read_pause_schedules(ApiContext& api, const Request& request) {
  const Result<Value> body = request.http.body.empty() ? Value::object() : read_body(api, request);
  if (!body) return fail(body.error());
  const Value& given = (*body)["pause_schedules"];
  if (given.is_null() || given.kind() == Value::Kind::boolean) return given == Value(true);
  return fail(Errc::invalid_params, "pause_schedules: expected true or false");
}

void recover_coordinator(Coordinators* coordinators, ApiContext& api, const Request& request,
                         HttpExchange& exchange) {
  constexpr const char* action = "coordinators.recover";
  if (coordinators == nullptr) return list_coordinators(coordinators, api, request, exchange);
  const std::string& self = api.settings.self.node_id;
  const Result<bool> pauses = read_pause_schedules(api, request);
  if (!pauses) return respond_error(api, request, exchange, pauses.error());
  if (!is_start_recorded(api, request, exchange, action, self)) return;
  AuditEvent event = make_audit_event(request, action, self);
  event.params = Value{{"pause_schedules", *pauses}};
  coordinators->recover(
      *pauses, [&api, respond = responder(api, request, exchange), event](Result<Value> done) {
        api.node.audit().record_outcome(event, with_change_outcome(std::move(done)), respond);
      });
}

void dismiss_recovery(Coordinators* coordinators, ApiContext& api, const Request& request,
                      HttpExchange& exchange) {
  constexpr const char* action = "coordinators.dismiss";
  if (coordinators == nullptr) return list_coordinators(coordinators, api, request, exchange);
  const std::string& self = api.settings.self.node_id;
  if (!is_start_recorded(api, request, exchange, action, self)) return;
  api.node.audit().record_outcome(make_audit_event(request, action, self),
                                  coordinators->dismiss_recovery_warning(),
                                  responder(api, request, exchange));
}

}  // namespace

/// Gossip suspects a machine without power sooner than etcd does. A worker that reaches no coordinator has only gossip.
std::vector<std::string> Coordinators::voters() const {
  std::vector<std::string> ids =
      parts_.etcd != nullptr ? parts_.etcd->voters() : parts_.node.leadership.coordinators();
  const ClusterViewPtr view = parts_.node.peers.members();
  std::erase_if(ids, [&](const std::string& id) {
    const ClusterMember* const member = view->find(id);
    return (member != nullptr && member->status == MemberStatus::suspected) ||
           (parts_.etcd == nullptr && !is_alive(id));
  });
  return ids;
}

/// A change passes through the writer, so only that one has to reach enough voters. Gossip has no say in it.
bool Coordinators::has_majority() const {
  if (parts_.etcd == nullptr) return voters().size() > parts_.store.table()->coordinators().size() / 2;
  const std::string writer = parts_.etcd->writer();
  return !writer.empty() &&
         (parts_.etcd->voters().size() >= parts_.etcd->majority() || parts_.etcd->reaches(writer));
}

/// Null with fewer than three coordinators.
Value Coordinators::quorum() const {
  const AccessTablePtr table = parts_.store.table();
  if (!table->uses_etcd()) return {};
  const std::size_t members = table->coordinators().size(), voting = voters().size(),
                    needed = is_shared() ? parts_.etcd->majority() : members / 2 + 1;
  const bool is_active = table->roster.is_group_active;
  const bool is_ok = is_active && has_majority();
  Value alarms = Value::array();
  if (parts_.etcd != nullptr)
    for (const std::string& alarm : parts_.etcd->alarms()) alarms.push_back(alarm);
  return {{"state", is_ok       ? "ok"
                    : is_active ? "no_majority"
                                : "starting"},
          {"members", members},
          {"voters", voting},
          {"needed", needed},
          {"may_fail", is_ok && voting > needed ? voting - needed : 0},
          {"alarms", std::move(alarms)}};
}

Value Coordinators::report() const {
  const ClusterViewPtr machines = parts_.node.peers.machines();
  std::vector<AccessTable::Coordinator> all = parts_.store.table()->coordinators();
  for (const ClusterMember& member : machines->members())
    if (member.role() == "coordinator" && !member.is_dropped &&
        parts_.store.table()->roster.members.empty() && (all.empty() || member.is_living()))
      all = {{member.id, member.endpoint.text()}};
  const Value state = quorum();
  const bool is_elected = !state.is_null() && state["state"] != Value("starting");
  const std::vector<std::string> voting = voters();
  const std::string writer = is_shared()                                             ? parts_.etcd->writer()
                             : all.empty() || state["state"] == Value("no_majority") ? ""
                                                                                     : all.front().node_id;
  Value rows = Value::array();
  for (const AccessTable::Coordinator& coordinator : all) {
    const bool votes = !state.is_null() && std::ranges::count(voting, coordinator.node_id) > 0;
    Value row{{"node_id", coordinator.node_id},
              {"address", coordinator.address},
              {"role", coordinator.node_id == writer ? "writer"
                       : is_elected                  ? "voter"
                                                     : "standby"},
              {"status", votes || is_alive(coordinator.node_id) ? "running" : "off"}};
    rows.push_back(state.is_null() ? row : row.set("votes", votes));
  }
  Value document{{"coordinators", std::move(rows)}};
  if (!partners().empty() && (state["state"] == Value("no_majority") || !is_alive(writer)))
    document.set("can_pause_schedules", true);
  return state.is_null() ? document : document.set("quorum", state);
}

/// Each coordinator reports its own etcd, and the writer those that are missing.
std::vector<FeatureProblem> Coordinators::problems_of_group() const {
  std::vector<FeatureProblem> all;
  std::vector<std::string> missing;
  if (const std::string own = parts_.etcd->problem(); !own.empty())
    all.push_back(make_problem(parts_.etcd->problem_code(), {own}));
  const std::vector<std::string> voting = voters();
  for (const std::string& id : parts_.node.leadership.coordinators())
    if (std::ranges::count(voting, id) == 0) missing.push_back(id);
  const Value state = quorum();
  if (parts_.etcd->is_down() && parts_.etcd->alarms().empty() &&
      (all.empty() || voting.size() < parts_.etcd->majority()))
    all.push_back(make_problem(ProblemCode::no_majority,
                               {std::to_string(voting.size()), std::to_string(state["members"].as_int())}));
  if (missing.empty() || !parts_.node.leadership.check_may_write()) return all;
  if (!is_shared())
    all.push_back(make_problem(ProblemCode::etcd_awaited, {fmt::to_string(fmt::join(missing, ", "))}));
  else
    all.push_back(make_problem(
        ProblemCode::votes_missing,
        {std::to_string(voting.size()), std::to_string(state["members"].as_int()),
         state["may_fail"] == Value(0) ? "no further one" : "only one more",
         std::ranges::all_of(missing, std::bind_front(&Coordinators::is_alive, this)) ? "fix the problems of"
                                                                                      : "start",
         fmt::to_string(fmt::join(missing, " and "))}));
  return all;
}

/// Only coordinators report them: when none runs, `status` says so anyway.
std::vector<FeatureProblem> Coordinators::problems() const {
  const std::vector<AccessTable::Coordinator> others = partners();
  if (!others.empty() && parts_.store.table()->uses_etcd() && parts_.node.leadership.check_may_order())
    return problems_of_group();
  const AccessTable::Coordinator* const other = others.empty() ? nullptr : &others.front();
  const Leadership& leadership = parts_.node.leadership;
  if (other == nullptr || (is_alive(other->node_id) && leadership.check_may_order())) return {};
  if (leadership.check_may_write()) return {make_problem(ProblemCode::standby_missing, {other->node_id})};
  if (leadership.is_standby()) return {make_problem(ProblemCode::writer_missing, {other->node_id})};
  return {make_problem(ProblemCode::coordinator_removed, {other->node_id})};
}

void Coordinators::add_metrics(MetricsText& text) const {
  if (parts_.node.facts.role != "coordinator") return;
  if (parts_.store.table()->roster.members.empty()) return;
  const Value document = report();
  for (const Value& row : document["coordinators"].as_array())
    text.gauge("p2p_coordinator_up",
               "Whether each coordinator of a cluster with several runs, as this one sees it",
               row["status"] == Value("running") ? 1 : 0,
               {{"coordinator", row["node_id"].as_string()}, {"duty", row["role"].as_string()}});
  const Value& state = document["quorum"];
  if (state.is_null()) return;
  text.gauge("p2p_quorum_members", "Coordinators that share etcd", state["members"].as_double());
  text.gauge("p2p_quorum_voters", "Coordinators whose etcd runs and votes, as this one sees it",
             state["voters"].as_double());
  text.gauge("p2p_quorum_has_majority", "Whether this coordinator reaches a majority, and so accepts changes",
             state["state"] == Value("ok") && state["alarms"].size() == 0 ? 1 : 0);
}

void add_coordinator_routes(NodeContext& node, Coordinators* coordinators) {
  node.peers.handle(Coordinators::route, [coordinators](const PeerCall& call, NodeDone reply) {
    reply(coordinators == nullptr ? fail(no_users()) : coordinators->exchange(call));
  });
  node.peers.handle(Coordinators::report_route, [coordinators](const PeerCall&, NodeDone reply) {
    reply(coordinators == nullptr ? Result<Value>(fail(no_users())) : coordinators->report());
  });
  // clang-format off
  node.add_routes({
      {.verb = "GET", .pattern = "/cluster/coordinators", .handler = bound(&list_coordinators, coordinators),
       .policy = policies::read_cluster,
       .doc = {.id = "listCoordinators", .tag = "Access", .summary = "List the coordinators, and the state of their quorum",
               .response = R"({"type": "object", "required": ["coordinators"], "properties": {
                 "coordinators": {"type": "array", "items": {"type": "object",
                 "required": ["node_id", "address", "role", "status"], "properties": {
                 "node_id": {"type": "string"}, "address": {"type": "string"},
                 "role": {"type": "string", "enum": ["writer", "standby", "voter"]},
                 "status": {"type": "string", "enum": ["running", "off"]}, "votes": {"type": "boolean"}}}},
                 "can_pause_schedules": {"type": "boolean", "description": "Present without a writer, if this node's `recover` knows `pause_schedules`."},
                 "quorum": {"type": "object", "description": "Only with three or more coordinators.",
                 "required": ["state", "members", "voters", "needed", "may_fail"], "properties": {
                 "state": {"type": "string", "enum": ["starting", "ok", "no_majority"]}, "members": {"type": "integer"},
                 "voters": {"type": "integer"}, "needed": {"type": "integer"}, "may_fail": {"type": "integer"},
                 "alarms": {"type": "array", "items": {"type": "string"}, "description": "Changes are refused while etcd has one."}}}}})",
               .errors = {Errc::unavailable}}},
      {.verb = "POST", .pattern = "/admin/coordinators/handover", .handler = bound(&hand_over_writing, coordinators),
       .policy = policies::manage_access, .needs_writer = true,
       .doc = {.id = "handOverWriter", .tag = "Access", .summary = "Let three or more coordinators choose another writer",
               .description = "It responds when the handover has begun. `GET /cluster/coordinators` shows the new writer.",
               .body = R"({"type": "object", "properties": {"from": {"type": "string",
                 "description": "If the writer is another one than this, nothing happens."}}})", .example = R"({"from": "hub"})",
               .response = R"({"type": "object", "required": ["previous"], "properties": {"previous": {"type": "string"}}})",
               .errors = {Errc::conflict, Errc::unavailable, Errc::audit_unavailable}}},
      {.verb = "POST", .pattern = "/admin/coordinators/recover", .handler = bound(&recover_coordinator, coordinators),
       .policy = policies::manage_access,
       .doc = {.id = "recoverCoordinator", .tag = "Access", .summary = "Make this coordinator the only one, after the writer or the majority is lost",
               .description = "It removes all other coordinators from the cluster.",
               .body = R"({"type": "object", "properties": {"pause_schedules": {"type": "boolean",
                 "description": "Pause all schedules before any of them can start."}}})", .example = R"({"pause_schedules": true})",
               .response = R"({"type": "object", "required": ["writer", "removed", "confirmed", "unreachable"],
                 "properties": {"writer": {"type": "string"}, "removed": {"type": "array", "items": {"type": "string"}},
                 "confirmed": {"type": "integer"}, "unreachable": {"type": "array", "items": {"type": "string"}},
                 "slow": {"type": "array", "items": {"type": "string"}},
                 "warning": {"type": "string"}, "pause_schedules": {"type": "boolean"},
                 "unsaved": {"type": "array", "items": {"type": "object"}}}})",
               .errors = {Errc::conflict, Errc::unavailable, Errc::audit_unavailable}}},
      {.verb = "POST", .pattern = "/admin/coordinators/dismiss", .handler = bound(&dismiss_recovery, coordinators),
       .policy = policies::manage_access,
       .doc = {.id = "dismissRecoveryWarning", .tag = "Access", .summary = "End this coordinator's warning that it was recovered from a copy that may be outdated",
               .response = R"({"type": "object", "required": ["node_id", "dismissed"],
                 "properties": {"node_id": {"type": "string"}, "dismissed": {"type": "boolean"}}})",
               .errors = {Errc::unavailable, Errc::audit_unavailable}}},
  });
  // clang-format on
}

}  // namespace p2p
