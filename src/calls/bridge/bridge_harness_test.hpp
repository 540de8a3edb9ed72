// Shared by tests of calls to other nodes: a service that calls through the bridge, and a cluster whose other
// nodes are simulated by the test.
#pragma once

#include <algorithm>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "bridge/call_router.hpp"
#include "bridge/service_bridge.hpp"
#include "model/node_row.hpp"
#include "testing/fake_node.hpp"

namespace p2p {

/// Calls through the bridge, as framework's runtime does.
class BridgeRuntime final : public detail::Runtime {
 public:
  BridgeRuntime(FakeRuntime& rest, ServiceBridge& bridge) : rest_(rest), bridge_(bridge) {}

  std::coroutine_handle<> start_call(detail::PendingCall& call, Context* parent,
                                     std::coroutine_handle<> caller) override {
    return bridge_.start(call, parent, caller, rest_.identity());
  }
  void finish_call(detail::PendingCall& call) override { bridge_.finish(call); }
  void drop_call(detail::PendingCall& call) noexcept override { bridge_.drop(call); }
  std::coroutine_handle<> next_item(detail::PendingCall& call, Context* parent,
                                    std::coroutine_handle<> reader) override {
    return bridge_.next_item(call, parent, reader, rest_.identity());
  }
  bool take_item(detail::PendingCall& call) override { return bridge_.take_item(call); }
  void wait(detail::Waiting& waiting, std::int64_t after_ns) override { rest_.wait(waiting, after_ns); }
  void wake(detail::Waiting& waiting) override { rest_.wake(waiting); }
  void forget(detail::Waiting& waiting) noexcept override { rest_.forget(waiting); }
  bool run_blocking(void (*work)(void*), void (*done)(void*), void* data) override {
    return rest_.run_blocking(work, done, data);
  }
  void post(void (*job)(void*), void* data) override { rest_.post(job, data); }
  void spawn(std::string_view name, Task<> task) override { rest_.spawn(name, std::move(task)); }
  [[nodiscard]] bool log_enabled(LogSeverity level) const noexcept override {
    return rest_.log_enabled(level);
  }
  void log(LogSeverity level, std::string_view text, const LogField* fields, std::size_t count) override {
    rest_.log(level, text, fields, count);
  }
  [[nodiscard]] detail::Cell& cell(std::string_view name, bool gauge) override {
    return rest_.cell(name, gauge);
  }
  [[nodiscard]] std::string_view node_id() const noexcept override { return rest_.node_id(); }
  [[nodiscard]] std::string_view node_version() const noexcept override { return rest_.node_version(); }
  [[nodiscard]] std::string data_dir() override { return rest_.data_dir(); }
  [[nodiscard]] std::string_view status() const noexcept override { return rest_.status(); }
  [[nodiscard]] std::uint64_t generation() const noexcept override { return rest_.generation(); }
  [[nodiscard]] double uptime_seconds() const noexcept override { return rest_.uptime_seconds(); }
  [[nodiscard]] std::string wall_time() const override { return rest_.wall_time(); }

 private:
  FakeRuntime& rest_;
  ServiceBridge& bridge_;
};

/// Records calls; the test completes them.
class FakeRemote final : public RemoteCaller {
 public:
  struct Sent {
    std::string node, path, params;
    RemoteCall call;
    RemoteListener* listener = nullptr;  // null once the call has ended
    std::uint32_t granted = 0;
    std::optional<Stop> cancelled{};
  };

  std::uint64_t send(std::string_view node, const RemoteCall& call, RemoteListener& listener) override {
    sent.push_back({std::string(node), std::string(call.path), std::string(call.params), call, &listener});
    return sent.size();
  }
  void cancel(std::uint64_t call, Stop why) override {
    sent[call - 1].listener = nullptr;
    sent[call - 1].cancelled = why;
  }
  void grant_items(std::uint64_t call, std::uint32_t items) override { sent[call - 1].granted += items; }

  /// Completes the last call, or call `number` (from 0).
  void respond(Result<Value> result, std::optional<std::size_t> number = std::nullopt,
               std::int64_t age_ns = -1) {
    std::exchange(sent[number.value_or(sent.size() - 1)].listener, nullptr)
        ->remote_ended(std::move(result), age_ns);
  }
  [[nodiscard]] std::string nodes() const {
    std::string all;
    for (const Sent& request : sent) all += request.node + " ";
    return all;
  }

