// FakeNode: the call path of a node without sockets: registry, runner and RPCMethods on a ManualExecutor.
//
//   FakeNode node;
//   FakeService<Run> service(node.registry, node.runner, node.log, "hello");
//   FakeCall call;
//   node.rpc.call(node.request("hello/greet", {}, Role::viewer), call);
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "registry/rpc_methods.hpp"
#include "testing/capture_log.hpp"
#include "testing/fake_service.hpp"
#include "testing/manual_executor.hpp"

namespace p2p {

/// Records the audit entries. A test can delay or fail writing them.
class FakeAudit final : public CallAudit {
 public:
  [[nodiscard]] bool writable() const override { return is_writable; }
  [[nodiscard]] bool record_start(AuditedCall& call, std::move_only_function<void(bool)> done) override {
    call.id = starts.size() + 1;
    starts.push_back(call);
    if (!done || !delays_starts) return false;
    pending_writes.push_back(std::move(done));
    return true;
  }
  void record_call(AuditedCall call, std::move_only_function<void(bool)> done) override {
    calls.push_back(std::move(call));
    if (done) pending_writes.push_back(std::move(done));
  }
  void record_denial(const AuditedCall& call, std::string_view reason) override {
    refusals.push_back(call.path + " for " + call.caller->subject + ": " + std::string(reason));
  }
  /// Completes all pending writes, successfully or not.
  void finish_writes(bool ok) {
    for (auto& done : std::exchange(pending_writes, {})) done(ok);
  }

  bool is_writable = true;
  bool delays_starts = false;  ///< admin calls wait for `finish_writes` before they run
  std::vector<AuditedCall> starts, calls;
  std::vector<std::string> refusals;
  std::vector<std::move_only_function<void(bool)>> pending_writes;
};

/// A result as text: "ok 3" or "timeout: a/b did not respond".
[[nodiscard]] std::string text_of(const Result<Value>& result);

class FakeCall final : public RpcCall {
 public:
  void on_result(Result<Value> result) override {
    ++responses;
    response = text_of(result);
    if (!result) error = result.error();
  }
  [[nodiscard]] std::string peer() const override { return "127.0.0.1:4711"; }

  int responses = 0;
  std::string response;
  std::optional<Error> error;
};

class FakeReceiver final : public CallReceiver {
 public:
  void call_ended(Result<Value> result) override {
    ++responses;
    response = text_of(result);
    if (result) value = *std::move(result);
  }

  int responses = 0;
  std::string response;
  Value value;
};

struct FakeNode {
  explicit FakeNode(std::size_t in_flight = 1024, std::size_t pool = 256, unsigned loops = 1)
      : executor(clock, pool), table(loops), rpc(runner, &audit, {in_flight}) {}

  /// `path` must outlive the request.
  [[nodiscard]] static CallRequest request(std::string_view path, Value params = {}, Role role = Role::viewer,
                                           std::string subject = "alice");
  /// Runs a method for an external caller, without checking its rights.
  CallRecord* start(const MethodEntry& method, FakeReceiver& receiver, Value params = {},
                    std::chrono::nanoseconds timeout = std::chrono::nanoseconds(0));

  ManualClock clock;
  ManualExecutor executor;
  CaptureLog log;
  CallStatsTable table;  // one column per loop
  CallStats& stats = table.loop(0);
  MethodRegistry registry;
  FakeAudit audit;
  CallRunner runner{registry, executor, stats, &audit, "node-1"};
  RPCMethods rpc;
};

/// A side loop of `node`, with its own executor. The node's `table` must have a column for it.
struct FakeSideLoop {
  explicit FakeSideLoop(FakeNode& node, unsigned number = 1, std::size_t in_flight = 1024)
      : executor(node.clock),
        runner(node.registry, executor, node.table.loop(number), &node.audit, "node-1", number),
        rpc(runner, &node.audit, {in_flight}) {
    runner.set_home(node.runner);
  }

  /// Runs both loops until neither has anything to do.
  void run_ready(FakeNode& node) {
    while (node.executor.run_ready() + executor.run_ready() > 0) {
    }
  }

  ManualExecutor executor;
  CallRunner runner;
  RPCMethods rpc;
};

}  // namespace p2p
