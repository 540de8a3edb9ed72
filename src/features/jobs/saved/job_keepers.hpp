// Finds the node that keeps a job: the one at which it was started, or a coordinator that has taken it over. The job's id is the
// first parameter in the path of the request.
//
// Threads: the main loop.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "jobs/jobs.hpp"
#include "service_layer/api_context.hpp"

namespace p2p {

/// The most likely one first.
[[nodiscard]] std::vector<std::string> possible_keepers(const Jobs& jobs, const ApiContext& api,
                                                        std::string_view job);

/// Calls a method of `system` on that node, with the rights of the user.
void call_keeper(const Jobs& jobs, ApiContext& api, const Request& request, const char* method, Value params,
                 NodeDone done);

/// `done` gets the job's document when no node can start further commands of it.
void cancel_at_keeper(const Jobs& jobs, ApiContext& api, const Request& request, NodeDone done);

struct KeeperResponses {
  Array results;
  std::vector<std::string> silent;  ///< the nodes that have given none
  bool is_complete = true;          ///< each of those has responded with not_found
};
/// Calls a method of `system` that only reads, on all other nodes that may keep jobs for the cluster.
void ask_keepers(Peers& peers, const Leadership& leadership, const Caller& by, std::string_view method,
                 Value params, std::function<void(Result<KeeperResponses>)> done);
/// An administrator without a token, for work in the cluster's own name.
[[nodiscard]] CallerPtr automatic_caller(std::string subject);
/// The caller, who may also call this method of `system`. The scopes for the request must have been checked.
[[nodiscard]] CallerPtr with_job_method(const Caller& by, std::string_view method);

}  // namespace p2p
