#include "node/own_problems.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

TEST(OwnProblems, a_service_is_a_problem_when_it_does_not_run_or_could_not_be_updated) {
  const Value running{
      {"status", "running"}, {"info", {{"version", "1.2"}}}, {"program", "1a2b3c4"}, {"reason", nullptr}};
  Value old = running, waiting{{"status", "starting"}, {"step", "wait for shop"}, {"waits_long", true}};
  old.set("update", Value{{"reason", {{"step", "compile"}, {"message", "no"}}}});
  Value pending = running;
  pending.set("update", Value{{"pending", true}});
  const Value services{{"good", running},
                       {"late", pending},
                       {"old", old},
                       {"bad", {{"status", "failed"}, {"reason", {{"message", "no main.py"}}}}},
                       {"waits", waiting}};
  const Value document = OwnProblems{services, {}, ""}.document();
  std::vector<std::string> names;
  for (const Value& problem : document["problems"].as_array())
    names.push_back(problem["service"].as_string());
  EXPECT_EQ(names, (std::vector<std::string>{"old", "bad", "waits"}));
  EXPECT_EQ(document["problems"][1], (Value{{"kind", "service"},
                                            {"code", "service_not_running"},
                                            {"scope", {{"machine", true}, {"service", "bad"}}},
                                            {"caused_by", nullptr},
                                            {"service", "bad"},
                                            {"status", "failed"},
                                            {"reason", {{"message", "no main.py"}}}}));
  EXPECT_EQ(document["programs"]["good"], (Value{{"version", "1.2"}, {"program", "1a2b3c4"}}));
  EXPECT_EQ(document["programs"].size(), 3U) << "of those that are loaded";
}

TEST(OwnProblems, a_failed_service_stays_a_problem_during_its_next_try) {
  Value shop{{"status", "starting"}, {"reason", {{"message", "no database"}}}};
  EXPECT_EQ((OwnProblems{Value{{"shop", shop}}, {}, ""}.document()["problems"].size()), 0U);
  shop.set("retrying", true);
  EXPECT_EQ((OwnProblems{Value{{"shop", shop}}, {}, ""}.document()["problems"][0]["status"]),
            Value("failed"));
}

TEST(OwnProblems, harm_is_a_problem_unless_it_dates_from_before_the_upgrade) {
  const Value services = Value::from_json(R"({"shop": {"status": "running", "folder": "shop_v1", "health":
    {"crashed_tasks": ["consume"], "failing_methods": ["login", "price"], "broken_methods": ["price"],
     "overdue_timers": ["work"]}}})");
  const auto problem_codes = [&](const InheritedFaults* inherited) {
    const Value document =
        OwnProblems{services, {},       "", "", {make_problem(ProblemCode::store_full, {"shop", "100%"})},
                    {},       inherited}
            .document();
    std::string codes;
    for (const Value& row : document["problems"].as_array()) codes += row["code"].as_string() + ' ';
    EXPECT_EQ(document["problems"].size() + document["warnings"].size(), 5U);
    return codes;
  };
  EXPECT_EQ(problem_codes(nullptr), "store_full method_broken task_crashed ");
  InheritedFaults inherited(InheritedFaults::text_for({"shop_v1"}), [](const std::string&) {});
  EXPECT_EQ(problem_codes(&inherited), "store_full ");
  inherited.add(InheritedFaults::Fault::store, "shop");
  EXPECT_EQ(problem_codes(&inherited), "");
}

TEST(OwnProblems, the_folder_and_the_audit_log_have_problems_too) {
  const Value document =
      OwnProblems{Value::object(), {"main.py belongs into a folder"}, "No space left"}.document();
  EXPECT_EQ(document["problems"], Value::from_json(R"([
    {"kind": "audit", "code": "audit_unwritable", "scope": {"machine": true}, "caused_by": null, "reason": "No space left"},
    {"kind": "folder", "code": "services_folder_invalid", "subject": "main.py belongs into a folder", "scope": {"machine": true},
     "caused_by": null, "reason": "main.py belongs into a folder"}])"));
}

}  // namespace
}  // namespace p2p
