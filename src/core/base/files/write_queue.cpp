#include "base/files/write_queue.hpp"

#include <condition_variable>
#include <deque>
#include <map>
#include <mutex>
#include <new>
#include <thread>
#include <utility>

#include "base/files/disk_wait.hpp"
#include "base/threads/pool_job.hpp"

namespace p2p {
namespace {

constexpr std::chrono::milliseconds stall_check_interval{100};

Result<void> run_queued_write(WriteQueue::Write write) try { return write(); } catch (const std::bad_alloc&) {
  return fail(Errc::unavailable, "out of memory");
}

}  // namespace

/// What only the loop touches.
struct WriteQueue::Owner : std::enable_shared_from_this<Owner> {
  Executor* loop = nullptr;
  std::uint64_t last_number = 0, replaceable = 0;
  std::map<std::uint64_t, Done> callbacks;
  std::multimap<std::uint64_t, Done> followers;  // by the write that they wait for
  bool is_watching = false;

  void finish(std::uint64_t number, const Result<void>& written) {
    callbacks.extract(number).mapped()(written);
    while (!followers.empty() && followers.begin()->first <= number)
      followers.extract(followers.begin()).mapped()({});
  }

  void watch_for_stall() {
    if (const Result<void> responds = check_disk_responds(); !responds)
      for (auto& [number, done] : std::exchange(followers, {})) done(responds);
    if (followers.empty() || std::exchange(is_watching, true)) return;
    loop->post_at(loop->clock().now() + stall_check_interval, [weak = weak_from_this()] {
      const std::shared_ptr<Owner> self = weak.lock();
      if (self == nullptr) return;
      self->is_watching = false;
      self->watch_for_stall();
    });
  }
};

/// The writes of one loop. They occupy one thread at most.
struct WriteQueue::Lane {
  struct Entry {
    Write write;
    Executor* loop;
    std::weak_ptr<Owner> owner;
    std::uint64_t number;
  };
  std::mutex mutex;
  std::condition_variable is_idle;
  std::deque<Entry> waiting;
  std::thread::id runner;

  static const std::shared_ptr<Lane>& of_this_thread() {
    thread_local const auto lane = std::make_shared<Lane>();
    return lane;
  }

  void run() {
    std::unique_lock lock(mutex);
    if (runner != std::thread::id()) return;
    runner = std::this_thread::get_id();
    while (!waiting.empty()) {
      Entry entry = std::move(waiting.front());
      waiting.pop_front();
      lock.unlock();
      Result<void> written = run_queued_write(std::move(entry.write));
      entry.loop->post([weak = entry.owner, number = entry.number, written = std::move(written)] {
        if (const std::shared_ptr<Owner> owner = weak.lock()) owner->finish(number, written);
      });
      lock.lock();
    }
    runner = {};
    is_idle.notify_all();
  }

  /// False if the write has begun.
  bool remove(const std::shared_ptr<Owner>& owner, std::uint64_t number) {
    const std::lock_guard lock(mutex);
    return std::erase_if(waiting, [&](const Entry& entry) {
             return entry.number == number && entry.owner.lock() == owner;
           }) > 0;
  }
};

WriteQueue::WriteQueue(Executor* loop) : owner_(std::make_shared<Owner>()) { owner_->loop = loop; }

WriteQueue::~WriteQueue() {
  if (is_busy()) (void)finish_all();  // only a running main loop gives up, and its queues outlive it
}

void WriteQueue::use(Executor& loop) { owner_->loop = &loop; }

bool WriteQueue::is_busy() const { return !owner_->callbacks.empty(); }

void WriteQueue::push(Write write, Done done) {
  if (owner_->callbacks.size() >= max_writes)
    return done(fail(Errc::unavailable, "too many writes are waiting for the disk"));
  add(std::move(write), std::move(done), false);
}

void WriteQueue::replace(Write write, Done done) {
  if (Lane::of_this_thread()->remove(owner_, owner_->replaceable))
    owner_->callbacks.erase(owner_->replaceable);
  add(std::move(write), std::move(done), true);
}

void WriteQueue::add(Write write, Done done, bool is_replaceable) {
  if (owner_->loop == nullptr) return done(write());
  const std::uint64_t number = ++owner_->last_number;
  if (is_replaceable) owner_->replaceable = number;
  owner_->callbacks.emplace(number, std::move(done));
  const std::shared_ptr<Lane>& lane = Lane::of_this_thread();
  {
    const std::lock_guard lock(lane->mutex);
    lane->waiting.push_back({std::move(write), owner_->loop, owner_, number});
    if (lane->runner != std::thread::id()) return;
  }
  const auto run = [lane] {
    lane->run();
    return true;
  };
  run_on_pool(*owner_->loop, owner_, run, [](bool) {});
}

void WriteQueue::after_writes(Done done) {
  if (!is_busy()) return done({});
  owner_->followers.emplace(owner_->last_number, std::move(done));
  owner_->watch_for_stall();
}

Result<void> WriteQueue::finish_all() {
  Lane& lane = *Lane::of_this_thread();
  bool has_waited = false;
  for (;;) {
    if (auto responds = LimitedDiskWaits::check(); !responds) return responds;
    std::unique_lock lock(lane.mutex);
    if (lane.runner == std::this_thread::get_id()) return {};  // called by one of the writes
    if (lane.runner != std::thread::id()) {
      if (!std::exchange(has_waited, true)) LimitedDiskWaits::note_wait();
      lane.is_idle.wait_for(lock, stall_check_interval);
      continue;
    }
    if (lane.waiting.empty()) return {};
    lock.unlock();
    lane.run();  // the pool may be busy, or gone
  }
}

}  // namespace p2p
