// Group calls: calls that run on another node than the one that receives them.
#include <fmt/format.h>

#include "base/json/json.hpp"
#include "cli/commands/self_test/checks.hpp"

namespace p2p {
namespace {

/// Checks that a call sent to `entry_node` with this `target` runs on one of `nodes`.
Result<void> runs_on(SelfTestNode& entry_node, const std::string& target,
                     std::initializer_list<const SelfTestNode*> nodes) {
  const Result<CallOutcome> outcome = entry_node.call("system.ping", target);
  if (!outcome) return fail(outcome.error());
  const Value& where = outcome->result["node_id"];
  for (const SelfTestNode* node : nodes)
    if (where == Value(node->id()) && outcome->node == node->id()) return {};
  return expect(false, fmt::format("it ran on {} ({}), {}", json::dump(where), outcome->node, outcome->path));
}

Result<void> local_call(SelfTestCluster& cluster) {
  return runs_on(*cluster.coordinator, "local", {cluster.coordinator.get()});
}
Result<void> by_id(SelfTestCluster& cluster) {
  return runs_on(*cluster.coordinator, cluster.first_worker->id(), {cluster.first_worker.get()});
}
Result<void> by_role(SelfTestCluster& cluster) {
  return runs_on(*cluster.coordinator, "worker", {cluster.first_worker.get(), cluster.second_worker.get()});
}
Result<void> by_tag(SelfTestCluster& cluster) {
  return runs_on(*cluster.coordinator, "tag:zone=b", {cluster.second_worker.get()});
}
Result<void> worker_to_coordinator(SelfTestCluster& cluster) {
  return runs_on(*cluster.first_worker, "coordinator", {cluster.coordinator.get()});
}
Result<void> worker_to_worker(SelfTestCluster& cluster) {
  return runs_on(*cluster.first_worker, cluster.second_worker->id(), {cluster.second_worker.get()});
}

Result<Value> result_of(Result<CallOutcome> outcome) {
  return outcome ? Result<Value>(std::move(outcome->result)) : fail(outcome.error());
}

Result<void> unknown_target(SelfTestCluster& cluster) {
  return expect_error(Errc::node_not_found, result_of(cluster.coordinator->call("system.ping", "nobody")));
}

Result<void> explained(SelfTestCluster& cluster) {
  const Result<Value> explanation =
      cluster.coordinator->client().get("/methods/system/ping/explain?target=worker");
  if (!explanation) return fail(explanation.error());
  const Value& chosen = (*explanation)["chosen"];
  const bool worker =
      chosen == Value(cluster.first_worker->id()) || chosen == Value(cluster.second_worker->id());
  return expect(worker && (*explanation)["candidates"].size() == 2 && (*explanation)["excluded"].size() == 1,
                json::dump(*explanation));
}

Result<void> command(SelfTestCluster& cluster) {
  const Result<CallOutcome> outcome = cluster.coordinator->call(
      "system.execute_command", cluster.second_worker->id(), Value{{"command", "echo there"}});
  if (!outcome) return fail(outcome.error());
  return expect(outcome->result["stdout"] == Value("there\n"), json::dump(outcome->result));
}

Result<void> deadline(SelfTestCluster& cluster) {
  const Value body{{"params", {{"command", "sleep 60"}, {"timeout", 60}}},
                   {"target", cluster.first_worker->id()},
                   {"timeout_ms", 200}};
  return expect_error(Errc::timeout, cluster.coordinator->client().post("/rpc/system/execute_command", body));
}

Result<void> error_message_kept(SelfTestCluster& cluster) {
  const Result<CallOutcome> outcome = cluster.coordinator->call(
      "system.get_process_info", cluster.first_worker->id(), Value{{"pid", 4194304}});
  if (outcome) return expect(false, json::dump(outcome->result));
  return expect(outcome.error().message().contains("4194304"), outcome.error().message());
}

}  // namespace

std::vector<SelfTestCheck> call_checks() {
  return {{"calls", "a local call runs on the called node", &local_call},
          {"calls", "a call to a node id runs there", &by_id},
          {"calls", "a call to the role worker runs on a worker", &by_role},
          {"calls", "a call to a tag runs on the node with that tag", &by_tag},
          {"calls", "a worker reaches the coordinator", &worker_to_coordinator},
          {"calls", "a worker reaches the other worker", &worker_to_worker},
          {"calls", "calling an unknown node is an error", &unknown_target},
          {"calls", "explain says why it chose or rejected each node", &explained},
          {"calls", "a command runs on another node", &command},
          {"calls", "a deadline ends a call on another node", &deadline},
          {"calls", "an error keeps its message across nodes", &error_message_kept}};
}

}  // namespace p2p
