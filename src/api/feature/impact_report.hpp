// What a change costs the deployed services. Responses embed it; service_impact.hpp works it out.
#pragma once

#include "fleet/availability.hpp"

namespace p2p {

struct ServiceImpact {
  std::vector<ServiceLoss> losses{};
  std::vector<std::string> warnings{};
  bool is_dry_run = false;
  static const DocumentType document;
};

}  // namespace p2p
