// The feature `endpoints`: tells proxies where the copies of programs are. It ticks after `deploy`, whose table it needs.
#pragma once

#include "endpoints/endpoints_context.hpp"

namespace p2p {

/// Where the node keeps the files for proxies; absolute.
[[nodiscard]] std::filesystem::path endpoints_folder(const Config& config, const StateDir& state);

/// `announce` gets the member `programs` of this node's catalogue. It sets `services_changed`, which the node calls when a
/// service or its health has changed.
[[nodiscard]] Installed install_endpoints(EndpointsContext& node, std::function<void(Value)> announce,
                                          std::function<void()>& services_changed);

}  // namespace p2p
