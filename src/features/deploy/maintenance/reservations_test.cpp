#include "deploy/maintenance/reservations.hpp"

#include <gmock/gmock.h>

#include "base/json/json.hpp"
#include "deploy/placement/copy_placer.hpp"
#include "model/protocol_level.hpp"

namespace p2p {
namespace {

/// The service shop has a copy on a and on b.
class ReservedMachines : public testing::Test {
 protected:
  using enum Clearance::Verdict;
  using enum MachineClaim::Kind;

  static Acceptance accepting(const char* risks) { return Acceptance::read(Value(risks)).value(); }
  static Acceptance outages(bool are_accepted = true) {
    return are_accepted ? accepting("outage") : Acceptance();
  }

  /// Through the form in which nodes exchange them.
  Clearances send(const std::string& from, const ReservationRequest& request) {
    const Clearances decided = reservations_.decide(
        from, ReservationRequest::read(request.to_value()).value(), copies_, authority_, now_);
    return read_clearances(clearances_value(decided), request).value();
  }
  Clearance claim(const std::string& job, const MachineClaim& machine, bool keeps_available = false) {
    return send(machine.node, {job, {machine}, outages(!keeps_available)}).at(machine.node);
  }
  Clearance disable(const std::string& node, bool keeps_available = true,
                    const std::string& service = "shop") {
    return send(node, {.job = "change",
                       .claims = {{.node = node, .kind = restart, .services = {service}}},
                       .accept = outages(!keeps_available),
                       .is_change = true})
        .at(node);
  }
  ServiceCopies& shop() { return copies_.services.at(0); }

