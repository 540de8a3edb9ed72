// What a node tells proxies about one of its programs (ServiceSlot::listing).
#pragma once

#include <cstdint>

namespace p2p {

struct ProgramListing {
  std::uint16_t port = 0;
  std::uint16_t relay = 0;  ///< 0: none
  bool is_http = false;     ///< its check is a path
  bool survives_node = false;
  [[nodiscard]] bool operator==(const ProgramListing&) const = default;
};

}  // namespace p2p
