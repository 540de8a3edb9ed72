// FailoverWatch: keeps a longer failover time in the table for 40 seconds after it was shortened, so that the next writer
// respects the leases that were granted under it.
//
// Pure. Threads: the caller's. Lifetime: one term of the writer; the next one counts afresh.
#pragma once

#include "deploy/table/deployment.hpp"

namespace p2p {

class FailoverWatch {
 public:
  /// Call it with each table that takes effect. Returns whether `carry_over` would drop an earlier setting.
  bool observe(const DeploymentTable& table, Instant now);
  /// Call it for each change of the table.
  void carry_over(const DeploymentTable& before, DeploymentTable& after, Instant now) const;

 private:
  struct Shortened {
    std::chrono::milliseconds setting;
    Instant since;
  };
  [[nodiscard]] bool has_lapsed(const Deployment& deployment, Instant now) const;

  std::map<std::string, Shortened> shortened_;  // by service
};

}  // namespace p2p
