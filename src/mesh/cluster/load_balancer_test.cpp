#include "cluster/load_balancer.hpp"

#include <algorithm>

#include <gtest/gtest.h>

#include "testing/manual_clock.hpp"

namespace p2p {
namespace {

using namespace std::chrono_literals;
using Names = std::vector<std::string>;

class LoadBalancerTest : public testing::Test {
 protected:
  /// Adds a node that offers "prices/get"; `tags`: in addition to its role.
  ClusterMember& add(const std::string& id, gossip::Tags tags = {},
                     MemberStatus status = MemberStatus::alive) {
    ClusterMember member;
    member.id = id;
    member.endpoint = *Endpoint::parse("127.0.0.1", 8001);
    member.status = status;
    member.tags = std::move(tags);
    if (member.tags.find("role") == member.tags.end()) member.tags.set("role", "worker");
    members_.push_back(std::move(member));
    return members_.back();
  }
  /// Publishes the members added and changed so far.
  void see() {
    std::vector<CatalogueView::Node> nodes;
    for (const ClusterMember& member : members_)
      if (member.status == MemberStatus::alive || member.status == MemberStatus::suspected)
        nodes.push_back({.id = member.id,
                         .at = member.endpoint,
                         .hash = member.id == without_ ? "" : "a",
                         .document = member.id == without_ ? nullptr : document_of(member.id),
                         .self = member.is_self});
    catalogue_ = std::make_shared<const CatalogueView>(std::move(nodes));
    view_ = std::make_shared<const ClusterView>(members_);
  }
  CatalogueDocumentPtr document_of(const std::string& id) {
    auto own = std::make_shared<CatalogueDocument>(*document());
    if (std::ranges::count(unhealthy_, id) > 0) own->unhealthy_services = {{"prices", "no database"}};
    own->services.front().version = version_;
    return own;
  }
  static CatalogueDocumentPtr document() {
    static const CatalogueDocumentPtr made = [] {
      auto catalogue = std::make_shared<CatalogueDocument>();
      catalogue->hash = "a";
      OfferedService service{.name = "prices", .version = "1"};
      service.methods.push_back({.service = "prices",
                                 .name = "get",
                                 .path = "prices/get",
                                 .description = "",
                                 .params = "{}",
                                 .result = "{}",
                                 .policy = {}});
      catalogue->services.push_back(std::move(service));
      return catalogue;
    }();
    return made;
  }

  std::string choose(std::string_view target = "", std::string_view tried = "") {
    const Result<std::string> chosen =
        balancer_.choose(*Target::parse(target), path_, {.failed_node = tried});
    return chosen ? *chosen : std::string(errc_name(chosen.error().code()));
  }
  /// The nodes chosen for fifty calls.
  Names chosen(std::string_view target = "") {
    Names all;
    for (int i = 0; i < 50; ++i)
      if (const std::string picked = choose(target); std::ranges::count(all, picked) == 0)
        all.push_back(picked);
    std::ranges::sort(all);
    return all;
  }
  void ended(const std::string& node, std::chrono::nanoseconds took = 1ms,
             const std::optional<Error>& error = std::nullopt) {
    balancer_.call_started(node);
    balancer_.call_ended(node, path_,
                         {took, error ? &*error : nullptr, error && error->code() != Errc::method_failed});
  }
  std::string reasons(std::string_view target = "") {
    std::string all;
    for (const auto& excluded : balancer_.explain(*Target::parse(target), path_, OwnCopy::none).excluded)
      all += excluded.node + " " + std::string(excluded.reason) + "; ";
    return all;
  }

