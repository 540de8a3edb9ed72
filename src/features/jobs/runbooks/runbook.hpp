// Runbook: a saved job request with checked parameters. docs/reference/runbooks.md has its JSON form.
//
//   Result<Runbook> runbook = Runbook::read(definition);   // and `check`, before it is stored
//   Result<JobSpec> spec = runbook->expand({.runbook = {"vacuum", Value{{"table", "users"}}}});
//
// No I/O. Threads: any.
#pragma once

#include <map>

#include "feature/job_spec.hpp"
#include "fleet/table_rows.hpp"
#include "jobs/schedules/schedule_spec.hpp"

namespace p2p {

struct Runbook {
  /// The values are saved with each step of a job, and share its environment with variables.
  static constexpr std::size_t max_params = 16, max_param_name = 64, max_value = 2048, max_text = 1024;
  struct Param {
    std::string name, pattern;
    Value preset;  ///< the default; null: it is required
  };

  std::string name{}, description{};
  Value job{};  ///< a body of POST /jobs
  std::vector<Param> params{};
  std::optional<ScheduleSpec> schedule{};
  std::string updated_by{}, updated_at{};
  Value unreadable{};  ///< a later release's definition, which is only kept; `description` then has the error

  /// Checks only types and sizes.
  [[nodiscard]] static Result<Runbook> read(const Value& definition);
  [[nodiscard]] Value definition() const;
  /// Checks the job, the patterns and the defaults.
  [[nodiscard]] Result<void> check() const;
  /// The job for a request that names this runbook.
  [[nodiscard]] Result<JobSpec> expand(const JobSpec& request) const;
};

struct RunbookTable {
  static constexpr std::size_t max_runbooks = 500;
  static constexpr std::size_t max_export = std::size_t{900} << 10;  ///< below the default of http.max_body

  std::uint64_t version = 0;
  std::map<std::string, Runbook> runbooks{};
  std::vector<std::string> written{};  ///< see TableCopy

  [[nodiscard]] Value exported() const;
  [[nodiscard]] std::string serialise() const;
  [[nodiscard]] static Result<RunbookTable> parse(std::string_view text);
  [[nodiscard]] static std::vector<TableRows> rows();
};

/// The body of POST /runbooks, or the removal of one runbook.
struct RunbookChange {
  std::map<std::string, Runbook> set{};
  std::string remove{};
  bool prunes = false, is_dry_run = false;

  /// Its runbooks have passed `check`. Errors name the runbook.
  [[nodiscard]] static Result<RunbookChange> read(const Value& body);
  /// Returns the names by what has happened to them. After an error, discard `table`.
  [[nodiscard]] Result<Value> apply(RunbookTable& table, const std::string& user, WallTime now) const;
};

/// The same error, with the runbook as its subject.
[[nodiscard]] std::unexpected<Error> runbook_error(const std::string& name, const Error& error);
/// "P2P_PARAM_TABLE" for "table".
[[nodiscard]] std::string param_variable(std::string name);

}  // namespace p2p
