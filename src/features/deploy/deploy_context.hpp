// What the feature `deploy` needs from the node and from other features.
#pragma once

#include "feature/feature.hpp"
#include "feature/notification_sink.hpp"
#include "feature/provided.hpp"
#include "feature/release_tasks.hpp"
#include "feature/variables.hpp"

namespace p2p {

class ServiceLoader;

struct DeployContext : ClusterContext {
  const Config& config;
  NodeView& view;
  ServiceRegistry& services;
  HealthChecker& health;
  ServiceLoader& loader;
  ServiceActions& actions;
  const Provided<Variables>& vars;
  const Provided<NotificationSink>& notifications;
  const Provided<ReleaseTasks>& release_tasks;
};

}  // namespace p2p
