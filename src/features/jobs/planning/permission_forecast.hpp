// Asks the machines of a planned job whether they would permit it. Each one answers with the checks that the real job meets.
//
// Threads: the main loop. Lifetime: the constructor's argument outlives it.
#pragma once

#include "jobs/jobs_context.hpp"
#include "jobs/saved/job.hpp"

namespace p2p {

class PermissionForecast {
 public:
  explicit PermissionForecast(JobsContext& node);

  /// `done` gets the rows for `job_obstacles`, perhaps inside this call; none if every machine permits such a job.
  void ask(const JobRecord& plan, RowsDone done);

 private:
  void answer(const Value& body, NodeDone done);

  JobsContext& node_;
  const std::shared_ptr<const void> alive_ = std::make_shared<int>();
};

}  // namespace p2p
