// VarTable: all variables of the cluster, and their latest changes.
//
//   trying ─▶ settling ─▶ ended
//
// While a change is tried, only the machines that it has reached see its entries, and they do not save them. The entries then
// join the table, or are dropped if a machine has failed. While it settles, the machines fetch and save the result.
// If it is undone, machines with `stops_first` stay `passed`, and keep the tried entries, until their batch is due.
//
// Pure. Threads: any.
#pragma once

#include <chrono>
#include <string>
#include <vector>

#include "fleet/table_document.hpp"
#include "vars/var_entry.hpp"

namespace p2p {

struct VarChange {
  enum class Phase { trying, settling, ended };
  enum class State { waiting, trying, passed, settling, applied, restored, untouched, failed, offline };
  struct Machine {
    std::string id{};
    bool is_reader = true;  ///< one of its services uses a changed variable, or may do so
    State state = State::waiting;
    std::string note{};
    std::string instance{};    ///< of its node when its batch began
    bool stops_first = false;  ///< as in VarProgress
    bool is_roaming = false;   ///< the change is done without it if it is off
    UnknownMembers unknown{};
    static const DocumentType document;
  };

  std::int64_t id = 0;
  std::string by{};
  Value credential{};
  VarEntries entries{};  ///< without their values once it is decided
  std::vector<Machine> machines{};
  std::size_t batch = 1;
  std::chrono::milliseconds healthy_for{};
  Phase phase = Phase::trying;
  std::string error{};           ///< why it is undone
  bool is_only_planned = false;  ///< in a dry run
  UnknownMembers unknown{};

  [[nodiscard]] bool is_tried_on(const std::string& machine) const;
  [[nodiscard]] bool is_undone_later_on(const std::string& machine) const;
  /// "DB_HOST,DB_USER --label env=prod version 7"
  [[nodiscard]] std::string title() const;
  [[nodiscard]] std::string_view status() const;
  static const DocumentType document;
};

/// A change as users see it, without values.
struct VarChangePage {
  VarChange change{};
  std::optional<std::vector<std::string>> warnings{};
  std::optional<std::string> stalled{};
  std::string waits_for{};
  std::string digest{};
  std::vector<std::string> notes{};
  static const DocumentType document;
};

struct VarTable {
  static constexpr std::size_t max_bytes = std::size_t{8} << 20, max_values = max_bytes / 8, kept_changes = 4;
  /// Limits the entries alone, so that the steps of a change always fit into the table.
  static constexpr std::size_t max_entry_bytes = std::size_t{1} << 20;

  std::uint64_t version = 0;
  RowList<VarEntry> entries{};   ///< sorted by key
  RowList<VarChange> changes{};  ///< the newest last; only that one can be unfinished
  UnknownMembers unknown{};

  [[nodiscard]] const VarChange* running() const;
  /// What can be read of the skipped entries, without their values.
  [[nodiscard]] VarEntries skipped_vars() const;
  /// As `skipped_var_names`, without the rows whose replacement the machine is trying.
  [[nodiscard]] std::vector<std::string> skipped_on(const std::string& machine) const;
  /// The entries that select the machine at this moment, with removed ones and without those of skipped names.
  [[nodiscard]] VarEntries entries_on(const RuleMachine& machine) const;
  /// Adds the entry, or replaces the one with its key, even if that is skipped.
  void put(const VarEntry& entry);
  /// Ends the trial of the running change: accepts it or, with an `error`, undoes it.
  void decide(std::string error);

  [[nodiscard]] static std::vector<TableRows> rows();
  /// Machines keep the value with the later stamp, so an entry that has won a merge must have the later one.
  ///
  ///  1. Two replicas of the table have different values of a variable, and a machine has the one with the later stamp.
  ///  2. The merge chooses the other value.
  ///  3. The chosen entry's stamp is raised. Otherwise the machine would keep the value that has lost.
  void reconcile(const VarTable& replica);
  static const DocumentType document;
};

}  // namespace p2p
