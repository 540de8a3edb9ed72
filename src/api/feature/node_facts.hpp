// NodeFacts: properties of the node that are constant while it runs.
#pragma once

#include <string>

#include "base/endpoint.hpp"
#include "base/time/clock.hpp"

namespace p2p {

struct NodeFacts {
  std::string node_id, role, cluster_id, version;
  Endpoint listen;
  WallTime started_wall{};
  Instant started{};
  std::string hostname{};    ///< the exception: the main loop updates it once a second
  std::string instance{};    ///< the gossip tag `inst`, which differs after each start
  bool has_crashed = false;  ///< its previous run did not end in an orderly way
};

}  // namespace p2p
