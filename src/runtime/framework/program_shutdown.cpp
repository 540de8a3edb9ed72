#include "framework/program_shutdown.hpp"

#include <algorithm>

#include "framework/poll_until.hpp"

namespace p2p {

void ProgramShutdown::unlist_programs(Job done) {
  const auto have_lingered = [this] {
    for (const auto& [folder, slot] : slots_)  // also those that have started meanwhile
      if (slot->running != nullptr && !slot->running->instance().outlives_node())
        listings_.unlist(*slot->running);
    return std::ranges::none_of(versions_.all(), &LiveService::is_lingering);
  };
  poll_until(executor_, have_lingered, std::move(done));
}

/// The relay stops last:
///   1. The other programs are unlisted, and finish their requests. They may need the relay for that.
///   2. Once they have all ended, the next poll stops the relay.
///   3. `done` runs when no program is left, or when `resume_programs` has been called.
void ProgramShutdown::stop_programs(Job done) {
  are_programs_held_ = true;
  const auto have_ended = [this] {
    if (!are_programs_held_) return true;
    for (const auto& [folder, slot] : slots_) {
      const LiveService* const live = slot->running.get();
      const bool has_program = slot->is_program || (live != nullptr && live->program() != nullptr);
      if (has_program && slot->order == ServiceSlot::Order::run && !versions_.is_relay_in_use(live))
        hold_program(folder);
    }
    return !versions_.has_programs();
  };
  poll_until(executor_, have_ended, std::move(done));
}

void ProgramShutdown::hold_program(const std::string& folder) {
  held_programs_.insert(folder);
  actions_.disable(folder, "the machine is about to shut down");
}

void ProgramShutdown::resume_programs() {
  are_programs_held_ = false;
  for (const std::string& folder : std::exchange(held_programs_, {})) actions_.reload(folder);
}

}  // namespace p2p
