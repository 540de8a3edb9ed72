#include "hosting/processes/start_queue.hpp"

#include <utility>

namespace p2p {

struct StartQueue::Entry {
  Entry(StartQueue& queue_in, Start start_in) : queue(queue_in), start(std::move(start_in)) {}
  Entry(const Entry&) = delete;
  Entry& operator=(const Entry&) = delete;
  ~Entry() { queue.leave(*this); }

  StartQueue& queue;
  Start start;
  std::shared_ptr<void> process;
  Executor::TimerId turn = 0;  // not 0 while it counts as starting
};

std::shared_ptr<void> StartQueue::enter(Start start, bool first) {
  auto entry = std::make_shared<Entry>(*this, std::move(start));
  waiting_.insert(first ? waiting_.begin() : waiting_.end(), entry.get());
  start_next();
  return entry;
}

/// Posted, because an owner that gives up many entries must not start some of them.
void StartQueue::start_next() {
  loop_.post([this, alive = std::weak_ptr(alive_)] {
    if (alive.expired() || waiting_.empty() || starting_ >= at_once_) return;
    Entry& entry = *waiting_.front();
    waiting_.pop_front();
    ++starting_;
    entry.turn = loop_.post_at(loop_.clock().now() + longest_turn, [this, &entry] { end_turn(entry); });
    entry.process = std::exchange(entry.start, {})();
  });
}

void StartQueue::end_turn(Entry& entry) {
  if (entry.turn == 0) return;
  loop_.cancel(std::exchange(entry.turn, 0));
  --starting_;
  start_next();
}

void StartQueue::leave(Entry& entry) {
  waiting_.remove(&entry);
  end_turn(entry);
}

}  // namespace p2p
