// DataPlace: what decides where a service looks for its data.
#pragma once

#include <string>

#include "base/result.hpp"
#include "framework/service_settings.hpp"

namespace p2p {

struct DataPlace {
  Isolation isolation = Isolation::shared;
  std::string name{};  ///< of the service, after which a data folder under the node's account is named
};

}  // namespace p2p
