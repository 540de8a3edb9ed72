// LiveCall: describes a running call that has neither timed out nor been cancelled. It may be passed to another loop.
#pragma once

#include <cstdint>
#include <string>
#include <utility>

#include "base/time/clock.hpp"

namespace p2p {

struct LiveCall {
  using Id = std::pair<const void*, std::uint64_t>;  ///< its record, and that record's serial
  Id id;
  std::string method;
  Instant deadline;
};

}  // namespace p2p
