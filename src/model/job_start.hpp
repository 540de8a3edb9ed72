// JobStart: a request to start a job (POST /jobs), on its way from the HTTP API to the node's jobs.
#pragma once

#include <functional>

#include "base/result.hpp"
#include "model/call.hpp"
#include "model/caller.hpp"

namespace p2p {

struct JobStart {
  Value body;
  Caller by;
  TraceId chance{};  ///< the seed for a random choice
  /// Writes the audit record of the job with this document. Nothing is started unless it reports success.
  std::function<void(const Value& job, Value what_runs, std::function<void(Result<void>)> recorded)> record;
  /// Gets the job's document once the job is on disk, or the plan of a dry run. After an error nothing was started.
  std::function<void(Result<Value> job)> done;
};

}  // namespace p2p
