// GossipLog: log lines about members and rejected input. Other nodes cause them, and must not be able to fill
// the disk: each minute has at most 100 lines of each kind of event, and one about each address that sends
// invalid input.
//
// Threads: the gossip thread's.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "base/log/log.hpp"
#include "cluster/log_rate_limiter.hpp"

namespace p2p {

class GossipLog {
 public:
  /// `self`: this node's id.
  GossipLog(Log& log, std::string self) : log_(log), self_(std::move(self)) {}

  void event(const gossip::MemberEvent& event, gossip::TimePoint now);
  /// `what` arrived from this address and was rejected.
  void rejected(const Endpoint& from, std::string_view what, gossip::TimePoint now);
  /// Logs how many lines about events were left out. Call it every second.
  void summarise(gossip::TimePoint now);

 private:
  void write(const gossip::MemberEvent& event) const;

  Log& log_;
  const std::string self_;
  LogRateLimiter events_;
  std::map<std::string, gossip::TimePoint> last_rejected_;  // by source address
};

}  // namespace p2p