  const Error refused_{Errc::node_unreachable, "", Value{{"reason", "refused"}, {"sent", false}}};
  const Error lost_{Errc::node_unreachable, "", Value{{"reason", "connection_lost"}, {"sent", true}}};
  const MethodPath path_{"prices", "get"};
  ManualClock clock_;
  std::vector<ClusterMember> members_;
  std::string without_;  // the node that offers nothing
  Names unhealthy_;
  std::string version_ = "1";
  ClusterViewPtr view_;
  CatalogueViewPtr catalogue_;
  LoadBalancer balancer_{
      {[this] { return view_; }, [this] { return catalogue_; }, LocalNode{"self", "worker"}}, clock_, 7};
};

TEST_F(LoadBalancerTest, explains_why_each_other_node_was_not_chosen) {
  add("alive");
  add("busy", {{"drain", "1"}});
  add("gone", {}, MemberStatus::dead);
  add("ill", {{"deg", "loop"}});
  add("lead", {{"role", "coordinator"}});
  add("poor");
  add("shy", {}, MemberStatus::suspected);
  add("tired");
  without_ = "poor";
  see();
  ended("tired", 1ms, refused_);
  EXPECT_EQ(reasons("worker"),
            "busy draining; gone dead; ill degraded; lead kind; poor no_such_method; tired breaker; shy "
            "suspected; ");
  EXPECT_EQ(chosen("worker"), Names{"alive"});
  EXPECT_EQ(balancer_.explain(*Target::parse("worker"), path_, OwnCopy::none).chosen, "alive");
}

TEST_F(LoadBalancerTest, never_chooses_this_node) {
  add("self").is_self = true;
  add("web-1");
  see();
  EXPECT_EQ(chosen(), Names{"web-1"});
}

TEST_F(LoadBalancerTest, selects_by_role_or_the_operators_tags_but_not_by_the_nodes_own_tags) {
  add("lead", {{"role", "coordinator"}});
  add("web-1", {{"disk", "ssd"}});
  add("web-2", {{"disk", "hdd"}});
  see();
  EXPECT_EQ(chosen("coordinator"), Names{"lead"});
  EXPECT_EQ(chosen("tag:disk"), (Names{"web-1", "web-2"}));
  EXPECT_EQ(chosen("tag:disk=ssd"), Names{"web-1"});
  EXPECT_EQ(choose("tag:disk=tape"), "node_not_found");
  EXPECT_EQ(choose("tag:role=worker"), "node_not_found");
}

TEST_F(LoadBalancerTest, of_two_nodes_the_idle_one_gets_every_call) {
  add("web-1");
  add("web-2");
  see();
  EXPECT_EQ(chosen(), (Names{"web-1", "web-2"}));
  balancer_.call_started("web-1");
  EXPECT_EQ(chosen(), Names{"web-2"});
  balancer_.call_started("web-2");
  balancer_.call_started("web-2");
  EXPECT_EQ(chosen(), Names{"web-1"});
}

TEST_F(LoadBalancerTest, the_faster_of_two_idle_nodes_is_preferred) {
  add("fast");
  add("slow");
  see();
  ended("fast", 1ms);
  ended("slow", 50ms);
  EXPECT_EQ(chosen(), Names{"fast"});
}

TEST_F(LoadBalancerTest, quick_failures_do_not_count_as_low_latency) {
  add("fast");
  add("slow");
  see();
  ended("fast", 1ms);
  ended("slow", 50ms);
  const Error overloaded(Errc::overloaded, "", Value{{"sent", false}});
  for (int i = 0; i < 4; ++i) {
    clock_.advance(10s);
    ended("slow", 1us, overloaded);
  }
  EXPECT_EQ(chosen(), Names{"fast"});
  ended("fast", 1ms, refused_);
  ended("fast", 0ns);  // a client that has left
  EXPECT_EQ(chosen(), Names{"slow"});
}

TEST_F(LoadBalancerTest, a_node_that_refuses_calls_is_paused_for_1_s_doubling_to_15_s) {
  add("web-1");
  see();
  for (const auto rest : {1s, 2s, 4s, 8s, 15s, 15s}) {
    balancer_.call_started("web-1");  // two calls that meet the same refusal
    ended("web-1", 1ms, refused_);
    balancer_.call_ended("web-1", path_, {1ms, &refused_, true});
    clock_.advance(rest - 1ms);
    EXPECT_EQ(choose(), "node_unreachable") << rest.count();
    clock_.advance(1ms);
    EXPECT_EQ(choose(), "web-1") << rest.count();
  }
  ended("web-1");
  ended("web-1", 1ms, refused_);
  clock_.advance(1s);
  EXPECT_EQ(choose(), "web-1") << "a success resets the count";
}

TEST_F(LoadBalancerTest, after_five_failures_in_a_row_a_method_is_paused_on_that_node_only) {
  add("web-1");
  add("web-2");
  see();
  for (int i = 0; i < 4; ++i) ended("web-1", 1ms, lost_);
  ended("web-1");
  for (int i = 0; i < 4; ++i) ended("web-1", 1ms, lost_);
  EXPECT_EQ(reasons(), "");
  ended("web-1", 1ms, lost_);
  EXPECT_EQ(reasons(), "web-1 breaker; ");
  EXPECT_EQ(chosen(), Names{"web-2"});
  EXPECT_EQ(balancer_.explain(Target{}, {"prices", "put"}, OwnCopy::none).excluded.front().reason,
            "no_such_method");
  clock_.advance(1s);
  EXPECT_EQ(reasons(), "");
  ended("web-1", 1ms, lost_);
  clock_.advance(1s);
  EXPECT_EQ(reasons(), "web-1 breaker; ") << "twice as long";
}

TEST_F(LoadBalancerTest, a_node_that_refuses_calls_is_used_only_if_there_is_no_other) {
  add("web-1");
  add("web-2");
  see();
  const Error overloaded(Errc::overloaded, "", Value{{"sent", false}});
  for (int i = 0; i < 20; ++i) ended("web-1", 1ms, overloaded);
  EXPECT_EQ(chosen(), Names{"web-2"});
  for (int i = 0; i < 20; ++i) ended("web-2", 1ms, overloaded);
  EXPECT_EQ(chosen(), (Names{"web-1", "web-2"})) << "each of them knows best when it has room again";
  clock_.advance(1s);
  ended("web-2", 1ms, overloaded);
  EXPECT_EQ(chosen(), Names{"web-1"});
}

TEST_F(LoadBalancerTest, only_nodes_that_cannot_be_reached_are_called_unreachable) {
  add("web-1");
  see();
  const auto refusal = [&] { return balancer_.choose(Target{}, path_, {}).error(); };
  for (int i = 0; i < 5; ++i) ended("web-1", 1ms, Error(Errc::timeout, ""));
  EXPECT_EQ(refusal().code(), Errc::unavailable);
  EXPECT_EQ(refusal().detail()["retry_after"], Value(1));
  clock_.advance(1s);
  ended("web-1", 1ms, lost_);
  EXPECT_EQ(refusal().code(), Errc::node_unreachable);
  EXPECT_EQ(refusal().detail()["retry_after"], Value(2));
}

TEST_F(LoadBalancerTest, a_suspected_node_is_used_only_if_there_is_no_other) {
  add("shy", {}, MemberStatus::suspected);
  add("web-1");
  see();
  EXPECT_EQ(chosen(), Names{"web-1"});
  EXPECT_EQ(choose("", "web-1"), "shy");
  members_[1].tags.set("drain", "1");
  see();
  EXPECT_EQ(choose(), "shy");
  EXPECT_EQ(balancer_.explain(Target{}, path_, OwnCopy::none).chosen, "shy");
}

TEST_F(LoadBalancerTest, a_named_node_is_used_unless_it_is_dead_or_draining) {
  add("busy", {{"drain", "1"}});
  add("gone", {}, MemberStatus::dead);
  add("ill", {{"deg", "loop"}});
  add("shy", {}, MemberStatus::suspected);
  without_ = "ill";
  see();
  ended("shy", 1ms, refused_);
  EXPECT_EQ(choose("ill"), "ill");
  EXPECT_EQ(choose("shy"), "shy");
  EXPECT_EQ(choose("busy"), "draining");
  const auto dead = balancer_.choose(*Target::parse("gone"), path_, {});
  EXPECT_EQ(dead.error().detail()["reason"], Value("dead"));
  const auto typo = balancer_.choose(*Target::parse("bussy"), path_, {});
  EXPECT_EQ(typo.error().code(), Errc::node_not_found);
  EXPECT_EQ(typo.error().detail()["hint"], Value("did you mean busy?"));
}

TEST_F(LoadBalancerTest, the_error_says_why_no_node_is_available) {
  see();
  EXPECT_EQ(choose(), "method_not_found");
  EXPECT_EQ(choose("worker"), "node_not_found");
  add("web-1");
  without_ = "web-1";
  see();
  EXPECT_EQ(choose(), "method_not_found");
  without_ = "";
  members_[0].tags.set("drain", "1");
  see();
  EXPECT_EQ(choose(), "draining");
  members_[0].tags = {{"role", "worker"}, {"deg", "loop"}};
  see();
  EXPECT_EQ(choose(), "unavailable");
}

TEST_F(LoadBalancerTest, running_calls_are_counted_down_even_if_their_node_has_gone) {
  add("web-1");
  add("web-2");
  see();
  balancer_.call_started("web-1");
  members_.erase(members_.begin());
  see();
  EXPECT_EQ(choose(), "web-2");
  balancer_.call_ended("web-1", path_, {1ms, &lost_, true});
  add("web-1");
  see();
  const Explanation all = balancer_.explain(Target{}, path_, OwnCopy::none);
  for (const auto& candidate : all.candidates) EXPECT_EQ(candidate.in_flight, 0U) << candidate.node;
}

/// Callers that each make one call after the other. A call takes 0.1 s, or `failure_time_` on a broken copy.
class BrokenCopyTest : public LoadBalancerTest {
 protected:
  struct Counts {
    int valid = 0, succeeded = 0;
    std::map<std::string, int> by_node;
  };
  BrokenCopyTest() {
    add("web-1");
    add("web-2");
    see();
  }
  Counts run(int calls, std::size_t callers = 4, std::uint32_t bad_percent = 0) {
    Counts counts;
    std::multimap<Instant, std::pair<std::string, EndedCall>> running;
    while (calls > 0 || !running.empty()) {
      for (; calls > 0 && running.size() < callers; --calls) {
        const std::string node = choose();
        const bool is_valid = random_.below(100) >= bad_percent, works = is_valid && node != broken_;
        counts.valid += is_valid ? 1 : 0;
        counts.succeeded += works ? 1 : 0;
        ++counts.by_node[node];
        const EndedCall outcome{works ? 100ms : failure_time_, works ? nullptr : &raised_};
        balancer_.call_started(node);
        running.emplace(clock_.now() + outcome.duration, std::pair(node, outcome));
      }
      const auto next = running.extract(running.begin());
      clock_.advance(next.key() - clock_.now());
      balancer_.call_ended(next.mapped().first, path_, next.mapped().second);
    }
    return counts;
  }

