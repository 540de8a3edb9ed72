#include "tests/simulation/services/drains.hpp"

#include <algorithm>

#include "tests/simulation/services/rules.hpp"

namespace p2p::sim {
namespace {

constexpr const char* exclusive_service = "cron";

}  // namespace

void Drains::start(Machine& machine, Outage outage) {
  const Host* const host = world_.host(machine);
  Site& site = world_.site(machine);
  if (host == nullptr || host->is_draining() || site.has_planned_work) return;
  const bool keeps_available = outage == Outage::at_random && world_.cluster.dice.one_in(3);
  world_.history.note("> drain " + machine.id + (keeps_available ? "" : " --accept outage"));
  const bool has_exclusive =
      host->ready_process(exclusive_service) != nullptr && world_.is_calm(exclusive_service);
  drains_[machine.id] = {world_.now(), machine.starts, keeps_available, has_exclusive};
  site.has_planned_work = true;
  site.last_copy_taken.clear();
  NodeDrain::DrainOptions options{.is_lasting = true};
  if (!keeps_available) options.accept.add(Risk::Kind::outage);
  host->deploy().drain.drain_after_moves(options);
}

void Drains::tick() {
  for (Machine* machine : world_.cluster.members()) {
    const auto drain = drains_.find(machine->id);
    if (drain == drains_.end() || !follow(*machine, drain->second)) continue;
    drains_.erase(drain);
    world_.site(*machine).has_planned_work = false;
  }
}

void Drains::resume_all() {
  for (auto& [id, drain] : drains_) drain.resume_at = world_.now();  // also on machines that are off now
  for (const Machine* machine : world_.cluster.members()) {
    world_.site(*machine).has_planned_work = false;
    const Host* const host = world_.host(*machine);
    if (host != nullptr && host->is_draining()) (void)host->deploy().drain.resume();
  }
}

bool Drains::follow(Machine& machine, OperatorDrain& drain) {
  const Host* const host = world_.host(machine);
  if (host == nullptr) return false;
  NodeDrain& node = host->deploy().drain;
  if (machine.starts != drain.node_start) {
    world_.history.count("a node restarted during its drain");
    world_.site(machine).last_copy_taken.clear();
    drain.node_start = machine.starts;
    if (!drain.resume_at) drain.resume_at = world_.now() + world_.cluster.dice.between(1s, 40s);
  }
  if (drain.resume_at) return world_.now() >= *drain.resume_at && node.resume().has_value();
  const NodeDrain::DrainStatus status = node.drain_status();
  if (status.refusal) {
    world_.history.note("> the drain of " + machine.id + " is refused: " + status.refusal->message());
    world_.history.count("a drain was refused");
    return true;
  }
  if (!host->is_drained() || node.is_moving()) return false;
  const bool is_stuck =
      std::ranges::any_of(node.moves(), [](const NodeDrain::Move& move) { return !move.obstacle.empty(); });
  const bool is_plain = !is_stuck && status.warnings.empty();
  world_.history.note("> the drain of " + machine.id +
                      (is_plain ? " has ended" : " has ended with a warning"));
  world_.history.count(is_stuck ? "a drain left a copy that could not move" : "a drain moved all copies");
  check_planned_work(world_, machine, is_plain, drain.keeps_available);
  if (is_plain) check_handover(machine, drain);
  drain.resume_at = world_.now() + world_.cluster.dice.between(1s, 40s);
  return false;
}

void Drains::check_handover(const Machine& machine, const OperatorDrain& drain) {
  const auto had_trouble = [&](const Machine* other) {
    return other != &machine && world_.site(*other).troubled_at >= drain.began;
  };
  if (!drain.had_exclusive ||
      std::max(world_.disturbed_at, world_.changed_at[exclusive_service]) >= drain.began)
    return;
  if (std::ranges::none_of(world_.cluster.members(), had_trouble) &&
      world_.serving(exclusive_service).empty())
    world_.history.fail("the drain of " + machine.id + " traded a ready exclusive copy for one that is not");
}

}  // namespace p2p::sim
