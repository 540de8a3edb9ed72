#include "database/sqlite.hpp"

#include <algorithm>
#include <cerrno>
#include <mutex>

#include <dlfcn.h>
#include <sqlite3.h>

#include "base/files/disk_wait.hpp"
#include "base/processes/process_limits.hpp"

// clang-format off
#define P2P_SQLITE_FUNCTIONS(X) \
  X(backup_finish) X(backup_init) X(backup_step) X(bind_int64) X(bind_text) X(busy_timeout) X(close) X(column_blob) \
  X(column_bytes) X(column_int64) X(db_filename) X(db_status) X(deserialize) X(errcode) X(errstr) X(exec) \
  X(extended_result_codes) X(finalize) X(free) X(malloc64) X(open_v2) X(prepare_v2) X(reset) X(serialize) X(step) \
  X(stmt_status) X(system_errno)
// clang-format on

namespace p2p {
namespace {

struct SqliteLibrary {
#define P2P_DECLARE(name) decltype(&::sqlite3_##name) name = nullptr;  // NOLINT(bugprone-macro-parentheses)
  P2P_SQLITE_FUNCTIONS(P2P_DECLARE)
#undef P2P_DECLARE
  bool is_loaded = false;
};
constinit SqliteLibrary sqlite;

constexpr int lock_timeout_ms = 10'000;
/// Two bytes of the header are 2 in WAL mode, which a database in memory cannot have (https://sqlite.org/fileformat2.html).
constexpr std::size_t header_bytes = 100, journal_mode_offset = 18;

Error database_error(const std::string& why) {
  return {Errc::unavailable, why, Value{{"sent", false}, {"cause", why}}};
}

}  // namespace

Result<void> load_sqlite() {
  static std::mutex mutex;
  const std::lock_guard lock(mutex);
  if (sqlite.is_loaded) return {};
#ifdef P2P_PORTABLE  // linked in
#define P2P_FIND(name) sqlite.name = &::sqlite3_##name;
#else
  const auto unusable = [] {
    const std::string reason = ::dlerror();  // NOLINT(concurrency-mt-unsafe): glibc keeps it for each thread
    return fail(database_error("SQLite: cannot be loaded (" + reason + "); install the package libsqlite3-0")
                    .with("reason", "library_missing"));
  };
  void* const library = ::dlopen("libsqlite3.so.0", RTLD_NOW);
  if (library == nullptr) return unusable();
#define P2P_FIND(name)                                                                       \
  sqlite.name = reinterpret_cast<decltype(sqlite.name)>(::dlsym(library, "sqlite3_" #name)); \
  if (sqlite.name == nullptr) return unusable();
#endif
  P2P_SQLITE_FUNCTIONS(P2P_FIND)
#undef P2P_FIND
  sqlite.is_loaded = true;
  return {};
}

Error damaged_database(const std::string& name, const std::string& why) {
  return {Errc::unavailable, name + " is damaged (" + why + ")",
          Value{{"reason", "store_damaged"}, {"sent", false}}};
}

std::uint64_t Sqlite::Row::number(int column) const {
  return static_cast<std::uint64_t>(sqlite.column_int64(statement, column));
}

std::string Sqlite::Row::text(int column) const {
  const auto* const bytes = static_cast<const char*>(sqlite.column_blob(statement, column));
  if (bytes == nullptr) return {};
  return {bytes, static_cast<std::size_t>(sqlite.column_bytes(statement, column))};
}

Result<std::unique_ptr<Sqlite>> Sqlite::open(const std::string& path, std::string name) {
  if (auto loaded = load_sqlite(); !loaded) return fail(loaded.error());
  auto sql = std::make_unique<Sqlite>(std::move(name));
  sql->check(
      sqlite.open_v2(path.c_str(), &sql->connection_, SQLITE_OPEN_READWRITE | SQLITE_OPEN_NOMUTEX, nullptr));
  if (auto opened = sql->take_outcome(); !opened) return fail(opened.error());
  sqlite.extended_result_codes(sql->connection_, 1);
  sqlite.busy_timeout(sql->connection_, lock_timeout_ms);
  return sql;
}

Sqlite::~Sqlite() {
  for (const auto& [sql, statement] : statements_) sqlite.finalize(statement);
  sqlite.close(connection_);
}

std::string Sqlite::file() const { return sqlite.db_filename(connection_, "main"); }

// ---------------------------------------------------------------- errors

void Sqlite::check(int code, bool is_commit) {
  if (code == SQLITE_OK || code == SQLITE_ROW || code == SQLITE_DONE) return;
  const int kind = code & 0xff;
  // The statements are fixed, so only the file can make one invalid.
  if (kind == SQLITE_CORRUPT || kind == SQLITE_NOTADB || kind == SQLITE_ERROR || kind == SQLITE_CONSTRAINT)
    return abort_as_damaged(sqlite.errstr(code));
  int number = 0;
  if (kind == SQLITE_IOERR || kind == SQLITE_CANTOPEN)
    number = is_commit ? errno : sqlite.system_errno(connection_);  // SQLite does not record a commit's
  const bool is_full = kind == SQLITE_FULL || number == ENOSPC || number == EDQUOT;
  std::string why = name_ + (is_commit || is_full ? " cannot be saved: " : " cannot be used: ");
  why += is_full ? "disk full (No space left on device)" : sqlite.errstr(code);
  if (number != 0 && !is_full) why += " (" + system_error_text(number) + ")";
  // After a failed write, the commit is incomplete. After a failed sync, it may be found at the next start.
  if (is_commit && (kind == SQLITE_IOERR || kind == SQLITE_NOMEM) && code != SQLITE_IOERR_WRITE)
    return abort({Errc::unavailable,
                  "store: outcome unknown: " + why + "; read the key before you repeat the write",
                  Value{{"reason", "outcome_unknown"}, {"sent", true}, {"cause", why}}});
  abort(is_full ? database_error(why).with("reason", "disk_full") : database_error(why));
}

void Sqlite::abort(Error error) {
  if (!error_) error_ = std::move(error);
}

void Sqlite::abort_as_damaged(const std::string& why) {
  if (!error_) error_ = damage_ = damaged_database(name_, why);
}

Result<void> Sqlite::take_outcome() {
  if (const std::optional<Error> error = std::exchange(error_, {})) return fail(*error);
  return {};
}

// ---------------------------------------------------------------- statements

Result<void> Sqlite::script(const char* sql) {
  check(sqlite.exec(connection_, sql, nullptr, nullptr, nullptr));
  return take_outcome();
}

void Sqlite::run(const char* sql, std::initializer_list<Argument> arguments,
                 const std::function<bool(Row)>& each) {
  if (error_) return;
  sqlite3_stmt*& statement = statements_[sql];
  if (statement == nullptr) check(sqlite.prepare_v2(connection_, sql, -1, &statement, nullptr));
  if (error_) return;
  int position = 0;
  for (const Argument& argument : arguments) {
    if (const auto* const text = std::get_if<std::string_view>(&argument))
      check(sqlite.bind_text(statement, ++position, text->empty() ? "" : text->data(),
                             static_cast<int>(text->size()), nullptr));
    else
      check(sqlite.bind_int64(statement, ++position,
                              static_cast<sqlite3_int64>(std::get<std::uint64_t>(argument))));
  }
  while (!error_) {
    const int code = sqlite.step(statement);
    check(code);
    if (code != SQLITE_ROW || !each(Row{statement})) break;
  }
  sqlite.reset(statement);
}

void Sqlite::truncate(const char* sql) {
  check(sqlite.exec(connection_, "PRAGMA secure_delete = FAST", nullptr, nullptr, nullptr));
  run(sql);
  check(sqlite.exec(connection_, "PRAGMA secure_delete = ON", nullptr, nullptr, nullptr));
  has_truncated_ = true;
}

Result<void> Sqlite::use_wal() {
  is_durable_ = true;
  return script("PRAGMA journal_mode = WAL");
}

void Sqlite::set_access(Access access) {
  if (!is_durable_ || access == Access::read || access == last_write_) return;
  const char* const sql =
      access == Access::write ? "PRAGMA synchronous = NORMAL" : "PRAGMA synchronous = FULL";
  check(sqlite.exec(connection_, sql, nullptr, nullptr, nullptr));
  if (!error_) last_write_ = access;
}

void Sqlite::commit(Access access) {
  if (error_ || access == Access::read) return run("COMMIT");
  const DiskWait wait(file());
  errno = 0;
  check(sqlite.exec(connection_, "COMMIT", nullptr, nullptr, nullptr), true);
  trim_wal();
}

/// SQLite shortens the WAL only at the next commit, which may never come. If a reader is in the way, it is left to that.
void Sqlite::trim_wal() {
  constexpr unsigned large_commit_pages = 1000;
  const unsigned before = std::exchange(pages_before_commit_, pages_written());
  const bool frees_space =
      std::exchange(has_truncated_, false) || pages_before_commit_ - before >= large_commit_pages;
  if (error_ || !frees_space) return;
  sqlite.busy_timeout(connection_, 0);
  sqlite.exec(connection_, "PRAGMA wal_checkpoint(TRUNCATE)", nullptr, nullptr, nullptr);
  sqlite.busy_timeout(connection_, lock_timeout_ms);
}

unsigned Sqlite::pages_written() const {
  int pages = 0, ignored = 0;
  sqlite.db_status(connection_, SQLITE_DBSTATUS_CACHE_WRITE, &pages, &ignored, 0);
  return static_cast<unsigned>(pages);
}

Result<void> Sqlite::transaction(Access access, const std::function<void()>& work) {
  if (is_in_transaction_) {
    work();
    return error_ ? fail(*error_) : Result<void>();
  }
  set_access(access);
  run(access == Access::read ? "BEGIN" : "BEGIN IMMEDIATE");
  is_in_transaction_ = true;
  if (!error_) work();
  is_in_transaction_ = false;
  commit(access);
  if (error_)
    sqlite.exec(connection_, "ROLLBACK", nullptr, nullptr, nullptr);  // SQLite may have done so already
  return take_outcome();
}

std::pair<std::size_t, std::size_t> Sqlite::work_done() const {
  int steps = 0;
  for (const auto& [sql, statement] : statements_)
    if (statement != nullptr) steps += sqlite.stmt_status(statement, SQLITE_STMTSTATUS_VM_STEP, 0);
  return {steps, pages_written()};
}

// ---------------------------------------------------------------- whole databases

std::string Sqlite::serialize() {
  sqlite3_int64 size = 0;
  const std::unique_ptr<void, void (*)(void*)> image(sqlite.serialize(connection_, "main", &size, 0),
                                                     sqlite.free);
  if (!image) {
    check(SQLITE_NOMEM);
    return {};
  }
  std::string bytes(static_cast<const char*>(image.get()), static_cast<std::size_t>(size));
  bytes.replace(journal_mode_offset, 2, 2, '\2');
  return bytes;
}

Result<void> Sqlite::deserialize(std::string_view bytes) {
  if (bytes.size() < header_bytes) return fail(damaged_database(name_, "it is truncated"));
  auto* const image = static_cast<unsigned char*>(sqlite.malloc64(bytes.size()));
  if (image == nullptr) return fail(database_error(name_ + " cannot be used: out of memory"));
  std::ranges::copy(bytes, reinterpret_cast<char*>(image));
  std::fill_n(image + journal_mode_offset, 2, 1);
  const auto size = static_cast<sqlite3_int64>(bytes.size());
  check(sqlite.deserialize(connection_, "main", image, size, size,
                           SQLITE_DESERIALIZE_FREEONCLOSE | SQLITE_DESERIALIZE_RESIZEABLE));
  return take_outcome();
}

Result<void> Sqlite::assign(Sqlite& source) {
  set_access(Access::synced_write);
  if (error_) return take_outcome();
  const DiskWait wait(file());
  sqlite3_backup* const copy = sqlite.backup_init(connection_, "main", source.connection_, "main");
  if (copy == nullptr)
    return fail(database_error(name_ + " cannot be replaced: " + sqlite.errstr(sqlite.errcode(connection_))));
  errno = 0;
  const int code = sqlite.backup_step(copy, -1);
  sqlite.backup_finish(copy);
  check(code, true);
  trim_wal();
  return take_outcome();
}

}  // namespace p2p
