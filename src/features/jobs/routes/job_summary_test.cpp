#include "jobs/routes/job_summary.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/json/json.hpp"
#include "jobs/saved/job.hpp"

namespace p2p {
namespace {

TEST(JobSummary, each_kind_is_saved_with_the_members_and_order_of_release_1_3_0) {
  const auto expect = [](const char* request, const std::string& members) {
    JobRecord job;
    job.spec = read_job_spec(Value::from_json(request)).value();
    EXPECT_THAT(json::dump(job.to_saved()), testing::HasSubstr(members + R"(,"takeovers":0)"));
  };
  expect(R"({"command":"id","as":"ann","stdin":true,"vars":["A"],"name":"n"})",
         R"("kind":"command","title":"n","name":"n","as":"ann","stdin":true,"vars":["A"])");
  expect(R"({"reboot":{"if_needed":false,"check":"c"},"timeout_ms":60000,"force":true})",
         R"("reboot":{"check":"c","if_needed":false},"timeout_ms":60000,"force":true)");
  expect(R"({"reboot":{},"timeout_ms":60000})", R"("reboot":{},"timeout_ms":60000)");
  expect(R"({"patch":{},"timeout_ms":60000})",
         R"("patch":{"security":false,"reboot":false,"preview":false,"reboot_timeout_ms":600000},)"
         R"("as":"root","timeout_ms":60000)");
  expect(R"({"unit":{"action":"stop","name":"a.service"}})",
         R"("unit":{"name":"a.service","action":"stop"})");
  expect(R"({"config":{"log.level":null}})", R"("config":{"log.level":null})");
  expect(R"({"upgrade":{"action":"finish"}})", R"("as":"root","upgrade":{"action":"finish","packages":[]})");
}

TEST(JobSummary, only_an_administrator_gets_the_check_of_a_runbook) {
  for (const JobSpec& spec :
       {JobSpec{.work = RebootJob{.check = "hidden"}}, JobSpec{.work = PatchJob{.check = "hidden"}}})
    for (const Role role : {Role::admin, Role::operator_}) {
      JobRecord job;
      job.spec = spec;
      job.spec.runbook.name = "weekly";
      job.by.role = role;
      EXPECT_EQ(json::dump(to_response(job.summary(true))).contains("hidden"), role == Role::admin);
    }
}

TEST(JobSummary, of_a_later_release_is_read_around_what_this_one_does_not_know) {
  const auto job = readable_part<JobSummary>(Value::from_json(
      R"({"job_id":"j","command":["a"],"status":"paused","kind":"apply","new":1,"total_count":3,"offline_count":1,
          "nodes":[{"node_id":"a","duration_ms":0.5,"error":"e"},{"node_id":"b"}]})"));
  EXPECT_EQ(job.status, "paused");
  EXPECT_EQ(job.work.kind, "apply");
  EXPECT_EQ(job.unfinished_count(), 2U);
  ASSERT_EQ(job.nodes.size(), 2U);
  EXPECT_EQ(job.nodes[0].error, "e");
}

}  // namespace
}  // namespace p2p
