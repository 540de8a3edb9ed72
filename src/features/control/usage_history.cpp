#include "control/usage_history.hpp"

#include <algorithm>
#include <cmath>

namespace p2p {

void UsageHistory::add(const std::map<std::string, ProcessWatch::Usage>& usage, WallTime now) {
  for (std::size_t tier = 0; tier < step_lengths.size(); ++tier) {
    const std::int64_t number = now.time_since_epoch() / step_lengths[tier];
    for (auto& [folder, steps] : series_[tier]) {
      while (!steps.empty() && steps.back().number > number) steps.pop_back();  // the clock was set back
      while (!steps.empty() && steps.front().number <= number - max_steps) steps.pop_front();
    }
    for (const auto& [folder, used] : usage) {
      std::deque<Step>& steps = series_[tier][folder];
      if (steps.empty() || steps.back().number != number) steps.push_back({.number = number});
      Step& step = steps.back();
      step.peak_bytes = std::max(step.peak_bytes, used.memory_bytes);
      if (!used.cpu_percent) continue;
      step.cpu_sum += *used.cpu_percent;
      ++step.cpu_samples;
    }
    std::erase_if(series_[tier], [](const auto& each) { return each.second.empty(); });
  }
}

Value UsageHistory::read(const std::string& folder, std::chrono::seconds length, std::int64_t first,
                         std::int64_t steps) const {
  const auto* const tier = std::ranges::find(step_lengths, length);
  if (tier == step_lengths.end()) return {};
  const Series& series = series_[static_cast<std::size_t>(tier - step_lengths.begin())];
  const auto found = series.find(folder);
  if (found == series.end()) return {};
  Array cpu(static_cast<std::size_t>(steps)), memory(cpu.size());
  bool has_any = false;
  for (const Step& step : found->second) {
    if (step.number < first || step.number - first >= steps) continue;
    has_any = true;
    const auto at = static_cast<std::size_t>(step.number - first);
    memory[at] = step.peak_bytes;
    if (step.cpu_samples > 0)
      cpu[at] = std::round(step.cpu_sum / static_cast<double>(step.cpu_samples) * 10) / 10;
  }
  if (!has_any) return {};
  return {{"cpu_percent", Value(std::move(cpu))}, {"memory_bytes", Value(std::move(memory))}};
}

}  // namespace p2p
