#include "deploy/placement/copy_watch.hpp"

#include <random>
#include <set>

#include <gtest/gtest.h>

#include "deploy/plans/deployment_plan.hpp"
#include "deploy/plans/rollback_plan.hpp"
#include "deploy/rollouts/failover_watch.hpp"
#include "deploy/rollouts/rollout.hpp"
#include "deploy/routes/deployment_page.hpp"

namespace p2p {
namespace {

/// The nodes a to d, which follow the table once a second. Versions are hexadecimal digits; 'f' does not start.
class KeptCopies : public testing::Test {
 protected:
  KeptCopies() {
    for (const char* id : {"a", "b", "c", "d"})
      fleet_.push_back({.id = id,
                        .row = {.id = id,
                                .status = "alive",
                                .metadata = {.protocol_level = 10},
                                .labels = {{"env", "prod"}}}});
  }
  FleetNode& node(char id) { return fleet_.at(static_cast<std::size_t>(id - 'a')); }
  Deployment& web() { return table_.deployments.at(0); }
  void power(char id, bool is_on) {
    node(id).is_off = !is_on;
    node(id).row.status = is_on ? "alive" : "dead";
  }
  void store(const Deployment& next) {
    table_.deployments = {std::vector{next}};
    table_.assign_epochs(0, {});
    table_ = parse_table<DeploymentTable>(serialise_table(table_)).value();
  }
  bool deploy(char version, Value body = Value::object()) {
    body.set("service", "web").set("package", std::string(64, version)).set("healthy_for_ms", 0);
    const Result<DeploymentRequest> request = from_request<DeploymentRequest>(body);
    if (!request) return false;
    const Result<Deployment> next = plan_deployment(table_.find("web"), *request, fleet_, {"ann", "today"});
    if (next) store(*next);
    return next.has_value();
  }
  void start(const Value& copies, const char* setting = "") {
    ASSERT_TRUE(deploy('1', {{"copies", copies},
                             {"settings", Array{Value(setting)}},
                             {"select", Value{{"labels", "env=prod"}}}}));
    after(10);
  }
  void follow(FleetNode& each) {
    ServiceReport& report = each.reports["web"];
    const Wanted wanted = each.wanted(web());
    if (wanted.kind != Wanted::Kind::as_it_is) report.package = report.wanted = wanted.package;
    const bool fails = broken_.contains(each.id) || report.package.starts_with('f');
    report.is_up = !report.package.empty() && !fails && !(slow_ + disabled_ + unleased_).contains(each.id);
    if (web().moves.contains(each.id) && web().moves.at(each.id) == CopyMove::stopping)
      report.is_up = busy_.contains(each.id);
    report.state = fails || unhealthy_.contains(each.id) ? ServiceState::failed
                   : report.is_up                        ? ServiceState::running
                                                         : ServiceState::starting;
    report.stated_readiness = readiness_of({.runs = report.is_up,
                                            .is_disabled = disabled_.contains(each.id),
                                            .awaits_lease = unleased_.contains(each.id),
                                            .has_failed = fails,
                                            .is_unhealthy = unhealthy_.contains(each.id),
                                            .is_cut_off_from_store = storeless_.contains(each.id)});
    report.is_recovering = recovering_.contains(each.id);
    report.is_stopping = stopping_.contains(each.id);
    report.is_up = report.is_up || report.is_stopping;
    report.healthy_for = std::chrono::seconds(unchecked_.contains(each.id) ? 0 : 1);
    each.heard_at = now_;
  }
  /// "1-2x": the version on each node; x: it is off.
  std::string after(int seconds) {
    const auto look = [&](const std::string& id) {
      return node(id[0]).is_off
                 ? NodeProgress{NodeProgress::Presence::gone}
                 : NodeProgress{NodeProgress::Presence::alive, true, node(id[0]).reports["web"]};
    };
    for (; seconds > 0; --seconds) {
      now_ += std::chrono::seconds(1);
      for (FleetNode& each : fleet_)
        if (!each.is_off && !each.is_silent) follow(each);
      if (const auto next = watch_.advance(
              web(), fleet_, [&](const std::string& id) { return !forbidden_.contains(id); }, now_))
        store(*next);
      if (rollout_.advance(web(), look, now_)) store(web());
    }
    std::string all;
    for (const FleetNode& each : fleet_) all += each.is_off ? 'x' : (each.installed("web") + '-').front();
    return all;
  }

