#include "net/loop/blocking_pool.hpp"

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <deque>
#include <mutex>
#include <optional>
#include <system_error>
#include <thread>
#include <vector>

#include "base/files/disk_wait.hpp"
#include "base/memory/returned_memory.hpp"

namespace p2p {

struct BlockingPool::Impl {
  using TrimTime = std::optional<std::chrono::steady_clock::time_point>;
  static constexpr std::chrono::seconds trim_after{
      2};  // sooner, a series of jobs would fetch the same pages each time
  /// They replace threads that wait for the disk. One file per directory is synced at a time, and waits for locks end.
  static constexpr std::size_t max_spare_threads = 64;

  Impl(std::size_t count, std::size_t bound)
      : size(count), queue_bound(bound), max_service_threads(count > 1 ? count - 1 : 1) {}
  Impl(const Impl&) = delete;
  Impl& operator=(const Impl&) = delete;
  /// Also runs when the constructor could not start all threads.
  ~Impl() {
    {
      const std::lock_guard lock(mutex);
      stopping = true;
    }
    wake.notify_all();
    for (auto& thread : threads) thread.join();
  }

  void work() {
    DiskWait::observe([this](bool is_waiting) { count_disk_wait(is_waiting); });
    std::unique_lock lock(mutex);
    TrimTime trim_at;
    for (;;) {
      wait_for_work(lock, trim_at);
      if (stopping) return;
      if (!trim_at) trim_at = std::chrono::steady_clock::now() + trim_after;
      bool of_service = false;
      auto job = take_job(of_service);
      ++running_jobs;
      lock.unlock();
      job();
      job = nullptr;  // destroys the captures without the lock
      lock.lock();
      --running_jobs;
      if (of_service) --running_service_jobs;
    }
  }

  void count_disk_wait(bool is_waiting) {
    const std::lock_guard lock(mutex);
    jobs_at_disk = is_waiting ? jobs_at_disk + 1 : jobs_at_disk - 1;
    if (!is_waiting || next_queue() == nullptr) return;
    add_spare_thread();
    wake.notify_one();
  }

  /// So that a stalled disk cannot take the threads that calls need.
  void add_spare_thread() {
    const std::size_t jobs = running_jobs + node_jobs.size() + service_jobs.size();
    if (stopping || threads.size() >= std::min({jobs, size + jobs_at_disk, size + max_spare_threads})) return;
    try {
      threads.emplace_back([this] { work(); });
    } catch (const std::system_error&) {
      return;  // the job waits for a thread that exists
    }
  }

  /// Meanwhile gives back the memory that this thread's jobs have freed, if it has run any.
  void wait_for_work(std::unique_lock<std::mutex>& lock, TrimTime& trim_at) {
    const auto has_work = [&] { return stopping || next_queue() != nullptr; };
    if (trim_at && !wake.wait_until(lock, *trim_at, has_work)) {
      trim_at.reset();
      lock.unlock();
      trim_own_heap();
      lock.lock();
    }
    wake.wait(lock, has_work);
  }

  /// The queue to take the next job from; null when no job may start.
  std::deque<Job>* next_queue() {
    if (running_jobs >= size + jobs_at_disk) return nullptr;
    if (!node_jobs.empty()) return &node_jobs;
    return !service_jobs.empty() && running_service_jobs < max_service_threads ? &service_jobs : nullptr;
  }

  Job take_job(bool& of_service) {
    std::deque<Job>* const queue = next_queue();
    of_service = queue == &service_jobs;
    if (of_service) ++running_service_jobs;
    auto job = std::move(queue->front());
    queue->pop_front();
    return job;
  }

  std::mutex mutex;
  std::condition_variable wake;
  const std::size_t size, queue_bound, max_service_threads;
  std::deque<Job> node_jobs, service_jobs;
  std::size_t running_service_jobs = 0;  // threads that run jobs of services
  std::size_t running_jobs = 0, jobs_at_disk = 0;
  bool stopping = false;
  std::vector<std::thread> threads;
};

BlockingPool::BlockingPool(std::size_t threads, std::size_t queue)
    : impl_(std::make_unique<Impl>(threads, queue)) {
  for (std::size_t i = 0; i < threads; ++i)
    impl_->threads.emplace_back([impl = impl_.get()] { impl->work(); });
}

BlockingPool::~BlockingPool() = default;

bool BlockingPool::submit(Job job, BlockingFor whose) {
  {
    const std::lock_guard lock(impl_->mutex);
    std::deque<Job>& queue = whose == BlockingFor::node ? impl_->node_jobs : impl_->service_jobs;
    if (impl_->stopping || queue.size() >= impl_->queue_bound) return false;
    queue.push_back(std::move(job));
    impl_->add_spare_thread();
  }
  impl_->wake.notify_one();
  return true;
}

std::size_t BlockingPool::waiting() const {
  const std::lock_guard lock(impl_->mutex);
  return impl_->node_jobs.size() + impl_->service_jobs.size();
}

}  // namespace p2p
