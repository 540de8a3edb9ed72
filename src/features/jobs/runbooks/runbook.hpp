// Runbook: a saved job request with checked parameters. docs/reference/runbooks.md has its JSON form.
//
//   Result<Runbook> runbook = from_request<Runbook>(definition);   // and `check`, before it is stored
//   Result<JobSpec> spec = runbook->expand({.runbook = {"vacuum", Value{{"table", "users"}}}});
//
// No I/O. Threads: any.
#pragma once

#include "feature/job_spec.hpp"
#include "jobs/schedules/schedule_spec.hpp"

namespace p2p {

struct Runbook {
  /// The values are saved with each step of a job, and share its environment with variables.
  static constexpr std::size_t max_params = 16, max_param_name = 64, max_value = 2048, max_text = 1024;
  static constexpr std::size_t max_services = 16;
  struct Param {
    std::string name{}, pattern{};
    std::optional<std::string> preset{};  ///< the default; none: it is required
    UnknownMembers unknown{};

    static const DocumentType document;
  };
  /// Those of POST /runbooks.
  static constexpr RequestRules request_rules{
      .unknown_text = "unknown member {0}", .null_is_absent = true, .hints_at_members = true};

  std::string name{}, description{};
  /// A body of POST /jobs as its author wrote it. Saved jobs hold its digest, which depends on the order and form of its members.
  Value job{};
  std::vector<Param> params{};
  std::optional<ScheduleSpec> schedule{};
  /// The folders of the services that may start it. Only a request can have an empty list, which revokes the grants.
  std::optional<std::vector<std::string>> services{};
  bool is_skipped = false;  ///< it stands in for a row that this release cannot read; `description` says why
  UnknownMembers unknown{};

  [[nodiscard]] std::vector<std::string> grantees() const {
    return services.value_or(std::vector<std::string>());
  }
  [[nodiscard]] bool is_granted_to(const std::string& folder) const;
  [[nodiscard]] Result<void> validate() const;
  /// Checks the job, the patterns and the defaults.
  [[nodiscard]] Result<void> check() const;
  /// The job for a request that names this runbook. `is_inherited`: see StoredRunbook.
  [[nodiscard]] Result<JobSpec> expand(const JobSpec& request, bool is_inherited = false) const;
  /// Whether it reboots machines, and says nothing about outages in the terms of release 1.5.0.
  [[nodiscard]] bool reboots_without_keep_available() const;
  static const DocumentType document;
};

/// The same error, with the runbook as its subject.
[[nodiscard]] std::unexpected<Error> runbook_error(const std::string& name, const Error& error);
/// "P2P_PARAM_TABLE" for "table".
[[nodiscard]] std::string param_variable(std::string name);
/// Replaces each empty table in the job, such as `reboot = {}`, with the text "{}", because Differences would omit it.
[[nodiscard]] Value with_visible_job(Value members);

/// Whether this warning of a change that sets several runbooks concerns the one named `name`.
[[nodiscard]] bool is_runbook_warning(std::string_view warning, const std::string& name);

}  // namespace p2p
