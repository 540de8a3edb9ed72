// Groups failure and end: nodes that hang, are drained, are killed, restart and leave.
#include <csignal>

#include <fmt/format.h>

#include "base/json/json.hpp"
#include "cli/commands/self_test/checks.hpp"
#include "cli/output/errors.hpp"

namespace p2p {
namespace {

/// Suspends a process (SIGSTOP) and resumes it on destruction.
class SuspendedNode {
 public:
  explicit SuspendedNode(SelfTestNode& node) : node_(node) { node_.signal(SIGSTOP); }
  SuspendedNode(const SuspendedNode&) = delete;
  SuspendedNode& operator=(const SuspendedNode&) = delete;
  ~SuspendedNode() { node_.signal(SIGCONT); }

 private:
  SelfTestNode& node_;
};

/// On a very slow machine the others may declare the node dead before they call it; then it is tried again.
Result<void> hangs(SelfTestCluster& cluster) {
  return cluster.environment->wait_until([&]() -> std::string {
    if (auto alive = cluster.wait_for_state(*cluster.first_worker, "alive"); !alive)
      return alive.error().message();
    const SuspendedNode stopped(*cluster.first_worker);
    const Result<Value> response = broadcast_ping(*cluster.coordinator, Value{{"timeout_ms", 500}});
    if (!response) return response.error().message();
    const std::string outcome = outcome_of(*response, cluster.first_worker->id());
    return outcome == "timeout" && (*response)["results"].size() == 2 ? "" : "found " + json::dump(*response);
  });
}

Result<void> resumes_after_hang(SelfTestCluster& cluster) {
  if (auto alive = cluster.wait_until_joined(); !alive) return alive;
  return cluster.environment->wait_until([&]() -> std::string {
    const Result<CallOutcome> outcome = cluster.coordinator->call("system.ping", cluster.first_worker->id());
    return outcome ? "" : outcome.error().message();
  });
}

Result<void> drained(SelfTestCluster& cluster) {
  const std::string id = cluster.second_worker->id();
  const Result<Value> row =
      cluster.coordinator->client().post("/admin/nodes/" + id + "/drain", Value::object());
  if (!row) return fail(row.error());
  if (auto seen = cluster.wait_for_state(*cluster.second_worker, "draining"); !seen) return seen;
  const Result<CallOutcome> outcome = cluster.coordinator->call("system.ping", id);
  if (outcome || outcome.error().code() != Errc::draining)
    return expect(false, outcome ? "that the drained node was called" : outcome.error().message());
  const Result<Value> response = broadcast_ping(*cluster.coordinator, Value::object());
  if (!response) return fail(response.error());
  return expect(outcome_of(*response, id) == "draining", json::dump(*response));
}

Result<void> resumed(SelfTestCluster& cluster) {
  const std::string id = cluster.second_worker->id();
  const Result<Value> row =
      cluster.coordinator->client().post("/admin/nodes/" + id + "/resume", Value::object());
  if (!row) return fail(row.error());
  if (auto together = cluster.wait_until_joined(); !together) return together;
  const Result<CallOutcome> outcome = cluster.coordinator->call("system.ping", id);
  return outcome ? Result<void>() : fail(outcome.error());
}

/// How many calls of the coordinator run on `id`.
std::int64_t calls_to(SelfTestNode& coordinator, const std::string& id) {
  const Result<Value> explanation = coordinator.client().get("/methods/system/ping/explain?target=" + id);
  const Value running = explanation ? (*explanation)["candidates"][0]["in_flight"] : Value();
  return running.is_null() ? 0 : running.as_int();
}

/// The call runs as a separate process, so that its exit code is checked too. The target node is suspended
/// first, so the call waits until the node is killed.
Result<void> killed(SelfTestCluster& cluster) {
  SelfTestNode& coordinator = *cluster.coordinator;
  const std::string id = cluster.first_worker->id();
  std::optional<ChildResult> call;
  cluster.first_worker->signal(SIGSTOP);
  const auto process = ChildProcess::start(
      cluster.environment->loop(),
      self_test_command(*cluster.environment, {"call", "system.ping", "--target", id, "--coord",
                                               coordinator.address(), "--timeout", "10m", "-o", "json"}),
      [&](ChildResult result) { call = std::move(result); });
  if (!process) return fail(process.error());
  const auto waits = cluster.environment->wait_until(
      [&] { return call || calls_to(coordinator, id) > 0 ? "" : "the call has not reached " + id; });
  cluster.first_worker->signal(SIGKILL);
  if (!waits) return waits;
  if (auto over =
          cluster.environment->wait_until([&] { return call ? "" : "the call still waits for a dead node"; });
      !over)
    return over;
  const bool is_reported =
      call->exit_code == exit_unreachable && call->output.contains("\"node_unreachable\"");
  if (!is_reported) return expect(false, fmt::format("exit {}: {}", call->exit_code, call->output));
  const Result<int> end = cluster.first_worker->wait_for_exit();
  return end ? expect(*end == -SIGKILL, fmt::format("exit {}", *end)) : fail(end.error());
}

Result<void> killed_node_reported(SelfTestCluster& cluster) {
  if (auto seen = cluster.wait_for_state(*cluster.first_worker, "dead"); !seen) return seen;
  const Result<Value> response = broadcast_ping(*cluster.coordinator, Value::object());
  if (!response) return fail(response.error());
  return expect(
      outcome_of(*response, cluster.first_worker->id()) == "dead" && (*response)["success_count"] == Value(1),
      json::dump(*response));
}

Result<void> restarted_node(SelfTestCluster& cluster) {
  const std::string id = cluster.first_worker->id();
  auto node = SelfTestNode::start(*cluster.environment, "worker-1-again",
                                  {"worker", "--port", std::to_string(cluster.first_worker->port()),
                                   "--coord", cluster.coordinator->address(), "--tag", "zone=a"});
  if (!node) return fail(node.error());
  cluster.first_worker = *std::move(node);
  if (cluster.first_worker->id() != id)
    return expect(false, cluster.first_worker->id() + " instead of " + id);
  return cluster.wait_until_joined();
}

/// Checks that a node exits with 0 after SIGTERM.
Result<void> exits_cleanly(SelfTestNode& node) {
  node.signal(SIGTERM);
  const Result<int> code = node.wait_for_exit();
  return code ? expect(*code == 0, fmt::format("{} exited with status {}", node.id(), *code))
              : fail(code.error());
}

Result<void> leaves(SelfTestCluster& cluster) {
  if (auto ended = exits_cleanly(*cluster.second_worker); !ended) return ended;
  return cluster.environment->wait_until([&]() -> std::string {
    const std::string seen = cluster.coordinator->state_of(cluster.second_worker->id());
    return seen == "left" ? "" : "the coordinator reports " + seen + ", not left";
  });
}

Result<void> others_exit(SelfTestCluster& cluster) {
  const auto first = exits_cleanly(*cluster.first_worker), coordinator = exits_cleanly(*cluster.coordinator);
  return first ? coordinator : first;
}

}  // namespace

std::vector<SelfTestCheck> failure_checks() {
  return {{"failure", "a call to a hanging node is reported as timeout", &hangs},
          {"failure", "a node that stops hanging is called again", &resumes_after_hang},
          {"failure", "a drained node is not called", &drained},
          {"failure", "a resumed node is called again", &resumed},
          {"failure", "a call ends as unreachable when its node dies", &killed},
          {"failure", "a killed node is reported as dead", &killed_node_reported},
          {"failure", "a restarted node keeps its id", &restarted_node},
          {"end", "a node that is stopped exits with 0", &leaves},
          {"end", "the other nodes exit with 0 too", &others_exit}};
}

}  // namespace p2p