  Availability copies_{{{.service = "shop", .copies = {{"a"}, {"b"}}}}};
  Reservations reservations_;
  Reservations::Authority authority_ = Reservations::Authority::writer;
  Instant now_{};
};

TEST_F(ReservedMachines, the_second_job_or_drain_waits_until_the_first_has_released_its_machine) {
  EXPECT_EQ(claim("one", {"a", restart}).verdict, granted);
  EXPECT_EQ(claim("", {"b"}).verdict, wait);
  EXPECT_EQ(claim("two", {"b", restart}).obstacle,
            "shop: no ready copy remains without a, b (job one is restarting a)");
  send("ctl", {"one"});
  const Clearance later = claim("two", {"b", restart});
  EXPECT_EQ(later.verdict, granted);
  EXPECT_THAT(later.warnings, testing::IsEmpty());
}

TEST_F(ReservedMachines, a_reboot_waits_for_a_backup_although_another_copy_is_ready) {
  const ServiceReport report{
      .service = "shop", .stated_readiness = Readiness::on_hold, .readiness_detail = "backup"};
  shop().copies[0] = {"a", KnownCopy::State::starting, report.unready_reason()};
  const Clearance waiting = claim("one", {"a", reboot});
  EXPECT_EQ(waiting.verdict, wait);
  EXPECT_EQ(waiting.obstacle, "shop on a: it is on hold: backup");
  shop().copies[0] = {"a"};
  EXPECT_EQ(claim("one", {"a", reboot}).verdict, granted);
}

TEST_F(ReservedMachines, nothing_counts_on_a_copy_that_a_change_is_stopping) {
  EXPECT_EQ(disable("a").verdict, granted);
  EXPECT_EQ(disable("b").verdict, pending);
  EXPECT_EQ(claim("", {"b"}).verdict, pending);
  EXPECT_EQ(claim("one", {"b", restart}).verdict, pending);
  shop().copies[0].state = KnownCopy::State::unready;
  EXPECT_EQ(disable("b").verdict, blocked);
  const Clearance warned = disable("b", false);
  EXPECT_EQ(warned.verdict, granted);
  EXPECT_THAT(warned.last_copies, testing::ElementsAre("shop"));
}

TEST_F(ReservedMachines, a_change_claims_only_its_services_and_only_for_a_while) {
  copies_.services.push_back({.service = "mail", .copies = {{"a"}, {"b"}}});
  disable("a");
  EXPECT_EQ(disable("b", true, "mail").verdict, granted);
  now_ += Reservations::change_claim_time;
  EXPECT_EQ(disable("b").verdict, granted);
}

TEST_F(ReservedMachines, a_change_is_refused_beside_a_restart_or_without_a_writer_and_then_holds_nothing) {
  claim("one", {"a", restart});
  EXPECT_EQ(disable("b").verdict, blocked);
  send("ctl", {"one"});
  authority_ = Reservations::Authority::none;
  EXPECT_EQ(disable("b").verdict, blocked);
  authority_ = Reservations::Authority::writer;
  EXPECT_EQ(disable("a").verdict, granted);
}

TEST_F(ReservedMachines, the_claims_of_a_lost_job_lapse) {
  claim("one", {"a", restart});
  now_ += Reservations::job_claim_time;
  EXPECT_EQ(claim("two", {"b", restart}).verdict, granted);
}

TEST_F(ReservedMachines, of_two_rebooting_machines_the_one_that_asks_first_goes_first) {
  EXPECT_EQ(claim("one", {"a", reboot}).verdict, granted);
  EXPECT_EQ(claim("two", {"b", reboot}).verdict, granted);
  EXPECT_EQ(claim("", {"b"}).verdict, granted);
  now_ += Reservations::drain_claim_time;
  claim("two", {"b", reboot, {}, true});
  EXPECT_EQ(claim("", {"a"}).verdict, wait);
}

TEST_F(ReservedMachines, a_machine_outwaits_another_of_its_job_and_stays_up_if_that_fails) {
  send("ctl", {"one", {{"a", reboot, {}, true}, {"b", reboot, {}, true}}});
  EXPECT_EQ(claim("", {"a"}).verdict, granted);
  EXPECT_EQ(claim("", {.node = "b", .insists = true}).verdict, queued);
  shop().copies[0] = {"a", KnownCopy::State::unready, "it has failed"};
  send("ctl", {.job = "one", .claims = {{"b", reboot, {}, true}}, .has_stopped = true});
  EXPECT_EQ(claim("", {.node = "b", .insists = true}).verdict, refused);
}

TEST_F(ReservedMachines, a_job_does_not_drain_a_last_copy_together_with_its_only_spare) {
  const auto verdict_for_b = [this](bool is_one_batch = false) {
    return send("ctl", {"one", {{"a", reboot, {}, true}, {"b", reboot}}, outages(), is_one_batch})
        .at("b")
        .verdict;
  };
  shop() = {.service = "shop", .copies = {{"a"}}, .can_move = true, .spares = {"b", "c"}};
  EXPECT_EQ(verdict_for_b(), granted);
  shop().spares = {"b"};
  EXPECT_EQ(verdict_for_b(true), granted);
  EXPECT_EQ(verdict_for_b(), queued);
  shop() = {.service = "shop",
            .copies = {{"b", KnownCopy::State::starting}},
            .can_move = true,
            .moving_from = {"a"}};
  EXPECT_EQ(verdict_for_b(), queued);
  shop().copies = {{"b"}};
  EXPECT_EQ(verdict_for_b(), granted);
}

TEST_F(ReservedMachines, a_second_job_waits_a_limited_time_for_a_last_copy_to_move_to_its_machine) {
  shop() = {.service = "shop", .copies = {{"a"}}, .can_move = true, .spares = {"b"}};
  EXPECT_EQ(claim("one", {"a", reboot}).verdict, granted);
  EXPECT_EQ(claim("two", {"b", reboot}).verdict, wait);
  EXPECT_EQ(send("ctl", {.job = "two", .claims = {{"b", reboot}}, .is_one_batch = true}).at("b").verdict,
            wait);
  EXPECT_EQ(claim("two", {.node = "b", .kind = reboot, .insists = true}).verdict, granted);
  shop() = {.service = "shop", .copies = {{"b"}}, .can_move = true};
  EXPECT_EQ(claim("two", {"b", reboot}).verdict, granted);
}

TEST_F(ReservedMachines, a_later_drain_does_not_overtake_a_reboot_that_still_moves_its_copies) {
  claim("one", {"a", reboot});
  EXPECT_EQ(claim("", {"b"}).verdict, wait);
  EXPECT_THAT(claim("", {"a"}).warnings, testing::IsEmpty());
}

TEST_F(ReservedMachines, a_copy_behind_a_hub_can_replace_the_hubs_own_unless_the_service_must_stay_up) {
  const auto claim_of_edge = [this] {
    FleetNodes fleet{{.id = "edge"}};
    reservations_.mark(fleet, now_);
    return fleet.front().claim;
  };
  claim("one", {"a", reboot, {"edge"}}, true);
  EXPECT_EQ(claim_of_edge(), FleetNode::Claim::down);
  claim("one", {"a", reboot, {"edge"}});
  EXPECT_EQ(claim_of_edge(), FleetNode::Claim::announced);
  EXPECT_EQ(claim("", {"a"}).verdict, granted);
  EXPECT_EQ(claim_of_edge(), FleetNode::Claim::down);
}

TEST_F(ReservedMachines, a_drain_outwaits_a_declared_warm_up) {
  shop().moving_from = {"a"};
  shop().is_warming_up = true;
  EXPECT_EQ(claim("", {.node = "a", .insists = true}).verdict, queued);
}

TEST_F(ReservedMachines, a_single_batch_goes_together_with_a_warning) {
  const Clearances all = send("ctl", {"one", {{"a", restart}, {"b", restart}}, outages(), true});
  EXPECT_EQ(all.at("b").verdict, granted);
  EXPECT_THAT(all.at("b").warnings, testing::ElementsAre("shop: no ready copy remains without a, b"));
}

TEST_F(ReservedMachines, a_starting_copy_is_awaited_and_a_broken_one_is_not) {
  shop().copies[1] = {"b", KnownCopy::State::starting, "it is starting"};
  EXPECT_EQ(claim("", {"a"}).verdict, wait);
  shop().copies[1] = {"b", KnownCopy::State::unready, "it is unhealthy"};
  EXPECT_EQ(claim("", {"a"}, true).verdict, blocked);
  EXPECT_EQ(claim("", {"b"}, true).verdict, granted);
  EXPECT_EQ(claim("", {"a"}).warnings.size(), 1U);
}

TEST_F(ReservedMachines, a_hub_counts_with_its_machines_and_the_only_writer_with_its_leases) {
  EXPECT_EQ(claim("one", {"hub", reboot, {"a", "b"}}, true).verdict, blocked);
  shop() = {.service = "shop", .copies = {{"a"}}, .is_exclusive = true};
  EXPECT_EQ(claim("one", {"ctl", reboot}, true).verdict, granted);
  copies_.only_writer = "ctl";
  EXPECT_THAT(claim("one", {"ctl", reboot}, true).obstacle, testing::HasSubstr("shop: is exclusive"));
}

TEST_F(ReservedMachines, a_new_writer_waits_and_without_one_work_continues_with_a_warning) {
  authority_ = Reservations::Authority::new_writer;
  EXPECT_EQ(claim("one", {"a", restart}).verdict, pending);
  authority_ = Reservations::Authority::none;
  EXPECT_EQ(claim("one", {"a", restart}, true).verdict, blocked);
  EXPECT_THAT(claim("one", {"a", restart}).warnings, testing::ElementsAre(testing::HasSubstr("no writer")));
}

TEST_F(ReservedMachines, accepting_the_outage_of_one_service_does_not_accept_that_of_another) {
  copies_.services = {{.service = "db", .copies = {{"a"}}}, {.service = "web", .copies = {{"a"}}}};
  ReservationRequest request{.claims = {{.node = "a", .insists = true}}, .accept = accepting("outage:db")};
  const Clearance partly = send("a", request).at("a");
  EXPECT_EQ(partly.verdict, blocked);
  EXPECT_EQ(partly.risks, (Risks{{Risk::Kind::outage, "web", "web: no ready copy remains without a"}}));
  request.accept = accepting("outage:db,outage:web");
  EXPECT_EQ(send("a", request).at("a").verdict, granted);
}

TEST_F(ReservedMachines, an_earlier_release_accepts_every_outage_unless_it_keeps_services_available) {
  EXPECT_EQ(acceptance_in_order(Value{{"keep_available", false}}), outages());
  EXPECT_EQ(acceptance_in_order(Value{{"keep_available", true}}), Acceptance());
  EXPECT_EQ(ReservationRequest().to_value()["keep_available"], Value(true));
}

TEST_F(ReservedMachines, an_outage_that_an_earlier_writer_grants_must_still_be_accepted) {
  const Result<Value> response = json::parse(R"({"machines": {"a": {"verdict": "granted", "obstacle": "",
      "warnings": ["db: no ready copy remains without a", "web: no ready copy remains without a"],
      "last_copies": [], "services": {}}}})");
  ReservationRequest request{.claims = {{"a"}}, .accept = accepting("outage:db")};
  EXPECT_EQ(request.to_value()["keep_available"], Value(false));
  const Clearance partly = read_clearances(*response, request)->at("a");
  EXPECT_EQ(partly.verdict, blocked);
  EXPECT_THAT(partly.risks, testing::ElementsAre(testing::Field(&Risk::subject, "web")));
  request.accept = outages();
  EXPECT_EQ(read_clearances(*response, request)->at("a").verdict, granted);
}

