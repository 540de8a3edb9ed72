// VarEntry: the value of one variable on the machines that it selects, and the rule that chooses among entries.
//
// Pure. Threads: any.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "model/selection.hpp"

namespace p2p {

struct VarEntry {
  static constexpr std::size_t max_value = std::size_t{64} << 10;

  std::string name{};
  Selection selection{};                ///< sorted
  std::vector<std::string> services{};  ///< that may read it; jobs may read any entry but an owner's
  std::string value{};
  bool is_secret = false;
  /// A removed entry stays in the table without its value, so that machines can tell a removal from an old backup.
  bool is_removed = false;
  std::int64_t version = 0;  ///< the id of the change that set it
  /// When it was set, in ms, raised above all earlier stamps. Unlike `version`, a restore does not reset it.
  std::int64_t stamp = 0;
  std::string set_by{};
  bool is_withheld = false;  ///< a machine has it without its value, which no service there reads
  bool reloads = false;      ///< its services take it by a reload, not by config_changed()
  /// A user has set it by the rule `own:`. It reaches no job, and no service that could act beyond its own account.
  bool is_by_owner = false;
  UnknownMembers unknown{};

  /// Identifies the entry: "DB_HOST --label env=prod".
  [[nodiscard]] std::string key() const { return name + ' ' + selection.text(); }
  /// An empty name stands for jobs.
  [[nodiscard]] bool is_for(std::string_view service) const;
  /// Its precedence on a machine that it selects: 3 if it names the machine exactly, 2 for labels or globs, and 1 for `*`.
  [[nodiscard]] int rank_on(const std::string& machine) const;

  static const DocumentType document;
};
using VarEntries = std::vector<VarEntry>;

/// An entry as users see it: without its value if that is secret or withheld.
struct VarRow {
  struct Reader {
    std::optional<std::string> service{};
    bool applies = false;
    std::string reason{};
    static const DocumentType document;
  };

  VarEntry entry{};
  std::optional<std::int64_t> machines{};
  std::vector<Reader> readers{};
  std::string digest{};
  static const DocumentType document;
};

/// With all values, for a machine's file.
[[nodiscard]] Value stored_vars(const VarEntries& entries);

/// The names of the skipped rows; "*" for a row without one. No entry of such a name may be chosen, since the skipped row may take
/// precedence on any machine.
[[nodiscard]] std::vector<std::string> skipped_var_names(const RowList<VarEntry>& rows);
[[nodiscard]] bool is_var_skipped(const std::vector<std::string>& names, const std::string& name);
[[nodiscard]] Error skipped_var_error(const std::string& name);

/// For the entries of one change: "DB_HOST,DB_USER --label env=prod". It leaves out the removals that complete a move.
[[nodiscard]] std::string var_names_text(const VarEntries& entries);

/// The terms of a secret's `nodes` that a joining machine could match by the name that it chooses.
[[nodiscard]] std::vector<std::string> unknown_secret_names(const VarEntry& entry,
                                                            const std::vector<RuleMachine>& machines);

// The functions below require entries that are sorted by key, as `put_var` leaves them.

[[nodiscard]] const VarEntry* find_var(const VarEntries& entries, const VarEntry& like);
/// The definition_digest of all entries of that name, without the values of secrets.
[[nodiscard]] std::string var_digest(const VarEntries& entries, const std::string& name);
/// Adds the entry, or replaces the one with its key.
void put_var(VarEntries& entries, VarEntry entry);

/// Returns the entry of the highest rank; all `entries` must select `machine`. Fails with not_found if there is none, and with
/// conflict if two have that rank.
[[nodiscard]] Result<const VarEntry*> choose_var(const VarEntries& entries, const std::string& machine,
                                                 const std::string& name, const std::string& service);
/// Prepares such entries for sending to the machine. Only those that a service will read keep their values.
[[nodiscard]] VarEntries vars_for_services(const VarEntries& entries, const std::string& machine);

}  // namespace p2p
