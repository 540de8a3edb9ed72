// StoreDatabase as a whole: its schema, and how it is opened, copied and checked.
#include <cerrno>
#include <cstdlib>

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/files/file_io.hpp"
#include "base/files/unique_fd.hpp"
#include "database/store_database.hpp"

namespace p2p {
namespace {

constexpr int store_page_bytes = 4096;
/// A file must have exactly this text, which rules out triggers and views. The value is last, so that the other columns are
/// read without its overflow pages.
constexpr const char* store_schema =
    "CREATE TABLE entries(key TEXT NOT NULL PRIMARY KEY, version TEXT NOT NULL, number INTEGER NOT NULL, "
    "bytes INTEGER NOT NULL, time INTEGER NOT NULL, value TEXT NOT NULL);"
    "CREATE INDEX entries_by_number ON entries(number, key);"
    "CREATE INDEX existing_entries ON entries(key) WHERE version <> '';"
    "CREATE INDEX marks ON entries(number) WHERE version = '';"
    "CREATE TABLE notes(name TEXT NOT NULL PRIMARY KEY, text TEXT NOT NULL);"
    "CREATE TABLE state(keys INTEGER, bytes INTEGER, number INTEGER, head TEXT, forgotten INTEGER, marks "
    "INTEGER, checksum INTEGER);";
/// Without secure_delete, backups would contain deleted values. The WAL is reused after 4 MiB; only a large commit or a slow
/// reader lets it grow further.
constexpr const char* store_settings =
    "PRAGMA trusted_schema = OFF; PRAGMA cell_size_check = ON; PRAGMA secure_delete = ON; PRAGMA temp_store "
    "= MEMORY;"
    "PRAGMA cache_size = -1024; PRAGMA wal_autocheckpoint = 1000; PRAGMA journal_size_limit = 5242880;";

std::string text_of_query(Sqlite& sql, const char* query) {
  std::string text;
  sql.run(query, {}, [&](Sqlite::Row row) {
    text += row.text(0);
    return true;
  });
  return text;
}

Result<void> accept_schema(Sqlite& sql) {
  if (auto set = sql.script(store_settings); !set) return set;
  return sql.transaction(Sqlite::Access::read, [&] {
    if (text_of_query(sql, "SELECT sql || ';' FROM sqlite_master ORDER BY name") != store_schema ||
        text_of_query(sql, "PRAGMA page_size") != std::to_string(store_page_bytes) ||
        text_of_query(sql, "PRAGMA encoding") != "UTF-8" ||
        text_of_query(sql, "SELECT count(*) FROM state") != "1")
      sql.abort_as_damaged("it is not a store, or a newer release wrote it");
  });
}

Result<std::unique_ptr<Sqlite>> connect_to_store(const std::string& file, const std::string& name,
                                                 const char* locking) {
  auto sql = Sqlite::open(file, name);
  Result<void> ready = sql ? (*sql)->script(locking) : fail(sql.error());
  if (ready) ready = accept_schema(**sql);
  if (ready) ready = (*sql)->use_wal();
  if (!ready) return fail(ready.error());
  return sql;
}

}  // namespace

Result<StoreDatabase> StoreDatabase::create(Result<std::unique_ptr<Sqlite>> sql) {
  if (!sql) return fail(sql.error());
  const std::string script = "PRAGMA synchronous = OFF; PRAGMA journal_mode = MEMORY; PRAGMA page_size = " +
                             std::to_string(store_page_bytes) + "; PRAGMA auto_vacuum = FULL;" +
                             store_settings + store_schema +
                             "INSERT INTO state VALUES (0, 0, 0, '', 0, 0, 0)";
  if (auto made = (*sql)->script(script.c_str()); !made) return fail(made.error());
  return StoreDatabase(*std::move(sql));
}

Result<StoreDatabase> StoreDatabase::in_memory() {
  return create(Sqlite::open(":memory:", "a copy of a store"));
}

Result<StoreDatabase> StoreDatabase::temporary(const std::filesystem::path& folder) {
  std::string path = folder / ".copy-XXXXXX";
  if (!UniqueFd(::mkostemp(path.data(), O_CLOEXEC))) return system_failure(path, "open");
  auto sql = Sqlite::open(path, "a copy of a store in " + folder.native());
  ::unlink(path.c_str());
  return create(std::move(sql));
}

Result<StoreDatabase> StoreDatabase::open(const std::filesystem::path& file) {
  const std::string name = "the store of " + file.stem().native() + " (" + file.native() + ")";
  struct stat facts{}, wal{};
  const bool has_wal = ::stat((file.native() + "-wal").c_str(), &wal) == 0 && wal.st_size > 0;
  if (::stat(file.c_str(), &facts) != 0)
    return errno == ENOENT ? fail(Errc::not_found, name + " is missing")
                           : system_failure(file.native(), "stat");
  // SQLite takes an empty file for a new database, and fills a partial page with zeros. A WAL completes an interrupted checkpoint.
  if (facts.st_size < store_page_bytes || (facts.st_size % store_page_bytes != 0 && !has_wal))
    return fail(damaged_database(name, "it is truncated"));
  auto sql = connect_to_store(file, name, "PRAGMA locking_mode = NORMAL");
  // Shared use needs a new file for the index of the WAL. A sole user keeps that in memory (https://sqlite.org/wal.html#noshm).
  const bool lacks_space = !sql && sql.error().detail()["reason"] == Value("disk_full");
  if (lacks_space) sql = connect_to_store(file, name, "PRAGMA locking_mode = EXCLUSIVE");
  if (!sql) return fail(sql.error());
  StoreDatabase database(*std::move(sql));
  database.excludes_others_ = lacks_space;
  // A killed process may have left a commit that reads will now show.
  if (auto synced = has_wal ? database.sync() : Result<void>(); !synced) return fail(synced.error());
  return database;
}

Result<StoreDatabase> StoreDatabase::deserialize(std::string_view bytes, const std::string& name) {
  if (bytes.size() % store_page_bytes != 0) return fail(damaged_database(name, "it is truncated"));
  auto sql = Sqlite::open(":memory:", name);
  if (!sql) return fail(sql.error());
  StoreDatabase database(*std::move(sql));
  Result<void> ready = database.sql_->deserialize(bytes);
  if (ready) ready = accept_schema(*database.sql_);
  if (ready) ready = database.check();
  if (!ready) return fail(ready.error());
  return database;
}

Result<std::string> StoreDatabase::serialize() {
  std::string bytes;
  const auto copied = sql_->transaction(Sqlite::Access::read, [&] {
    if (state()) bytes = sql_->serialize();
  });
  if (!copied) return fail(copied.error());
  // SQLite gives zeros for a page that it cannot read, and reports nothing.
  if (auto checked = deserialize(bytes, sql_->name()); !checked) return fail(checked.error());
  return bytes;
}

/// Checkpoints sync the database, so only the WAL can be behind. SQLite holds no locks on that file.
Result<void> StoreDatabase::sync() {
  if (sql_->file().empty()) return {};
  const std::string path = sql_->file() + "-wal";
  const UniqueFd wal(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (wal) return sync_file(wal.get(), path);
  return errno == ENOENT ? Result<void>() : system_failure(path, "open");
}

Result<void> StoreDatabase::check() {
  constexpr const char* compare_totals =
      "SELECT (SELECT keys, bytes, marks, 0 FROM state) = (SELECT total(version <> ''), total(bytes), "
      "total(version = ''), "
      "total(typeof(key) <> 'text' OR typeof(version) <> 'text' OR "
      "bytes <> (version <> '') * (length(CAST(key AS BLOB)) + length(CAST(value AS BLOB)) + 33)) FROM "
      "entries)";
  static_assert(store_row_overhead == 33);
  return read([&] {
    if (text_of_query(*sql_, "PRAGMA integrity_check(1)") != "ok")
      sql_->abort_as_damaged("it fails SQLite's integrity check");
    if (text_of_query(*sql_, compare_totals) != "1")
      sql_->abort_as_damaged("its rows do not match its totals");
    // A database and a WAL from different moments can form a valid tree that holds parts of commits.
    std::uint64_t checksum = 0;
    Result<void> visited = visit("", true, [&](const StoreRow& row) {
      checksum += store_row_checksum(row);
      return true;
    });
    if (text_of_query(*sql_, "SELECT checksum FROM state") != std::to_string(checksum))
      sql_->abort_as_damaged("its rows do not match its checksum");
    return visited;
  });
}

}  // namespace p2p
