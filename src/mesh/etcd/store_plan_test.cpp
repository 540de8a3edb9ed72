#include "etcd/store_plan.hpp"

#include <gtest/gtest.h>

#include "base/json/json.hpp"

namespace p2p {
namespace {

struct WriterPlan : testing::Test {
  WriterFacts facts{
      .leads_etcd = true, .is_writer = true, .is_current = true, .own_term = "a 1", .stored_term = "a 1"};
};

TEST_F(WriterPlan, the_writer_continues_only_while_it_leads_etcd) {
  EXPECT_EQ(next_writer_step(facts), WriterStep::keep_writing);
  facts.leads_etcd = false;
  EXPECT_EQ(next_writer_step(facts), WriterStep::follow);
}

TEST_F(WriterPlan, a_writer_whose_term_was_replaced_needs_a_new_one) {
  for (const char* term : {"b 2", "a 2"}) {
    facts.stored_term = term;
    EXPECT_EQ(next_writer_step(facts), WriterStep::claim) << term;
  }
}

TEST_F(WriterPlan, a_writer_that_has_stepped_down_does_not_resume_its_term) {
  facts.is_writer = false;
  EXPECT_EQ(next_writer_step(facts), WriterStep::claim);
}

TEST_F(WriterPlan, a_leader_that_cannot_apply_a_document_hands_over) {
  facts.is_current = false;
  EXPECT_EQ(next_writer_step(facts), WriterStep::hand_to_any);
  facts.is_writer = false;
  EXPECT_EQ(next_writer_step(facts), WriterStep::hand_to_any);
}

TEST_F(WriterPlan, only_the_first_coordinator_imports_and_only_into_an_empty_store) {
  facts = {.leads_etcd = true, .is_current = true};
  EXPECT_EQ(next_writer_step(facts), WriterStep::hand_to_first);
  facts.is_first = true;
  EXPECT_EQ(next_writer_step(facts), WriterStep::import_documents);
  facts.stored_term = "b 2";
  EXPECT_EQ(next_writer_step(facts), WriterStep::claim);
}

TEST_F(WriterPlan, a_writer_yields_only_when_more_reject_it_than_accept_it) {
  EXPECT_TRUE(is_writer_rejected({"a", "b", "c"}, {"b", "c"}));
  EXPECT_TRUE(is_writer_rejected({"a"}, {"b", "c"}));
  EXPECT_FALSE(is_writer_rejected({"a", "b"}, {"b"}));
  EXPECT_FALSE(is_writer_rejected({"a", "b", "c", "d", "e"}, {"b", "c"}));
  EXPECT_FALSE(is_writer_rejected({}, {}));
}

TEST(CompactionSchedule, a_few_large_commits_count_like_many_small_ones) {
  CompactionSchedule schedule;
  EXPECT_FALSE(schedule.begin({.revision = 9'999}));
  EXPECT_TRUE(schedule.begin({.revision = 10'000}));
  EXPECT_TRUE(schedule.begin({.revision = 10'001, .used_bytes = 30'000'000}));
  EXPECT_FALSE(schedule.begin({.revision = 10'002, .used_bytes = 31'000'000}));
  EXPECT_FALSE(schedule.begin({.revision = 10'003, .used_bytes = 1'000'000}));
  EXPECT_TRUE(schedule.begin({.revision = 10'004, .used_bytes = 10'000'000}));
}

TEST(EntryPace, a_change_delays_the_next_by_its_share_of_a_second) {
  EntryPace pace;
  const Instant now = Instant() + std::chrono::hours(1);
  EXPECT_LE(pace.next_at(), now);
  pace.count(std::size_t{512} << 10, now);
  EXPECT_EQ(pace.next_at(), now + std::chrono::milliseconds(100));
}

TEST(EtcdQuota, entries_may_use_half_of_it) {
  EXPECT_TRUE(read_etcd_status(Value{{"dbSizeInUse", "1073741823"}}).has_room_for_entries());
  EXPECT_FALSE(read_etcd_status(Value{{"dbSizeInUse", "1073741824"}}).has_room_for_entries());
  EXPECT_FALSE(read_etcd_status(Value{{"dbSizeInUse", "50"}, {"dbSizeQuota", "100"}}).has_room_for_entries());
}

struct MemberPlan : testing::Test {
  std::vector<ListedMember> members = read_etcd_members(json::parse(R"({"members": [
      {"ID": "1", "peerURLs": ["unix://m-a:0"], "clientURLs": ["unix://client:0"]},
      {"ID": "2", "peerURLs": ["unix://m-b:0"]},
      {"ID": "3", "peerURLs": ["unix://m-c:0"], "isLearner": true}]})")
                                                            .value());

  std::string obstacle(const std::string& node, bool are_connected) const {
    const ListedMember* const found =
        obstacle_to_admission(members, node, [=](const std::string&) { return are_connected; });
    return found == nullptr ? "none" : found->node;
  }
};

TEST_F(MemberPlan, learners_and_members_that_never_started_have_no_vote) {
  members.at(2).has_started = true;
  EXPECT_TRUE(members[0].has_vote());
  EXPECT_FALSE(members[1].has_vote());
  EXPECT_FALSE(members[2].has_vote());
}

TEST_F(MemberPlan, a_learner_does_not_raise_the_majority) {
  members.push_back({"4", "d"});
  EXPECT_EQ(majority_of(members), 2U);
  members.at(2).is_learner = false;
  EXPECT_EQ(majority_of(members), 3U);
}

TEST_F(MemberPlan, a_learner_is_promoted_once_it_has_started) {
  EXPECT_FALSE(next_member_change(members, {"a", "b", "c"}));
  members.at(2).has_started = true;
  EXPECT_EQ(next_member_change(members, {"a", "b", "c"}), (EtcdMemberChange{"cluster/member/promote", "3"}));
}

TEST_F(MemberPlan, a_former_coordinator_is_removed_and_never_promoted) {
  members.at(2).has_started = true;
  EXPECT_EQ(next_member_change(members, {"a", "c"}), (EtcdMemberChange{"cluster/member/remove", "2"}));
  EXPECT_EQ(next_member_change(members, {"a", "b"}), (EtcdMemberChange{"cluster/member/remove", "3"}));
}

TEST_F(MemberPlan, a_node_that_has_lost_its_files_loses_its_vote_before_it_returns) {
  EXPECT_EQ(obstacle("a", true), "a");
}

TEST_F(MemberPlan, a_disconnected_learner_makes_room_but_a_disconnected_voter_stays) {
  EXPECT_EQ(obstacle("d", true), "none");
  EXPECT_EQ(obstacle("d", false), "c");
}

}  // namespace
}  // namespace p2p
