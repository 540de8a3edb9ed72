#include "service_store/store_queue.hpp"

#include <gtest/gtest.h>

#include "service_store/store_pauses.hpp"

namespace p2p {
namespace {

class StoreQueueTest : public ::testing::Test {
 protected:
  static Instant second(int number) { return Instant() + std::chrono::seconds(number); }

  void push(const std::string& store, const std::string& key, int deadline = 100, std::size_t bytes = 1) {
    queue.push({{.store = store, .key = key, .value = std::string(bytes, '1')},
                [this, key](const Result<Value>&) { failed += key; },
                second(deadline)});
  }
  StoreBatch take(std::size_t count) {
    std::size_t asked = 0;
    return queue.take([&](const QueuedStoreRequest&) { return ++asked <= count; });
  }
  std::string take_keys(std::size_t count) {
    std::string keys;
    for (const QueuedStoreRequest& each : take(count)) keys += each.request.key;
    return keys;
  }

  StoreQueue queue;
  std::string failed;
};

TEST_F(StoreQueueTest, stores_take_turns_and_each_keeps_its_order) {
  for (const char* key : {"a", "b", "c", "d"}) push("busy", key);
  push("quiet", "1");
  push("quiet", "2");
  std::string order;
  while (!queue.empty()) order += take_keys(1);
  EXPECT_EQ(order, "a1b2cd");
}

TEST_F(StoreQueueTest, requests_that_are_put_back_go_first_and_still_expire) {
  push("shop", "a");
  push("shop", "b", 5);
  push("shop", "c");
  StoreBatch taken = take(3);
  push("shop", "d");
  queue.expire(second(6), store_not_reached("late"));
  queue.put_back(std::move(taken));
  queue.expire(second(6), store_not_reached("late"));
  EXPECT_EQ(failed, "b");
  EXPECT_EQ(take_keys(9), "acd");
}

TEST_F(StoreQueueTest, each_store_has_its_own_limits) {
  for (std::size_t i = 0; i < StoreQueue::max_requests; ++i) push("many", "a");
  push("many", "b");
  for (const char* key : {"c", "d", "e"}) push("large", key, 100, StoreQueue::max_bytes / 3 + 1);
  EXPECT_EQ(take_keys(1), "c");
  push("large", "f", 100, StoreQueue::max_bytes / 3 + 1);
  EXPECT_EQ(failed, "be");
}

TEST(StorePauses, a_pause_waits_for_the_round_and_lasts_while_it_is_held) {
  StorePauses pauses;
  StorePauses::Pause held;
  pauses.begin_round();
  pauses.pause("shop", [&](StorePauses::Pause pause) { held = std::move(pause); });
  EXPECT_FALSE(held);
  pauses.end_round();
  EXPECT_TRUE(held && pauses.is_paused("shop"));
  EXPECT_FALSE(pauses.is_paused("mail"));
  pauses.pause("", [&](StorePauses::Pause pause) { held = std::move(pause); });
  EXPECT_TRUE(pauses.is_paused("mail"));
  held.reset();
  EXPECT_FALSE(pauses.is_paused("shop"));
}

}  // namespace
}  // namespace p2p
