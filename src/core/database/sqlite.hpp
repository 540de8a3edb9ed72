// Sqlite: a connection to a database of the distribution's SQLite, which is loaded on first use. After a statement has failed,
// the following ones do nothing, and their transaction returns the error. StoreDatabase describes the errors.
//
// Threads: one at a time; all calls block.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <variant>

#include "base/result.hpp"

struct sqlite3;
struct sqlite3_stmt;

namespace p2p {

/// After a failure, the next call tries again. Opening a database calls it.
[[nodiscard]] Result<void> load_sqlite();
[[nodiscard]] Error damaged_database(const std::string& name, const std::string& why);

class Sqlite {
 public:
  enum class Access { read, write, synced_write };
  using Argument = std::variant<std::uint64_t, std::string_view>;
  struct Row {
    sqlite3_stmt* statement;
    [[nodiscard]] std::uint64_t number(int column) const;
    [[nodiscard]] std::string text(int column) const;
  };

  /// `path` is an existing file, or ":memory:". Errors begin with `name`.
  [[nodiscard]] static Result<std::unique_ptr<Sqlite>> open(const std::string& path, std::string name);
  explicit Sqlite(std::string name) : name_(std::move(name)) {}
  Sqlite(const Sqlite&) = delete;
  Sqlite& operator=(const Sqlite&) = delete;
  ~Sqlite();

  /// Inside another transaction, it becomes a part of that.
  [[nodiscard]] Result<void> transaction(Access access, const std::function<void()>& work);
  /// Inside a transaction. `sql` is a literal, which is prepared once. `each` returns whether it wants another row.
  void run(const char* sql, std::initializer_list<Argument> arguments = {},
           const std::function<bool(Row)>& each = {});
  /// Runs a statement that empties a table, and needs only a few pages of the WAL. The commit cuts the freed pages off the file, so they
  /// are not overwritten first, and the transaction must not reuse them.
  void truncate(const char* sql);
  void abort(Error error);
  void abort_as_damaged(const std::string& why);
  [[nodiscard]] std::string serialize();

  /// These four run outside transactions. Only after `use_wal` does Access decide about syncs.
  [[nodiscard]] Result<void> use_wal();
  [[nodiscard]] Result<void> script(const char* sql);
  [[nodiscard]] Result<void> deserialize(std::string_view bytes);
  [[nodiscard]] Result<void> assign(Sqlite& source);

  /// Whether this connection's last write, and with it all earlier ones, has been synced.
  [[nodiscard]] bool is_synced() const { return last_write_ != Access::write; }
  [[nodiscard]] const std::string& name() const { return name_; }
  /// Empty in memory.
  [[nodiscard]] std::string file() const;
  [[nodiscard]] const std::optional<Error>& damage() const { return damage_; }
  [[nodiscard]] std::pair<std::size_t, std::size_t> work_done() const;

 private:
  void check(int code, bool is_commit = false);
  void set_access(Access access);
  void commit(Access access);
  void trim_wal();
  [[nodiscard]] unsigned pages_written() const;
  [[nodiscard]] Result<void> take_outcome();

  std::string name_;
  sqlite3* connection_ = nullptr;
  std::map<const char*, sqlite3_stmt*> statements_;
  std::optional<Error> error_, damage_;
  std::optional<Access> last_write_;
  unsigned pages_before_commit_ = 0;
  bool is_durable_ = false;
  bool is_in_transaction_ = false;
  bool has_truncated_ = false;
};

}  // namespace p2p
