#include "database/store_database.hpp"

#include <algorithm>

#include <zlib.h>

#include "base/json/json.hpp"

namespace p2p {
namespace {

/// The columns are key, version, number and value. SQLite has no checksums, and values are sent on as they are.
StoreRow read_store_row(Sqlite& sql, Sqlite::Row columns) {
  StoreRow row{columns.text(0), columns.text(1), columns.text(3), columns.number(2)};
  if (!row.exists()) return row;
  const Result<Value> value = json::parse(row.value, {.values = SIZE_MAX}, json::no_levels);
  if (!value && value.error().code() == Errc::overloaded) sql.abort(value.error());
  if (!value) sql.abort_as_damaged("a value is not JSON");
  return row;
}

/// `fill` sets the result, in a transaction.
template <class T>
Result<T> read_from(Sqlite& sql, const auto& fill) {
  T result{};
  if (auto ended = sql.transaction(Sqlite::Access::read, [&] { fill(result); }); !ended)
    return fail(ended.error());
  return result;
}

struct StoreTotals {
  StoreState state;
  std::size_t marks = 0;
  std::uint64_t checksum = 0;
};

StoreTotals read_totals(Sqlite& sql) {
  StoreTotals totals;
  sql.run("SELECT keys, bytes, number, head, forgotten, marks, checksum FROM state", {},
          [&](Sqlite::Row row) {
            totals = {{{row.number(0), row.number(1)}, row.number(2), row.text(3), row.number(4)},
                      row.number(5),
                      row.number(6)};
            return false;
          });
  return totals;
}

Result<StorePage> read_page(Sqlite& sql, const char* query, std::initializer_list<Sqlite::Argument> arguments,
                            StoreSize limit) {
  return read_from<StorePage>(sql, [&](StorePage& page) {
    page.state = read_totals(sql).state;
    std::size_t bytes = 0;
    sql.run(query, arguments, [&](Sqlite::Row columns) {
      StoreRow row = read_store_row(sql, columns);
      bytes += row.key.size() + row.value.size();
      page.is_last = page.rows.empty() || (page.rows.size() < limit.keys && bytes <= limit.bytes);
      if (page.is_last) page.rows.push_back(std::move(row));
      return page.is_last;
    });
  });
}

void write_row(Sqlite& sql, const StoreRow& row, std::uint64_t seconds, StoreTotals& totals) {
  StoreSize& size = totals.state.size;
  sql.run("SELECT bytes, version, value FROM entries WHERE key = ?", {row.key}, [&](Sqlite::Row old) {
    size.bytes -= old.number(0);
    totals.checksum -= store_row_checksum({row.key, old.text(1), old.text(2)});
    --(old.number(0) > 0 ? size.keys : totals.marks);
    return false;
  });
  size.bytes += row.bytes();
  totals.checksum += store_row_checksum(row);
  ++(row.exists() ? size.keys : totals.marks);
  sql.run(
      "INSERT INTO entries VALUES (?1, ?2, ?3, ?4, ?5, ?6) "
      "ON CONFLICT (key) DO UPDATE SET version = ?2, number = ?3, bytes = ?4, time = ?5, value = ?6",
      {row.key, row.version, row.number == 0 ? totals.state.number : row.number, row.bytes(), seconds,
       row.exists() ? row.value : std::string_view()});
}

/// Removes up to `count` of the oldest marks.
void forget_marks(Sqlite& sql, std::size_t count, std::uint64_t seconds, StoreTotals& totals) {
  if (totals.marks <= StoreDatabase::min_marks) return;
  std::vector<std::uint64_t> ids;
  sql.run("SELECT rowid, number, time FROM entries INDEXED BY marks WHERE version = '' ORDER BY number", {},
          [&](Sqlite::Row mark) {
            const bool is_recent = mark.number(2) + StoreDatabase::time_marked.count() >= seconds;
            if (is_recent && totals.marks <= StoreDatabase::max_marks) return false;
            ids.push_back(mark.number(0));
            totals.state.forgotten = std::max(totals.state.forgotten, mark.number(1));
            return --totals.marks > StoreDatabase::min_marks && ids.size() < count;
          });
  for (const std::uint64_t id : ids) sql.run("DELETE FROM entries WHERE rowid = ?", {id});
}

}  // namespace

std::uint64_t store_row_checksum(const StoreRow& row) {
  if (!row.exists()) return 0;
  uLong sum = 0;
  for (const std::string* text : {&row.key, &row.version, &row.value})
    sum = ::crc32_z(sum, reinterpret_cast<const Bytef*>(text->data()), text->size());
  return sum;
}

// ---------------------------------------------------------------- reading

Result<void> StoreDatabase::read(const std::function<Result<void>()>& work) {
  return sql_->transaction(Sqlite::Access::read, [&] {
    if (auto worked = work(); !worked) sql_->abort(worked.error());
  });
}

Result<StoreState> StoreDatabase::state() {
  return read_from<StoreState>(*sql_, [&](StoreState& state) { state = read_totals(*sql_).state; });
}

Result<StoreRow> StoreDatabase::find(const std::string& key) {
  return read_from<StoreRow>(*sql_, [&](StoreRow& row) {
    row.key = key;
    sql_->run("SELECT key, version, number, value FROM entries WHERE key = ?", {key},
              [&](Sqlite::Row columns) {
                row = read_store_row(*sql_, columns);
                return false;
              });
  });
}

/// The index has no marks, of which a queue leaves thousands before its first key.
Result<void> StoreDatabase::visit(const std::string& first, bool with_values, const Visitor& visitor) {
  return sql_->transaction(Sqlite::Access::read, [&] {
    sql_->run(
        "SELECT key, version, number, CASE WHEN ?2 THEN value END FROM entries INDEXED BY existing_entries "
        "WHERE version <> '' AND key >= ?1 ORDER BY key",
        {first, std::uint64_t{with_values}}, [&](Sqlite::Row row) {
          return visitor(with_values ? read_store_row(*sql_, row)
                                     : StoreRow{row.text(0), row.text(1), "", row.number(2)});
        });
  });
}

Result<StorePage> StoreDatabase::rows_after(const std::string& key, StoreSize limit) {
  return read_page(*sql_,
                   "SELECT key, version, number, value FROM entries INDEXED BY existing_entries "
                   "WHERE version <> '' AND key > ? ORDER BY key",
                   {key}, limit);
}

Result<StorePage> StoreDatabase::changes_after(const StoreCursor& cursor, StoreSize limit) {
  return read_page(
      *sql_,
      "SELECT key, version, number, value FROM entries WHERE (number, key) > (?, ?) ORDER BY number, key",
      {cursor.number + (cursor.key.empty() ? 1 : 0), cursor.key}, limit);
}

Result<StoreNotes> StoreDatabase::notes() {
  return read_from<StoreNotes>(*sql_, [&](StoreNotes& all) {
    sql_->run("SELECT name, text FROM notes", {}, [&](Sqlite::Row row) {
      all[row.text(0)] = row.text(1);
      return true;
    });
  });
}

Result<std::string> StoreDatabase::note(const std::string& name) {
  return read_from<std::string>(*sql_, [&](std::string& text) {
    sql_->run("SELECT text FROM notes WHERE name = ?", {name}, [&](Sqlite::Row row) {
      text = row.text(0);
      return false;
    });
  });
}

// ---------------------------------------------------------------- writing

Result<void> StoreDatabase::transact(const std::function<Result<void>()>& work, Sync sync) {
  return sql_->transaction(sync == Sync::now ? Sqlite::Access::synced_write : Sqlite::Access::write, [&] {
    if (auto worked = work(); !worked) sql_->abort(worked.error());
  });
}

Result<void> StoreDatabase::set_notes(const StoreNotes& notes, Sync sync) {
  const auto write = [&]() -> Result<void> {
    for (const auto& [name, text] : notes) {
      if (text.empty())
        sql_->run("DELETE FROM notes WHERE name = ?", {name});
      else
        sql_->run("REPLACE INTO notes VALUES (?, ?)", {name, text});
    }
    return {};
  };
  return transact(write, sync);
}

Result<void> StoreDatabase::apply(const StoreCommit& commit, Sync sync) {
  constexpr std::size_t extra_marks_to_forget = 16;  // so that they dwindle, and no commit pays for all
  const auto seconds = static_cast<std::uint64_t>(now_.time_since_epoch() / std::chrono::seconds(1));
  const auto write = [&]() -> Result<void> {
    StoreTotals totals = read_totals(*sql_);
    StoreState& state = totals.state;
    if (commit.previous_head && *commit.previous_head != state.head)
      return fail(Errc::conflict, "store: the commit does not follow the last one of this copy");
    if (auto noted = set_notes(commit.notes); !noted) return noted;
    if (commit.clears) {
      if (commit.rows.empty())
        sql_->truncate("DELETE FROM entries");
      else
        sql_->run("DELETE FROM entries");
      totals = {};
    }
    state.number = commit.number;
    state.forgotten = std::max(state.forgotten, commit.forgotten.value_or(commit.clears ? commit.number : 0));
    for (const StoreRow& row : commit.rows) write_row(*sql_, row, seconds, totals);
    forget_marks(*sql_, commit.rows.size() + extra_marks_to_forget, seconds, totals);
    sql_->run(
        "UPDATE state SET keys = ?, bytes = ?, number = ?, head = ?, forgotten = ?, marks = ?, checksum = ?",
        {state.size.keys, state.size.bytes, state.number, commit.head, state.forgotten, totals.marks,
         totals.checksum});
    return {};
  };
  return transact(write, sync);
}

}  // namespace p2p
