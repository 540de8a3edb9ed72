#include "jobs/planning/service_plan.hpp"

#include <algorithm>
#include <utility>

#include "jobs/kinds/job_kind.hpp"
#include "model/previous_release.hpp"

namespace p2p {
namespace {

/// Machines that should not all restart together, by their positions among the batched ones.
using SpreadGroup = std::vector<std::size_t>;

bool is_batched(const JobRecord& job, const JobNode& node) {
  return !node.goes_alone && node.certainty != Certainty::was_off &&
         std::ranges::count(job.spec.first, node.id) == 0;
}

/// The smallest first, since they have the fewest good places. A single copy needs a spare machine to move to.
std::vector<SpreadGroup> spread_groups(const Availability& now,
                                       const std::map<std::string, std::size_t>& positions) {
  std::vector<SpreadGroup> groups;
  for (const ServiceCopies& service : now.services) {
    std::vector<std::string> nodes;
    for (const KnownCopy& copy : service.copies)
      if (copy.may_serve()) nodes.push_back(copy.node);
    if (nodes.size() == 1 && !service.spares.empty()) nodes.push_back(service.spares.back());
    SpreadGroup group;
    for (const std::string& id : nodes)
      if (const auto found = positions.find(id); found != positions.end()) group.push_back(found->second);
    if (group.size() > 1 && group.size() < positions.size()) groups.push_back(std::move(group));
  }
  std::ranges::sort(groups, {},
                    [](const SpreadGroup& group) { return std::pair(group.size(), group.front()); });
  return groups;
}

/// Puts each machine into the batch that so far has the smallest share of its groups.
class BatchFiller {
 public:
  BatchFiller(const std::vector<SpreadGroup>& groups, std::size_t count, std::size_t size)
      : groups_(groups), groups_of_(count), batch_of_(count) {
    for (std::size_t group = 0; group < groups.size(); ++group)
      for (const std::size_t machine : groups[group]) groups_of_[machine].push_back(group);
    for (std::size_t batch = 0; batch * size < count; ++batch)
      room_[batch] = std::min(size, count - batch * size);
  }

  void place(std::size_t machine) {
    if (batch_of_[machine]) return;
    const auto last = std::ranges::next(room_.begin(), max_compared, room_.end());
    const auto best = std::ranges::min_element(room_.begin(), last, {}, [&](const auto& open) {
      // One that is in several groups leaves the larger batches to their other members.
      return std::pair(share(machine, open.first), groups_of_[machine].size() > 1 ? open.second : 0);
    });
    batch_of_[machine] = best->first;
    for (const std::size_t group : groups_of_[machine]) ++placed_[{group, best->first}];
    if (--best->second == 0) room_.erase(best);
  }
  [[nodiscard]] std::size_t batch_of(std::size_t machine) const { return batch_of_[machine].value_or(0); }

 private:
  static constexpr std::ptrdiff_t max_compared = 32;  // batches; keeps the cost linear

  [[nodiscard]] double share(std::size_t machine, std::size_t batch) const {
    double sum = 0;
    for (const std::size_t group : groups_of_[machine])
      if (const auto found = placed_.find({group, batch}); found != placed_.end())
        sum += static_cast<double>(found->second) / static_cast<double>(groups_[group].size() - 1);
    return sum;
  }

