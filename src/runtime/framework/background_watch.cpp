#include "framework/background_watch.hpp"

namespace p2p {

void BackgroundWatch::note_timer(const detail::Timer& timer, bool is_running, Instant now) {
  if (is_running)
    runs_[&timer] = {std::string(timer.name), std::chrono::nanoseconds(timer.interval_ns), now};
  else
    runs_.erase(&timer);
}

std::uint64_t BackgroundWatch::note_start(const std::string& task, Instant now) {
  if (crashed_.empty()) return crashes_;
  const auto found = crashed_.find(background_name(task, 0));
  if (found != crashed_.end() && !found->second.restarted_at) found->second.restarted_at = now;
  return crashes_;
}

void BackgroundWatch::note_crash(const std::string& task) {
  crashed_.erase(background_name(task, 0));
  crashed_[background_name(task, crashed_.size())] = {++crashes_};
}

void BackgroundWatch::note_success(const std::string& task, std::uint64_t crashes_at_start) {
  if (crashed_.empty()) return;
  const auto found = crashed_.find(background_name(task, 0));
  if (found != crashed_.end() && found->second.number <= crashes_at_start) crashed_.erase(found);
}

BackgroundReport BackgroundWatch::report(Instant now) const {
  using std::chrono::milliseconds;
  BackgroundReport report;
  for (const auto& [timer, run] : runs_)
    report.running_timers.push_back({run.name, std::chrono::floor<milliseconds>(run.interval),
                                     std::chrono::floor<milliseconds>(now - run.began)});
  for (const auto& [name, crash] : crashed_)
    if (!crash.restarted_at || now - *crash.restarted_at < steady_run) report.crashed_tasks.insert(name);
  return report;
}

}  // namespace p2p
