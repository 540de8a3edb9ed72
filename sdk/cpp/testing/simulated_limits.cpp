#include "simulated_limits.hpp"

#include <deque>

#include <fmt/format.h>

namespace p2p::detail {

struct SimulatedLimits::Gate : std::enable_shared_from_this<Gate> {
  Slot take_slot() {
    ++running;
    return {this, [self = shared_from_this()](void*) { self->release(); }};
  }
  void release();

  std::size_t running = 0;
  std::deque<Turn*> waiting;
};

/// A place in the queue.
struct SimulatedLimits::Turn {
  Turn(BaseService& service, Gate& its_gate) : gate(its_gate), has_come(service) {
    gate.waiting.push_back(this);
  }
  Turn(const Turn&) = delete;
  Turn& operator=(const Turn&) = delete;
  ~Turn() { std::erase(gate.waiting, this); }

  Gate& gate;
  Signal has_come;
  Slot slot;
};

void SimulatedLimits::Gate::release() {
  --running;
  if (waiting.empty()) return;
  Turn& next = *waiting.front();
  waiting.pop_front();
  next.slot = take_slot();
  next.has_come.set();
}

Task<SimulatedLimits::Slot> SimulatedLimits::admit(BaseService& service, const MethodInfo& method) {
  const auto limit = static_cast<std::size_t>(
      overrides[method.name]["max_concurrency"].get<std::int64_t>(method.options.max_concurrency));
  if (limit == 0) co_return nullptr;
  std::shared_ptr<Gate>& gate = gates_[method.name];
  if (gate == nullptr) gate = std::make_shared<Gate>();
  Slot slot;
  if (gate->running < limit) {
    slot = gate->take_slot();
  } else if (gate->waiting.size() < 2 * limit) {
    Turn turn(service, *gate);
    co_await turn.has_come;
    slot = std::move(turn.slot);
  } else {
    throw Error(Errc::overloaded, fmt::format("{} is at its max_concurrency; retry later", method.name),
                Value{{"retry_after", 1}});
  }
  std::erase_if(slots_, [](const auto& entry) { return entry.second.expired(); });
  slots_.emplace(&co_await this_call(), slot);
  co_return slot;
}

std::vector<SimulatedLimits::Slot> SimulatedLimits::slots_of(const Context* context) const {
  std::vector<Slot> slots;
  for (const auto& [owner, slot] : slots_)
    if (owner == context) slots.push_back(slot.lock());
  return slots;
}

}  // namespace p2p::detail
