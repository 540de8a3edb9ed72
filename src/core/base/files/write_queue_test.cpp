#include "base/files/write_queue.hpp"

#include <gtest/gtest.h>

#include "testing/manual_clock.hpp"
#include "testing/manual_executor.hpp"

namespace p2p {
namespace {

struct WriteQueueTest : testing::Test {
  WriteQueue::Write write(char letter) {
    return [this, letter] {
      disk += letter;
      return Result<void>();
    };
  }
  WriteQueue::Done note(char letter) {
    return [this, letter](const Result<void>& written) { reported += written ? letter : '!'; };
  }
  void settle() {
    loop.run_pool();
    loop.run_ready();
  }

  ManualClock clock;
  ManualExecutor loop{clock};
  std::string disk, reported;
  WriteQueue one{&loop}, other{&loop};
};

TEST_F(WriteQueueTest, the_writes_of_all_queues_keep_their_order_and_are_reported_afterwards) {
  one.push(write('a'), note('a'));
  other.push(write('b'), note('b'));
  one.after_writes(note('.'));
  one.push([] { return Result<void>(fail(Errc::unavailable, "full")); }, note('c'));
  loop.run_ready();
  EXPECT_EQ(disk + reported, "");
  settle();
  EXPECT_EQ(disk, "ab");
  EXPECT_EQ(reported, "a.b!");
  EXPECT_FALSE(one.is_busy());
}

TEST_F(WriteQueueTest, a_replaced_write_is_dropped_and_those_who_waited_for_it_wait_for_the_newer_one) {
  one.replace(write('a'), note('a'));
  other.replace(write('b'), note('b'));
  one.after_writes(note('.'));
  one.replace(write('c'), note('c'));
  settle();
  EXPECT_EQ(disk, "bc");
  EXPECT_EQ(reported, "bc.");
}

TEST_F(WriteQueueTest, a_full_queue_refuses_a_write) {
  for (std::size_t i = 0; i <= WriteQueue::max_writes; ++i) one.push(write('a'), note('a'));
  EXPECT_EQ(reported, "!");
  settle();
  EXPECT_EQ(disk.size(), WriteQueue::max_writes);
}

TEST_F(WriteQueueTest, the_loop_can_finish_the_writes_without_running_their_callbacks) {
  one.push(write('a'), note('a'));
  ASSERT_TRUE(WriteQueue::finish_all());
  EXPECT_EQ(disk, "a");
  EXPECT_EQ(reported, "");
  WriteQueue(&loop).push(write('b'), note('b'));
  EXPECT_EQ(disk, "ab");
  settle();
  EXPECT_EQ(reported, "a");
}

}  // namespace
}  // namespace p2p
