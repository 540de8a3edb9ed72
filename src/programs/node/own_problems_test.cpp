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
