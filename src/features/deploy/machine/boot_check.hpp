// BootCheck: keeps a node that has just started from running a version that is no longer wanted.
//
//  1. web-1 installs version 2, and loses power. Version 2 is rolled back.
//  2. web-1 boots. Its folder and its table still have version 2, so it neither starts nor changes its deployed services yet.
//  3. A coordinator tells it the current table. The services whose files are still wanted start.
//  4. Version 1 is installed, and starts.
//
// Steps 2 and 4 have time limits, after which the node starts what it has. The writer skips step 2. Nothing waits in local mode, and
// the loader does not ask about a program that it has adopted.
//
// Threads:  the main loop.
// Lifetime: the constructor's arguments outlive it.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "deploy/machine/service_keeper.hpp"
#include "deploy/machine/table_confirmation.hpp"

namespace p2p {

class BootCheck {
 public:
  static constexpr std::chrono::seconds longest_question{5};
  /// The version of a rollback is usually kept on the node. A missed update may be a long download, during which the old one serves.
  static constexpr std::chrono::seconds longest_replacement{10};
  static_assert(longest_replacement > ServiceKeeper::before_removal);

  /// Registers itself with the loader. `apply_table` gives the keeper its orders.
  BootCheck(DeployContext& node, const DeploymentStore& table, TableConfirmation& confirmation,
            const ServiceKeeper& keeper, std::function<void()> apply_table);
  BootCheck(const BootCheck&) = delete;
  BootCheck& operator=(const BootCheck&) = delete;

  /// Call it when the table's file has been read. Further calls do nothing.
  void start();
  /// Whether the table may be outdated, so that no folder may be changed by it yet.
  [[nodiscard]] bool is_asking() const { return phase_ == Phase::asking; }

 private:
  enum class Phase { asking, replacing, over };

  void advance();
  [[nodiscard]] bool has_answer() const;
  [[nodiscard]] bool must_wait(const std::string& folder) const;

  DeployContext& node_;
  const DeploymentStore& table_;
  TableConfirmation& confirmation_;
  const ServiceKeeper& keeper_;
  const std::function<void()> apply_table_;
  Phase phase_;
  std::optional<Instant> deadline_;  // of the phase; none before `start`
  std::set<std::string> deferred_;   // the folders that the loader has left alone
  const std::shared_ptr<const void> alive_ = std::make_shared<int>();
};

}  // namespace p2p
