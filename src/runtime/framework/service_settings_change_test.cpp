// Settings that change while a service runs.
#include "framework/service_change_kit_test.hpp"

namespace p2p {
namespace {

using Settings = ServiceChange;

TEST_F(Settings, config_is_there_when_the_service_starts) {
  std::int64_t number = 0;
  node.offer("a", "a1", with_config(4), initialize([&](Planned& self) -> Task<> {
               number = self.config["number"].as_int();
               co_return;
             }));
  EXPECT_EQ(number, 4);
}

TEST_F(Settings, a_change_of_config_alone_is_passed_to_the_running_object) {
  Planned& object = node.offer("a", "a1", with_config(4));
  const Value& before = object.config["number"];
  EXPECT_TRUE(apply(with_config(5)));
  EXPECT_EQ(object.config["number"], Value(5));
  EXPECT_EQ(before, Value(4)) << "readers of the old value can still use it";
  EXPECT_EQ(node.events, (Events{"start a1", "config a1"}));
  EXPECT_EQ(node.loaded, (Events{"a a1", "a content"}));
}

TEST_F(Settings, a_config_that_the_service_refuses_is_rolled_back_and_reported) {
  Plan plan;
  plan.config_changed = [](Planned&) -> Task<> { throw std::runtime_error("number is too large"); };
  Planned& object = node.offer("a", "a1", with_config(4), std::move(plan));
  ServiceSettings next = with_config(5);
  next.methods["version"].role = Role::admin;
  EXPECT_TRUE(apply(std::move(next)));
  EXPECT_EQ(object.config["number"], Value(4));
  EXPECT_EQ(
      node.update("a"),
      "config_changed() failed: unexpected exception: number is too large; the old settings remain in force");
  EXPECT_EQ(node.call("a/version"), R"(ok "a1")") << "of the rest nothing was put in force either";
}

TEST_F(Settings, a_hanging_config_changed_is_cancelled_and_rolled_back) {
  Plan plan;
  plan.config_changed = [](Planned& self) -> Task<> { co_await self.sleep(10_min); };
  Planned& object = node.offer("a", "a1", with_config(4), std::move(plan));
  EXPECT_TRUE(apply(with_config(5)));
  EXPECT_TRUE(apply(with_config(6)));  // is applied when the first has ended
  node.executor.advance(31s);
  EXPECT_EQ(object.config["number"], Value(6));
  node.executor.advance(31s);
  EXPECT_EQ(object.config["number"], Value(4));
  EXPECT_EQ(node.count("config a1"), 2);
}

TEST_F(Settings, method_settings_apply_at_once_and_running_calls_keep_theirs) {
  node.offer("a", "a1");
  FakeCall slow;
  begin(slow, "a/slow");
  ServiceSettings next;
  next.methods["slow"].enabled = false;
  next.methods["version"].role = Role::admin;
  EXPECT_TRUE(apply(next));
  EXPECT_TRUE(node.call("a/slow").starts_with("method_not_found: ")) << node.call("a/slow");
  EXPECT_TRUE(node.call("a/version").starts_with("forbidden: "));
  const Value shown = node.services.describe("a")["settings"];
  EXPECT_EQ(shown["overridden"]["version"], Value::array({"role"}));
  EXPECT_EQ(shown["switched_off"], Value::array({"slow"}));
  node.executor.advance(2s);
  EXPECT_EQ(slow.response, R"(ok "a1")");
  EXPECT_TRUE(apply({}));
  EXPECT_EQ(node.call("a/version"), R"(ok "a1")");
  EXPECT_EQ(node.count("start a1"), 1);
  node.services.remove("a");
  node.executor.advance(1s);
  EXPECT_EQ(node.count("destroy a1"), 1);
}

TEST_F(Settings, a_reload_waits_for_calls_that_started_under_earlier_settings) {
  node.offer("a", "a1");
  FakeCall slow;
  begin(slow, "a/slow");
  ServiceSettings next;
  next.methods["version"].role = Role::admin;
  EXPECT_TRUE(apply(next));
  node.offer("a", "a2");
  node.executor.advance(500ms);
  EXPECT_EQ(node.count("cleanup a1"), 0);
  node.executor.advance(2s);
  EXPECT_EQ(slow.response, R"(ok "a1")");
  EXPECT_EQ(node.count("destroy a1"), 1);
}

TEST_F(Settings, settings_for_an_unknown_method_are_refused_with_the_nearest_name) {
  ServiceSettings settings;
  settings.file = "a/service.toml";
  settings.methods["verson"] = {.role = Role::admin, .line = 3, .column = 9};
  node.offer("a", "a1", settings);
  EXPECT_EQ(node.status("a"), "failed");
  EXPECT_EQ(node.reason("a"), "methods.verson: the service has no such method; did you mean version?");
  const Value reason = node.services.describe("a")["reason"];
  EXPECT_EQ(reason["step"], Value("settings"));
  EXPECT_EQ(reason["line"], Value(3));
  node.offer("a", "a2");
  EXPECT_TRUE(apply(settings));
  EXPECT_EQ(node.update("a"), "methods.verson: the service has no such method; did you mean version?");
  EXPECT_EQ(node.call("a/version"), R"(ok "a2")");
}

TEST_F(Settings, settings_that_widen_access_are_logged_as_a_warning) {
  ServiceSettings settings;
  settings.file = "a/service.toml";
  settings.methods["internal"].is_public = true;
  node.offer("a", "a1", settings);
  EXPECT_TRUE(node.log.has(
      "WARN | Registry | a/service.toml: a/internal is public, but the code declares it internal"))
      << node.log.text();
}

TEST_F(Settings, the_configured_role_of_a_service_applies_to_its_timers) {
  ServiceSettings settings;
  settings.role = Role::viewer;
  std::string role;
  node.offer("a", "a1", settings,
             initialize([&](Planned&) -> Task<> { role = role_name((co_await this_call()).caller.role); }));
  EXPECT_EQ(role, "viewer");
  EXPECT_FALSE(apply({})) << "another role needs another object";
}

TEST_F(Settings, the_configured_domain_overrides_that_of_the_code) {
  ServiceSettings settings;
  settings.domain = "shop";
  node.offer("a", "a1", settings);
  EXPECT_EQ(node.services.describe("a")["info"]["domain"], Value("shop"));
  EXPECT_TRUE(apply({}));
  EXPECT_EQ(node.services.describe("a")["info"]["domain"], Value("default"));
}

TEST_F(Settings, start_timeout_and_number_of_retries_can_be_configured) {
  ServiceSettings settings;
  settings.start = 2s;
  settings.restart.max_failures = 2;
  node.offer("a", "a1", settings, initialize([](Planned& self) -> Task<> { co_await self.sleep(10_min); }));
  node.executor.advance(3s);
  EXPECT_EQ(node.status("a"), "error");
  EXPECT_EQ(node.reason("a"), "initialize() did not return within 2 s");
  node.executor.advance(2s);
  EXPECT_EQ(node.retries, Events{"a"});
  node.offer("a", "a2", settings, initialize([](Planned&) -> Task<> { throw 1; }));
  EXPECT_EQ(node.status("a"), "failed");
  EXPECT_NE(node.reason("a").find("retrying every 30 s"), std::string::npos) << node.reason("a");
}

TEST_F(Settings, settings_cannot_change_while_a_service_is_stopped_or_being_replaced) {
  EXPECT_FALSE(apply({}));
  node.offer("a", "a1");
  Gate gate;
  node.offer("a", "a2", initialize([&](Planned&) -> Task<> { co_await gate; }));
  EXPECT_FALSE(apply({}));
  gate.open();
  node.executor.run_ready();
}

TEST_F(Settings, a_change_that_waits_for_a_manual_reload_is_shown_as_pending) {
  node.offer("a", "a1");
  node.services.folder_reports().mark_pending("a");
  EXPECT_EQ(node.services.describe("a")["update"]["pending"], Value(true));
  EXPECT_EQ(node.call("a/version"), R"(ok "a1")");
  node.offer("a", "a2");
  EXPECT_TRUE(node.services.describe("a")["update"].is_null());
}

}  // namespace
}  // namespace p2p
