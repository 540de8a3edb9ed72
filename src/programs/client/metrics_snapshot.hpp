// MetricsSnapshot: the samples in a response of GET /metrics (Prometheus text format 0.0.4).
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace p2p {

class MetricsSnapshot {
 public:
  using Labels = std::map<std::string, std::string, std::less<>>;

  /// Ignores lines that are not samples.
  [[nodiscard]] static MetricsSnapshot parse(std::string_view text);

  /// The sum of all samples of `name` with these labels; none when there are no samples.
  [[nodiscard]] std::optional<double> sum(std::string_view name, const Labels& labels = {}) const;

  /// The quantile `share` (0 to 1) of the histogram `name`, over all samples with these labels, interpolated
  /// within the bucket. None when the histogram is empty.
  [[nodiscard]] std::optional<double> quantile(std::string_view name, double share,
                                               const Labels& labels = {}) const;

  /// The distinct combinations of values that these labels have in the samples of `name`, in the order of the
  /// text.
  [[nodiscard]] std::vector<Labels> label_sets(std::string_view name,
                                               std::initializer_list<const char*> labels) const;

 private:
  struct Sample {
    std::string name;
    Labels labels;
    double value = 0;

    [[nodiscard]] bool has(const Labels& required) const;
  };
  std::vector<Sample> samples_;
};

}  // namespace p2p
