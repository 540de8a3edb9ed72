// CoordinatorTable: a table that only the coordinators hold. It survives a failover, `recover` and a restore. `Table` is as
// for TableFile. In local mode every node reads the file, which exists only after the first change.
//
//   CoordinatorTable<VarTable> vars(peers, leadership, log, state, spec, "vars");   // vars.json; call `tick` once a second
//   vars.propose(edit, [](Result<Confirmations> coordinators) { ... });
//
// Threads: the main loop. Lifetime: as ReplicatedTable.
#pragma once

#include "fleet/replicated_table.hpp"
#include "fleet/table_file.hpp"

namespace p2p {

template <class Table>
class CoordinatorTable {
 public:
  using Edit = typename TableFile<Table>::Edit;
  static constexpr int first_level = 10;  ///< of the protocol

  CoordinatorTable(Peers& peers, const Leadership& leadership, Log& log, const StateDir& state,
                   const TableSpec& spec, const std::string& name)
      : peers_(peers),
        leadership_(leadership),
        name_(spec.format.name),
        file_(state, name + ".json", spec.format, leadership.signer(),
              "the table of " + name_ + " is full; remove those that you no longer need"),
        table_(peers, leadership, log, spec, file_) {
    const auto apply = [this](std::string_view text) {
      const Result<bool> accepted = table_.accept(text);
      return accepted ? Result<void>() : fail(accepted.error());
    };
    file_.share(leadership.store(), name);
    leadership.store().add(
        name, {[this] { return std::string(file_.document()); }, apply, [this] { return reissue(); }});
    table_.on_change([this](bool) { damage_.clear(); });
    (void)read();
  }

  /// Empty on a worker, and if the file has never been readable.
  [[nodiscard]] const Table& snapshot() const noexcept { return file_.table(); }
  /// The current table, or why this node has none.
  [[nodiscard]] Result<const Table*> read() {
    if (!leadership_.signer().may_sign()) return fail(leadership_.not_leader());
    if (const Result<bool> newer = file_.refresh(); !newer)
      damage_ = newer.error().message() + "; restore the file from a backup";
    else if (*newer)
      damage_.clear();
    if (!damage_.empty() && file_.version() == 0) return fail(Errc::unavailable, damage_);
    return &snapshot();
  }
  /// For Feature::problems; empty: there is none.
  [[nodiscard]] std::string problem() const {
    const Result<void> kept = file_.version() == 0 ? Result<void>() : check_coordinators();
    return kept ? damage_ : kept.error().message();
  }

  void tick() {
    if (!leadership_.signer().may_sign() || !read()) return;
    if (file_.lacks_signature()) (void)reissue();  // the next tick tries again
    table_.cluster_changed(*peers_.members());
  }
  /// As in ReplicatedTable. A standby copies the table after the next tick.
  [[nodiscard]] Result<void> commit(const Edit& edit) { return table_.commit(edit); }
  /// For the changes of users: also waits for the other coordinators. `is_urgent`: one of an earlier release does not
  /// prevent the change, and counts as unreachable.
  void propose(const Edit& edit, Replication::Confirmed done, bool is_urgent = false) {
    if (auto kept = check_coordinators(); !kept && !is_urgent) return done(fail(kept.error()));
    table_.propose(edit, std::move(done));
  }
  [[nodiscard]] Result<void> check_coordinators() const {
    const ClusterViewPtr view = peers_.members();
    for (const std::string& id : leadership_.other_coordinators())
      if (const ClusterMember* const other = view->find(id);
          other != nullptr && other->is_living() && other->level() < first_level)
        return fail(Errc::conflict, "the coordinator " + id + " runs an earlier release, which cannot keep " +
                                        name_ + "; upgrade it");
    return {};
  }

 private:
  [[nodiscard]] Result<void> reissue() {
    constexpr std::uint64_t versions_to_skip = 1000;  // more than a writer that was cut off has made
    if (file_.version() == 0) return {};
    return table_.commit([](Table& table) {
      table.version += versions_to_skip;
      return Result<void>();
    });
  }

  Peers& peers_;
  const Leadership& leadership_;
  const std::string name_;
  TableFile<Table> file_;
  ReplicatedTable<TableFile<Table>> table_;
  std::string damage_;
};

}  // namespace p2p