  FleetNodes fleet_;
  DeploymentTable table_;
  CopyWatch watch_;
  RolloutWatch rollout_;
  Instant now_{};
  std::string broken_, slow_, busy_, unhealthy_, forbidden_, disabled_, unleased_, storeless_, unchecked_;
  std::string recovering_, stopping_;
};

TEST_F(KeptCopies, a_dead_node_is_replaced_unless_it_returns_and_a_new_leader_counts_afresh) {
  start(2);
  const std::string before = serialise_table(table_);
  power('a', false);
  after(28);
  watch_ = {};
  after(28);
  power('a', true);
  after(60);
  EXPECT_EQ(serialise_table(table_), before);
  power('a', false);
  EXPECT_EQ(after(32), "x11-");
  EXPECT_GT(web().epochs.at("c"), web().epochs.at("b"));
  EXPECT_FALSE(web().epochs.contains("a"));
  EXPECT_TRUE(web().history.empty());
  power('a', true);
  EXPECT_EQ(after(60), "-11-");
}

TEST_F(KeptCopies, a_copy_with_files_stays_whatever_happens_while_its_sibling_without_files_moves) {
  start(2);
  node('a').reports["web"].has_data = true;
  power('a', false);
  power('b', false);
  EXPECT_EQ(after(600), "xx1-");
  power('a', true);
  node('a').drain = DrainStage::idle;
  node('a').row.labels = {};
  broken_ = "a";
  EXPECT_EQ(after(600), "1x1-");
  node('a').reports["web"].has_data = false;
  EXPECT_EQ(after(60), "-x11");
}

TEST_F(KeptCopies, a_stateless_copy_leaves_its_files) {
  start(1, "stateful=false");
  node('a').reports["web"].has_data = true;
  power('a', false);
  EXPECT_EQ(after(32), "x1--");
}

TEST_F(KeptCopies, a_move_ends_when_the_copy_writes_its_first_file) {
  start(1);
  slow_ = "b";
  node('a').drain = DrainStage::leaving;
  ASSERT_EQ(after(5), "11--");
  node('a').reports["web"].has_data = node('b').reports["web"].has_data = true;
  slow_ = "";
  EXPECT_EQ(after(60), "1---");
}

TEST_F(KeptCopies, a_replacement_that_fails_and_leaves_a_file_does_not_evict_the_working_copy) {
  start(1);
  broken_ = "bcd";
  for (const char id : {'b', 'c', 'd'}) node(id).reports["web"].has_data = true;
  node('a').drain = DrainStage::leaving;
  for (int second = 0; second < 300; ++second) {
    after(1);
    ASSERT_TRUE(web().epochs.contains("a")) << second;
    ASSERT_NE(web().move_of("a"), CopyMove::replaced) << second;
  }
}

TEST_F(KeptCopies, no_new_machine_takes_over_while_all_data_is_away) {
  for (const char id : {'b', 'c', 'd'}) node(id).row.labels = {};
  start("all");
  node('a').reports["web"].has_data = true;
  power('a', false);
  node('b').row.labels = node('a').row.labels;
  EXPECT_EQ(after(60), "x---");
  power('a', true);
  EXPECT_EQ(after(10), "11--");
}

TEST_F(KeptCopies, a_node_that_only_gossips_loses_its_copy_and_gets_none) {
  start(1);
  node('a').is_silent = node('b').is_silent = true;
  EXPECT_EQ(after(28), "1---");
  EXPECT_EQ(shortfall_of(web(), fleet_), "0 of 1 copy running; no response from a, b");
  after(4);
  EXPECT_EQ(web().select.exact_ids(), std::vector<std::string>{"c"});
}

TEST_F(KeptCopies, a_program_stays_while_the_limit_of_its_start_grows) {
  start(1);
  broken_ = recovering_ = "a";
  EXPECT_EQ(after(7200), "1---");
  recovering_.clear();
  EXPECT_EQ(after(20), "-1--");
}

TEST_F(KeptCopies, replace_unhealthy_also_limits_a_slow_restart) {
  ASSERT_TRUE(deploy('1', {{"copies", 1}, {"replace_unhealthy_ms", 60'000}}));
  after(10);
  broken_ = recovering_ = "a";
  EXPECT_EQ(after(50), "1---");
  EXPECT_EQ(after(20), "-1--");
}

TEST_F(KeptCopies, scaling_keeps_the_selector) {
  node('b').row.labels = {};
  start(1);
  ASSERT_TRUE(deploy('1', {{"copies", 2}}));
  EXPECT_EQ(after(10), "1-1-");
}

TEST_F(KeptCopies, a_death_during_a_rollout_is_replaced_and_a_rollback_keeps_the_replacement) {
  start(2);
  slow_ = "a";
  ASSERT_TRUE(deploy('2'));
  after(60);
  power('b', false);
  EXPECT_EQ(after(32), "2x2-");
  power('b', true);
  EXPECT_EQ(after(2), "2-2-");
  power('a', false);
  EXPECT_EQ(after(32), "x11-") << "the version may have taken its node down";
}

TEST_F(KeptCopies, a_rollback_keeps_the_replacement_of_a_drained_copy) {
  start(1);
  ASSERT_TRUE(deploy('2'));
  web().rollout.healthy_for = std::chrono::minutes(5);
  node('a').drain = DrainStage::idle;
  ASSERT_EQ(after(20), "-2--");
  const auto epochs = web().epochs;
  store(plan_rollback(web(), fleet_, {}).value());
  EXPECT_EQ(web().epochs, epochs);
  EXPECT_EQ(after(1), "-1--");
}

TEST_F(KeptCopies, a_rollback_awaits_a_health_check_of_the_previous_version) {
  start(1);
  ASSERT_TRUE(deploy('2'));
  after(5);
  unchecked_ = "a";
  store(plan_rollback(web(), fleet_, {}).value());
  EXPECT_EQ(after(3), "1---");
  unhealthy_ = "a";
  after(1);
  EXPECT_EQ(web().rollout.status, RolloutStatus::failed);
}

TEST_F(KeptCopies, a_replacement_does_not_get_a_version_that_has_failed) {
  start(2);
  ASSERT_TRUE(deploy('f', {{"rollback", false}}));
  EXPECT_EQ(after(30), "-11-");
}

TEST_F(KeptCopies, a_shortfall_is_shown_and_only_allowed_nodes_fill_it) {
  power('b', false);
  power('c', false);
  start(3);
  EXPECT_EQ(shortfall_of(web(), fleet_), "2 of 3 copies running; too few matching machines are available");
  forbidden_ = "c";
  power('c', true);
  EXPECT_EQ(after(5), "1x-1");
  forbidden_.clear();
  EXPECT_EQ(after(5), "1x11");
  EXPECT_EQ(shortfall_of(web(), fleet_), "");
}

TEST_F(KeptCopies, an_unhealthy_copy_stays_and_one_that_cannot_start_does_not_move_in_circles) {
  start(1);
  unhealthy_ = "a";
  EXPECT_EQ(after(200), "1---");
  broken_ = "ab";
  EXPECT_EQ(after(40), "--1-");
  broken_ = "abcd";
  after(600);
  EXPECT_EQ(table_.last_epoch, 4U) << "each node is tried once";
  after(3000);
  EXPECT_LT(table_.last_epoch, 35U);
}

TEST_F(KeptCopies, a_node_that_is_avoided_still_replaces_a_dead_one) {
  start(1);
  broken_ = "abcd";
  EXPECT_EQ(after(120), "---1");
  power('d', false);
  broken_.clear();
  EXPECT_EQ(after(35), "1--x");
}

TEST_F(KeptCopies, a_drained_copy_waits_for_a_ready_replacement_and_tries_each_node) {
  start(1);
  unhealthy_ = "b";
  broken_ = "c";
  node('a').drain = DrainStage::leaving;
  EXPECT_EQ(after(10), "11--");
  EXPECT_EQ(web().move_of("a"), CopyMove::moving);
  EXPECT_EQ(after(40), "1--1");
  EXPECT_EQ(web().move_of("a"), CopyMove::replaced);
}

TEST_F(KeptCopies, an_unhealthy_copy_elsewhere_does_not_hold_up_a_drain) {
  start(2);
  unhealthy_ = "b";
  node('a').drain = DrainStage::idle;
  EXPECT_EQ(after(30), "-11-");
}

TEST_F(KeptCopies, an_exclusive_copy_returns_if_no_successor_works_and_the_next_drain_tries_again) {
  start(1, "exclusive=true");
  unhealthy_ = "bc";
  broken_ = "d";
  node('a').drain = DrainStage::leaving;
  EXPECT_EQ(after(10), "-1--");
  EXPECT_EQ(after(90), "1---");
  EXPECT_EQ(web().move_of("a"), CopyMove::stuck);
  node('a').drain = DrainStage::none;
  after(2);
  unhealthy_.clear();
  node('a').drain = DrainStage::leaving;
  EXPECT_EQ(after(10), "-1--");
  EXPECT_TRUE(web().moves.empty());
}

TEST_F(KeptCopies, an_exclusive_program_that_is_still_starting_stays_placed_until_it_has_stopped) {
  start(1, "exclusive=true");
  web().programs[std::string(64, '1')] = {};
  slow_ = "a";
  node('a').drain = DrainStage::leaving;
  EXPECT_EQ(after(10), "1---");
  EXPECT_EQ(web().move_of("a"), CopyMove::stopping);
  unleased_ = "a";
  EXPECT_EQ(after(10), "-1--");
}

TEST_F(KeptCopies, the_time_in_which_a_program_stops_does_not_count_against_its_next_start) {
  start(1, "exclusive=true");
  ASSERT_TRUE(deploy('1', {{"replace_unhealthy_ms", 20'000}}));
  after(10);
  slow_ = stopping_ = "a";
  EXPECT_EQ(after(65), "1---");
  stopping_.clear();
  recovering_ = "a";
  EXPECT_EQ(after(18), "1---");
  EXPECT_EQ(after(10), "-1--");
}

TEST_F(KeptCopies, the_time_in_which_a_program_stops_does_not_count_as_a_wait_for_its_lease) {
  start(1, "exclusive=true");
  unleased_ = stopping_ = "a";
  EXPECT_EQ(after(65), "1---");
  stopping_.clear();
  EXPECT_EQ(after(50), "1---");
  EXPECT_EQ(after(10), "-1--");
}

TEST_F(KeptCopies, a_disabled_copy_is_not_replaced_even_during_a_reboot) {
  start(1);
  disabled_ = "a";
  node('a').drain = DrainStage::idle;
  EXPECT_EQ(after(1000), "1---");
  power('a', false);
  EXPECT_EQ(after(100), "x---");
}

TEST_F(KeptCopies, unhealthy_copies_are_replaced_on_request_one_at_a_time) {
  start(2);
  ASSERT_TRUE(deploy('1', {{"replace_unhealthy_ms", 20'000}}));
  after(10);
  unhealthy_ = "ab";
  slow_ = "c";
  EXPECT_EQ(after(18), "11--");
  EXPECT_EQ(after(60), "111-");
  slow_.clear();
  EXPECT_EQ(after(20), "--11");
  unhealthy_ = "abcd";
  EXPECT_EQ(after(600), "--11") << "an unhealthy copy is not traded for another";
}

TEST_F(KeptCopies, a_copy_without_its_store_or_lease_is_replaced) {
  start(1, "exclusive=true");
  storeless_ = "a";
  EXPECT_EQ(after(25), "1---");
  EXPECT_EQ(after(15), "-1--");
  unleased_ = "b";
  EXPECT_EQ(after(50), "-1--");
  EXPECT_EQ(after(10), "--1-");
}

TEST_F(KeptCopies, variables_count_before_load_and_load_before_the_role) {
  node('a').count_missing_vars = [](const std::string&) { return 1U; };
  node('b').copies = 1;
  node('c').row.role = "coordinator";
  for (int copies = 0; const char* expected : {"---1", "--11", "-111"}) {
    start(++copies);
    EXPECT_EQ(after(0), expected);
  }
  unhealthy_ = "cd";
  after(2);
  start(1);
  EXPECT_EQ(after(0), "-1--") << "copies that are not ready are removed first";
}

TEST_F(KeptCopies, all_follows_the_selector_and_never_means_everywhere) {
  node('d').row.labels = {};
  start("all");
  power('a', false);
  node('d').row.labels = {{"env", "prod"}};
  EXPECT_EQ(after(60), "x111");
  EXPECT_EQ(web().select.nodes.size(), 4U);
  EXPECT_TRUE(web().epochs.empty());
  power('a', true);
  for (FleetNode& each : fleet_) each.row.labels = {};
  EXPECT_EQ(after(2), "----");
}

TEST_F(KeptCopies, updates_canaries_and_rollbacks_happen_in_place) {
  start(1);
  ASSERT_TRUE(deploy('2'));
  EXPECT_EQ(after(5), "2---");
  node('a').drain = DrainStage::idle;
  EXPECT_EQ(after(2), "22--");
  EXPECT_EQ(after(5), "-2--");
  node('a').drain = DrainStage::none;
  const auto epochs = web().epochs;
  EXPECT_FALSE(deploy('3', {{"canary", true}, {"select", Value{{"nodes", "a"}}}}));
  ASSERT_TRUE(deploy('3', {{"canary", true}, {"select", Value{{"nodes", "b"}}}}));
  EXPECT_EQ(after(5), "-3--");
  store(plan_rollback(web(), fleet_, {}).value());
  EXPECT_EQ(after(5), "-2--");
  store(plan_rollback(web(), fleet_, {}, {.to = std::string(7, '1')}).value());
  EXPECT_EQ(after(5), "-1--");
  EXPECT_EQ(web().epochs, epochs);
  store(plan_removal(web(), fleet_, {}).value());
  EXPECT_FALSE(web().copies || web().is_placed_on(node('b').row));
}

TEST_F(KeptCopies, an_exclusive_copy_is_never_on_two_nodes_and_may_wait_for_its_lease) {
  const Value exclusive{{"settings", Array{Value("exclusive=true")}}};
  for (const Value& copies : {Value(), Value(2), Value("all")})
    EXPECT_FALSE(deploy('1', Value(exclusive).set("copies", copies)));
  start(1, "exclusive=true");
  EXPECT_FALSE(deploy('2', {{"canary", true}, {"select", Value{{"nodes", "a"}}}}));
  slow_ = "bc";
  node('a').drain = DrainStage::leaving;
  busy_ = "a";
  EXPECT_EQ(after(59), "1---") << "it finishes its calls first, but not for ever";
  EXPECT_EQ(after(3), "-1--");
  EXPECT_EQ(after(50), "-1--");
  EXPECT_EQ(web().moves.at("a"), CopyMove::moving);
  ASSERT_TRUE(deploy('2', Value(exclusive).set("select", Value{{"nodes", "c"}})));
  EXPECT_EQ(after(1), "--2-");
  EXPECT_EQ(web().epochs.size(), 1U);
}

TEST_F(KeptCopies, a_restored_table_gives_higher_epochs_than_the_lost_one) {
  start(1);
  table_.assign_epochs(500, {});
  EXPECT_GT(web().epochs.at("a"), 500U);
  web().select = selector_of_ids({"b"});
  table_.assign_epochs(0, WallTime(std::chrono::seconds(9)));
  EXPECT_EQ(web().epochs.at("b"), 9000U);
}

class ShortFailover : public KeptCopies {
 protected:
  ShortFailover() {
    for (const char id : {'a', 'd'}) node(id).row.labels.clear();
  }
  bool deploy_exclusive(char version, Value body = Value::object()) {
    body.set("copies", 1)
        .set("settings", Array{Value("exclusive=true")})
        .set("select", Value{{"labels", Value::array({"env=prod"})}});
    const bool is_accepted = deploy(version, std::move(body));
    if (is_accepted) after(10);
    return is_accepted;
  }
};

TEST_F(ShortFailover, it_requires_an_exclusive_service_and_10_to_40_seconds) {
  EXPECT_FALSE(deploy('1', {{"copies", 1}, {"failover_ms", 10'000}}));
  for (const int time : {0, 9999, 40'001}) EXPECT_FALSE(deploy_exclusive('1', {{"failover_ms", time}}));
  ASSERT_TRUE(deploy_exclusive('1', {{"failover_ms", 40'000}}));
  EXPECT_FALSE(serialise_table(table_).contains("failover"));
}

TEST_F(ShortFailover, expiry_replaces_the_copy) {
  ASSERT_TRUE(deploy_exclusive('1', {{"failover_ms", 10'000}}));
  power('b', false);
  EXPECT_EQ(after(7), "-x--");
  EXPECT_EQ(after(2), "-x1-");
}

TEST_F(ShortFailover, a_given_time_for_replacement_stays) {
  ASSERT_TRUE(deploy_exclusive('1', {{"replace_after_ms", 30'000}}));
  ASSERT_TRUE(deploy_exclusive('2', {{"failover_ms", 10'000}}));
  power('b', false);
  EXPECT_EQ(after(28), "-x--");
}

TEST_F(ShortFailover, rollbacks_and_later_exclusive_versions_keep_it) {
  ASSERT_TRUE(deploy_exclusive('1'));
  ASSERT_TRUE(deploy_exclusive('2', {{"failover_ms", 10'000}}));
  store(plan_rollback(web(), fleet_, {"ann", "today"}).value());
  EXPECT_EQ(after(10), "-1--");
  ASSERT_TRUE(deploy_exclusive('3'));
  EXPECT_EQ(web().failover().setting, shortest_failover);
  ASSERT_TRUE(deploy('4'));
  EXPECT_FALSE(web().has_short_failover());
  EXPECT_EQ(web().copies.value_or(Copies{.replace_after = {}}).replace_after.count(), 30'000);
}

TEST_F(ShortFailover, its_predecessor_stays_saved_for_40_seconds_after_the_last_change) {
  FailoverWatch watch;
  ASSERT_TRUE(deploy_exclusive('1'));
  for (const int time : {20'000, 10'000}) {
    const DeploymentTable before = table_;
    ASSERT_TRUE(deploy_exclusive('1', {{"failover_ms", time}}));
    watch.carry_over(before, table_, now_);
    store(web());
    EXPECT_FALSE(watch.observe(table_, now_));
    EXPECT_EQ(web().failover().longest, default_failover);
  }
  EXPECT_FALSE(watch.observe(table_, now_ + std::chrono::seconds(39)));
  EXPECT_TRUE(watch.observe(table_, now_ + default_failover));
  watch.carry_over(DeploymentTable(table_), table_, now_ + default_failover);
  EXPECT_EQ(web().failover().longest, shortest_failover);
}

TEST_F(KeptCopies, invalid_numbers_are_refused) {
  for (const Value& copies : {Value(0), Value(-1), Value(1001), Value("50%"), Value(true)})
    EXPECT_FALSE(deploy('1', {{"copies", copies}}));
  EXPECT_FALSE(deploy('1', {{"replace_after_ms", 5000}}));
  EXPECT_FALSE(deploy('1', {{"copies", 1}, {"replace_after_ms", 0}}));
}

TEST(Placement, any_cluster_gets_as_many_copies_as_it_can_without_needless_moves) {
  using State = CopySite::State;
  for (unsigned seed = 0; seed < 3000; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937 random(seed);
    const Copies copies{.count = 1 + seed % 4, .is_exclusive = seed % 8 == 0};
    std::vector<CopySite> sites;
    for (std::size_t left = random() % 10; left > 0; --left)
      sites.push_back({.id = std::to_string(left),
                       .folder = std::to_string(random() % 8),
                       .state = static_cast<State>(random() % 15),
                       .is_replacement = true,
                       .load = random() % 3});
    const std::vector<std::string> holders = place_copies(copies, sites).holders;
    const auto holds = [&](const CopySite& site) { return std::ranges::count(holders, site.id) > 0; };
    std::ranges::shuffle(sites, random);
    ASSERT_EQ(place_copies(copies, sites).holders, holders);
    ASSERT_TRUE(!copies.is_exclusive || holders.size() <= 1);
    std::set<std::string> usable, used;
    std::size_t running = 0;
    for (const CopySite& site : sites) {
      if (site.state > State::free) continue;
      usable.insert(site.folder);
      ASSERT_TRUE(!holds(site) || used.insert(site.folder).second);
      if (holds(site) && (site.state == State::running || site.state == State::unready)) ++running;
    }
    ASSERT_EQ(used.size(), std::min(copies.count, usable.size()));
    for (const CopySite& site : sites) {
      if (holds(site)) continue;
      ASSERT_TRUE(copies.is_exclusive ||
                  (site.state != State::leaving && (site.state != State::idle || running == used.size())));
      for (const CopySite& other : sites)
        ASSERT_FALSE(other.state == State::free && holds(other) && !used.contains(site.folder) &&
                     std::pair(site.state, site.load) < std::pair(other.state, other.load));
    }
  }
}

}  // namespace
}  // namespace p2p
