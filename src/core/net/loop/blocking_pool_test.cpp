#include "net/loop/blocking_pool.hpp"

#include <atomic>
#include <future>
#include <latch>
#include <memory>
#include <thread>

#include <gtest/gtest.h>

#include "base/files/disk_wait.hpp"

namespace p2p {
namespace {

TEST(BlockingPoolThreads, refuses_jobs_when_its_queue_is_full) {
  std::promise<void> open;
  std::latch started(1);
  BlockingPool pool(1, 2);
  ASSERT_TRUE(pool.submit([&, gate = open.get_future()] {
    started.count_down();
    gate.wait();
  }));
  started.wait();
  EXPECT_TRUE(pool.submit([] {}));
  EXPECT_TRUE(pool.submit([] {}));
  EXPECT_FALSE(pool.submit([] {}));
  EXPECT_EQ(pool.waiting(), 2U);
  open.set_value();
}

TEST(BlockingPoolThreads, jobs_that_wait_for_the_disk_do_not_hold_up_others) {
  std::latch disk(1);
  std::promise<void> ran;
  BlockingPool pool(2);
  for (int i = 0; i < 6; ++i)
    EXPECT_TRUE(pool.submit([&] {
      const DiskWait wait("file");
      disk.wait();
    }));
  EXPECT_TRUE(pool.submit([&] { ran.set_value(); }, BlockingFor::service));
  EXPECT_EQ(ran.get_future().wait_for(std::chrono::seconds(20)), std::future_status::ready);
  disk.count_down();
}

TEST(BlockingPoolThreads, runs_every_job_it_took) {
  constexpr int jobs = 200;
  std::latch done(jobs);
  BlockingPool pool(4, jobs);
  for (int i = 0; i < jobs; ++i) ASSERT_TRUE(pool.submit([&] { done.count_down(); }));
  done.wait();
}

TEST(BlockingPoolThreads, its_destructor_waits_for_running_jobs_and_drops_queued_ones) {
  std::atomic<bool> first = false, second = false;
  const auto held = std::make_shared<int>(0);
  {
    std::latch started(1);
    BlockingPool pool(1, 8);
    ASSERT_TRUE(pool.submit([&] {
      started.count_down();
      while (pool.waiting() == 0) std::this_thread::yield();
      first = true;
    }));
    started.wait();
    // The thread may take it before the pool ends: then it ran. What must not happen is that it is kept.
    ASSERT_TRUE(pool.submit([&, held] { second = true; }));
  }
  EXPECT_TRUE(first);
  EXPECT_EQ(held.use_count(), 1);
}

TEST(BlockingPoolThreads, jobs_of_services_always_leave_a_thread_for_the_node) {
  std::promise<void> open;
  const auto gate = open.get_future().share();
  BlockingPool pool(3, 8);
  std::latch hang(2), own_job(1);
  for (int i = 0; i < 3; ++i)
    ASSERT_TRUE(pool.submit(
        [&, gate] {
          if (!hang.try_wait()) hang.count_down();
          gate.wait();
        },
        BlockingFor::service));
  hang.wait();
  ASSERT_TRUE(pool.submit([&] { own_job.count_down(); }));
  own_job.wait();
  EXPECT_EQ(pool.waiting(), 1U) << "the third of the services waits";
  open.set_value();
}

}  // namespace
}  // namespace p2p
