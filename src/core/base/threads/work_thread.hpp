// WorkThread: a WorkQueue with a thread of its own, which starts with the first job and blocks all signals.
#pragma once

#include <condition_variable>
#include <deque>
#include <mutex>
#include <thread>

#include "base/threads/work_queue.hpp"

namespace p2p {

class WorkThread final : public WorkQueue {
 public:
  /// `name` is a literal of at most 15 characters, which tools such as top show.
  explicit WorkThread(const char* name) : name_(name) {}

  void push(Job job) override;

 private:
  void serve(const std::stop_token& stop);

  const char* const name_;
  std::mutex mutex_;  // for jobs_
  std::condition_variable has_jobs_;
  std::deque<Job> jobs_;
  std::jthread thread_;
};

}  // namespace p2p
