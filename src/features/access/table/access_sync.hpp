// AccessSync: the ReplicatedTable of the access table, with what only this table needs. The coordinator merges diverged
// tables. And since the table holds the gossip keys, a node that gossip does not reach exchanges tables by addresses: a
// worker with its configured coordinators, the coordinator with the machines of its inventory.
//
// Threads:  the main loop.
// Lifetime: the constructor's arguments and everything that the hooks use outlive it.
#pragma once

#include <chrono>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "access/table/access_store.hpp"
#include "fleet/replicated_table.hpp"
#include "model/problems/problem.hpp"

namespace p2p {

inline constexpr TableSpec access_spec{.format = access_format,
                                       .path = "/peer/access",
                                       .tag = "access_version",
                                       .logger = "Access",
                                       .accepts_returning = true};

class AccessSync {
 public:
  static constexpr std::chrono::hours merge_shown_for{24};  ///< among the `problems`

  using Found = std::move_only_function<void(std::vector<ServerAddress>)>;
  struct Hooks {
    /// Tells Leadership who writes according to the current table. It runs before each merge and each `apply`.
    std::function<void()> find_writer = [] {};
    /// The table has changed: all parts of the node use it from now on. `is_foreign`: it came from another node.
    std::function<void(bool is_foreign)> apply;
    /// The coordinator has merged diverged tables; `report` says what that has changed.
    std::function<void(const std::string& report)> merged;
    /// The addresses with which tables are exchanged without gossip. On the coordinator it calls `found` inside.
    std::function<void(Found found)> find_addresses;
    /// The machines of the inventory that have no such address, because they dial out.
    std::function<std::vector<std::string>()> dialling_machines = [] { return std::vector<std::string>(); };
    /// Whether the inventory has this machine as running.
    std::function<bool(const std::string& id)> was_running = [](const std::string&) { return true; };
    /// Makes the requests of users wait, or lets them continue.
    std::function<void(bool is_held)> hold_requests = [](bool) {};
    std::function<void()> was_removed = [] {};
  };

  AccessSync(Peers& peers, const Leadership& leadership, Log& log, AccessStore& store, Hooks hooks);

  [[nodiscard]] ReplicatedTable<AccessStore>& table() noexcept { return table_; }

  /// On the coordinator, which may have been restored from a backup and cannot tell: collects the tables of the other
  /// machines before the node's loop runs. False when none has answered. Machines that dial out can answer only
  /// once it runs, so requests are held for them, within the same time limit.
  [[nodiscard]] bool survey_before_start();
  /// Call it once a second.
  void tick();
  /// What an administrator should know, for `status`.
  [[nodiscard]] std::vector<FeatureProblem> problems() const;

 private:
  void merge();
  [[nodiscard]] bool has_recent_merge() const;
  [[nodiscard]] bool is_alone() const { return had_no_answer_ && !table_.has_received(); }
  void await_dialling_machines(Instant until);
  void ask_dialling_machines();
  void take_machines_table(std::string_view document);
  void ask_machines(std::vector<ServerAddress> machines);
  void ask_coordinators(std::vector<ServerAddress> coordinators);
  void take_coordinators_table(const ServerAddress& coordinator, std::string_view its_document);

  Peers& peers_;
  const Leadership& leadership_;
  Log& log_;
  AccessStore& store_;
  const Hooks hooks_;
  ReplicatedTable<AccessStore> table_;
  bool is_polling_ = false, had_no_answer_ = false, is_removal_logged_ = false;
  std::string save_error_, merge_error_;
  std::vector<std::string> merge_notes_;  // of the merges that are shown; each worker may cause one
  std::optional<Instant> merged_at_;
  Instant poll_at_;
  // Of the machines that dial out.
  std::set<std::string> awaited_, answered_, being_asked_;
  Instant awaited_until_{};
};

}  // namespace p2p
