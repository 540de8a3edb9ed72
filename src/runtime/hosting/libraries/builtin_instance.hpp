// A service that is compiled into the program. It has the same entry point as one in a library.
#pragma once

#include <functional>
#include <memory>

#include "framework/service_instance.hpp"
#include "hosting/hosting_result.hpp"

namespace p2p {

/// `entry`: of a source compiled with P2P_BUILTIN. `prepare` gives each new object what it needs of the node. Fails when
/// the service's constructor throws.
[[nodiscard]] HostingResult<std::unique_ptr<ServiceInstance>> builtin_instance(
    const PluginEntry& entry, std::function<void(BaseService&)> prepare = [](BaseService&) {});

}  // namespace p2p
