#include "deploy/plans/program_plan.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "deploy/maintenance/reservations.hpp"
#include "deploy/placement/copy_survey.hpp"
#include "deploy/plans/deployment_plan.hpp"
#include "deploy/plans/rollback_plan.hpp"
#include "deploy/plans/update_gap.hpp"
#include "deploy/rollouts/rollout.hpp"
#include "model/protocol_level.hpp"

namespace p2p {
namespace {

/// The nodes a to c. Versions are single hexadecimal digits.
class DeployedPrograms : public testing::Test {
 protected:
  DeployedPrograms() {
    for (const char* id : {"a", "b", "c"})
      fleet_.push_back(
          {.id = id, .row = {.id = id, .status = "alive", .metadata = {.protocol_level = protocol_level}}});
    table_.deployments.push_back(
        {.service = "web", .package = {}, .rollout = {.status = RolloutStatus::done}});
  }
  Deployment& web() { return table_.deployments.at(0); }
  Deployment plan(char version, const std::string& settings, std::size_t copies,
                  const std::string& name = "web") {
    const DeploymentRequest request{.service = name,
                                    .package = std::string(64, version),
                                    .healthy_for = {},
                                    .copies = WantedCopies{copies},
                                    .program = ProgramFacts::of("[program]\nrun = ['web']\n" + settings)};
    return from_stored<Deployment>(to_stored(plan_deployment(table_.find(name), request, fleet_, {}).value()))
        .value();
  }
  /// The nodes follow the table, and then the leader looks once. Returns their versions.
  std::string step() {
    std::string versions;
    for (FleetNode& node : fleet_) {
      ServiceReport& report = node.reports["web"];
      if (const Wanted wanted = node.wanted(web()); wanted.kind == Wanted::Kind::package) {
        report.package = report.wanted = wanted.package;
        report.state = ServiceState::running;
        report.healthy_for = std::chrono::seconds(1);
      }
      versions += report.package.empty() ? '-' : report.package.front();
    }
    const auto look = [this](const std::string& id) {
      return NodeProgress{NodeProgress::Presence::alive, true, *find_node(fleet_, id)->report("web")};
    };
    (void)watch_.advance(web(), look, now_);
    return versions;
  }
  std::string run(const Deployment& next) {
    web() = next;
    table_.assign_epochs(0, {});
    std::string steps = step();
    while (web().is_rolling() && steps.size() < 100) steps += ' ' + step();
    return steps;
  }
  [[nodiscard]] Availability survey() const {
    return survey_copies(table_, fleet_, [](const auto&...) { return true; }, {});
  }

