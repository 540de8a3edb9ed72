// For tests that go through all routes of a node.
#pragma once

#include "node/p2p_admin_system.hpp"
#include "service_layer/route.hpp"
#include "state/state_test_kit.hpp"

namespace p2p {

/// Those of a node that has installed its features. Their handlers cannot be called.
inline const RouteTable& node_routes() {
  static const RouteTable table = [] {
    const test_state::TempFolder folder;
    Config config;
    config.port = 0;
    config.state_dir = folder / "state";
    config.services_dir = folder / "services";
    config.log_level = LogLevel::off;
    config.cache.redis_url.clear();
    P2PAdminSystem node(std::move(config), {});
    node.start().value();
    return RouteTable({node.routes().begin(), node.routes().end()});
  }();
  return table;
}

}  // namespace p2p
