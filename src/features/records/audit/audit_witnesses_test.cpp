#include "records/audit/audit_witnesses.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/json/json.hpp"
#include "testing/manual_executor.hpp"

namespace p2p {
namespace {

/// The node "self", whose log is `chain_`, among nodes that keep their heads in memory.
class AuditWitnessesTest : public testing::Test {
 protected:
  void set_workers(int from, int to) {
    std::vector<ClusterMember> members;
    const auto add = [&](std::string id, const char* role) {
      ClusterMember& member = members.emplace_back();
      member.id = std::move(id);
      member.tags = {{"inst", "1"}, {"role", role}};
    };
    add("self", "worker");
    if (has_coordinator_) add("hub", "coordinator");
    for (int number = from; number < to; ++number) add("w" + std::to_string(number), "worker");
    view_ = std::make_shared<const ClusterView>(std::move(members));
  }
  void restart() {
    witnesses_ = std::make_unique<AuditWitnesses>(AuditWitnesses::Parts{
        .executor = loop_,
        .log = log_,
        .peers = peers_,
        .installation = "key",
        .head = [this] { return chain_.back(); },
        .contains = [this](const AuditLink& link) { return std::ranges::count(chain_, link) > 0; },
        .last_urgent = [this] { return chain_.back().seq - routine_; }});
  }
  void respond(const PeerHttpRequest& request, PeerHttpClient::Done done) {
    ++requests_;
    Result<std::string> response = fail(refusal_, "refused");
    if (!is_refusing_ && request.node != broken_) {
      AuditHeads& heads = remembered_[request.node];
      const AuditReport report = *AuditReport::read(*json::parse(request.json));
      if (report.head.link.seq > 0) heads = with_report(heads, report);
      response = json::dump(Value{{"heads", audit_heads_document(heads)}});
    }
    loop_.post([done = std::move(done), response]() mutable { done(response); });
  }
  void write(int count, char chain) {
    for (int i = 0; i < count; ++i) chain_.push_back({chain_.size() + 1, std::string(64, chain)});
  }
  void pass_a_minute() { pass_seconds(60); }
  void pass_seconds(int count) {
    for (int second = 0; second < count; ++second) {
      witnesses_->tick();
      loop_.advance(std::chrono::seconds(1));
      loop_.run_pool();
    }
  }
  AuditTestimony ask() {
    AuditTestimony found;
    witnesses_->ask([&](AuditTestimony testimony) { found = std::move(testimony); });
    loop_.run_ready();
    return found;
  }
  [[nodiscard]] std::size_t holders_of(const AuditLink& link) const {
    return static_cast<std::size_t>(std::ranges::count_if(remembered_, [&](const auto& entry) {
      return view_->find(entry.first) != nullptr &&
             std::ranges::count(entry.second, link, &AuditHead::link) > 0;
    }));
  }

