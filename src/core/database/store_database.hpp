// StoreDatabase: one service's store in SQLite. It applies commits of any size; rounds enforce the limits.
//
// Failures are `unavailable`, with the `reason` store_damaged, disk_full, library_missing, outcome_unknown (a commit may be on
// the disk), or none. Except after outcome_unknown, nothing has changed.
//
// Threads: one at a time; all calls block. Several processes may open a file. A process that has it open must not open the file
// or its -shm in any other way, because closing that descriptor would release SQLite's locks.
#pragma once

#include <filesystem>
#include <memory>

#include "base/time/clock.hpp"
#include "database/sqlite.hpp"
#include "database/store_rows.hpp"

namespace p2p {

[[nodiscard]] inline bool is_store_damage(const Error& error) {
  return error.detail()["reason"] == Value("store_damaged");
}

/// A database keeps the sum over its rows. 0 for a deleted one.
[[nodiscard]] std::uint64_t store_row_checksum(const StoreRow& row);

/// After the row `key` of the commit `number`; without a key, after that whole commit.
struct StoreCursor {
  std::uint64_t number = 0;
  std::string key{};
};

struct StorePage {
  StoreState state{};  ///< at the moment of reading
  std::vector<StoreRow> rows{};
  bool is_last = true;
};

class StoreDatabase final : public StoreRows {
 public:
  /// `later`: a power failure may undo the last commits, but never a part of one.
  enum class Sync { now, later };
  /// Deleted rows stay marked for that long, within these numbers. Later commits remove the marks.
  static constexpr std::chrono::seconds time_marked{60};
  static constexpr std::size_t min_marks = 1000, max_marks = 50'000;

  /// not_found if there is no such file.
  [[nodiscard]] static Result<StoreDatabase> open(const std::filesystem::path& file);
  [[nodiscard]] static Result<StoreDatabase> in_memory();
  /// Empty, in a file of `folder` that has no name.
  [[nodiscard]] static Result<StoreDatabase> temporary(const std::filesystem::path& folder);
  /// In memory, from bytes of any origin, which must pass `check`. Errors begin with `name`.
  [[nodiscard]] static Result<StoreDatabase> deserialize(std::string_view bytes, const std::string& name);

  [[nodiscard]] Result<StoreState> state() override;
  /// A marked row has its number.
  [[nodiscard]] Result<StoreRow> find(const std::string& key) override;
  [[nodiscard]] Result<void> visit(const std::string& first, bool with_values,
                                   const Visitor& visitor) override;
  [[nodiscard]] Result<StoreNotes> notes();
  /// Empty if there is none.
  [[nodiscard]] Result<std::string> note(const std::string& name);
  /// Existing rows, by key.
  [[nodiscard]] Result<StorePage> rows_after(const std::string& key, StoreSize limit = store_commit_limit);
  /// Rows and marks, by number and key. A row has only its last change, so only all pages together are whole commits: they lead
  /// to the `state` of the last page, even with writes in between. No page's `forgotten` may exceed the number that the reader
  /// had or, if it began with nothing, the number of the first page.
  [[nodiscard]] Result<StorePage> changes_after(const StoreCursor& cursor,
                                                StoreSize limit = store_commit_limit);

  /// All or nothing. `conflict` if the previous head differs.
  [[nodiscard]] Result<void> apply(const StoreCommit& commit, Sync sync = Sync::now);
  /// As in a commit, but the number and the head stay.
  [[nodiscard]] Result<void> set_notes(const StoreNotes& notes, Sync sync = Sync::now);
  /// No other process writes during `work`. What it applies is committed together, unless it fails.
  [[nodiscard]] Result<void> transact(const std::function<Result<void>()>& work, Sync sync = Sync::now);
  /// `work` only reads, and sees one state.
  [[nodiscard]] Result<void> read(const std::function<Result<void>()>& work);
  /// Makes all commits durable.
  [[nodiscard]] Result<void> sync();
  [[nodiscard]] bool is_synced() const { return sql_->is_synced(); }
  /// Copies commits from the WAL into the file. SQLite before 3.51.3 can corrupt the file if another connection writes meanwhile
  /// (https://sqlite.org/wal.html#walresetbug), so use StoreFolder::checkpoint.
  [[nodiscard]] Result<void> checkpoint() { return sql_->script("PRAGMA wal_checkpoint(PASSIVE)"); }
  /// Takes the whole content of `source`, in one synced transaction.
  [[nodiscard]] Result<void> assign(StoreDatabase& source) { return sql_->assign(*source.sql_); }
  /// It was opened on a full disk, and other connections wait until it is closed.
  [[nodiscard]] bool excludes_others() const { return excludes_others_; }
  /// The time of the following commits, by which marks age.
  void set_time(WallTime now) { now_ = now; }

  /// A consistent image, which is a database file by itself and has passed `check`.
  [[nodiscard]] Result<std::string> serialize();
  /// Reads everything: the file's structure, the totals, and each value's JSON.
  [[nodiscard]] Result<void> check();
  /// The damage that any call has met.
  [[nodiscard]] const std::optional<Error>& damage() const { return sql_->damage(); }
  /// For tests: the steps of SQLite's virtual machine, and the pages that it has written.
  [[nodiscard]] std::pair<std::size_t, std::size_t> work_done() const { return sql_->work_done(); }

 private:
  explicit StoreDatabase(std::unique_ptr<Sqlite> sql) : sql_(std::move(sql)) {}
  [[nodiscard]] static Result<StoreDatabase> create(Result<std::unique_ptr<Sqlite>> sql);

  std::unique_ptr<Sqlite> sql_;
  bool excludes_others_ = false;
  WallTime now_{};
};

}  // namespace p2p