  FleetNodes fleet_;
  DeploymentTable table_;
  RolloutWatch watch_;
  Instant now_{};
};

TEST_F(DeployedPrograms, copies_with_a_fixed_port_are_updated_and_rolled_back_one_by_one) {
  run(plan('1', "port = 8080", 3));
  EXPECT_EQ(run(plan('2', "port = 8080", 3)), "211 221 222");
  EXPECT_EQ(run(plan_rollback(web(), fleet_, {}).value()), "122 112 111");
  web() = plan('3', "port = 8080", 3);
  step();
  EXPECT_EQ(step(), "331");
  EXPECT_EQ(run(plan_rollback(web(), fleet_, {}).value()), "331 311 111");
}

TEST_F(DeployedPrograms, a_proxy_that_cannot_load_its_list_keeps_the_copies_whose_ports_it_knows) {
  run(plan('1', "port = 'auto'", 3));
  run(plan('2', "port = 'auto'", 3));
  for (FleetNode& node : fleet_) node.reports["web"].proxy_failure = "nginx refuses";
  EXPECT_EQ(run(plan('3', "port = 'auto'", 3)), "322 222");
  EXPECT_THAT(web().rollout.error, testing::ContainsRegex("--batch 100%.*nginx refuses"));
  EXPECT_EQ(run(plan('3', "port = 8080", 3)), "322 222");
  EXPECT_EQ(run(plan_rollback(web(), fleet_, {}, {.to = std::string(7, '1')}).value()), "122");
  EXPECT_EQ(web().rollout.status, RolloutStatus::failed);
}

TEST_F(DeployedPrograms, a_failed_proxy_stops_only_changes_of_port_and_can_be_overruled) {
  for (FleetNode& node : fleet_) node.reports["web"].proxy_failure = "nginx refuses";
  EXPECT_EQ(run(plan('1', "port = 8080", 3)), "1-- 11- 111");
  EXPECT_EQ(run(plan('2', "port = 8080", 3)), "211 221 222");
  Deployment tolerant = plan('3', "port = 'auto'", 3);
  tolerant.rollout.max_failures = 2;
  EXPECT_EQ(run(tolerant), "322 332 333");
  EXPECT_EQ(web().rollout.status, RolloutStatus::done);
}

TEST_F(DeployedPrograms, an_automatic_rollback_spares_the_copies_that_a_failed_proxy_still_uses) {
  run(plan('1', "port = 'auto'", 3));
  fleet_[1].reports["web"].proxy_failure = "nginx refuses";
  EXPECT_EQ(run(plan('2', "port = 'auto'", 3)), "211 221 211");
  EXPECT_EQ(step(), "211");
  EXPECT_THAT(web().rollout.error, testing::EndsWith("was not restored on a"));
}

TEST_F(DeployedPrograms, a_first_deployment_warns_only_of_the_gap_in_later_updates) {
  const Deployment first = plan('1', "port = 8080", 1);
  EXPECT_THAT(update_gap(nullptr, first, fleet_).value().text, testing::HasSubstr("each later update"));
  run(first);
  EXPECT_THAT(update_gap(&web(), plan('2', "port = 8080", 1), fleet_).value().text,
              testing::HasSubstr("its old version stops"));
}

TEST_F(DeployedPrograms, the_last_ready_copy_with_a_fixed_port_is_updated_last) {
  run(plan('1', "port = 8080", 2));
  fleet_[1].reports["web"].state = ServiceState::failed;
  EXPECT_EQ(run(plan('2', "port = 8080", 2)), "12- 22-");
}

TEST_F(DeployedPrograms, a_rollout_waits_as_long_as_the_old_version_may_take_to_stop) {
  run(plan('1', "port = 'auto'\n[timeouts]\nstop = '10m'", 1));
  web() = plan('2', "port = 'auto'", 1);
  fleet_[0].reports["web"].is_stopping = true;
  step();
  now_ += RolloutWatch::longest_start + std::chrono::minutes(10);
  step();
  EXPECT_EQ(web().rollout.nodes.at(0).outcome, RolloutNode::Outcome::open);
  fleet_[0].reports["web"].is_stopping = false;
  step();
  EXPECT_EQ(web().rollout.status, RolloutStatus::done);
}

TEST_F(DeployedPrograms, a_relay_port_is_free_only_when_no_version_with_it_may_be_running) {
  run(plan('1', "port = 'auto'\nrelay = 18080", 1));
  const Deployment other = plan('a', "port = 'auto'\nrelay = 18080", 1, "other");
  web() = plan('2', "port = 'auto'\nrelay = 18081", 1);
  EXPECT_FALSE(check_relay_is_free(other, table_));
  step();
  EXPECT_TRUE(check_relay_is_free(other, table_));
  table_.deployments.push_back(other);
  EXPECT_FALSE(check_relay_is_free(plan_rollback(web(), fleet_, {}).value(), table_));
}

TEST_F(DeployedPrograms, nodes_that_dial_out_neither_get_nor_replace_a_copy) {
  fleet_[0].row.dials_out = true;
  fleet_.erase(fleet_.begin() + 1);
  EXPECT_EQ(run(plan('1', "port = 'auto'", 1)), "-1");
  EXPECT_THAT(program_warnings(web(), fleet_), testing::Contains(testing::HasSubstr("dial out (a)")));
  EXPECT_TRUE(losses_of(survey(), {.drained = {"c"}}).at(0).is_outage());
  EXPECT_EQ(run(plan('1', "port = 'auto'", 0)), "11 11");
  EXPECT_TRUE(losses_of(survey(), {.drained = {"c"}}).at(0).is_outage());
}

TEST_F(DeployedPrograms, the_only_copy_blocks_a_restart_only_if_it_would_end) {
  run(plan('1', "port = 'auto'", 1));
  const auto is_granted = [this](MachineClaim::Kind kind) {
    const ReservationRequest request{.job = "1", .claims = {{"a", kind}}};
    return Reservations()
               .decide("c", request, survey(), Reservations::Authority::writer, {})
               .at("a")
               .verdict == Clearance::Verdict::granted;
  };
  EXPECT_TRUE(is_granted(MachineClaim::Kind::restart));
  EXPECT_FALSE(is_granted(MachineClaim::Kind::drain));
  fleet_[0].reports["web"].ends_with_node = true;
  EXPECT_FALSE(is_granted(MachineClaim::Kind::restart));
}

TEST_F(DeployedPrograms, an_exclusive_copy_that_was_stopped_for_a_failed_move_is_still_protected) {
  run(plan('1', "", 1));
  web().copies = Copies{.count = 1, .is_exclusive = true};
  ServiceReport& report = fleet_[0].reports["web"];
  report.state = ServiceState::starting;
  report.stated_readiness = Readiness::failed;
  EXPECT_TRUE(losses_of(survey(), {.stopped = {"a"}}).empty());
  web().moves["a"] = CopyMove::stuck;
  EXPECT_EQ(losses_of(survey(), {.stopped = {"a"}}).size(), 1U);
}

TEST_F(DeployedPrograms, stopping_the_last_ready_copy_gets_a_warning_unless_another_can_take_over) {
  run(plan('1', "port = 8080", 2));
  const auto warnings = [this](const char* port = "port = 8080") {
    return update_gap(&web(), plan('2', port, 2), fleet_).value_or(UpdateGap()).text;
  };
  const auto warns = testing::HasSubstr("only from a ");
  EXPECT_TRUE(warnings().empty());
  fleet_[1].is_off = fleet_[1].row.in_inventory = true;
  fleet_[1].row.status = "dead";
  EXPECT_TRUE(warnings().empty());  // c starts first
  fleet_.pop_back();
  EXPECT_THAT(warnings(), testing::HasSubstr("a gap"));
  fleet_[1].is_off = false;
  fleet_[1].row.status = "alive";
  fleet_[1].claim = FleetNode::Claim::down;
  EXPECT_THAT(warnings(), warns);
  EXPECT_TRUE(warnings("port = 'auto'").empty());
}

TEST_F(DeployedPrograms, a_relay_port_that_is_a_fixed_port_gets_a_warning_whichever_comes_first) {
  run(plan('1', "port = 8080\nrelay = 18080", 1));
  EXPECT_THAT(port_warnings(plan('a', "port = 18080\nrelay = 8080", 1, "other"), table_),
              testing::ElementsAre(testing::HasSubstr("port 8080 of other"),
                                   testing::HasSubstr("port 18080 of web")));
  EXPECT_TRUE(port_warnings(plan('a', "port = 8080", 1, "other"), table_).empty());
}

TEST_F(DeployedPrograms, a_stale_proxy_is_named_once_and_only_for_programs_that_it_may_miss) {
  run(plan('1', "port = 'auto'", 1));
  fleet_[1].stale_proxies["c"] = "late";
  EXPECT_TRUE(proxy_problems(web(), fleet_).empty());
  fleet_[0].stale_proxies["c"] = "late";
  EXPECT_THAT(proxy_problems(web(), fleet_), testing::ElementsAre(testing::ContainsRegex("on c .*late")));
  fleet_[2].stale_proxies["c"] = "disk full";
  EXPECT_THAT(proxy_problems(web(), fleet_), testing::ElementsAre(testing::EndsWith("disk full")));
  EXPECT_TRUE(proxy_problems(plan('a', "", 1, "worker"), fleet_).empty());
}

TEST_F(DeployedPrograms, facts_go_with_the_last_version_that_needs_them) {
  EXPECT_EQ(to_stored(web()).find("programs"), nullptr);
  for (char version = '1'; version <= '9'; ++version) run(plan(version, "", 1));
  EXPECT_LE(web().programs.size(), Deployment::max_previous + 2);
  for (const std::string& package : web().previous()) EXPECT_TRUE(web().programs.contains(package));
}

}  // namespace
}  // namespace p2p