  std::uint64_t routine_ = 0;
  ManualClock clock_;
  ManualExecutor loop_{clock_};
  Log log_{LogLevel::off};
  ClusterViewPtr view_;
  std::vector<AuditLink> chain_;
  std::map<std::string, AuditHeads> remembered_;
  Peers peers_{loop_,
               "self",
               {.members = [this] { return view_; },
                .send = [this](const PeerHttpRequest& request,
                               PeerHttpClient::Done done) { respond(request, std::move(done)); }}};
  std::unique_ptr<AuditWitnesses> witnesses_;
  std::string broken_;
  int requests_ = 0;
  Errc refusal_ = Errc::node_unreachable;
  bool has_coordinator_ = true, is_refusing_ = false;
};

TEST_F(AuditWitnessesTest, an_idle_node_among_500_sends_four_requests) {
  set_workers(0, 500);
  write(10, 'a');
  restart();
  pass_a_minute();
  pass_a_minute();
  EXPECT_EQ(requests_, 4);
  EXPECT_EQ(remembered_["hub"].size(), 1U);
}

TEST_F(AuditWitnessesTest, routine_records_wait_up_to_a_minute_or_until_another_record_follows) {
  set_workers(0, 3);
  write(1, 'a');
  restart();
  const auto holders_after_a_second = [this](std::uint64_t routine) {
    write(1, 'a');
    routine_ = routine;
    loop_.advance(std::chrono::seconds(1));
    witnesses_->tick();
    loop_.run_ready();
    return holders_of(chain_.back());
  };
  EXPECT_EQ(holders_after_a_second(0), 4U);
  EXPECT_EQ(holders_after_a_second(1), 0U);
  EXPECT_EQ(holders_after_a_second(0), 4U);
  EXPECT_EQ(holders_after_a_second(1), 0U);
  pass_a_minute();
  EXPECT_EQ(holders_of(chain_.back()), 4U);
}

TEST_F(AuditWitnessesTest, a_witness_keeps_one_head_of_an_intact_log_over_restarts) {
  set_workers(0, 0);
  for (int round = 0; round < 5; ++round) {
    write(3, 'a');
    restart();
    pass_a_minute();
  }
  EXPECT_EQ(remembered_["hub"], (AuditHeads{{"key", chain_.back()}}));
}

TEST_F(AuditWitnessesTest, a_lost_head_outlasts_new_records_and_all_its_witnesses_until_it_is_settled) {
  has_coordinator_ = false;
  set_workers(0, 3);
  write(10, 'a');
  const AuditLink lost = chain_.back();
  restart();
  pass_a_minute();
  chain_.clear();
  write(100, 'b');
  restart();
  pass_a_minute();
  set_workers(3, 6);
  pass_a_minute();
  restart();
  EXPECT_TRUE(std::ranges::count(ask().heads, lost, &WitnessedHead::link) > 0);
  EXPECT_EQ(holders_of(lost), 3U);
  witnesses_->settle({lost});
  pass_a_minute();
  EXPECT_EQ(holders_of(lost), 0U);
}

TEST_F(AuditWitnessesTest, witnesses_that_do_not_respond_are_named_but_older_releases_are_not) {
  set_workers(0, 1);
  write(1, 'a');
  restart();
  is_refusing_ = true;
  EXPECT_THAT(ask().unreachable, testing::ElementsAre("hub", "w0"));
  refusal_ = Errc::not_found;
  const AuditTestimony testimony = ask();
  EXPECT_TRUE(testimony.unreachable.empty() && testimony.witnesses.empty());
  requests_ = 0;
  pass_a_minute();
  EXPECT_EQ(requests_, 0);
}

TEST_F(AuditWitnessesTest, among_500_one_witness_gets_a_head_at_once_and_the_others_within_their_spacing) {
  set_workers(0, 500);
  write(1, 'a');
  restart();
  for (int round = 0; round < 2; ++round) {
    pass_seconds(1);
    EXPECT_EQ(holders_of(chain_.back()), 1U);
    pass_seconds(5);
    EXPECT_GE(holders_of(chain_.back()), 3U);
    pass_seconds(45);
    EXPECT_EQ(holders_of(chain_.back()), 4U);
    pass_a_minute();
    write(1, 'a');
  }
}

TEST_F(AuditWitnessesTest, another_witness_gets_a_head_at_once_while_the_first_one_fails) {
  set_workers(0, 500);
  write(1, 'a');
  restart();
  pass_seconds(1);
  ASSERT_EQ(remembered_.size(), 1U);
  broken_ = remembered_.begin()->first;
  write(1, 'a');
  pass_a_minute();
  pass_a_minute();

  write(1, 'a');
  pass_seconds(1);
  EXPECT_EQ(holders_of(chain_.back()), 1U);
}

TEST_F(AuditWitnessesTest, a_witness_that_times_out_is_asked_less_often_than_one_that_refuses) {
  set_workers(0, 0);
  write(1, 'a');
  restart();
  is_refusing_ = true;
  pass_a_minute();
  EXPECT_GE(std::exchange(requests_, 0), 10);
  refusal_ = Errc::timeout;
  pass_seconds(120);
  EXPECT_LE(requests_, 5);
  is_refusing_ = false;
  pass_seconds(62);
  EXPECT_EQ(holders_of(chain_.back()), 1U);
}

}  // namespace
}  // namespace p2p
