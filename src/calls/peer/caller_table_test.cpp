#include "peer/caller_table.hpp"

#include <gtest/gtest.h>

#include "peer/frame.hpp"

namespace p2p {
namespace {

std::shared_ptr<Caller> caller(std::string subject, Role role = Role::operator_) {
  auto made = std::make_shared<Caller>();
  made->subject = std::move(subject);
  made->role = role;
  return made;
}

/// The two ends of a link: frames written by one are read by the other.
struct Link {
  std::uint16_t number_of(const CallerPtr& caller) {
    std::string bytes;
    const std::uint16_t number = out.encode(caller, bytes);
    if (bytes.empty()) return number;
    ++definitions;
    const auto frame = read_frame(bytes);
    EXPECT_TRUE(frame && *frame && (*frame)->type == FrameType::caller && (*frame)->size == bytes.size());
    EXPECT_EQ((*frame)->id, number);
    defined = in.define((*frame)->id, (*frame)->body);
    return number;
  }
  const CallerPtr& transfer(const CallerPtr& caller) { return in.find(number_of(caller)); }

  CallerEncoder out{"node-1"};
  CallerDecoder in;
  Result<void> defined;
  int definitions = 0;
};

TEST(CallerTable, rules_apply_to_what_a_coordinator_forwards_and_not_to_what_a_worker_asserts) {
  const auto eve = caller("eve", Role::viewer);
  eve->user_id = 7;
  eve->job = "k7m2xq-ctl";
  Link from_coordinator, from_worker;
  from_worker.in = CallerDecoder("web-1", Role::operator_);
  EXPECT_EQ(from_coordinator.transfer(eve)->user_id, 7);
  EXPECT_EQ(from_coordinator.transfer(eve)->job, eve->job);
  EXPECT_EQ(from_worker.transfer(eve)->user_id, 0);
  EXPECT_EQ(from_worker.transfer(eve)->job, "");
}

TEST(CallerTable, a_caller_is_sent_once_and_arrives_complete) {
  Link link;
  const auto ann = caller("ann");
  ann->jti = "4fa1c07e";
  ann->amr = "token";
  ann->expires = WallTime(std::chrono::seconds(1'800'000'000));
  ann->scopes = {{"rpc:system/*"}, {"read:cluster"}};
  const CallerPtr transfer = link.transfer(ann);
  ASSERT_NE(transfer, nullptr);
  EXPECT_EQ(transfer->subject, "ann");
  EXPECT_EQ(transfer->role, Role::operator_);
  EXPECT_EQ(transfer->jti, "4fa1c07e");
  EXPECT_EQ(transfer->amr, "token");
  EXPECT_EQ(transfer->entry_node, "node-1");
  EXPECT_EQ(transfer->expires, ann->expires);
  ASSERT_EQ(transfer->scopes.size(), 2U);
  EXPECT_EQ(transfer->scopes[1].text, "read:cluster");
  EXPECT_EQ(link.transfer(ann), transfer);
  EXPECT_EQ(link.definitions, 1);
}

TEST(CallerTable, the_oldest_of_256_callers_is_replaced_and_sent_again_when_needed) {
  Link link;
  std::vector<CallerPtr> all;
  for (std::size_t i = 0; i <= caller_table_size; ++i) all.push_back(caller("user-" + std::to_string(i)));
  for (std::size_t i = 0; i < caller_table_size; ++i) EXPECT_EQ(link.number_of(all[i]), i);
  EXPECT_EQ(link.number_of(all[caller_table_size]), 0) << "the place of the first";
  EXPECT_EQ(link.in.find(0)->subject, "user-256");
  EXPECT_EQ(link.transfer(all[5])->subject, "user-5");
  EXPECT_EQ(link.definitions, 257);
  EXPECT_EQ(link.transfer(all[0])->subject, "user-0");
  EXPECT_EQ(link.definitions, 258);
  EXPECT_EQ(link.in.find(256), nullptr);
}

TEST(CallerTable, a_service_loses_the_role_admin_on_other_nodes_and_a_user_does_not) {
  Link link;
  EXPECT_EQ(link.transfer(caller("service:cron@node-1", Role::admin))->role, Role::operator_);
  EXPECT_EQ(link.transfer(caller("service:look@node-1", Role::viewer))->role, Role::viewer);
  EXPECT_EQ(link.transfer(caller("ann", Role::admin))->role, Role::admin);
}

TEST(CallerTable, an_invalid_restriction_refuses_the_caller_instead_of_being_ignored) {
  CallerDecoder in;
  const std::string known = R"({"subject":"ann","role":"admin")";
  ASSERT_TRUE(in.define(1, known + "}"));
  for (const std::string invalid :
       {R"("scopes":null)", R"("scopes":[])", R"("scopes":"rpc:*")", R"("scopes":["rpc:system/*",7])",
        R"("expires":null)", R"("expires":"soon")", R"("expires":0)", R"("expires":-5)"}) {
    EXPECT_FALSE(in.define(1, known + "," + invalid + "}")) << invalid;
    EXPECT_EQ(in.find(1), nullptr) << invalid << ": the previous definition is removed too";
  }
}

TEST(CallerTable, a_caller_without_subject_or_with_role_node_is_refused) {
  CallerDecoder in;
  for (const char* invalid : {"", "[]", "{}", R"({"subject":"ann"})", R"({"subject":"","role":"admin"})",
                              R"({"subject":"ann","role":"root"})", R"({"subject":"ann","role":"node"})",
                              R"({"subject":["ann"],"role":"admin"})"}) {
    EXPECT_FALSE(in.define(3, invalid)) << invalid;
    EXPECT_EQ(in.find(3), nullptr) << invalid;
  }
  EXPECT_FALSE(in.define(256, R"({"subject":"ann","role":"admin"})"));
}

}  // namespace
}  // namespace p2p
