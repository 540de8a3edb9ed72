// SelfTestCluster: the coordinator and two workers that `p2p_admin test` checks. A check may stop, kill and
// start nodes, but must leave three alive ones; only the last checks stop them for good.
#pragma once

#include "cli/commands/self_test/node.hpp"

namespace p2p {

struct SelfTestCluster {
  [[nodiscard]] static Result<SelfTestCluster> start(SelfTestEnvironment& environment);

  /// Waits until each running node sees `count` nodes alive and ready, and knows their methods.
  [[nodiscard]] Result<void> wait_until_joined(std::size_t count = 3);
  /// Waits until the other nodes report the state `wanted` for `node`.
  [[nodiscard]] Result<void> wait_for_state(const SelfTestNode& node, const std::string& wanted);

  SelfTestEnvironment* environment;
  std::unique_ptr<SelfTestNode> coordinator, first_worker,
      second_worker;  ///< the workers have the tags zone=a and zone=b
};

}  // namespace p2p
