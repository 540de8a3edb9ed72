// What the cached results of a service depend on: the node's version, the service's code, its service.toml, and its
// `config` with the values of variables. The text contains secrets; it is only for digests.
#pragma once

#include <string>

#include "base/json/json.hpp"
#include "framework/live_service.hpp"

namespace p2p {

[[nodiscard]] inline std::string results_content(LiveService& service) {
  const ServiceSettings& settings = service.settings();
  return std::string(service.runtime().node_version()) + ' ' + service.instance().content_hash() + ' ' +
         settings.hash + ' ' + json::dump(settings.config);
}

}  // namespace p2p