TEST_F(ReservedMachines, every_wait_is_bounded) {
  constexpr std::chrono::minutes limit{10};
  const Risks risks{{Risk::Kind::outage, "shop", "shop: no ready copy remains without a"}};
  ClearanceWait accepted(limit, now_), unaccepted(limit, now_);
  EXPECT_FALSE(accepted.insists(now_ + limit / 2));
  EXPECT_FALSE(accepted.refusal({wait}, now_ + limit));
  EXPECT_TRUE(accepted.insists(now_ + limit));
  EXPECT_TRUE(accepted.refusal({wait}, now_ + limit + ClearanceWait::longest_blocked));
  EXPECT_FALSE(unaccepted.refusal({.verdict = wait, .risks = risks}, now_ + limit / 2));
  EXPECT_TRUE(unaccepted.refusal({.verdict = blocked, .risks = risks},
                                 now_ + limit / 2 + ClearanceWait::longest_blocked));
  const std::optional<Error> late = unaccepted.refusal({.verdict = wait, .risks = risks}, now_ + limit);
  EXPECT_EQ(late.transform(&refused_risks), risks);
}

TEST_F(ReservedMachines, a_long_queue_leaves_time_for_a_missing_report) {
  const Clearance unreported{.verdict = pending, .risks = {{Risk::Kind::outage, "shop"}}};
  ClearanceWait waiting(std::chrono::minutes(10), now_);
  now_ += std::chrono::hours(1);
  EXPECT_FALSE(waiting.refusal({queued}, now_));
  EXPECT_FALSE(waiting.refusal(unreported, now_ + std::chrono::seconds(1)));
  EXPECT_TRUE(waiting.refusal(unreported, now_ + ClearanceWait::longest_blocked));
}

TEST(CopyPlacer, a_writer_that_reaches_none_of_several_nodes_moves_nothing_and_counts_afresh) {
  FleetNodes fleet;
  for (const std::string id : {"a", "b", "ctl"})
    fleet.push_back({.id = id,
                     .row = {.id = id,
                             .status = id == "ctl" ? "alive" : "dead",
                             .metadata = {.protocol_level = protocol_level}}});
  const DeploymentTable table{
      .deployments = {{Deployment{
          .service = "shop", .package = "1", .select = selector_of_ids({"a"}), .copies = Copies{1}}}}};
  CopyPlacer placer("ctl", [](const auto&...) { return true; });
  const auto moves_at = [&](int second) {
    return !placer.advance(table, fleet, Instant(std::chrono::seconds(second))).empty();
  };
  EXPECT_FALSE(moves_at(1) || moves_at(100));
  fleet[1].row.status = "alive";
  EXPECT_FALSE(moves_at(101) || moves_at(130));
  EXPECT_TRUE(moves_at(131));
}

}  // namespace
}  // namespace p2p
