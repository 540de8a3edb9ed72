#include "node/cluster_files.hpp"

#include <array>

#include "access/cluster_files.hpp"
#include "control/cluster_files.hpp"
#include "deploy/cluster_files.hpp"
#include "events/cluster_files.hpp"
#include "jobs/cluster_files.hpp"
#include "notify/cluster_files.hpp"
#include "vars/cluster_files.hpp"

namespace p2p {

ClusterFiles all_cluster_files() {
  static constexpr std::array all{vars_file,
                                  own_vars_file,
                                  runbooks_file,
                                  schedules_file,
                                  notify_file,
                                  notify_queue_file,
                                  deployments_file,
                                  deployment_options_file,
                                  raised_problems_file,
                                  sso_file,
                                  known_services_file,
                                  lasting_drain_file,
                                  sessions_file};
  return all;
}

}  // namespace p2p
