// What the feature `vars` needs from the node and from other features.
#pragma once

#include "feature/feature.hpp"
#include "feature/notification_sink.hpp"
#include "feature/provided.hpp"

namespace p2p {

class ServiceLoader;

struct VarsContext : ClusterContext {
  ServiceRegistry& services;
  HealthChecker& health;
  ServiceLoader& loader;
  const Provided<NotificationSink>& notifications;
};

}  // namespace p2p
