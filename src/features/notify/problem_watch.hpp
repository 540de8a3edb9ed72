// ProblemWatch: turns the successive lists of `status` into the events `problem` and `resolved` for one receiver. It
// remembers only times, so another coordinator continues with a new object.
//
// No I/O. Threads: one.
#pragma once

#include <functional>
#include <set>

#include "notify/outbox.hpp"

namespace p2p {

struct ProblemSurvey {
  Value document{};  ///< of GET /cluster/problems
  std::set<std::string> coordinators{};
  std::set<std::string> present{}, absent{};  ///< machines that have reported their problems, and the others
  std::set<std::string> quiet{};  ///< muted, in a planned restart, or cut off by that of their hubs
  bool has_maintenance = false;
  bool has_writer = true;  ///< without one, coordinators omit the problems that only it reports
  std::function<bool(const std::string& service, const std::string& node)> is_placed{};
};

class ProblemWatch {
 public:
  void observe(const ProblemSurvey& survey, std::chrono::milliseconds after, const NotifyOutbox& outbox);

 private:
  std::map<std::string, Instant> differs_since_;  // from what the receiver was told, by key of the ledger
};

}  // namespace p2p
