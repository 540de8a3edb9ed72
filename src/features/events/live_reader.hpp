// LiveReader: which of the node's LiveEvents one copy of a service gets next. It keeps a position, not a queue. At
// first, and when it has fallen behind the oldest stored event, each handler gets `reset`.
#pragma once

#include <map>
#include <set>

#include "service_layer/live_events.hpp"

namespace p2p {

class LiveReader {
 public:
  struct Next {
    std::string method, name;
    Value data;
  };
  std::map<std::string, std::string> handlers;  ///< by event, as in service.toml

  [[nodiscard]] bool has_overflowed(const LiveEvents& events) const {
    return seen_ && !events.has_all_after(*seen_);
  }
  [[nodiscard]] std::optional<Next> next(const LiveEvents& events);

 private:
  std::optional<std::uint64_t> seen_;
  std::set<std::string> to_reset_;  // methods
};

}  // namespace p2p
