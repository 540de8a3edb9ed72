#include "node/machine_usage.hpp"

namespace p2p {

std::optional<MachineUsage> MachineUsage::read(const ServiceMetrics& cells, Instant now) {
  const auto system = cells.all().find("system");
  if (system == cells.all().end()) return std::nullopt;
  MachineUsage usage;
  std::chrono::milliseconds at{0};
  system->second.each([&](const ServiceMetrics::Metric& metric) {
    const auto value = __atomic_load_n(&metric.cell.value, __ATOMIC_RELAXED);
    if (metric.name == "cpu_percent_hundredths") usage.cpu_percent = static_cast<double>(value) / 100;
    if (metric.name == "memory_percent_hundredths") usage.memory_percent = static_cast<double>(value) / 100;
    if (metric.name == "sampled_at_monotonic_ms") at = std::chrono::milliseconds(value);
  });
  if (at.count() == 0) return std::nullopt;
  usage.age = std::chrono::duration_cast<std::chrono::milliseconds>(now.time_since_epoch()) - at;
  return usage;
}

}  // namespace p2p
