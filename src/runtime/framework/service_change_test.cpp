// Handing over state, reloads that stop the old version first, and disabled services.
#include "framework/service_change_kit_test.hpp"

namespace p2p {
namespace {

using HandOver = ServiceChange;
using StopFirst = ServiceChange;
using Disabled = ServiceChange;

// ---------------------------------------------------------------- hand over

TEST_F(HandOver, state_moves_to_the_new_object_after_its_start_and_before_its_first_call) {
  node.offer("a", "a1", hands_over(Value{{"count", 3}}));
  Value got;
  Gate gate;
  Plan plan = takes_over(got);
  plan.initialize = [&](Planned&) -> Task<> { co_await gate; };
  node.offer("a", "a2", std::move(plan));
  EXPECT_TRUE(got.is_null());
  gate.open();
  node.executor.run_ready();
  EXPECT_EQ(got["count"], Value(3));
  node.executor.advance(1s);
  EXPECT_EQ(node.events, (Events{"start a1", "start a2", "take over a2", "cleanup a1", "destroy a1"}));
}

TEST_F(HandOver, without_state_to_hand_over_take_over_is_not_called) {
  node.offer("a", "a1");
  Value got;
  node.offer("a", "a2", takes_over(got));
  EXPECT_EQ(node.count("take over a2"), 0);
}

TEST_F(HandOver, a_failed_hand_over_rejects_the_new_version_and_the_old_one_keeps_running) {
  ServiceSettings stateful;
  stateful.stateful = true;
  for (const auto& [name, settings] : {std::pair{"a", ServiceSettings()}, std::pair{"b", stateful}}) {
    const std::string service = name;
    Plan old;
    old.hand_over = []() -> Value { throw std::runtime_error("nothing left"); };
    node.offer(service, service + "1", settings, std::move(old));
    FakeCall running, held;
    begin(running, service + "/slow");
    node.offer(service, service + "2", settings);
    begin(held, service + "/version");
    node.executor.advance(2s);
    EXPECT_TRUE(node.update(service).starts_with("hand_over() failed: unexpected exception: nothing left"));
    EXPECT_EQ(held.response, "ok \"" + service + "1\"");
    EXPECT_EQ(node.call(service + "/version"), held.response);
    EXPECT_EQ(node.count("cleanup " + service + "1"), 0);
  }
}

TEST_F(HandOver, a_version_that_cannot_hand_over_can_be_rolled_back_and_the_loss_is_reported) {
  for (const auto& [name, settings] : {std::pair{"a", ServiceSettings()}, std::pair{"b", stop_first()}}) {
    const std::string service = name;
    Plan broken;
    broken.hand_over = []() -> Value { throw std::runtime_error("nothing left"); };
    node.offer(service, service + "1", settings);
    node.offer(service, service + "2", settings, std::move(broken));
    node.executor.advance(1s);
    node.offer(service, service + "1", settings);
    node.executor.advance(1s);
    EXPECT_EQ(node.call(service + "/version"), "ok \"" + service + "1\"");
    EXPECT_TRUE(node.services.versions().kill_since(service, {}).starts_with("its state in memory was lost"));
  }
}

TEST_F(HandOver, an_update_fails_if_the_state_is_lost_after_cleanup) {
  Plan old;
  old.hand_over = []() -> Value { throw std::runtime_error("nothing left"); };
  node.offer("a", "a1", stop_first(), std::move(old));
  node.offer("a", "a2", stop_first());
  node.executor.advance(1s);
  EXPECT_TRUE(node.update("a").starts_with("its state in memory was lost")) << node.update("a");
  EXPECT_EQ(node.call("a/version"), R"(ok "a1")");
  node.services.disable("a", "disabled by the operator");
  node.executor.advance(1s);
  node.offer("a", "a2", stop_first());
  EXPECT_EQ(node.call("a/version"), R"(ok "a2")");
}

TEST_F(HandOver, a_new_version_that_refuses_the_state_is_dropped_and_the_old_one_keeps_it) {
  node.offer("a", "a1", hands_over(Value(1)));
  Value got;
  node.offer("a", "a2", takes_over(got, [] { throw std::runtime_error("too new"); }));
  EXPECT_TRUE(
      node.log.has("take_over() failed: unexpected exception: too new; the new version was rejected, and the "
                   "old version keeps running"))
      << node.log.text();
  EXPECT_EQ(node.update("a"), "take_over() failed: unexpected exception: too new");
  EXPECT_EQ(node.call("a/version"), R"(ok "a1")");
  EXPECT_EQ(node.loaded, (Events{"a a1", "a refused"}));
  node.executor.advance(1s);
  EXPECT_EQ(node.events, (Events{"start a1", "start a2", "take over a2", "cleanup a2", "destroy a2"}));
  got = Value();
  node.offer("a", "a3", takes_over(got));
  EXPECT_EQ(got, Value(1));
  EXPECT_EQ(node.call("a/version"), R"(ok "a3")");
  EXPECT_TRUE(node.services.describe("a")["update"].is_null());
}

// ---------------------------------------------------------------- stop first

TEST_F(StopFirst, the_old_version_has_ended_and_handed_over_before_the_new_one_starts) {
  node.offer("a", "a1", stop_first(), hands_over(Value(7)));
  Value got;
  node.offer("a", "a2", stop_first(), takes_over(got));
  node.executor.advance(1s);
  EXPECT_EQ(node.events, (Events{"start a1", "cleanup a1", "take over a2", "start a2", "destroy a1"}));
  EXPECT_EQ(got, Value(7));
  EXPECT_EQ(node.services.versions().leaked(), 0u);
}

TEST_F(StopFirst, a_version_that_becomes_stateful_stops_first_whatever_its_reload_mode_is) {
  ServiceSettings settings;
  settings.stateful = true;
  settings.reload = ReloadMode::manual;
  node.offer("a", "a1");
  node.offer("a", "a2", settings);
  node.executor.advance(1s);
  EXPECT_EQ(node.events, (Events{"start a1", "cleanup a1", "start a2", "destroy a1"}));
}

TEST_F(StopFirst, a_version_is_not_stopped_while_the_disk_of_its_data_is_full) {
  bool is_full = true;
  node.services.look_for_data = [&](const std::string& folder, Job done) {
    node.services.note_data(folder, true, is_full);
    done();
  };
  node.offer("a", "a1", stop_first());
  node.offer("a", "a2", stop_first());
  node.executor.advance(1s);
  EXPECT_TRUE(node.update("a").contains("No space left on device")) << node.update("a");
  EXPECT_EQ(node.count("cleanup a1"), 0);
  EXPECT_EQ(node.call("a/version"), R"(ok "a1")");
  is_full = false;
  node.offer("a", "a3", stop_first());
  node.executor.advance(1s);
  EXPECT_EQ(node.call("a/version"), R"(ok "a3")");
}

TEST_F(StopFirst, running_calls_end_on_the_old_version_and_new_ones_are_held_for_the_new_one) {
  node.offer("a", "a1", stop_first());
  FakeCall old, held;
  begin(old, "a/slow");
  node.offer("a", "a2", stop_first());
  begin(held, "a/version");
  EXPECT_EQ(node.status("a"), "running");
  EXPECT_TRUE(node.services.is_settled()) << "a held service does not make the node unready";
  EXPECT_EQ(old.responses + held.responses, 0);
  node.executor.advance(1s);
  EXPECT_EQ(old.response, R"(ok "a1")");
  node.executor.advance(1s);
  EXPECT_EQ(held.response, R"(ok "a2")");
}

TEST_F(StopFirst, a_waiting_call_has_its_own_deadline_or_the_timeout_of_its_method) {
  node.offer("a", "a1", stop_first());
  Gate gate;
  Plan slow = initialize([&](Planned&) -> Task<> { co_await gate; });
  node.offer("a", "a2", stop_first(), std::move(slow));
  FakeCall hasty, usual, patient;
  begin(hasty, "a/version", 500ms);
  begin(usual, "a/version");      // the method's timeout is 30 s
  begin(patient, "a/slow", 29s);  // its own timeout is 600 s
  node.executor.advance(1s);
  EXPECT_TRUE(hasty.response.starts_with("unavailable: ")) << hasty.response;
  node.executor.advance(27s);
  EXPECT_EQ(usual.responses + patient.responses, 0);
  gate.open();
  node.executor.advance(2s);
  EXPECT_EQ(usual.response, R"(ok "a2")");
  EXPECT_TRUE(patient.response.starts_with("timeout: ") || patient.response == R"(ok "a2")")
      << patient.response;
}

TEST_F(StopFirst, calls_between_services_wait_too) {
  node.offer("a", "a1", stop_first());
  Gate gate;
  std::string got;
  node.offer("b", "b1", initialize([&](Planned& self) -> Task<> {
               self.spawn("ask", [&]() -> Task<> {
                 co_await gate;
                 got = (co_await self.proxy["a"]["version"]()).as_string();
               });
               co_return;
             }));
  Gate starts;
  node.offer("a", "a2", stop_first(), initialize([&](Planned&) -> Task<> { co_await starts; }));
  gate.open();
  node.executor.advance(10s);
  EXPECT_EQ(got, "");
  starts.open();
  node.executor.advance(1s);
  EXPECT_EQ(got, "a2");
}

TEST_F(StopFirst, running_calls_of_the_old_version_can_still_call_it) {
  node.offer("a", "a1", stop_first());
  FakeCall call;
  begin(call, "a/again");
  node.offer("a", "a2", stop_first());
  EXPECT_EQ(node.count("start a2"), 0);
  node.executor.advance(2s);
  EXPECT_EQ(call.response, R"(ok "a1")");
  EXPECT_EQ(node.call("a/version"), R"(ok "a2")");
}

TEST_F(StopFirst, if_the_new_version_fails_the_old_one_is_restarted_with_its_state) {
  Value got;
  Plan old = takes_over(got);
  old.hand_over = [] { return Value(5); };
  node.offer("a", "a1", stop_first(), std::move(old));
  FakeCall held;
  Gate gate;
  node.offer("a", "a2", stop_first(), initialize([&](Planned&) -> Task<> {
               co_await gate;
               throw std::runtime_error("port taken");
             }));
  node.executor.advance(1s);
  begin(held, "a/version");
  gate.open();
  node.executor.advance(1s);
  EXPECT_EQ(held.response, R"(ok "a1")");
  EXPECT_EQ(node.status("a"), "running");
  EXPECT_EQ(node.update("a"), "initialize() failed: unexpected exception: port taken");
  EXPECT_EQ(got, Value(5));
  EXPECT_EQ(node.events, (Events{"start a1", "cleanup a1", "take over a2", "start a2", "destroy a1",
                                 "take over a1", "start a1", "destroy a2"}));
  EXPECT_TRUE(node.log.has("restarting the previous version")) << node.log.text();
  node.offer("a", "a3", stop_first());
  node.executor.advance(1s);
  EXPECT_EQ(node.call("a/version"), R"(ok "a3")");
  EXPECT_TRUE(node.services.describe("a")["update"].is_null());
}

TEST_F(StopFirst, when_the_new_version_refuses_the_state_the_old_one_gets_it_back) {
  Value got, refused;
  Plan old = takes_over(got);
  old.hand_over = [] { return Value(5); };
  node.offer("a", "a1", stop_first(), std::move(old));
  node.offer("a", "a2", stop_first(), takes_over(refused, [] { throw std::runtime_error("too new"); }));
  node.executor.advance(1s);
  EXPECT_EQ(node.update("a"), "take_over() failed: unexpected exception: too new");
  EXPECT_EQ(node.call("a/version"), R"(ok "a1")");
  EXPECT_EQ(got, Value(5));
  EXPECT_EQ(node.count("start a2"), 0);
}

TEST_F(StopFirst, when_neither_starts_the_folder_is_tried_again_later) {
  int starts = 0;
  node.offer("a", "a1", stop_first(), initialize([&](Planned&) -> Task<> {
               if (++starts > 1) throw std::runtime_error("not twice");
               co_return;
             }));
  FakeCall held;
  node.offer("a", "a2", stop_first(),
             initialize([](Planned&) -> Task<> { throw std::runtime_error("port taken"); }));
  node.executor.advance(100ms);
  EXPECT_EQ(node.status("a"), "error");
  EXPECT_EQ(node.reason("a"), "initialize() failed: unexpected exception: not twice");
  EXPECT_TRUE(node.call("a/version").starts_with("unavailable: "));
  node.executor.advance(2s);
  EXPECT_EQ(node.retries, Events{"a"});
}

TEST_F(StopFirst, an_old_version_that_does_not_end_stays_mapped_and_the_new_one_serves) {
  node.offer("a", "a1", stop_first());
  FakeCall stuck;
  begin(stuck, "a/stuck");
  node.offer("a", "a2", stop_first());
  node.rpc.cancel(stuck);
  node.executor.advance(50s);
  EXPECT_EQ(node.call("a/version"), R"(ok "a2")");
  EXPECT_EQ(node.services.versions().leaked(), 1u);
  EXPECT_EQ(node.count("destroy a1"), 0);
}

TEST_F(StopFirst, a_version_that_arrives_during_a_reload_is_loaded_after_it) {
  node.offer("a", "a1", stop_first());
  FakeCall old;
  begin(old, "a/slow");
  node.offer("a", "a2", stop_first());
  node.offer("a", "a3", stop_first());
  node.executor.advance(3s);
  EXPECT_EQ(node.call("a/version"), R"(ok "a3")");
  EXPECT_EQ(node.count("destroy a2"), 1);
}

TEST_F(StopFirst, removing_the_folder_during_a_reload_ends_both_versions) {
  node.offer("a", "a1", stop_first());
  FakeCall old;
  begin(old, "a/slow");
  node.offer("a", "a2", stop_first());
  node.services.remove("a");
  node.executor.advance(3s);
  EXPECT_EQ(old.response, R"(ok "a1")");
  EXPECT_EQ(node.status("a"), "none");
  EXPECT_EQ(node.count("destroy a1") + node.count("destroy a2"), 2);
  EXPECT_EQ(node.count("start a2"), 0);
}

TEST_F(StopFirst, stopping_the_node_during_a_reload_ends_both_versions) {
  node.offer("a", "a1", stop_first());
  FakeCall old;
  begin(old, "a/slow");
  node.offer("a", "a2", stop_first());
  bool done = false;
  node.services.stop_all([&] { done = true; });
  node.executor.advance(3s);
  EXPECT_TRUE(done);
  EXPECT_EQ(node.count("destroy a1") + node.count("destroy a2"), 2);
}

TEST_F(StopFirst, a_hundred_reloads_under_load_lose_no_call) {
  node.offer("a", "a0", stop_first());
  std::vector<std::unique_ptr<FakeCall>> calls;
  for (int i = 1; i <= 100; ++i) {
    for (const char* path : {"a/slow", "a/version"}) {
      calls.push_back(std::make_unique<FakeCall>());
      begin(*calls.back(), path);
    }
    node.offer("a", "a" + std::to_string(i), stop_first(),
               i % 10 == 0 ? initialize([](Planned&) -> Task<> { throw 1; }) : Plan{});
    node.executor.advance(700ms);
  }
  node.executor.advance(5s);
  for (const auto& call : calls) EXPECT_TRUE(call->response.starts_with("ok ")) << call->response;
  EXPECT_EQ(node.services.versions().leaked(), 0u);
  EXPECT_EQ(node.stats.running(), 0u);
}

TEST_F(StopFirst, a_restart_stops_the_service_and_starts_the_same_code) {
  node.offer("a", "a1", hands_over(Value(1)));
  FakeCall old, held;
  begin(old, "a/slow");
  EXPECT_TRUE(node.services.restart("a"));
  EXPECT_FALSE(node.services.restart("a")) << "it is on its way";
  begin(held, "a/version");
  node.executor.advance(2s);
  EXPECT_EQ(old.response, R"(ok "a1")");
  EXPECT_EQ(held.response, R"(ok "a1")");
  EXPECT_EQ(node.events, (Events{"start a1", "cleanup a1", "destroy a1", "start a1"}));
  EXPECT_FALSE(node.services.restart("b"));
}

TEST_F(StopFirst, a_restart_whose_constructor_fails_is_an_error_and_retried) {
  node.offer("a", "a1!");
  EXPECT_TRUE(node.services.restart("a"));
  node.executor.advance(100ms);
  EXPECT_EQ(node.status("a"), "error");
  EXPECT_EQ(node.reason("a"), "the previous version cannot be started again: planned");
  node.executor.advance(2s);
  EXPECT_EQ(node.retries, Events{"a"});
}

// ---------------------------------------------------------------- disabled

TEST_F(Disabled, disabling_a_service_ends_its_calls_and_shows_it_as_stopped_until_it_is_loaded_again) {
  node.offer("a", "a1");
  FakeCall old;
  begin(old, "a/slow");
  node.services.disable("a", "disabled by the operator");
  EXPECT_EQ(node.status("a"), "stopping");
  node.executor.advance(2s);
  EXPECT_EQ(old.response, R"(ok "a1")");
  EXPECT_EQ(node.status("a"), "stopped");
  EXPECT_EQ(node.reason("a"), "disabled by the operator");
  EXPECT_EQ(node.call("a/version"), "service_not_found: service a is stopped: disabled by the operator");
  EXPECT_EQ(node.count("destroy a1"), 1);
  node.offer("a", "a2");
  EXPECT_EQ(node.call("a/version"), R"(ok "a2")");
  EXPECT_TRUE(node.services.describe("a")["reason"].is_null());
}

TEST_F(Disabled, a_disabled_service_that_never_ran_is_shown_until_its_folder_is_removed) {
  node.services.disable("a", "disabled by the operator");
  EXPECT_EQ(node.status("a"), "stopped");
  node.services.remove("a");
  EXPECT_EQ(node.status("a"), "none");
  EXPECT_EQ(node.call("a/version"), "service_not_found: no service a");
}

TEST_F(Disabled, disabling_cancels_a_running_start_and_a_pending_retry) {
  node.offer("a", "a1", initialize([](Planned& self) -> Task<> { co_await self.sleep(10_min); }));
  node.services.disable("a", "x");
  node.offer("b", "b1", initialize([](Planned&) -> Task<> { throw 1; }));
  node.services.disable("b", "x");
  node.executor.advance(60s);
  EXPECT_EQ(node.status("a"), "stopped");
  EXPECT_EQ(node.status("b"), "stopped");
  EXPECT_TRUE(node.retries.empty());
}

}  // namespace
}  // namespace p2p
