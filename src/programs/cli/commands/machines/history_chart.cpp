#include "cli/commands/machines/history_chart.hpp"

#include <algorithm>
#include <array>
#include <string_view>
#include <vector>

#include <fmt/format.h>

#include "cli/output/cells.hpp"

namespace p2p {
namespace {

struct ChartedSeries {
  std::string_view name, title;
};
constexpr ChartedSeries charted_series[] = {{"cpu_percent", "cpu"},
                                            {"memory_percent", "memory"},
                                            {"disk_percent", "fullest disk"},
                                            {"disk_used_bytes", "disks used"},
                                            {"disk_read_bytes_per_second", "disk read"},
                                            {"disk_write_bytes_per_second", "disk write"},
                                            {"network_received_bytes_per_second", "network in"},
                                            {"network_sent_bytes_per_second", "network out"}};

/// The numbers among `count` values from the index `first` on.
std::vector<double> numbers_among(const Value& values, std::size_t first, std::size_t count) {
  std::vector<double> numbers;
  if (!values.is_array()) return numbers;
  for (std::size_t i = first; i < std::min(first + count, values.size()); ++i)
    if (values[i].kind() == Value::Kind::integer || values[i].kind() == Value::Kind::real)
      numbers.push_back(values[i].as_double());
  return numbers;
}

std::string series_figure(std::string_view series, double value) {
  if (series.ends_with("_percent")) return fmt::format("{:.0f}%", value);
  return text_of_bytes(value) + (series.ends_with("_per_second") ? "/s" : "");
}

std::string chart_line(const ChartedSeries& series, const Value& values, std::size_t width) {
  const Value &avg = values["avg"], &max = values["max"];
  const std::vector<double> averages = numbers_among(avg, 0, avg.size()),
                            peaks = numbers_among(max, 0, max.size());
  if (averages.empty() || peaks.empty()) return fmt::format("{:14}-", series.title);
  double sum = 0;
  for (const double average : averages) sum += average;
  const double peak = std::ranges::max(peaks);
  return fmt::format("{:14}{:12}{:12}{:12}{}", series.title, series_figure(series.name, averages.back()),
                     series_figure(series.name, sum / static_cast<double>(averages.size())),
                     series_figure(series.name, peak),
                     sparkline(max, series.name.ends_with("_percent") ? 100 : peak, width));
}

}  // namespace

std::string sparkline(const Value& values, double top, std::size_t width) {
  constexpr std::array<std::string_view, 8> bars = {"▁", "▂", "▃", "▄", "▅", "▆", "▇", "█"};
  const std::size_t per_bar = (values.size() + width - 1) / width;
  std::string line;
  for (std::size_t first = 0; first < values.size(); first += per_bar) {
    const std::vector<double> numbers = numbers_among(values, first, per_bar);
    const double share = top > 0 && !numbers.empty() ? std::ranges::max(numbers) / top : 0;
    line += numbers.empty() ? " " : bars[static_cast<std::size_t>(std::clamp(share * 8, 0.0, 7.0))];
  }
  return line;
}

std::string history_charts(const Value& series, std::size_t width) {
  std::string text =
      fmt::format("{:14}{:12}{:12}{:12}{}\n", "", "LAST", "AVERAGE", "PEAK", "PEAKS OVER TIME");
  for (const ChartedSeries& each : charted_series) text += chart_line(each, series[each.name], width) + '\n';
  return text;
}

}  // namespace p2p
