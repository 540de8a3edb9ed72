// VarTable: all variables of the cluster, and their latest changes.
//
//   trying ─▶ settling ─▶ ended
//
// While a change is tried, only the machines that it has reached see its entries, and they do not save them. The entries then
// join the table, or are dropped if a machine has failed. While it settles, the machines fetch and save the result.
//
// Pure. Threads: any.
#pragma once

#include <chrono>
#include <string>
#include <vector>

#include "fleet/table_rows.hpp"
#include "vars/var_entry.hpp"

namespace p2p {

struct VarChange {
  enum class Phase { trying, settling, ended };
  enum class State { waiting, trying, passed, settling, applied, restored, untouched, failed, offline };
  struct Machine {
    std::string id;
    bool is_reader = true;  ///< one of its services uses a changed variable, or may do so
    State state = State::waiting;
    std::string note{};
    std::string instance{};  ///< of its node when its batch began
  };

  std::int64_t id = 0;
  std::string by{};
  Value credential{};
  VarEntries entries{};  ///< without their values once it is decided
  std::vector<Machine> machines{};
  std::size_t batch = 1;
  std::chrono::milliseconds healthy_for{};
  Phase phase = Phase::trying;
  std::string error{};  ///< why it is undone

  [[nodiscard]] bool is_tried_on(const std::string& machine) const;
  /// "DB_HOST,DB_USER --label env=prod version 7"
  [[nodiscard]] std::string title() const;
  /// The document of GET /vars/changes/{id}, which has no values.
  [[nodiscard]] Value describe() const;
};

struct VarTable {
  static constexpr std::size_t max_bytes = std::size_t{8} << 20, kept_changes = 4;
  /// Of the entries, so that the steps of a change always fit.
  static constexpr std::size_t max_entry_bytes = std::size_t{1} << 20;

  std::uint64_t version = 0;
  VarEntries entries{};
  std::vector<VarChange> changes{};  ///< the newest last; only that one can be unfinished

  [[nodiscard]] const VarChange* running() const;
  /// The entries that select the machine at this moment, removed ones included.
  [[nodiscard]] VarEntries entries_on(const RuleMachine& machine) const;
  /// Ends the trial of the running change: accepts it or, with an `error`, undoes it.
  void decide(std::string error);

  [[nodiscard]] std::string serialise() const;
  [[nodiscard]] static Result<VarTable> parse(std::string_view text);
  [[nodiscard]] static std::vector<TableRows> rows();
  /// Machines keep the value with the later stamp, so one that has won a merge must have it.
  void reconcile(const VarTable& copy);
};

}  // namespace p2p
