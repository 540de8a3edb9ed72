#include "host/process_fence.hpp"

#include <csignal>
#include <utility>

#include <fcntl.h>
#include <sys/timerfd.h>

#include "base/files/file_io.hpp"

namespace p2p {

ProcessFence::Time ProcessFence::now() noexcept {
  timespec time{};
  ::clock_gettime(CLOCK_BOOTTIME, &time);
  return std::chrono::seconds(time.tv_sec) + Time(time.tv_nsec);
}

Result<std::shared_ptr<ProcessFence>> ProcessFence::create() try {
  UniqueFd timer(::timerfd_create(CLOCK_BOOTTIME, TFD_CLOEXEC));
  if (!timer) return system_failure("the lease's timer", "create");
  return std::make_shared<ProcessFence>(std::move(timer));
} catch (const std::system_error& error) {
  return fail(Errc::unavailable, std::string("cannot start the lease's thread: ") + error.what());
}

ProcessFence::~ProcessFence() {
  std::unique_lock lock(mutex_);
  is_ending_ = true;
  lock.unlock();
  set_deadline({});
  thread_.join();
}

void ProcessFence::set_deadline(Time deadline) {
  const std::scoped_lock lock(mutex_);
  kill_if_late();                           // a deadline that has passed cannot be extended
  deadline_ = std::max(deadline, Time(1));  // 0 would switch the timer off
  const itimerspec at{{}, {deadline_.count() / std::nano::den, deadline_.count() % std::nano::den}};
  ::timerfd_settime(timer_.get(), TFD_TIMER_ABSTIME, &at, nullptr);
}

void ProcessFence::watch() {
  for (std::uint64_t expirations = 0;;) {
    if (::read(timer_.get(), &expirations, sizeof expirations) < 0) continue;  // a signal
    const std::scoped_lock lock(mutex_);
    if (is_ending_) return;
    kill_if_late();
  }
}

void ProcessFence::kill_if_late() {
  if (now() < deadline_) return;
  for (auto& [owner, group] : groups_) {
    if (group.id == 0 && !group.end_unit) continue;
    if (group.end_unit) std::exchange(group.end_unit, {})();
    if (group.id != 0) ::kill(-std::exchange(group.id, 0), SIGKILL);
    has_interrupted_ = true;
  }
}

bool ProcessFence::take_interruption() {
  const std::scoped_lock lock(mutex_);
  return std::exchange(has_interrupted_, false);
}

Result<void> ProcessFence::add(const void* owner, std::function<void()> end_unit) {
  const std::scoped_lock lock(mutex_);
  if (now() >= deadline_) {
    has_interrupted_ = true;
    return fail(Errc::unavailable, "its lease has expired");
  }
  if (end_unit) {
    groups_[owner].end_unit = std::move(end_unit);
    return {};
  }
  int ends[2];
  if (::pipe2(ends, O_CLOEXEC) != 0) return system_failure("a pipe", "create");
  groups_[owner] = {UniqueFd(ends[0]), UniqueFd(ends[1])};
  return {};
}

/// PR_SET_PDEATHSIG reaches only the first process of the group. But when the node dies, the kernel closes one end of the
/// pipe first, and signals the owner of the other end (fcntl(2), F_SETSIG).
void ProcessFence::set_group(const void* owner, pid_t group) {
  const std::scoped_lock lock(mutex_);
  Group& added = groups_.at(owner);
  added.id = group;
  for (const int end : {added.read_end.get(), added.write_end.get()})
    if (::fcntl(end, F_SETOWN, -group) != 0 || ::fcntl(end, F_SETSIG, SIGKILL) != 0 ||
        ::fcntl(end, F_SETFL, O_ASYNC) != 0)
      ::kill(-group, SIGKILL);  // it must not run unguarded
  kill_if_late();
}

void ProcessFence::remove(const void* owner) {
  const std::scoped_lock lock(mutex_);
  groups_.erase(owner);
}

}  // namespace p2p
