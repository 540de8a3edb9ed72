// What `map` in the SDKs and the load balancer tell each other (docs/protocol/service-host.md). A mapping names the
// node of each call, so its failures count against a copy only when it reports them.
#pragma once

#include <string>
#include <vector>

#include "bridge/placement.hpp"

namespace p2p {

struct MappingReport {
  struct Ended {
    std::string node;
    bool succeeded = false;
    bool is_fault_of_copy = false;
  };
  std::vector<Ended> ended{};  ///< the calls since the last report, in order
  bool has_more = false;       ///< there may be further items
};

struct MappingAdvice {
  Explanation nodes;
  std::vector<std::string> trials{};  ///< skipped copies that should get one item now
};

}  // namespace p2p
