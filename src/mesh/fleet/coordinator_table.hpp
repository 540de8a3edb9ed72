// CoordinatorTable: a table that only the coordinators hold. It survives a failover, `recover` and a restore. `Table` is as
// for TableFile. In local mode every node reads the file, which exists only after the first change.
//
//   CoordinatorTable<VarTable> vars(peers, leadership, log, state, spec, vars_file);   // call `tick` once a second
//   vars.propose(edit, [](Result<Confirmations> coordinators) { ... });
//
// Threads: the main loop. Lifetime: as ReplicatedTable.
#pragma once

#include "fleet/replicated_table.hpp"
#include "fleet/table_file.hpp"
#include "state/cluster_file.hpp"

namespace p2p {

template <class Table>
class CoordinatorTable {
 public:
  using Edit = typename TableFile<Table>::Edit;

  CoordinatorTable(Peers& peers, const Leadership& leadership, Log& log, const StateDir& state,
                   const TableSpec& spec, const ClusterFile& file)
      : peers_(peers),
        leadership_(leadership),
        name_(spec.format.name),
        file_(state, file.file_name(), spec.format, leadership.signer(),
              "the table of " + name_ + " is full; remove those that you no longer need"),
        table_(peers, leadership, log, spec.for_coordinators(), file_) {
    const std::string name(file.name);
    const auto apply = [this](std::string_view text) { return table_.adopt(text); };
    file_.writes().use(peers.loop());
    file_.share(leadership, peers.loop().clock(), name);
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
    if (awaits_merge()) return fail(Errc::unavailable, problems({}).front().reason);
    return &snapshot();
  }
  /// For Feature::problems, including the rows that are skipped. `kind`: that of the feature's problems.
  [[nodiscard]] std::vector<FeatureProblem> problems(std::string_view kind) const {
    std::vector<FeatureProblem> all;
    if (awaits_merge())
      all.push_back(make_problem(kind, ProblemCode::table_awaits_merge, {name_}));
    else if (!damage_.empty())
      all.push_back(make_problem(kind, ProblemCode::table_damaged, {damage_}));
    if constexpr (requires { Table::document; })
      for (const SkippedEntry& entry : TableDocument::of<Table>().skipped(&snapshot()))
        all.push_back(entry.problem(kind));
    return all;
  }

  void tick() {
    if (!leadership_.signer().may_sign() || (!read() && !awaits_merge())) return;
    if (file_.lacks_signature())
      table_.commit_later(&skip_versions, [](const Result<void>&) {});  // the next tick tries again
    table_.cluster_changed(*peers_.members());
  }
  /// As in ReplicatedTable. A standby copies the table after the next tick.
  [[nodiscard]] Result<void> commit(const Edit& edit) { return table_.commit(edit); }
  /// For timers, which skip their turn while `is_writing`.
  void commit_later(const Edit& edit, WriteQueue::Done done) { table_.commit_later(edit, std::move(done)); }
  void propose_later(const Edit& edit, Replication::Confirmed done) {
    table_.propose_later(edit, std::move(done));
  }
  [[nodiscard]] bool is_writing() { return file_.writes().is_busy(); }
  /// For the changes of users: also waits for the other coordinators.
  void propose(const Edit& edit, Replication::Confirmed done) { table_.propose(edit, std::move(done)); }
  /// For the handlers of change_route: `done` gets `response` once the change is made, or else the error.
  template <class Done, class Response>
  void propose(const Edit& edit, Done done, Response response)
    requires std::is_class_v<Response>
  {
    propose(edit, [done, response](const Result<Confirmations>& made) {
      done(made ? Result<Response>(response) : fail(made.error()));
    });
  }

 private:
  /// The copy may have a secret that has been replaced since.
  [[nodiscard]] bool awaits_merge() const {
    return file_.has_diverged() && leadership_.is_standby() && !leadership_.store().is_shared();
  }
  static Result<void> skip_versions(Table& table) {
    constexpr std::uint64_t versions_to_skip = 1000;  // more than a writer that was cut off has made
    table.version += versions_to_skip;
    return {};
  }
  [[nodiscard]] Result<void> reissue() {
    return file_.version() == 0 ? Result<void>() : table_.commit(&skip_versions);
  }

  Peers& peers_;
  const Leadership& leadership_;
  const std::string name_;
  TableFile<Table> file_;
  ReplicatedTable<TableFile<Table>> table_;
  std::string damage_;
};

}  // namespace p2p
