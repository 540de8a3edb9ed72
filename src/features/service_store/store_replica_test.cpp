#include "service_store/store_replica.hpp"

#include <gtest/gtest.h>

#include "state/state_test_kit.hpp"

namespace p2p {
namespace {

StoreReplica after_put(const StoreReplica& replica, const std::string& key, std::uint64_t run) {
  const StoreRequest put[] = {
      {.verb = StoreRequest::Verb::put, .key = key, .value = "1", .new_version = std::to_string(run)}};
  StoreReplica next = replica.with_text(apply_to_store(replica.text, put, 0).text.value());
  next.record({run, run, replica.lineage.version() + 1}, "shop", std::array{key});
  return next;
}

TEST(StoreReplica, a_crash_between_the_two_files_leaves_the_earlier_lineage) {
  const test_state::TempFolder folder;
  const StateDir state = StateDir::open(folder.path() / "state").value();
  const StoreReplica first = after_put({}, "a", 1), second = after_put(first, "b", 1);
  ASSERT_TRUE(write_store_replica(state, "shop", first) && write_store_replica(state, "shop", second));
  EXPECT_EQ(read_store_replica(state, "shop").mark(), second.mark());
  ASSERT_TRUE(state.write(store_file("shop"), first.text));
  EXPECT_EQ(read_store_replica(state, "shop").mark(), first.mark());
}

TEST(StoreReplica, what_does_not_fit_or_has_no_known_order_is_superseded) {
  const StoreReplica backup = after_put({}, "a", 1), standby = after_put(backup, "b", 1);
  const Value lost{{"store shop key b", Value::array({"1", 1})}};
  StoreReplica full = backup, unordered(backup.text);
  EXPECT_EQ(Value(full.merge("shop", standby, 2, backup.text.size())), lost);
  EXPECT_EQ(Value(unordered.merge("shop", standby, 2, max_store_bytes)), lost);
  EXPECT_EQ(full.text + unordered.text, backup.text + backup.text);
}

TEST(StoreReplica, a_writer_that_has_lost_a_store_takes_it_back_or_keeps_it_as_superseded) {
  const StoreReplica standby(after_put({}, "a", 1).text);
  StoreReplica missing, begun_anew = after_put({}, "b", 2);
  EXPECT_TRUE(missing.merge("shop", standby, 0, max_store_bytes).empty());
  EXPECT_EQ(missing.text, standby.text);
  EXPECT_EQ(Value(begun_anew.merge("shop", standby, 0, max_store_bytes))["store shop key a"][1], Value(1));
}

TEST(StoreReplica, a_backup_without_a_lineage_takes_what_has_not_changed_since_from_the_standby) {
  StoreReplica writer(after_put(after_put({}, "a", 1), "b", 1).text);
  const StoreReplica standby(after_put(after_put(writer, "a", 2), "b", 2).text);
  writer.mark_as_restored();
  writer = after_put(writer, "a", 3);
  const Value superseded = writer.merge("shop", standby, 3, max_store_bytes);
  EXPECT_EQ(writer.text, R"({"format":1,"entries":{"a":["3",1],"b":["2",1]}})");
  EXPECT_EQ(superseded.to_json(), R"({"store shop key a":["2",1],"store shop key b":["1",1]})");
}

TEST(StoreReplica, a_store_that_was_emptied_after_a_restore_stays_empty) {
  const StoreReplica backup = after_put({}, "a", 1), standby = after_put(backup, "b", 1);
  StoreReplica writer = backup.with_text(empty_store);
  writer.record({2, 2, 2}, "shop", std::array{std::string()});
  EXPECT_EQ(writer.merge("shop", standby, 2, max_store_bytes).size(), 1U);
  EXPECT_EQ(writer.text, empty_store);
}

}  // namespace
}  // namespace p2p
