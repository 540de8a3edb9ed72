#include "control/call_history.hpp"

#include <algorithm>
#include <cmath>
#include <ranges>

#include "model/record_methods.hpp"

namespace p2p {
namespace {

/// Counters are read while other threads write them, so a later sum can be smaller by a call or two.
std::uint64_t increase(std::uint64_t before, std::uint64_t now) { return now > before ? now - before : 0; }

ActivityPoint point_between(const CallStats::Method& before, const CallStats::Method& now, double elapsed) {
  CallStats::Method timed;
  for (std::size_t i = 0; i < timed.by_duration.size(); ++i)
    timed.by_duration[i] = increase(before.by_duration[i], now.by_duration[i]);
  return {.calls = static_cast<double>(increase(before.ended, now.ended)) / elapsed,
          .errors = static_cast<double>(increase(failed_calls(before), failed_calls(now))) / elapsed,
          .p95_ms = timed.quantile_ns(0.95) / 1e6};
}

double four_decimals(double number) { return std::round(number * 1e4) / 1e4; }

double reported_number(const Value& value) {
  constexpr double largest = 1e12;  // keeps sums finite
  const bool is_number = value.kind() == Value::Kind::real || value.kind() == Value::Kind::integer;
  return is_number ? std::clamp(value.as_double(), 0.0, largest) : 0;
}

}  // namespace

std::map<std::string, CallStats::Method> calls_by_service(const CallStatsTable& table) {
  std::map<std::string, CallStats::Method> sums;
  for (const CallStats::Method& method : table.methods()) {
    const bool follows = method.service == "system" && method.method == "follow_command";
    if (method.ended == 0 || follows || reads_records({method.service, method.method})) continue;
    sums[method.service].add(method);
    sums[""].add(method);
  }
  return sums;
}

std::uint64_t failed_calls(const CallStats::Method& counters) {
  std::uint64_t failed = 0;
  for (const Tally& outcome : counters.by_outcome | std::views::drop(1)) failed += outcome;
  return failed;
}

void ActivityPoint::add(const ActivityPoint& other) {
  calls += other.calls;
  errors += other.errors;
  p95_ms = std::max(p95_ms, other.p95_ms);
}

CallHistory::CallHistory(const CallStatsTable& table, Instant now, WallTime wall)
    : table_(table), sampled_at_(now - wall.time_since_epoch() % interval), due_(sampled_at_ + interval) {}

void CallHistory::tick(Instant now) {
  if (now < due_) return;
  const auto passed = 1 + (now - due_) / interval;  // more than one if the loop was blocked
  const std::size_t added = std::min(static_cast<std::size_t>(passed), max_intervals);
  for (const auto& [service, counters] : calls_by_service(table_)) {
    auto& [before, points] = series_[service];
    points.insert(points.begin(), added, point_between(before, counters, seconds(now - sampled_at_)));
    while (points.size() > max_intervals || (!points.empty() && points.back().calls == 0)) points.pop_back();
    before = counters;
  }
  recorded_ = std::min(recorded_ + added, max_intervals);
  sampled_at_ = now;
  due_ += passed * interval;
}

Value CallHistory::read(const std::string& service, std::size_t steps, std::size_t width) const {
  const auto found = series_.find(service);
  const std::size_t stored = found == series_.end() ? 0 : found->second.points.size();
  Value history = Value::array();
  for (std::size_t first = 0; first < recorded_ && history.size() < steps; first += width) {
    ActivityPoint sum;
    for (std::size_t at = first; at < std::min(first + width, stored); ++at)
      sum.add(found->second.points[at]);
    const auto count = static_cast<double>(width);
    history.push_back(Value::array(
        {four_decimals(sum.calls / count), four_decimals(sum.errors / count), four_decimals(sum.p95_ms)}));
  }
  return history;
}

void ActivitySum::add(const Value& history) {
  for (std::size_t at = 0; at < std::min(history.size(), points_.size()); ++at) {
    const Value& step = history[at];
    ActivityPoint sum = points_[at].value_or(ActivityPoint{});
    sum.add({reported_number(step[0]), reported_number(step[1]), reported_number(step[2])});
    points_[at] = sum;
  }
}

Value ActivitySum::series() const {
  Value calls = Value::array(), errors = Value::array(), latency = Value::array();
  for (const std::optional<ActivityPoint>& point : points_ | std::views::reverse) {
    calls.push_back(point ? Value(four_decimals(point->calls)) : Value());
    errors.push_back(point ? Value(four_decimals(point->errors)) : Value());
    latency.push_back(point && point->p95_ms > 0 ? Value(point->p95_ms) : Value());
  }
  return {{"calls_per_second", std::move(calls)},
          {"errors_per_second", std::move(errors)},
          {"p95_ms", std::move(latency)}};
}

}  // namespace p2p
