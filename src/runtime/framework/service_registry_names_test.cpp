// Which folder serves when several hold the same service.
#include <gtest/gtest.h>

#include "framework/planned_services_test.hpp"
#include "framework/service_registry.hpp"

namespace p2p {
namespace {

using namespace std::chrono_literals;

struct ServiceNamesTest : PlannedServicesTest {};

TEST_F(ServiceNamesTest, of_two_folders_with_one_name_one_serves_and_the_other_is_shown_as_a_problem) {
  node.offer("one", "a", "a1");
  node.offer("two", "a", "a2");
  EXPECT_EQ(node.call("a/version"), R"(ok "a1")");
  const Value all = node.services.describe();
  EXPECT_EQ(all["two"]["status"], Value("failed"));
  EXPECT_EQ(
      all["two"]["reason"]["message"],
      Value("the folders one and two both hold the service a; one is used. Move two out of the services "
            "folder, or give it another SERVICE_NAME"));
  EXPECT_EQ(all["a"]["folder"], Value("one"));
  EXPECT_EQ(node.events, (Events{"start a1", "destroy a2"}));
}

TEST_F(ServiceNamesTest, a_folder_named_like_a_running_service_of_another_folder_does_not_affect_it) {
  node.offer("z", "a", "a1");
  node.services.report_step("a", "compile");
  EXPECT_EQ(node.call("a/version"), R"(ok "a1")");
  node.services.report_failure("a", {"compile", "no", "a/main.cpp", 1, 1, {}});
  EXPECT_EQ(node.call("a/version"), R"(ok "a1")");
  EXPECT_EQ(node.status("a"), "running");
  node.offer("b", "b1", needs({"a"}));
  EXPECT_EQ(node.status("b"), "running");
  node.services.remove("a");
  node.executor.run_ready();
  EXPECT_EQ(node.call("a/version"), R"(ok "a1")");
}

TEST_F(ServiceNamesTest, a_copy_that_loads_faster_than_its_original_does_not_serve) {
  node.services.report_step("report", "load");
  node.services.report_step("report-2024", "load");
  node.offer("report-2024", "report", "backup");
  EXPECT_EQ(node.status("report"), "starting");
  node.offer("report", "report", "current");
  EXPECT_EQ(node.call("report/version"), R"(ok "current")");
  EXPECT_EQ(node.status("report-2024"), "failed");
  EXPECT_EQ(node.count("start backup"), 0);
}

TEST_F(ServiceNamesTest, the_folder_named_like_the_service_takes_it_over_from_a_running_copy) {
  node.offer("a-copy", "a", "a1");
  node.services.report_step("a", "load");
  node.offer("a", "a", "broken", initialize([](Planned&) -> Task<> { throw std::runtime_error("no"); }));
  EXPECT_EQ(node.call("a/version"), R"(ok "a1")") << "until a version in the right folder starts";
  node.offer("a", "a", "a2");
  node.executor.advance(1s);
  EXPECT_EQ(node.call("a/version"), R"(ok "a2")");
  EXPECT_EQ(node.count("destroy a1"), 1);
  EXPECT_EQ(node.services.describe()["a-copy"]["status"], Value("failed"));
}

TEST_F(ServiceNamesTest, a_folder_that_takes_over_a_service_is_no_longer_listed_under_its_own_name) {
  node.offer("long-folder", "a", "a1");
  node.services.report_step("shorter", "load");
  EXPECT_EQ(node.registry.snapshot()->services.count("shorter"), 1u);
  node.offer("shorter", "a", "a2");
  EXPECT_EQ(node.call("a/version"), R"(ok "a2")");
  EXPECT_EQ(node.registry.snapshot()->services.count("shorter"), 0u);
}

TEST_F(ServiceNamesTest, a_copy_that_is_still_starting_gives_up_the_name_afterwards) {
  Gate gate;
  node.offer("a-copy", "a", "a1", initialize([&](Planned&) -> Task<> { co_await gate; }));
  node.offer("a", "a", "a2");
  EXPECT_EQ(node.count("start a2"), 0);
  gate.open();
  node.executor.advance(1s);
  EXPECT_EQ(node.call("a/version"), R"(ok "a2")");
  EXPECT_EQ(node.count("destroy a1"), 1);
}

TEST_F(ServiceNamesTest, when_a_name_becomes_free_the_folder_that_was_refused_it_is_loaded_again) {
  node.offer("one", "a", "a1");
  node.offer("two", "a", "a2");
  node.services.remove("one");
  node.executor.advance(1s);
  EXPECT_EQ(node.retries, Events{"two"});
  node.offer("two", "a", "a2");
  EXPECT_EQ(node.call("a/version"), R"(ok "a2")");
}

TEST_F(ServiceNamesTest, a_backup_of_a_removed_folder_serves_only_when_the_operator_wants_it) {
  node.offer("report", "report", "current");
  node.offer("report-2024-12-01", "report", "backup");
  node.services.remove("report");
  node.executor.advance(1s);
  EXPECT_EQ(node.retries, Events{});
  const std::string why = node.reason("report-2024-12-01");
  EXPECT_TRUE(why.starts_with(
      "the folder report was removed, and report-2024-12-01, a copy of it, does not take over "
      "report automatically. To use it, rename the folder to report or run `p2p_admin service "
      "reload report-2024-12-01`"))
      << why;
  node.offer("report-2024-12-01", "report", "changed backup");
  EXPECT_EQ(node.status("report"), "none") << "a changed file is no wish to use it";

  node.services.name_claims().allow_copy("report-2024-12-01");
  node.offer("report-2024-12-01", "report", "backup");
  EXPECT_EQ(node.call("report/version"), R"(ok "backup")");
}

TEST_F(ServiceNamesTest, a_backup_does_not_serve_because_its_name_is_shorter) {
  for (const char* backup : {"weather_old", "weather-bak2", "old-weather", "weather-2024"}) {
    node.offer("weather_service", "weather", "current");
    node.offer(backup, "weather", "backup");
    EXPECT_EQ(node.call("weather/version"), R"(ok "current")") << backup;
    node.services.remove("weather_service");
    node.executor.advance(1s);
    EXPECT_EQ(node.status("weather"), "none") << backup;
    EXPECT_TRUE(node.reason(backup).starts_with("the folder weather_service was removed")) << backup;
    node.services.remove(backup);
    node.executor.advance(1s);
  }
  EXPECT_EQ(node.retries, Events{});
}

TEST_F(ServiceNamesTest, a_folder_with_a_new_name_serves_on_unless_the_name_is_that_of_a_backup) {
  for (const auto& [name, retries] : {std::pair{"greet", Events{"greet"}}, {"hello-old", Events{}}}) {
    node.retries.clear();
    node.offer("hello", "hello", "current");
    node.offer(name, "hello", "current");
    node.services.name_claims().report_renamed(name);
    node.services.remove("hello");
    node.executor.advance(1s);
    EXPECT_EQ(node.retries, retries) << name;
    node.services.remove(name);
    node.executor.advance(1s);
  }
}

TEST_F(ServiceNamesTest, of_two_releases_with_dates_the_other_one_takes_over) {
  node.offer("app-20241201", "app", "a1");
  node.offer("app-20241208", "app", "a2");
  node.services.remove("app-20241201");
  node.executor.advance(1s);
  EXPECT_EQ(node.retries, Events{"app-20241208"});
}

TEST_F(ServiceNamesTest, when_the_removed_folder_comes_back_its_copy_is_an_ordinary_one_again) {
  node.offer("report", "report", "current");
  node.offer("report-old", "report", "backup");
  node.services.remove("report");
  node.offer("report", "report", "next");
  EXPECT_EQ(node.call("report/version"), R"(ok "next")");
  EXPECT_TRUE(
      node.reason("report-old").starts_with("the folders report and report-old both hold the service"));
}

TEST_F(ServiceNamesTest, two_folders_may_hold_the_service_that_the_other_is_named_after) {
  node.services.report_step("a", "load");
  node.services.report_step("b", "load");
  node.offer("a", "b", "b1");
  node.offer("b", "a", "a1");
  node.executor.run_ready();
  EXPECT_EQ(node.retries, Events{"a"}) << "folder b holds another service than its name says";
  node.offer("a", "b", "b1");
  EXPECT_EQ(node.call("a/version"), R"(ok "a1")");
  EXPECT_EQ(node.call("b/version"), R"(ok "b1")");
}

TEST_F(ServiceNamesTest, the_name_system_is_reserved_for_the_built_in_service) {
  node.offer("system", "s1");
  EXPECT_EQ(node.reason("system"),
            "the name system belongs to the built-in service; choose another service name");
  node.offer("x", "No Name", "x1");
  EXPECT_TRUE(node.reason("x").starts_with("'No Name' is not a valid service name")) << node.reason("x");
}

TEST_F(ServiceNamesTest, a_new_version_may_take_a_new_name_only_while_the_old_one_does_not_run) {
  node.offer("folder", "a", "a1");
  node.offer("folder", "b", "b1");
  EXPECT_EQ(node.call("a/version"), R"(ok "a1")");
  EXPECT_TRUE(node.update("a").starts_with("the service is now named b")) << node.update("a");
}

// ---------------------------------------------------------------- failures

}  // namespace
}  // namespace p2p
