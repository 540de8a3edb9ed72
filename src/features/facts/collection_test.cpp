#include "facts/collection.hpp"

#include <atomic>
#include <condition_variable>
#include <deque>
#include <mutex>
#include <semaphore>

#include <gtest/gtest.h>

#include "testing/manual_executor.hpp"

namespace p2p {
namespace {

using namespace std::chrono_literals;

/// A ManualExecutor to which the threads of collectors can post.
class LoopForCollectors final : public Executor {
 public:
  void post(Job job) override {
    const std::lock_guard lock(mutex_);
    results_.push_back(std::move(job));
    arrived_.notify_one();
  }
  /// Waits for the result of one collector, and handles it.
  void take_result() {
    std::unique_lock lock(mutex_);
    ASSERT_TRUE(arrived_.wait_for(lock, 30s, [this] { return !results_.empty(); }));
    Job job = std::move(results_.front());
    results_.pop_front();
    lock.unlock();
    job();
  }
  void advance(std::chrono::milliseconds time) { timers_.advance(time); }

  TimerId post_at(Instant when, Job job) override { return timers_.post_at(when, std::move(job)); }
  void cancel(TimerId timer) override { timers_.cancel(timer); }
  bool run_blocking_for(BlockingFor, Job) override { return false; }
  bool on_loop() const override { return true; }
  const Clock& clock() const override { return clock_; }

 private:
  ManualClock clock_;
  ManualExecutor timers_{clock_};
  std::mutex mutex_;
  std::condition_variable arrived_;
  std::deque<Job> results_;
};

/// The fact with its name counts its runs. Each run needs a permit.
struct CountingCollector {
  explicit CountingCollector(std::ptrdiff_t count) : permits(count) {}
  std::counting_semaphore<100> permits;
  std::atomic<int> runs = 0;
};

Collector collector_of(const std::string& key, const std::shared_ptr<CountingCollector>& state) {
  return {{key}, [key, state](const CollectOrder&) -> Result<Collected> {
            (void)state->permits.try_acquire_for(60s);
            return Collected{.facts = {{key, ++state->runs}}};
          }};
}

TEST(Collection, a_collector_that_hangs_leaves_its_value_stale_and_the_others_current) {
  const auto slow = std::make_shared<CountingCollector>(1), quick = std::make_shared<CountingCollector>(100);
  LoopForCollectors loop;
  Collection collection(loop, {collector_of("slow", slow), collector_of("quick", quick)}, [] {});
  collection.collect();
  loop.take_result();
  loop.take_result();
  collection.collect();
  loop.advance(1s);
  loop.take_result();
  loop.advance(Collector::time_limit);
  EXPECT_EQ(collection.facts().value_of("slow"), Value(1));
  EXPECT_EQ(collection.facts().stale_groups(),
            (Value{{"slow",
                    "collecting these facts took longer than 10 s; check whether the machine is overloaded "
                    "or a file system hangs"}}));
  collection.collect();  // does not start the slow one again
  loop.take_result();
  EXPECT_EQ(collection.facts().value_of("quick"), Value(3));
  slow->permits.release();
  loop.take_result();
  EXPECT_EQ(collection.facts().value_of("slow"), Value(2));
  EXPECT_EQ(collection.facts().stale_groups().size(), 0U);
}

TEST(Collection, a_collector_that_fails_after_a_restart_keeps_the_last_known_values) {
  LoopForCollectors loop;
  const Collector broken{
      {"units"}, [](const CollectOrder&) -> Result<Collected> { return fail(Errc::unavailable, "no bus"); }};
  Collection collection(loop, {broken, collector_of("runs", std::make_shared<CountingCollector>(1))}, [] {});
  collection.start_from(
      *FactSet::make({{"units.failed", "a"}, {"runs", 7}, {"runs.gone", 7}, {"~runs", "hangs"}}).value());
  collection.collect();
  loop.take_result();
  loop.take_result();
  EXPECT_EQ(collection.facts().parts[MachineFacts::general]->text(),
            "runs\t1\nunits.failed\t\"a\"\n~units\t\"no bus\"\n");
}

TEST(Collection, a_refresh_does_not_count_the_round_that_was_already_running) {
  LoopForCollectors loop;
  Collection collection(loop, {collector_of("runs", std::make_shared<CountingCollector>(100))}, [] {});
  collection.collect();
  Value seen;
  collection.refresh([&] { seen = collection.facts().value_of("runs"); });
  loop.take_result();
  loop.take_result();
  EXPECT_EQ(seen, Value(2));
}

TEST(Collection, a_background_collector_does_not_delay_the_others) {
  const auto slow = std::make_shared<CountingCollector>(0);
  Collector background = collector_of("slow", slow);
  background.is_background = true;
  LoopForCollectors loop;
  Collection collection(loop, {collector_of("quick", std::make_shared<CountingCollector>(1)), background},
                        [] {});
  collection.collect();
  loop.take_result();
  loop.advance(1s);
  EXPECT_EQ(collection.facts().value_of("quick"), Value(1));
  slow->permits.release();
  loop.take_result();
  EXPECT_EQ(collection.facts().value_of("slow"), Value(1));
}

TEST(Collection, it_ends_without_a_collector_that_hangs) {
  const auto slow = std::make_shared<CountingCollector>(0);
  {
    LoopForCollectors loop;
    Collection(loop, {collector_of("slow", slow)}, [] {}).collect();
  }
  EXPECT_EQ(slow->runs, 0);
  slow->permits.release();
}

}  // namespace
}  // namespace p2p
