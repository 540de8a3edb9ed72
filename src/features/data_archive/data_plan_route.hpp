// GET /data-plans/{service}
#pragma once

#include "data_archive/data_archive_context.hpp"

namespace p2p {

void add_data_plan_route(DataArchiveContext& node);

}  // namespace p2p
