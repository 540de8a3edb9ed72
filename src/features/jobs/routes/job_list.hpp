// GET /jobs: the jobs of all nodes. Threads: the main loop.
#pragma once

#include "service_layer/api_context.hpp"

namespace p2p {

void respond_job_list(ApiContext& api, const Request& request, HttpExchange& exchange);

}  // namespace p2p
