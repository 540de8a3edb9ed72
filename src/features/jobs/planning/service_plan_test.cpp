#include "jobs/planning/service_plan.hpp"

#include <gmock/gmock.h>

#include "jobs/planning/job_plan.hpp"
#include "jobs/running/service_guard.hpp"
#include "model/protocol_level.hpp"

namespace p2p {
namespace {

/// A reboot of the machines a to f.
class RestartWithServices : public testing::Test {
 protected:
  void deploy(const std::string& service, std::string_view nodes) {
    copies_.services.push_back({service});
    for (const char node : nodes) copies_.services.back().copies.push_back({std::string(1, node)});
  }
  std::string plan(const Value& batch, const Value& accept = {}) {
    job_ = plan_job(
        read_job_spec(Value{{"reboot", Value::object()}, {"batch", batch}, {"accept", accept}}).value(),
        {"a", "b", "c", "d", "e", "f"}, {});
    for (JobNode& node : job_.nodes) node.protocol_level = protocol_level;
    spread_copies(job_, copies_);
    std::string order;
    for (const JobNode& node : job_.nodes) order += node.id;
    return order;
  }
  [[nodiscard]] std::vector<std::string> warnings() const {
    return service_effects(job_, {}, copies_).warnings;
  }
  [[nodiscard]] std::string risks(const JobMachines& machines = {}) const {
    std::string names;
    for (const Risk& risk : service_effects(job_, machines, copies_).risks) names += risk.name() + ' ';
    return names;
  }

  Availability copies_;
  JobRecord job_;
};

TEST_F(RestartWithServices, copies_are_spread_over_batches_of_the_same_size) {
  deploy("everywhere", "abcdef");
  EXPECT_EQ(plan("50%"), "abcdef");
  deploy("shop", "ab");
  deploy("mail", "ef");
  EXPECT_EQ(plan("50%"), "acebdf");
  EXPECT_THAT(warnings(), testing::IsEmpty());
}

TEST_F(RestartWithServices, a_machine_with_several_services_takes_the_smallest_batch) {
  deploy("shop", "ab");
  deploy("mail", "ac");
  EXPECT_EQ(plan(5), "bcdefa");
}

TEST_F(RestartWithServices, a_rollback_takes_the_coordinator_last_if_there_are_services) {
  const JobMachines machines(NodeRows{{.id = "ctl", .role = "coordinator", .status = "alive"}});
  JobSpec spec{.work = UpgradeJob{"rollback"}, .first = {"ctl"}};
  keep_coordinators_for_last(spec, machines, copies_);
  EXPECT_EQ(spec.first.size(), 1U);
  deploy("shop", "ab");
  keep_coordinators_for_last(spec, machines, copies_);
  EXPECT_THAT(spec.first, testing::IsEmpty());
}

TEST_F(RestartWithServices, the_plan_names_outages) {
  deploy("shop", "ab");
  copies_.services[0].copies[1].state = KnownCopy::State::unready;
  plan("50%");
  EXPECT_EQ(risks(), "outage:shop ");
}

TEST_F(RestartWithServices, machines_of_one_batch_wait_for_each_other_unless_every_outage_is_accepted) {
  deploy("shop", "ab");
  deploy("db", "c");
  plan("100%", "outage:db");
  EXPECT_EQ(risks(), "outage:db ");
  plan("100%", "outage");
  EXPECT_EQ(risks(), "outage:shop outage:db ");
}

TEST_F(RestartWithServices, a_copy_that_is_starting_is_waited_for) {
  deploy("shop", "ab");
  copies_.services[0].copies[1].state = KnownCopy::State::starting;
  plan(1);
  EXPECT_EQ(risks(), "");
}

TEST_F(RestartWithServices, a_machine_that_another_job_restarts_is_waited_for) {
  deploy("shop", "az");
  copies_.services[0].copies[1].state = KnownCopy::State::off;
  plan(1);
  EXPECT_EQ(risks(), "outage:shop ");
  EXPECT_THAT(service_effects(job_, {}, copies_, {{"z", "other-job"}}).risks, testing::IsEmpty());
}

TEST_F(RestartWithServices, a_machine_of_an_earlier_release_needs_the_acceptance_of_every_outage) {
  deploy("db", "c");
  plan(1, "outage:db");
  EXPECT_EQ(risks(JobMachines(NodeRows{{.id = "c", .role = "worker", .status = "alive"}})), "outage ");
}

TEST_F(RestartWithServices, a_machine_fails_only_for_services_that_were_ready_and_still_belong_there) {
  plan("50%");
  JobProgress progress(job_);
  ServiceGuard guard(job_, progress);
  const Instant now{};
  EXPECT_THAT(guard.admit({0}, now), testing::IsEmpty());
  EXPECT_THAT(
      guard.take({{"a", {.services = {{"shop", ""}, {"moved", ""}, {"sick", "it is unhealthy"}}}}}, now),
      testing::IsEmpty());
  ASSERT_EQ(guard.admit({0}, now).size(), 1U);
  job_.nodes[0].status = JobNodeStatus::running;
  ASSERT_TRUE(guard.await(0, {JobNodeStatus::done}, now));
  const Clearances after{{"a", {.services = {{"shop", "it has failed"}, {"sick", "it is unhealthy"}}}}};
  EXPECT_EQ(guard.take(after, now + std::chrono::minutes(9)).at(0).notice,
            "waiting for shop (it has failed)");
  const CommandEnd end = guard.take(after, now + std::chrono::minutes(10)).at(0).end.value_or(CommandEnd());
  EXPECT_THAT(end.error, testing::HasSubstr("not ready now: shop (it has failed); fix"));

  job_.id = "first";
  const JobRecord saved = JobRecord::from_saved(job_.to_saved()).value();
  plan("50%");
  expect_same_services(saved, job_);
  EXPECT_TRUE(job_.nodes[0].services.contains("shop")) << "a retry without a repair must fail again";
}

}  // namespace
}  // namespace p2p