  const Error raised_{Errc::method_failed, "no database"};
  std::string broken_ = "web-2";
  std::chrono::milliseconds failure_time_ = 1ms;
  gossip::Prng random_{11};
};

TEST_F(BrokenCopyTest, is_avoided_by_any_number_of_callers) {
  for (std::size_t round = 0; round < 24; ++round) {
    balancer_.forget_failures("web-2", "prices");
    EXPECT_GE(run(1000, 1 + round % 8).succeeded, 980) << round;
  }
  EXPECT_EQ(reasons(), "web-2 failing; ");
  EXPECT_EQ(balancer_.failing_copies().at(0).node, "web-2");
  EXPECT_EQ(choose("web-2"), "web-2");
}

TEST_F(BrokenCopyTest, is_avoided_although_much_input_is_bad) {
  for (int round = 0; round < 20; ++round) {
    for (const char* node : {"web-1", "web-2"}) balancer_.forget_failures(node, "prices");
    const Counts counts = run(1000, 4, 30);
    EXPECT_GE(100 * counts.succeeded, 95 * counts.valid) << round;
  }
}

TEST_F(BrokenCopyTest, bad_input_locks_nobody_out) {
  broken_.clear();
  (void)run(500, 4, 100);
  EXPECT_EQ(run(500).by_node.size(), 2U);
  EXPECT_EQ(reasons(), "");
}

TEST_F(BrokenCopyTest, is_used_within_30_s_of_its_repair_and_skipped_when_it_breaks_again) {
  for (const auto time : {1ms, 1ms, 10'000ms, 10'000ms}) {
    failure_time_ = time;
    broken_ = "web-2";
    EXPECT_GE(run(1000).succeeded, 980);
    broken_.clear();
    (void)run(800);  // 20 s
    EXPECT_GE(run(400).by_node["web-2"], 100) << time.count();
  }
}

TEST_F(BrokenCopyTest, does_not_get_every_call_of_a_method_that_is_rarely_called) {
  int succeeded = 0;
  for (int call = 0; call < 100; ++call) {
    succeeded += run(1).succeeded;
    clock_.advance(1min);
  }
  EXPECT_GE(succeeded, 85);
}

TEST_F(BrokenCopyTest, stays_skipped_when_its_check_passes_but_not_in_a_new_version) {
  (void)run(100);
  unhealthy_ = {"web-2"};
  see();
  EXPECT_EQ(reasons(), "web-2 unhealthy; ");
  unhealthy_.clear();
  see();
  EXPECT_EQ(reasons(), "web-2 failing; ");
  version_ = "2";
  see();
  EXPECT_EQ(reasons(), "");
}

TEST_F(BrokenCopyTest, checks_are_ignored_when_most_copies_fail_them) {
  add("web-3");
  unhealthy_ = {"web-2"};
  see();
  EXPECT_EQ(chosen(), (Names{"web-1", "web-3"}));
  unhealthy_.emplace_back("web-3");
  see();
  EXPECT_EQ(chosen().size(), 3U);
}

TEST_F(BrokenCopyTest, gets_the_calls_that_are_allowed_nowhere_else) {
  (void)run(100);
  const ChoiceLimits limits{.is_allowed = [](const std::string& node) { return node == "web-2"; }};
  EXPECT_EQ(*balancer_.choose(Target{}, path_, limits), "web-2");
  members_[1].status = MemberStatus::dead;
  see();
  EXPECT_EQ(balancer_.choose(Target{}, path_, limits).error().code(), Errc::unavailable);
}

TEST_F(LoadBalancerTest, an_open_breaker_refuses_only_the_callers_whose_calls_failed) {
  add("web-1");
  see();
  const Error late(Errc::timeout, "");
  for (int i = 0; i < 5; ++i) balancer_.call_ended("web-1", path_, {1s, &late, true, false, "ann"});
  EXPECT_FALSE(balancer_.choose(Target{}, path_, {.caller = "ann"}));
  EXPECT_TRUE(balancer_.choose(Target{}, path_, {.caller = "bob"}));
  add("web-2");
  unhealthy_ = {"web-2"};
  see();
  EXPECT_EQ(*balancer_.choose(Target{}, path_, {.caller = "bob"}), "web-1") << "rather than a broken copy";
}

}  // namespace
}  // namespace p2p
