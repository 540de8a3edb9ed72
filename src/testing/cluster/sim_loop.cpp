#include "testing/cluster/sim_loop.hpp"

#include <algorithm>
#include <utility>

namespace p2p::sim {

using namespace std::chrono_literals;

class SimLoop::OrderedWork final : public WorkQueue {
 public:
  explicit OrderedWork(SimLoop& loop) : loop_(loop) {}

  void push(Job job) override {
    jobs_->push_back(std::move(job));
    busy_until_ = std::max(busy_until_, loop_.clock_.now()) + loop_.time_for_blocking_work();
    loop_.post_blocking(busy_until_, [weak = std::weak_ptr(jobs_)] {
      const auto jobs = weak.lock();
      if (jobs == nullptr) return;
      Job next = std::move(jobs->front());
      jobs->pop_front();
      next();
    });
  }

 private:
  SimLoop& loop_;
  const std::shared_ptr<std::deque<Job>> jobs_ = std::make_shared<std::deque<Job>>();
  Instant busy_until_{};
};

std::unique_ptr<WorkQueue> SimLoop::make_work_queue() { return std::make_unique<OrderedWork>(*this); }

Instant SimLoop::next_at() const {
  return jobs_.empty() ? Instant::max() : std::max(jobs_.begin()->first.first, frozen_until_);
}

void SimLoop::run_next() {
  auto next = jobs_.extract(jobs_.begin());
  due_at_.erase(next.key().second);
  next.mapped()();
}

/// Destroying a job may post or cancel others.
void SimLoop::drop_jobs() {
  while (!jobs_.empty()) {
    due_at_.clear();
    const auto dropped = std::exchange(jobs_, {});
  }
}

Executor::TimerId SimLoop::post_at(Instant when, Job job) {
  const Instant due = std::max(when, clock_.now());
  jobs_.emplace(std::pair(due, ++last_timer_), std::move(job));
  due_at_.emplace(last_timer_, due);
  return last_timer_;
}

void SimLoop::cancel(TimerId timer) {
  const auto due = due_at_.extract(timer);
  if (!due) return;
  const auto cancelled = jobs_.extract(std::pair(due.mapped(), timer));  // destroyed outside the map
}

bool SimLoop::run_blocking_for(BlockingFor /*owner*/, Job job) {
  post_blocking(clock_.now() + time_for_blocking_work(), std::move(job));
  return true;
}

std::chrono::microseconds SimLoop::time_for_blocking_work() {
  return dice_.one_in(50) ? dice_.between(50ms, 500ms) : dice_.between(100us, 10ms);
}

void SimLoop::post_blocking(Instant when, Job job) {
  post_at(when, [this, job = std::move(job)]() mutable {
    is_in_pool_ = true;
    job();
    is_in_pool_ = false;
  });
}

}  // namespace p2p::sim
