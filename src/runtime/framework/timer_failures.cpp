#include "framework/timer_failures.hpp"

#include <algorithm>

namespace p2p {
namespace {

std::int64_t failures_in(const detail::Cell& cell) { return __atomic_load_n(&cell.value, __ATOMIC_RELAXED); }

std::string bounded_timer_name(std::string_view name) {
  if (name.size() <= TimerFailures::max_name) return std::string(name);
  std::size_t size = TimerFailures::max_name - 3;
  while (size > 0 && (static_cast<unsigned char>(name[size]) & 0xC0U) == 0x80U) --size;  // inside a character
  return std::string(name.substr(0, size)) + "...";
}

}  // namespace

detail::Cell& TimerFailures::cell(std::string_view timer) {
  std::string name = bounded_timer_name(timer);
  const std::lock_guard lock(mutex_);
  if (cells_.size() < max_timers || cells_.contains(name)) return cells_[name];
  const auto recovered =
      std::ranges::find_if(cells_, [](const auto& entry) { return failures_in(entry.second) <= 0; });
  if (recovered == cells_.end()) return others_;
  __atomic_store_n(&others_.value, 0, __ATOMIC_RELAXED);  // this timer may have set it, and will not clear it
  auto entry = cells_.extract(recovered);  // renamed, not erased: a service may still point to the cell
  entry.key() = std::move(name);
  return cells_.insert(std::move(entry)).position->second;
}

std::map<std::string, std::int64_t> TimerFailures::counts() const {
  std::map<std::string, std::int64_t> failing;
  const std::lock_guard lock(mutex_);
  for (const auto& [name, count] : cells_)
    if (const std::int64_t failures = failures_in(count); failures > 0) failing.emplace(name, failures);
  if (const std::int64_t failures = failures_in(others_); failures > 0) failing.emplace("other", failures);
  return failing;
}

}  // namespace p2p
