// A unit job in the shape of a broadcast, which is how the command `unit` prints it. Its `broadcast_id` is the id of the job.
#pragma once

#include <string>
#include <vector>

#include <p2p/value.hpp>

#include "jobs/routes/job_summary.hpp"
#include "service_layer/route.hpp"

namespace p2p {

class Jobs;

/// The row for a machine of the job that has an outcome. `failure` is the message if the job has no response from it.
[[nodiscard]] Value unit_broadcast_row(const JobNodeRow& node, std::string_view stopped_by,
                                       std::string failure);

/// The routes of /admin/broadcast/{id}. They also show or cancel a unit job, for those who may do that at /jobs/{id}.
[[nodiscard]] std::vector<Route> unit_broadcast_routes(const Jobs& jobs, const RoutePolicy& policy_of_jobs);

}  // namespace p2p
