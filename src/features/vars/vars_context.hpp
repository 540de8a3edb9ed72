// What the feature `vars` needs from the node and from other features.
#pragma once

#include "feature/feature.hpp"
#include "feature/notification_sink.hpp"
#include "feature/provided.hpp"

namespace p2p {

class ServiceLoader;
struct ServiceSettings;

struct VarsContext : ClusterContext {
  ServiceRegistry& services;
  HealthChecker& health;
  ServiceLoader& loader;
  const Provided<NotificationSink>& notifications;
  /// Set by the feature. For a task in a service's environment, it fills `config` and returns the secret values.
  std::function<Result<std::vector<std::string>>(const std::string& folder, ServiceSettings& settings)>
      fill_for_task{};
  /// Likewise, as in ServiceTasks::Hooks.
  std::function<Result<void>(const std::string& folder, const ServiceSettings& settings,
                             const std::vector<std::string>& owned)>
      check_secrets_for_owner{};
};

}  // namespace p2p