  std::deque<Sent> sent;
};

/// Chooses the first node that has not been tried, or the one that is named.
class FakePlacement final : public Placement {
 public:
  [[nodiscard]] Result<std::string> choose(const Target& target, const MethodPath& path,
                                           const ChoiceLimits& limits) override {
    if (limits.includes_self && limits.failed_node.empty()) return std::string("node-1");
    if (target.kind == Target::Kind::node && target.name.starts_with("web-")) return std::string(target.name);
    if (target.kind != Target::Kind::node)
      for (const std::string& node : nodes)
        if (node != limits.failed_node) return node;
    return fail(target.kind == Target::Kind::node ? Errc::node_not_found : Errc::method_not_found,
                "no node offers " + path.text());
  }
  void call_started(std::string_view node) override { ++under_way[std::string(node)]; }
  void call_ended(std::string_view node, const MethodPath&, const EndedCall& outcome) override {
    --under_way[std::string(node)];
    outcomes += std::string(node) + (outcome.is_node_failure         ? " failed; "
                                     : outcome.duration.count() == 0 ? " given up; "
                                                                     : " ok; ");
  }
  [[nodiscard]] Explanation explain(const Target&, const MethodPath&, OwnCopy) override {
    return {.chosen = nodes.empty() ? "" : nodes.front()};
  }
  [[nodiscard]] int calls() const {
    int all = 0;
    for (const auto& [node, count] : under_way) all += count;
    return all;
  }

  std::vector<std::string> nodes{"web-1", "web-2"};
  std::map<std::string, int> under_way;
  std::string outcomes;
};

/// "node-1", and web-1 and web-2, which offer shop/get, shop/list (idempotent) and shop/all (a stream).
struct FakeCluster {
  FakeCluster() {
    offer();
    for (const char* id : {"node-1", "web-1", "web-2"}) rows.push_back(row(id));
    node.runner.set_remote_router(&router);
  }
  static NodeRow row(const std::string& id, const std::string& status = "alive") {
    return {.id = id,
            .role = "worker",
            .status = status,
            .state = status,
            .tags = {{"zone", "a"}},
            .services = {"shop"},
            .is_self = id == "node-1"};
  }
  void offer(bool known = true) {
    auto document = std::make_shared<CatalogueDocument>();
    document->hash = "a";
    OfferedService shop{.name = "shop", .version = "1"};
    for (const std::string name : {"all", "get", "list"}) {
      OfferedMethod method;
      method.service = "shop";
      method.name = name;
      method.path = "shop/" + name;
      method.policy.role = Role::viewer;
      method.policy.timeout_ms = 30'000;
      method.policy.broadcastable = true;
      method.policy.idempotent = name == "list";
      shop.methods.push_back(std::move(method));
    }
    document->services.push_back(std::move(shop));
    std::vector<CatalogueView::Node> nodes;
    for (const std::string id : {"web-1", "web-2"})
      nodes.push_back({.id = id,
                       .at = *Endpoint::parse("127.0.0.1", 8001),
                       .hash = "a",
                       .document = known ? CatalogueDocumentPtr(document) : nullptr});
    catalogue = std::make_shared<const CatalogueView>(std::move(nodes));
  }

  FakeNode node{1024, 256, 2};  // with room for a loop beside it
  FakeRemote remote;
  FakePlacement placement;
  CallStatsTable away{1};
  TraceRing traces;
  CatalogueViewPtr catalogue;
  NodeRows rows;
  decltype(CallRouter::Parts::make_broadcast) make_broadcast;
  CallRouter router{
      CallRouter::Parts{.home = node.executor,
                        .placement = placement,
                        .remote = remote,
                        .catalogue = [this] { return catalogue; },
                        .make_broadcast =
                            [this](CallRunner& caller, CallRecord& record, RemoteCallRequest request) {
                              return make_broadcast(caller, record, std::move(request));
                            },
                        .rpc = node.rpc,
                        .stats = away.loop(0),
                        .traces = traces,
                        .self = LocalNode{"node-1", "worker"}},
      {1, 2}};
};

}  // namespace p2p
