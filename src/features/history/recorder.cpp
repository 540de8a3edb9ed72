#include "history/recorder.hpp"

#include <algorithm>
#include <array>
#include <cstdint>
#include <utility>

namespace p2p::history {
namespace {

using system_service::MachineLoad;
using Measurement = std::optional<double>;
using Measurements = std::array<Measurement, series_names.size()>;

Measurement increase_per(std::int64_t before, std::int64_t after, double divisor) {
  if (after < before || divisor <= 0) return std::nullopt;
  return static_cast<double>(after - before) / divisor;
}

Measurement cpu_percent(const MachineLoad& before, const MachineLoad& after) {
  const Measurement share =
      increase_per(before.cpu_busy, after.cpu_busy, static_cast<double>(after.cpu_total - before.cpu_total));
  return share ? Measurement(100 * std::min(*share, 1.0)) : std::nullopt;
}

/// As df computes it: the space reserved for root does not count as free.
Measurement fullest_disk_percent(const MachineLoad& load) {
  Measurement fullest;
  for (const auto& [mount, space] : load.disks) {
    const auto used = static_cast<double>(space.used), usable = used + static_cast<double>(space.free);
    if (usable > 0) fullest = std::max(fullest.value_or(0), 100 * used / usable);
  }
  return fullest;
}

Measurement used_disk_bytes(const MachineLoad& load) {
  Measurement sum;
  for (const auto& [mount, space] : load.disks) sum = sum.value_or(0) + static_cast<double>(space.used);
  return sum;
}

/// In the order of series_names.
Measurements measure_interval(const MachineLoad& before, const MachineLoad& after) {
  const double span = seconds(after.read_at - before.read_at);
  return {cpu_percent(before, after),
          after.memory_percent,
          fullest_disk_percent(after),
          used_disk_bytes(after),
          increase_per(before.disk_io.read_bytes, after.disk_io.read_bytes, span),
          increase_per(before.disk_io.write_bytes, after.disk_io.write_bytes, span),
          increase_per(before.network_io.bytes_recv, after.network_io.bytes_recv, span),
          increase_per(before.network_io.bytes_sent, after.network_io.bytes_sent, span)};
}

void add_measurements(MinuteRecord& record, const Measurements& values, std::chrono::milliseconds span) {
  for (std::size_t i = 0; i < values.size(); ++i)
    if (const Measurement& value = values[i]) record.series[i].add({*value, *value, span});
}

}  // namespace

std::vector<MinuteRecord> Recorder::add(const MachineLoad& load, WallTime at) {
  if (last_ && load.read_at == last_->load.read_at) return {};  // the sampler has no newer reading
  const std::optional<Reading> before = std::exchange(last_, Reading{load, at});
  if (!before) return {};
  const std::chrono::nanoseconds span = load.read_at - before->load.read_at;
  if (span > max_interval || std::chrono::abs(at - before->at - span) > max_clock_step) return {};

  const Measurements values = measure_interval(before->load, load);
  std::vector<MinuteRecord> ended;
  for (WallTime from = before->at; from < at;) {
    const Minute minute = std::chrono::floor<std::chrono::minutes>(from);
    const WallTime to = std::min<WallTime>(at, minute + std::chrono::minutes(1));
    MinuteRecord record = running_.value_or(MinuteRecord{.minute = minute});
    if (record.minute != minute) ended.push_back(std::exchange(record, MinuteRecord{.minute = minute}));
    add_measurements(record, values, std::chrono::ceil<std::chrono::milliseconds>(to - from));
    running_ = record;
    from = to;
  }
  return ended;
}

}  // namespace p2p::history
