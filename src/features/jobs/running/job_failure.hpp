// What the receivers of notifications learn about a job. No I/O. Threads: any.
#pragma once

#include "feature/feature.hpp"
#include "feature/notification_sink.hpp"
#include "jobs/saved/job.hpp"

namespace p2p {

/// Whether the job has a failure that is still to be reported.
[[nodiscard]] bool has_unreported_failure(const JobRecord& job);
/// "job ID (command, by root) on 1 of 1 machine; web-1: exit status 3". It has no output, command text or parameters.
[[nodiscard]] FailedWork failure_of(const JobRecord& job, bool was_watched = false);

}  // namespace p2p
