#include "base/threads/work_thread.hpp"

#include <csignal>

#include <pthread.h>

namespace p2p {

void WorkThread::push(Job job) {
  if (!thread_.joinable()) thread_ = std::jthread([this](const std::stop_token& stop) { serve(stop); });
  {
    const std::lock_guard lock(mutex_);
    jobs_.push_back(std::move(job));
  }
  has_jobs_.notify_one();
}

void WorkThread::serve(const std::stop_token& stop) {
  sigset_t all;
  ::sigfillset(&all);
  ::pthread_sigmask(SIG_SETMASK, &all, nullptr);
  ::pthread_setname_np(::pthread_self(), name_);
  // condition_variable_any would do this, but it notifies under a lock, which costs each job two context switches.
  const std::stop_callback wake(stop, [this] {
    const std::lock_guard lock(mutex_);
    has_jobs_.notify_one();
  });
  for (;;) {
    std::unique_lock lock(mutex_);
    has_jobs_.wait(lock, [&] { return !jobs_.empty() || stop.stop_requested(); });
    if (stop.stop_requested()) return;
    Job job = std::move(jobs_.front());
    jobs_.pop_front();
    lock.unlock();
    job();
  }
}

}  // namespace p2p
