#include "cli/commands/self_test/cluster.hpp"

#include <fmt/format.h>

namespace p2p {
namespace {

/// Says what is missing until `node` can call `count` nodes; empty when nothing is.
std::string missing_at(SelfTestNode& node, std::size_t count) {
  std::size_t ready = 0;
  const Value rows = node.nodes();
  for (const Value& row : rows.as_array())
    ready += row["status"] == Value("alive") && row["state"] == Value("ready") && row["services"].size() > 0
                 ? 1
                 : 0;
  if (ready != count) return fmt::format("{} sees {} of {} nodes alive and ready", node.id(), ready, count);
  const Result<Value> method = node.client().get("/methods/system/ping");
  const std::size_t offers = method ? (*method)["nodes"].size() : 0;
  return offers == count ? ""
                         : fmt::format("{} knows the methods of {} of {} nodes", node.id(), offers, count);
}

}  // namespace

Result<SelfTestCluster> SelfTestCluster::start(SelfTestEnvironment& environment) {
  SelfTestCluster cluster{&environment, nullptr, nullptr, nullptr};
  const auto begin = [&](std::unique_ptr<SelfTestNode>& place, const char* name,
                         std::vector<std::string> words) -> Result<void> {
    auto node = SelfTestNode::start(environment, name, words);
    if (!node) return fail(node.error());
    place = *std::move(node);
    return {};
  };
  if (auto up = begin(cluster.coordinator, "coordinator", {"coordinator", "--port", "0"}); !up)
    return fail(up.error());
  const std::string coord = cluster.coordinator->address();
  if (auto up = begin(cluster.first_worker, "worker-1",
                      {"worker", "--port", "0", "--coord", coord, "--tag", "zone=a"});
      !up)
    return fail(up.error());
  if (auto up = begin(cluster.second_worker, "worker-2",
                      {"worker", "--port", "0", "--coord", coord, "--tag", "zone=b"});
      !up)
    return fail(up.error());
  if (auto together = cluster.wait_until_joined(); !together) return fail(together.error());
  return cluster;
}

Result<void> SelfTestCluster::wait_until_joined(std::size_t count) {
  return environment->wait_until([&] {
    for (SelfTestNode* node : {coordinator.get(), first_worker.get(), second_worker.get()})
      if (std::string missing = node == nullptr ? "" : missing_at(*node, count); !missing.empty())
        return missing;
    return std::string();
  });
}

Result<void> SelfTestCluster::wait_for_state(const SelfTestNode& node, const std::string& wanted) {
  return environment->wait_until([&] {
    for (SelfTestNode* observer : {coordinator.get(), first_worker.get(), second_worker.get()}) {
      if (observer == nullptr || observer == &node) continue;
      if (const std::string seen = observer->state_of(node.id()); seen != wanted)
        return fmt::format("{} reports {} as {}, not {}", observer->id(), node.id(), seen, wanted);
    }
    return std::string();
  });
}

}  // namespace p2p
