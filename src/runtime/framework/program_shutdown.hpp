// ProgramShutdown: takes programs out of service before the node stops or the machine reboots, and keeps them stopped
// until the reboot has happened or is cancelled.
//
// Threads: the main loop.
#pragma once

#include <functional>
#include <set>
#include <string>
#include <utility>

#include "framework/live_versions.hpp"
#include "framework/program_listings.hpp"
#include "framework/slot_table.hpp"

namespace p2p {

class ProgramShutdown {
 public:
  /// As in ServiceRegistry.
  struct Actions {
    std::function<void(const std::string& folder, std::string why)> disable;
    std::function<void(const std::string& folder)> reload;
  };

  ProgramShutdown(const SlotTable& slots, const LiveVersions& versions, ProgramListings& listings,
                  Executor& executor, Actions actions)
      : slots_(slots),
        versions_(versions),
        listings_(listings),
        executor_(executor),
        actions_(std::move(actions)) {}

  /// Unlists the programs that end with the node, and runs `done` when they have lingered; at once if there are none.
  /// Call it before ServiceRegistry::stop_all, while other nodes can still reach this one.
  void unlist_programs(Job done);

  /// Before a reboot: unlists all programs, lets them linger and stops them. None starts until `resume_programs`.
  void stop_programs(Job done);
  void resume_programs();
  [[nodiscard]] bool are_programs_held() const noexcept { return are_programs_held_; }
  /// Disables the program of this folder until `resume_programs`.
  void hold_program(const std::string& folder);
  [[nodiscard]] bool is_stopped_for_reboot(const std::string& folder) const {
    return held_programs_.contains(folder);
  }

 private:
  const SlotTable& slots_;
  const LiveVersions& versions_;
  ProgramListings& listings_;
  Executor& executor_;
  Actions actions_;
  std::set<std::string> held_programs_;  // folders
  bool are_programs_held_ = false;
};

}  // namespace p2p
