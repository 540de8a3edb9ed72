// The parameters and results of `_node/start_runbook` and `_node/job`, and their way to the writer.
//
// No I/O. Threads: any.
#pragma once

#include "jobs/routes/job_summary.hpp"

namespace p2p {

struct RunbookStart {
  std::string name{};
  std::optional<std::vector<std::string>> nodes{};
  std::map<std::string, std::string> params{};
  std::optional<std::string> key{};

  /// It does not depend on the order of `nodes` and `params`, so that another copy can repeat the key.
  [[nodiscard]] JobSpec spec() const;
  static const DocumentType document;
};

struct JobWait {
  static constexpr double max_seconds = 3600;

  std::string id{};
  double seconds = 0;

  [[nodiscard]] Result<void> validate() const;
  static const DocumentType document;
};

/// The body of POST /peer/service-jobs.
struct GrantRequest {
  enum class Verb {
    ticket,      ///< gives `not_after` for a start
    start,       ///< gives the job's id
    is_running,  ///< gives a bool, which is cheap to poll
    read         ///< gives `job_for_service`
  };

  Verb verb = Verb::ticket;
  std::string folder{};
  std::string node{};  ///< the writer replaces it with the name in the sender's certificate
  std::uint64_t epoch = 0;
  std::optional<RunbookStart> start{};
  std::int64_t not_after = 0;  ///< in seconds since 1970, by the writer's clock
  std::string job{};
  std::string traceparent{};  ///< of the call of `start_runbook`

  static const DocumentType document;
};

/// The result of `_node/job`.
[[nodiscard]] Value job_for_service(const JobSummary& job);
/// The refusal of a copy that may neither start nor read jobs.
[[nodiscard]] std::unexpected<Error> copy_not_placed(const GrantRequest& request);

}  // namespace p2p
