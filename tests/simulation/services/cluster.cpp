#include "tests/simulation/services/cluster.hpp"

#include <fmt/ranges.h>

#include "deploy/plans/deployment_plan.hpp"
#include "model/protocol_level.hpp"

namespace p2p::sim {
namespace {

constexpr Seconds election_time = 4s, until_silent = 6s, until_dead = 12s, gossip_delay = 2s;

bool may_place_anywhere(const Deployment& /*deployment*/, const std::string& /*node*/) { return true; }

}  // namespace

/// Most clusters are small, because faults and planned work meet more often there.
Cluster::Cluster(unsigned seed, bool is_verbose)
    : has_programs(seed % 4 == 0),
      stop_time(seed % 8 == 0 ? 95s : 6s),
      changes_failover(seed % 3 == 0),
      random_(seed),
      is_verbose_(is_verbose) {
  const std::size_t workers = 2 + draw(draw(5) == 0 ? 19 : 4);
  for (std::size_t i = 0; i < coordinator_count + workers; ++i) {
    const bool coordinates = i < coordinator_count;
    const std::string id =
        coordinates ? fmt::format("c{}", i + 1) : fmt::format("w{:02}", i + 1 - coordinator_count);
    machines.emplace_back(*this, id, coordinates);
    fleet.push_back({.id = id,
                     .row = {.id = id,
                             .address = id,
                             .role = coordinates ? "coordinator" : "worker",
                             .status = "alive",
                             .state = "ready",
                             .metadata = {.protocol_level = protocol_level}}});
  }
  contacts_.resize(machines.size());
}

void Cluster::tick(Seconds step) {
  clock.advance(step);
  for (Machine& each : machines) each.tick();
  elect();
  for (std::size_t i = 0; Machine & each : machines) {
    gossip(each, fleet[i], contacts_[i]);
    if (writer != nullptr) poll(each, fleet[i], contacts_[i]);
    ++i;
  }
  if (writer == nullptr) return;
  term_->placer.tick(true, now());
  if (term_->placer.has_settled(now()))
    for (const Deployment& changed : term_->placer.advance(*table, fleet, now())) commit(changed);
  advance_rollouts();
  if (term_->failovers.observe(*table, now())) commit(Deployment(table->deployments[exclusive_service]));
}

void Cluster::restore(Seconds failover) {
  auto older = std::make_shared<DeploymentTable>(*table);
  Deployment& deployment = older->deployments[exclusive_service];
  if (deployment.copies) deployment.copies->set_failover(failover);
  deployment.earlier_failover.reset();
  table = std::move(older);
  writer = nullptr;
  elections_since_ = now();
  ++counts["restores"];
  log("restored with a failover of {} s", failover.count());
}

/// A new writer knows only the table.
void Cluster::elect() {
  const auto coordinators = std::ranges::subrange(machines.begin(), machines.begin() + coordinator_count);
  const bool has_majority = std::ranges::count_if(coordinators, &Machine::responds) >= 2;
  if (writer != nullptr && (!has_majority || !writer->responds())) writer = nullptr;
  if (writer != nullptr || !has_majority) writer_seen_at_ = now();
  if (now() - writer_seen_at_ < election_time) return;
  while (writer == nullptr || !writer->responds()) writer = &machines[draw(coordinator_count)];
  elected_at = now();
  if (std::ranges::any_of(table->deployments,
                          [](const Deployment& each) { return each.earlier_failover.has_value(); }))
    ++counts["elections after a failover was shortened"];
  const bool is_inherited = term_ != nullptr;
  term_ = std::make_unique<Term>(Term{
      {writer->id, may_place_anywhere},
      {std::to_string(++counts["elections"]), now().time_since_epoch(), elections_since_.time_since_epoch(),
       [is_inherited](const std::string&) { return is_inherited; }}});
  for (FleetNode& node : fleet)
    node = {.id = node.id, .row = node.row, .is_off = node.is_off, .copies = node.copies};
  for (Contact& contact : contacts_) contact.report_version = -1;
  log("{} is the writer", writer->id);
}

void Cluster::gossip(const Machine& machine, FleetNode& node, Contact& contact) {
  if (machine.responds()) contact.responded_at = now();
  if (const bool is_off = now() - contact.responded_at >= until_dead;
      std::exchange(node.is_off, is_off) != is_off) {
    node.row.status = is_off ? "dead" : "alive";
    ++gossip_version;
  }
  if (!machine.responds() || machine.is_drained() == contact.is_shown_drained)
    contact.drain_agreed_at = now();
  if (now() - contact.drain_agreed_at < gossip_delay) return;
  contact.is_shown_drained = machine.is_drained();
  node.row.state = machine.is_drained() ? "draining" : "ready";
}

/// The writer has a majority, so another coordinator bridges a single broken path.
void Cluster::poll(Machine& machine, FleetNode& node, Contact& contact) {
  node.is_silent = !machine.responds() && now() - node.heard_at > until_silent;
  if (!machine.responds()) return;
  machine.receive(table);
  node.heard_at = now();
  node.drain = machine.stage();
  if (std::exchange(contact.report_version, machine.report_version) == machine.report_version) return;
  for (std::size_t service = 0; service < service_count; ++service)
    node.reports[service_names.at(service)] = machine.copies.at(service).report;
}

void Cluster::advance_rollouts() {
  for (std::size_t service = 0; service < table->deployments.size(); ++service) {
    if (!table->deployments[service].is_rolling()) continue;
    Deployment deployment = table->deployments[service];
    const auto look = [&](const std::string& id) {
      const FleetNode& node = *find_node(fleet, id);
      const ServiceReport* const report = node.report(deployment.service);
      if (node.is_off) return NodeProgress{NodeProgress::Presence::gone};
      if (node.is_silent || report == nullptr) return NodeProgress{NodeProgress::Presence::alive};
      return NodeProgress{NodeProgress::Presence::alive, true, *report};
    };
    if (!term_->rollouts.at(service).advance(deployment, look, now())) continue;
    if (deployment.rollout.status == RolloutStatus::rolled_back) ++counts["rollbacks"];
    commit(deployment);
  }
}

void Cluster::commit(const Deployment& deployment) {
  auto next = std::make_shared<DeploymentTable>(*table);
  Deployment* known = next->find(deployment.service);
  if (known == nullptr) known = &next->deployments.emplace_back(deployment);
  if (known->select.nodes != deployment.select.nodes) {
    moved_at = now();
    ++counts[deployment.is_exclusive() ? "moves of an exclusive copy" : "moves of other copies"];
  }
  const Deployment before = std::exchange(*known, deployment);
  term_->failovers.carry_over(*table, *next, now());
  term_->failovers.observe(*next, now());
  next->assign_epochs(0, clock.wall());
  for (FleetNode& node : fleet)
    node.copies = static_cast<std::size_t>(std::ranges::count_if(
        next->deployments, [&](const Deployment& each) { return each.epochs.contains(node.id); }));
  table = std::move(next);
  std::string moves;
  for (const auto& [id, move] : deployment.moves)
    moves += ", " + id +
             std::array{" moving", " replaced", " stuck", " stopping"}.at(static_cast<std::size_t>(move));
  log("table: {} on {}{}; rollout {}", deployment.service, fmt::join(deployment.select.nodes, " "), moves,
      rollout_status_name(deployment.rollout.status));
  check_removals(before);
}

bool Cluster::deploy(std::size_t service, char version, Value body) {
  const std::string& name = service_names.at(service);
  body.set("service", name).set("package", std::string(64, version)).set("healthy_for_ms", 0);
  if (service == exclusive_service) body.set("settings", Array{Value("exclusive=true")});
  if (has_programs)
    body.set("program", Value{{"has_port", true},
                              {"stops_first", service == fixed_port_service || service == exclusive_service},
                              {"longest_change_ms", (2 * stop_time + 90s) / 1ms}});
  const Result<Deployment> next =
      plan_deployment(table->find(name), from_request<DeploymentRequest>(body).value(), fleet,
                      {"ann", rfc3339(clock.wall())});
  if (writer == nullptr || !next) return false;
  log("deploy {} {}", name, version);
  commit(*next);
  return true;
}

Availability Cluster::survey() const {
  return survey_copies(*table, fleet, may_place_anywhere, now() - CopyPlacer::max_report_age);
}

std::optional<Clearances> Cluster::reserve(const std::string& from, const ReservationRequest& request) {
  if (writer == nullptr || !writer->responds()) return std::nullopt;
  Clearances clearances = term_->placer.reserve(from, request, survey(), now());
  for (const auto& [id, clearance] : clearances)
    if (clearance.verdict == Clearance::Verdict::wait || clearance.verdict == Clearance::Verdict::queued)
      ++counts["seconds of waiting for another copy"];
  return clearances;
}

std::string Cluster::shortfall(std::size_t service) const {
  return term_->placer.shortfall(table->deployments[service], fleet, now());
}

std::vector<std::string> Cluster::paths_from(const Machine& machine) const {
  if (&machine == writer) return {machine.id};
  std::vector<std::string> ids;
  for (std::size_t i = 0; i < coordinator_count; ++i)
    if (&machines[i] != &machine)
      ids.insert(&machines[i] == writer ? ids.begin() : ids.end(), machines[i].id);
  return ids;
}

std::optional<LeaseGrant> Cluster::request_lease(const Machine& from, const std::string& via,
                                                 const std::string& holder, const LeaseRequest& request) {
  const Machine& first = machine(via);
  if (writer == nullptr || !writer->responds() || !first.responds() || from.cut_from == &first)
    return std::nullopt;
  if (&first != writer) ++counts["relayed lease requests"];
  const Deployment& deployment = table->deployments[exclusive_service];
  const bool is_granted =
      term_->leases.decide(deployment.service, holder, request, deployment.epochs.contains(from.id),
                           now().time_since_epoch(), deployment.failover());
  return LeaseGrant{is_granted ? term_->leases.term() : "", lease_length(deployment.failover().setting)};
}

void Cluster::lease_expired(const Machine& machine) {
  ++counts["expired leases"];
  disturbed_at = now();
  if (writer != nullptr && now() - std::max(elected_at, frozen_until) > lease_length(default_failover) &&
      table->deployments[exclusive_service].epochs.contains(machine.id))
    violate(2, machine.id + " has lost its lease, although it had a path to the writer");
}

std::size_t Cluster::serving(std::size_t service) const {
  return static_cast<std::size_t>(
      std::ranges::count_if(machines, [&](const Machine& each) { return each.serves(service); }));
}

bool Cluster::is_last_copy(const Machine& machine, std::size_t service) const {
  const auto remains = [&](const Machine& other) {
    return &other != &machine && other.serves(service) &&
           holds_copy(table->deployments[service], *find_node(fleet, other.id));
  };
  return is_calm() && machine.copies.at(service).ready_since < now() &&
         std::ranges::none_of(machines, remains);
}

void Cluster::check_removals(const Deployment& before) {
  const auto service = static_cast<std::size_t>(table->find(before.service) - table->deployments.data());
  for (const Machine& each : machines)
    if (is_calm() && each.responds() && each.copies.at(service).stops_until &&
        before.move_of(each.id) == CopyMove::stopping && before.at == table->deployments[service].at &&
        !table->deployments[service].epochs.contains(each.id))
      violate(5, "the writer has not waited for " + before.service + " to stop on " + each.id);
  for (std::size_t i = 0; i < machines.size() && service != exclusive_service; ++i)
    if (machines[i].serves(service) && holds_copy(before, fleet[i]) &&
        !holds_copy(table->deployments[service], fleet[i]) && is_last_copy(machines[i], service))
      violate(1, "the writer has removed the last ready copy of " + before.service);
}

void Cluster::violate(int rule, const std::string& text) {
  if (!violation.empty()) return;
  violation = fmt::format("rule {} at second {}: {}", rule, (now() - began) / 1s, text);
  log("{}", violation);
}

}  // namespace p2p::sim
