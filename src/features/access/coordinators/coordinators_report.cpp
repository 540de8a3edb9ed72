// Coordinators: their state for administrators, and their routes.
#include <algorithm>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "access/access.hpp"
#include "access/coordinators/coordinators.hpp"
#include "access/route_checks.hpp"

namespace p2p {
namespace {

Error no_roster() {
  return Error(Errc::unavailable, "a cluster in local mode has no writer and no standby")
      .with("hint", "start the coordinator with --listen 0.0.0.0");
}

void list_coordinators(const Coordinators* coordinators, ApiContext& api, const Request& request,
                       HttpExchange& exchange) {
  if (coordinators == nullptr) return respond_error(api, request, exchange, no_roster());
  const CoordinatorReport own = coordinators->report();
  const Leadership& leadership = api.node.leadership();
  if (!own.quorum || !leadership.other_coordinators().empty())
    return respond_json(api, request, exchange, to_response(own));
  leadership.forward_to_leader(Coordinators::report_route, {},
                               [own = to_response(own), respond = responder(api, request, exchange)](
                                   const Result<Value>& report) { respond(report ? *report : own); });
}

void hand_over_writing(Coordinators* coordinators,
                       const RouteChange<HandoverRequest, HandoverResponse>& change) {
  const Result<void> allowed = change.call().api.node.leadership().check_may_write();
  change.done(allowed ? coordinators->hand_over(change.body().from) : fail(allowed.error()));
}

void recover_coordinator(Coordinators* coordinators,
                         const RouteChange<RecoveryRequest, RecoveryResponse>& change) {
  change.call().event.params = to_request(change.body());
  const Preview preview = preview_of(change.call());
  coordinators->recover(change.body(), ending(change, preview), preview);
}

void dismiss_recovery(Coordinators* coordinators, const RouteChange<NoBody, RecoveryDismissal>& change) {
  const Preview preview = preview_of(change.call());
  finishing(change, preview)(coordinators->dismiss_recovery_warning(preview));
}

bool is_suspected(const ClusterView& view, const std::string& id) {
  const ClusterMember* const member = view.find(id);
  return member != nullptr && member->status == MemberStatus::suspected;
}

}  // namespace

/// Gossip suspects a machine without power sooner than etcd does. A worker that reaches no coordinator has only gossip.
std::vector<std::string> Coordinators::voters() const {
  std::vector<std::string> ids =
      parts_.etcd != nullptr ? parts_.etcd->voters() : parts_.node.leadership.coordinators();
  const ClusterViewPtr view = parts_.node.peers.members();
  std::erase_if(ids, [&](const std::string& id) {
    return is_suspected(*view, id) || (parts_.etcd == nullptr && !is_alive(id));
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

/// Nothing with fewer than three coordinators.
std::optional<QuorumReport> Coordinators::quorum() const {
  const AccessTablePtr table = parts_.store.table();
  if (!table->uses_etcd()) return {};
  const std::size_t members = table->coordinators().size(), voting = voters().size(),
                    needed = is_shared() ? parts_.etcd->majority() : members / 2 + 1;
  const bool is_active = table->roster.is_group_active;
  const bool is_ok = is_active && has_majority();
  QuorumReport group{.members = members,
                     .voters = voting,
                     .needed = needed,
                     .may_fail = is_ok && voting > needed ? voting - needed : 0};
  if (is_active) group.state = is_ok ? QuorumReport::State::ok : QuorumReport::State::no_majority;
  if (parts_.etcd != nullptr)
    for (const std::string& alarm : parts_.etcd->alarms()) group.alarms.push_back(alarm);
  return group;
}

CoordinatorReport Coordinators::report() const {
  const ClusterViewPtr machines = parts_.node.peers.machines();
  std::vector<AccessTable::Coordinator> all = parts_.store.table()->coordinators();
  for (const ClusterMember& member : machines->members())
    if (member.role() == "coordinator" && !member.is_dropped &&
        parts_.store.table()->roster.members.empty() && (all.empty() || member.is_living()))
      all = {{member.id, member.endpoint.text()}};
  const std::optional<QuorumReport> group = quorum();
  const bool is_elected = group && group->state != QuorumReport::State::starting;
  const bool lacks_majority = group && group->state == QuorumReport::State::no_majority;
  const std::vector<std::string> voting = voters();
  const std::string writer = is_shared()                     ? parts_.etcd->writer()
                             : all.empty() || lacks_majority ? ""
                                                             : all.front().node_id;
  CoordinatorReport whole{.can_pause_schedules = !partners().empty() && (lacks_majority || !is_alive(writer)),
                          .quorum = group};
  const char* const other_role = is_elected ? "voter" : "standby";
  for (const AccessTable::Coordinator& coordinator : all) {
    const bool votes = group && std::ranges::count(voting, coordinator.node_id) > 0;
    whole.coordinators.push_back(
        {.node_id = coordinator.node_id,
         .address = coordinator.address,
         .role = coordinator.node_id == writer ? "writer" : other_role,
         .status = votes || is_alive(coordinator.node_id) ? "running" : "off",
         .votes = group ? std::optional(votes) : std::nullopt,
         .is_suspected = is_suspected(*parts_.node.peers.members(), coordinator.node_id)});
  }
  return whole;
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
  const QuorumReport group = quorum().value_or(QuorumReport());
  if (parts_.etcd->is_down() && parts_.etcd->alarms().empty() &&
      (all.empty() || voting.size() < parts_.etcd->majority()))
    all.push_back(make_problem(ProblemCode::no_majority,
                               {std::to_string(voting.size()), std::to_string(group.members)}));
  if (missing.empty() || !parts_.node.leadership.check_may_write()) return all;
  if (!is_shared())
    all.push_back(make_problem(ProblemCode::etcd_awaited, {fmt::to_string(fmt::join(missing, ", "))}));
  else
    all.push_back(make_problem(
        ProblemCode::votes_missing,
        {std::to_string(voting.size()), std::to_string(group.members),
         group.may_fail == 0 ? "no further one" : "only one more",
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
  const CoordinatorReport whole = report();
  for (const CoordinatorRow& row : whole.coordinators)
    text.gauge("p2p_coordinator_up",
               "Whether each coordinator of a cluster with several runs, as this one sees it",
               row.status == "running" ? 1 : 0, {{"coordinator", row.node_id}, {"duty", row.role}});
  if (!whole.quorum) return;
  const QuorumReport& group = *whole.quorum;
  text.gauge("p2p_quorum_members", "Coordinators that share etcd", static_cast<double>(group.members));
  text.gauge("p2p_quorum_voters", "Coordinators whose etcd runs and votes, as this one sees it",
             static_cast<double>(group.voters));
  text.gauge("p2p_quorum_has_majority", "Whether this coordinator reaches a majority, and so accepts changes",
             group.state == QuorumReport::State::ok && group.alarms.empty() ? 1 : 0);
}

void add_coordinator_routes(NodeContext& node, Coordinators* coordinators) {
  node.peers.handle(Coordinators::route, [coordinators](const PeerCall& call, NodeDone reply) {
    reply(coordinators == nullptr ? fail(no_users()) : coordinators->exchange(call));
  });
  node.peers.handle(Coordinators::report_route, [coordinators](const PeerCall&, NodeDone reply) {
    reply(coordinators == nullptr ? Result<Value>(fail(no_users())) : to_response(coordinators->report()));
  });
  const RouteCheck is_networked = [coordinators](ApiContext&, const Request&) {
    return coordinators == nullptr ? fail(no_roster()) : Result<void>();
  };
  const RouteCheck writes = [coordinators](ApiContext& api, const Request&) {
    return coordinators == nullptr ? fail(no_roster()) : api.node.leadership().check_may_write();
  };
  const auto name_self = [](auto&, ChangeCall& call) {
    call.event.object = call.api.settings.self.node_id;
    return Result<void>();
  };
  // clang-format off
  node.add_routes({
      {.verb = "GET", .pattern = "/cluster/coordinators", .handler = bound(&list_coordinators, coordinators),
       .policy = policies::read_cluster,
       .doc = {.id = "listCoordinators", .tag = "Access", .summary = "List the coordinators, and the state of their quorum",
               .response_type = &CoordinatorReport::document,
               .errors = {Errc::unavailable}}},
      checked_first(writes, change_route<HandoverRequest, HandoverResponse>(
        {.verb = "POST", .pattern = "/admin/coordinators/handover",
         .policy = policies::manage_access, .needs_writer = true,
         .doc = {.id = "handOverWriter", .tag = "Access", .summary = "Let three or more coordinators choose another writer",
                 .description = "It responds when the handover has begun. `GET /cluster/coordinators` shows the new writer.", .example = R"({"from": "ctl-1"})",
                 .errors = {Errc::conflict, Errc::unavailable}}},
        "coordinators.handover", std::bind_front(&hand_over_writing, coordinators), name_self)),
      checked_first(is_networked, change_route<RecoveryRequest, RecoveryResponse>(
        {.verb = "POST", .pattern = "/admin/coordinators/recover",
         .policy = policies::manage_access, .query = {"dry_run"},
         .doc = {.id = "recoverCoordinator", .tag = "Access", .summary = "Make this coordinator the only one, after the writer or the majority is lost",
                 .description = "It removes all other coordinators from the cluster.", .example = R"({"pause_schedules": true})",
                 .errors = {Errc::conflict, Errc::unavailable}}},
        "coordinators.recover", std::bind_front(&recover_coordinator, coordinators), name_self)),
      checked_first(is_networked, change_route<NoBody, RecoveryDismissal>(
        {.verb = "POST", .pattern = "/admin/coordinators/dismiss",
         .policy = policies::manage_access, .query = {"dry_run"},
         .doc = {.id = "dismissRecoveryWarning", .tag = "Access", .summary = "End this coordinator's warning that it was recovered from a copy that may be outdated",
                 .errors = {Errc::unavailable}}},
        "coordinators.dismiss", std::bind_front(&dismiss_recovery, coordinators), name_self)),
  });
  // clang-format on
}

}  // namespace p2p
