// FeatureWiring: the interfaces between features, and the context of each feature that needs some of them.
// Parts::install_features connects them to their providers.
#pragma once

#include "access/access_context.hpp"
#include "control/control_context.hpp"
#include "data_archive/data_archive_context.hpp"
#include "deploy/deploy_context.hpp"
#include "endpoints/endpoints_context.hpp"
#include "events/events_context.hpp"
#include "feature/deployed_data.hpp"
#include "framework/service_registry.hpp"
#include "hosting/services_folder.hpp"
#include "hubs/hubs_context.hpp"
#include "jobs/jobs_context.hpp"
#include "leases/leases_context.hpp"
#include "notify/notify_context.hpp"
#include "service_store/service_store_context.hpp"
#include "vars/vars_context.hpp"

namespace p2p {

struct FeatureWiring {
  explicit FeatureWiring(const NodeContext& common) : node(common) {}

  const NodeContext& node;
  const ClusterContext& cluster = node;  ///< the part with which the smaller contexts begin

  Provided<MachineInventory> inventory;
  Provided<Variables> vars;
  Provided<FactSource> fact_source;
  Provided<Placements> placements;
  Provided<DeployedData> deployed_data;
  Provided<Maintenance> maintenance;
  Provided<NodeDrain> drain;
  Provided<StoreProblems> store_problems;
  Provided<StoreRecovery> store_recovery;
  Provided<JobSubmitter> jobs;
  Provided<ReleaseTasks> release_tasks;
  Provided<NotificationSink> notifications;

  AccessContext for_access{node, vars, placements, maintenance, jobs, store_recovery};
  ControlContext for_control{node, inventory, maintenance, drain};
  DataArchiveContext for_data_archive{node, placements, maintenance, deployed_data};
  DeployContext for_deploy{cluster,       node.config,          node.view,    node.services,
                           node.health,   node.services_folder, node.actions, vars,
                           notifications, release_tasks};
  EndpointsContext for_endpoints{node, placements};
  EventsContext for_events{node, inventory, placements};
  HubsContext for_hubs{node, vars, maintenance};
  JobsContext for_jobs{node, inventory, vars, fact_source, placements, maintenance, drain, notifications};
  LeasesContext for_leases{cluster, node.view, node.services, node.services_folder, placements};
  NotifyContext for_notify{node, inventory, placements, jobs};
  ServiceStoreContext for_service_store{cluster, std::bind_front(&FeatureWiring::folder_of, this),
                                        std::bind_front(&FeatureWiring::has_folder, this), placements,
                                        store_problems};
  VarsContext for_vars{cluster, node.services, node.health, node.services_folder, notifications};

 private:
  [[nodiscard]] std::optional<std::string> folder_of(std::string_view service) const {
    const ServiceSlot* const slot = node.services.find(service);
    return slot == nullptr ? std::nullopt : std::optional(slot->folder);
  }
  [[nodiscard]] bool has_folder(std::string_view folder) const {
    return node.services.find_folder(folder) != nullptr;
  }
};

}  // namespace p2p
