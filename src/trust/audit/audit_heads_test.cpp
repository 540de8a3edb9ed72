#include "audit/audit_heads.hpp"

#include <gtest/gtest.h>

#include "state/state_test_kit.hpp"

namespace p2p {
namespace {

AuditHead head_at(std::uint64_t seq, char chain = 'a', const std::string& installation = "first") {
  return {.installation = installation, .link = {.seq = seq, .hash = std::string(64, chain)}};
}

TEST(AuditHeads, a_settled_head_is_replaced_by_the_new_one) {
  EXPECT_EQ(with_report({head_at(5)}, {.head = head_at(9), .settled = {head_at(5)}}), AuditHeads{head_at(9)});
}

TEST(AuditHeads, no_number_of_new_chains_displaces_a_head) {
  AuditHeads heads{head_at(5)};
  for (std::uint64_t seq = 1; seq < 3 * max_audit_heads; ++seq)
    heads = with_report(heads, {.head = head_at(seq, 'b')});
  EXPECT_EQ(heads.front(), head_at(5));
  EXPECT_EQ(heads.size(), max_audit_heads);
}

TEST(AuditHeads, a_new_witness_takes_over_the_missing_heads) {
  EXPECT_EQ(with_report({}, {.head = head_at(2, 'b'), .missing = {head_at(5)}}),
            (AuditHeads{head_at(5), head_at(2, 'b')}));
}

TEST(AuditHeads, earlier_installations_leave_room_for_the_present_one) {
  AuditHeads heads;
  for (std::size_t round = 0; round < 3 * max_audit_heads; ++round) {
    const AuditHead head = head_at(1, 'a', std::to_string(round));
    heads = with_report(heads, {.head = head});
    ASSERT_EQ(heads.back(), head);
  }
}

TEST(AuditHeads, a_damaged_report_is_refused) {
  const Value good = AuditReport{.head = head_at(5)}.document();
  EXPECT_TRUE(AuditReport::read(good));
  EXPECT_FALSE(AuditReport::read(Value(good).set("head", Value(good["head"]).set("seq", -1))));
  EXPECT_FALSE(AuditReport::read(Value(good).set("head", Value(good["head"]).set("hash", "abc"))));
  EXPECT_FALSE(AuditReport::read(
      Value(good).set("settled", audit_heads_document(AuditHeads(max_audit_heads + 1, head_at(1))))));
}

TEST(AuditHeads, heads_are_kept_on_disk_and_a_damaged_file_is_not_replaced) {
  const test_state::TempFolder folder;
  const auto state = StateDir::open(folder / "state");
  ASSERT_TRUE(state);
  const auto report = [&](const std::string& node, const AuditHead& head) {
    return remember_audit_head(*state, "witnessed", node, {.head = head},
                               [](std::string_view) { return true; });
  };
  ASSERT_TRUE(report("web-1", head_at(5)));
  EXPECT_EQ(report("web-1", head_at(0)).value_or(AuditHeads()), AuditHeads{head_at(5)});
  EXPECT_FALSE(report("../web-1", head_at(5)));
  ASSERT_TRUE(state->write("witnessed/web-1.json", "rubbish"));
  EXPECT_FALSE(report("web-1", head_at(6)));
}

}  // namespace
}  // namespace p2p
