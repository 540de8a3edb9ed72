// Finds a job by the first letters of its id, and what is left to do of it.
#pragma once

#include <string>
#include <vector>

#include "client/p2p_client.hpp"

namespace p2p {

/// The whole id for its first letters.
[[nodiscard]] Result<std::string> find_job_id(P2PClient& client, const std::string& typed);

struct JobRetry {
  Value request;                     ///< for POST /jobs, once `select` is set
  std::vector<std::string> nodes;    ///< where the command failed or did not run
  std::vector<std::string> unknown;  ///< left out, because the command may have run there
};

/// Takes earlier retries into account, so that a node where one of them succeeded does not run the command again. conflict
/// while the job or one of its retries runs.
[[nodiscard]] Result<JobRetry> plan_retry(P2PClient& client, const std::string& typed, bool includes_unknown);

}  // namespace p2p
