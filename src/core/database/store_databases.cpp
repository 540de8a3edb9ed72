#include "database/store_databases.hpp"

#include <csignal>

#include <pthread.h>

#include "database/store_snapshot.hpp"

namespace p2p {

Result<void> StoreDatabases::load() {
  const auto names = expected_store_databases(state_);
  if (!names) return fail(names.error());
  for (const std::string& name : *names) {
    (void)check_or_fall_back(state_, folder_, name);  // its state has the error
    remember(folder_.take_states());
  }
  return {};
}

void StoreDatabases::remember(StoreStates states) {
  for (auto& [name, state] : states) {
    if (!state && state.error().code() == Errc::not_found)
      states_.erase(name);
    else
      states_.insert_or_assign(name, std::move(state));
  }
}

StoreSize StoreDatabases::size_of_others(std::string_view name) const {
  StoreSize sum;
  for (const auto& [other, state] : states_)
    if (state && other != name) sum = {sum.keys + state->size.keys, sum.bytes + state->size.bytes};
  return sum;
}

void StoreDatabases::push(Step step) {
  ++unfinished_;
  if (!thread_.joinable()) thread_ = std::jthread([this](const std::stop_token& stop) { serve(stop); });
  {
    const std::lock_guard lock(mutex_);
    steps_.push_back(std::move(step));
  }
  has_steps_.notify_one();
}

void StoreDatabases::serve(const std::stop_token& stop) {
  sigset_t all;
  ::sigfillset(&all);
  ::pthread_sigmask(SIG_SETMASK, &all, nullptr);
  ::pthread_setname_np(::pthread_self(), "stores");
  // condition_variable_any would do this, but it notifies under a lock, which costs each request two context switches.
  const std::stop_callback wake(stop, [this] {
    const std::lock_guard lock(mutex_);
    has_steps_.notify_one();
  });
  for (;;) {
    std::unique_lock lock(mutex_);
    has_steps_.wait(lock, [&] { return !steps_.empty() || stop.stop_requested(); });
    if (stop.stop_requested()) return;
    Step step = std::move(steps_.front());
    steps_.pop_front();
    lock.unlock();
    Job done = step(folder_);
    // The step returns too, so that what it has captured is destroyed on the loop.
    loop_.post([this, alive = std::weak_ptr(alive_), step = std::move(step), done = std::move(done),
                states = folder_.take_states()]() mutable {
      if (alive.expired()) return;
      --unfinished_;
      remember(std::move(states));
      done();
    });
  }
}

}  // namespace p2p
