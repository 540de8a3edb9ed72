// Reloads of services that keep state in files: nothing that a call has written may be lost.
#include <set>

#include "framework/service_change_kit_test.hpp"

namespace p2p {
namespace {

using Pause = ServiceChange;

/// A service that reads a file at its start and writes it in each call, or at its end.
struct Kept {
  std::set<std::string> file;

  Plan reads(std::set<std::string>& memory, Gate* until = nullptr) {
    return initialize([this, &memory, until](Planned&) -> Task<> {
      memory = file;
      if (until != nullptr) co_await *until;
    });
  }
};

TEST_F(Pause, a_call_during_the_start_of_the_new_version_waits_and_runs_there) {
  node.offer("a", "a1");
  Gate gate;
  node.offer("a", "a2", initialize([&](Planned&) -> Task<> { co_await gate; }));
  FakeCall held;
  begin(held, "a/version");
  node.executor.advance(10s);
  EXPECT_EQ(held.responses, 0);
  EXPECT_EQ(node.status("a"), "running");
  gate.open();
  node.executor.advance(100ms);
  EXPECT_EQ(held.response, R"(ok "a2")");
}

TEST_F(Pause, running_calls_have_ended_before_the_new_version_reads_its_files) {
  Kept kept;
  Planned& old = node.offer("a", "a1");
  int looked = 0;
  old.look = [&] {
    if (++looked == 2) kept.file.insert("slow");
  };
  FakeCall call;
  begin(call, "a/slow");
  std::set<std::string> memory;
  node.offer("a", "a2", kept.reads(memory));
  EXPECT_EQ(node.count("start a2"), 0);
  node.executor.advance(2s);
  EXPECT_EQ(call.response, R"(ok "a1")");
  EXPECT_TRUE(memory.contains("slow"));
}

TEST_F(Pause, the_old_version_has_ended_before_the_new_one_serves) {
  Gate ends;
  Plan old{.needs = {}, .initialize = {}, .cleanup = [&](Planned&) -> Task<> { co_await ends; }};
  node.offer("a", "a1", std::move(old));
  node.offer("a", "a2");
  FakeCall held;
  begin(held, "a/version");
  EXPECT_EQ(node.events, (Events{"start a1", "start a2", "cleanup a1"}));
  EXPECT_EQ(held.responses, 0) << "cleanup() could overwrite what it writes";
  ends.open();
  node.executor.advance(100ms);
  EXPECT_EQ(held.response, R"(ok "a2")");
}

TEST_F(Pause, when_the_new_version_fails_the_waiting_calls_run_in_the_old_one) {
  node.offer("a", "a1");
  Gate gate;
  node.offer("a", "a2", initialize([&](Planned&) -> Task<> {
               co_await gate;
               throw std::runtime_error("no database");
             }));
  FakeCall held;
  begin(held, "a/version");
  gate.open();
  node.executor.advance(100ms);
  EXPECT_EQ(held.response, R"(ok "a1")");
  EXPECT_EQ(node.update("a"), "initialize() failed: unexpected exception: no database");
  EXPECT_EQ(node.count("cleanup a1"), 0);
}

TEST_F(Pause, a_version_that_needs_the_port_of_the_running_one_gets_a_hint) {
  node.offer("a", "a1");
  node.offer("a", "a2",
             initialize([](Planned&) -> Task<> { throw std::runtime_error("Address already in use"); }));
  EXPECT_TRUE(node.update("a").ends_with("set `reload = \"stop-first\"` in service.toml"))
      << node.update("a");
}

TEST_F(Pause, a_call_whose_deadline_passes_meanwhile_is_unavailable_and_has_not_run) {
  node.offer("a", "a1");
  Gate gate;
  node.offer("a", "a2", initialize([&](Planned&) -> Task<> { co_await gate; }));
  FakeCall hasty;
  begin(hasty, "a/slow", 500ms);
  node.executor.advance(1s);
  EXPECT_EQ(hasty.response, "unavailable: service a is being reloaded, and its new version is not ready yet");
  gate.open();
  node.executor.advance(100ms);
  EXPECT_EQ(node.call("a/version"), R"(ok "a2")");
  EXPECT_EQ(node.stats.running(), 0u);
}

TEST_F(Pause, a_call_that_does_not_end_delays_the_new_version_for_five_seconds) {
  node.offer("a", "a1");
  FakeCall long_call;
  begin(long_call, "a/nap");
  node.offer("a", "a2");
  node.executor.advance(4900ms);
  EXPECT_EQ(node.count("start a2"), 0);
  node.executor.advance(200ms);
  EXPECT_EQ(node.call("a/version"), R"(ok "a2")");
  EXPECT_EQ(long_call.responses, 0) << "it goes on in the old version";
  node.executor.advance(10min);
  EXPECT_EQ(long_call.responses, 1);
}

TEST_F(Pause, calls_of_the_service_itself_do_not_wait_for_its_reload) {
  node.offer("a", "a1");
  std::string got;
  node.offer("a", "a2", initialize([&](Planned& self) -> Task<> {
               got = (co_await self.proxy["a"]["version"]()).as_string();
             }));
  EXPECT_EQ(got, "a1");
  EXPECT_EQ(node.call("a/version"), R"(ok "a2")");
}

TEST_F(Pause, a_removal_during_the_pause_ends_both_versions) {
  node.offer("a", "a1");
  Gate gate;
  node.offer("a", "a2", initialize([&](Planned&) -> Task<> { co_await gate; }));
  FakeCall held;
  begin(held, "a/version");
  node.services.remove("a");
  gate.open();
  node.executor.advance(1s);
  EXPECT_EQ(node.status("a"), "none");
  EXPECT_EQ(held.responses, 1);
  EXPECT_EQ(node.count("destroy a1") + node.count("destroy a2"), 2);
}

TEST_F(Pause, the_end_of_the_node_during_the_pause_ends_both_versions) {
  for (const bool has_calls : {true, false}) {
    PlannedNode other;
    other.offer("a", "a1");
    FakeCall slow;
    if (has_calls) other.rpc.call(FakeNode::request("a/slow"), slow);
    other.offer("a", "a2", initialize([](Planned& self) -> Task<> { co_await self.sleep(10_min); }));
    bool done = false;
    other.services.stop_all([&] { done = true; });
    other.executor.advance(3s);
    EXPECT_TRUE(done);
    EXPECT_EQ(other.count("destroy a1") + other.count("destroy a2"), 2);
  }
}

TEST_F(Pause, a_hundred_reloads_under_load_lose_no_call) {
  node.offer("a", "a0");
  std::vector<std::unique_ptr<FakeCall>> calls;
  for (int i = 1; i <= 100; ++i) {
    for (const char* path : {"a/slow", "a/version"}) {
      calls.push_back(std::make_unique<FakeCall>());
      begin(*calls.back(), path);
    }
    node.offer("a", "a" + std::to_string(i),
               i % 10 == 0 ? initialize([](Planned&) -> Task<> { throw 1; }) : Plan{});
    node.executor.advance(700ms);
  }
  node.executor.advance(5s);
  for (const auto& call : calls) EXPECT_TRUE(call->response.starts_with("ok ")) << call->response;
  EXPECT_EQ(node.services.versions().leaked(), 0u);
  EXPECT_EQ(node.stats.running(), 0u);
}

}  // namespace
}  // namespace p2p