  const std::vector<SpreadGroup>& groups_;
  std::vector<std::vector<std::size_t>> groups_of_;
  std::vector<std::optional<std::size_t>> batch_of_;
  std::map<std::size_t, std::size_t> room_;                            // by batch, unless it is full
  std::map<std::pair<std::size_t, std::size_t>, std::size_t> placed_;  // by group and batch
};

void add_restart(const std::string& id, bool reboots, const JobMachines& machines, const Availability& now,
                 Disruption& change) {
  (reboots ? change.drained : change.stopped).insert(id);
  for (const std::string& other : machines.dependants_of(id)) change.stopped.insert(other);
  change.stops_writer =
      reboots && (change.drained.contains(now.only_writer) || change.stopped.contains(now.only_writer));
}

/// A machine waits for these before it restarts.
void count_returning_copies_as_ready(Availability& now, const RestartingNodes& restarting) {
  for (ServiceCopies& service : now.services)
    for (KnownCopy& copy : service.copies)
      if (restarting.contains(copy.node))
        copy = {.node = copy.node, .has_data = copy.has_data, .is_pinned = copy.is_pinned};
      else if (copy.state == KnownCopy::State::starting)
        copy.state = KnownCopy::State::ready;
}

/// Release 1.5.0 accepts all outages or none, both when it drains its machine and when it continues a job.
bool can_accept_by_service(const JobRecord& job, const JobMachines& machines) {
  const auto is_older = [&](const std::string& id) {
    return machines[id].is_up && is_previous_release(machines[id].protocol_level);
  };
  const auto is_older_voter = [&](const auto& voter) { return is_older(voter.first); };
  return std::ranges::none_of(job.nodes, is_older, &JobNode::id) &&
         std::ranges::none_of(machines.voters(), is_older_voter);
}

}  // namespace

void spread_copies(JobRecord& job, const Availability& now) {
  std::vector<std::size_t> slots;
  std::map<std::string, std::size_t> positions;
  for (std::size_t i = 0; i < job.nodes.size(); ++i) {
    if (!is_batched(job, job.nodes[i]) || job.nodes[i].has_ended() || job.nodes[i].is_awaited()) continue;
    positions.emplace(job.nodes[i].id, slots.size());
    slots.push_back(i);
  }
  const std::vector<SpreadGroup> groups = spread_groups(now, positions);
  if (groups.empty() || job.batch_size() == 1) return;
  BatchFiller filler(groups, slots.size(), job.batch_size());
  for (const SpreadGroup& group : groups)
    for (const std::size_t machine : group) filler.place(machine);
  std::multimap<std::size_t, JobNode> by_batch;
  for (std::size_t machine = 0; machine < slots.size(); ++machine) {
    filler.place(machine);
    by_batch.emplace(filler.batch_of(machine), std::move(job.nodes[slots[machine]]));
  }
  for (auto slot = slots.begin(); auto& [batch, node] : by_batch) job.nodes[*slot++] = std::move(node);
}

void keep_coordinators_for_last(JobSpec& spec, const JobMachines& machines, const Availability& now) {
  if (traits_of(spec).downgrades && !now.services.empty() && !spec.ignores_services)
    std::erase_if(spec.first, [&](const std::string& id) { return !machines.central_beside(id).empty(); });
}

bool is_one_batch(const JobRecord& job) {
  return accepted_by(job.spec).covers(Risk::Kind::outage) && job.batch_size() >= job.reachable_count();
}

ServiceEffects service_effects(const JobRecord& job, const JobMachines& machines, Availability now,
                               const RestartingNodes& restarting) {
  const bool reboots = traits_of(job.spec).reboots;
  const bool accepts_all = accepted_by(job.spec).covers(Risk::Kind::outage);
  if (!reboots)
    std::erase_if(now.services, [](const ServiceCopies& service) { return service.outlives_nodes; });
  // Unless they are told not to, the machines of a batch wait for each other's last copies.
  const std::size_t at_once =
      is_one_batch(job) || (accepts_all && job.spec.ignores_services) ? job.batch_size() : 1;
  std::vector<Disruption> turns;
  Disruption whole;
  std::size_t batched = 0, open_batch = 0, largest = 0;
  for (const JobNode& node : job.nodes) {
    if (node.has_ended() || node.is_awaited()) continue;
    const bool is_alone = !is_batched(job, node);
    if (!is_alone && batched++ % at_once == 0) open_batch = turns.size();
    if (is_alone || open_batch == turns.size()) turns.emplace_back();
    Disruption& turn = is_alone ? turns.back() : turns[open_batch];
    add_restart(node.id, reboots, machines, now, turn);
    whole.stopped.insert(node.id);
    largest = std::max(largest, turn.drained.size() + turn.stopped.size());
  }
  ServiceEffects effects{.warnings = doubts_about(now, losses_of(now, whole))};
  count_returning_copies_as_ready(now, restarting);
  std::erase_if(now.services, [&](const ServiceCopies& service) {
    return std::cmp_greater(std::ranges::count_if(service.copies, &KnownCopy::serves), largest);
  });
  for (const Disruption& turn : turns)
    for (const ServiceLoss& loss : losses_of(now, turn))
      if (loss.is_outage())
        effects.risks.push_back(loss.risk());
      else if (loss.remaining == 0)
        effects.notes.push_back(loss.text());
  if (accepts_all || can_accept_by_service(job, machines)) return effects;
  for (Risk& risk : effects.risks) {
    risk.subject.clear();
    risk.text += " (a node of an earlier release cannot accept that for one service alone)";
  }
  return effects;
}

void expect_same_services(const JobRecord& earlier, JobRecord& retry) {
  for (const JobNode& node : earlier.nodes) {
    if (node.services.empty() || node.status == JobNodeStatus::done) continue;
    if (const auto again = std::ranges::find(retry.nodes, node.id, &JobNode::id); again != retry.nodes.end())
      again->services = node.services;
  }
}

}  // namespace p2p
