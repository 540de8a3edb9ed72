// The text of `top`: the nodes with their load, and the most called methods. Does no I/O. Rates are computed
// between two samples.
#pragma once

#include <map>
#include <string>

#include "cli/output/table.hpp"
#include "client/metrics_snapshot.hpp"

namespace p2p {

class TopSampler {
 public:
  /// `nodes`: response of GET /cluster/nodes, `status`: of GET /cluster/status, `metrics`: of GET /metrics at
  /// `now`, all from the same node. Returns {"node_id", "calls_per_second", "nodes": [...], "methods":
  /// [...]}, the busiest method first. Rates are null in the first sample.
  [[nodiscard]] Value sample(const Value& nodes, const Value& status, const MetricsSnapshot& metrics,
                             Instant now);

 private:
  Value methods_of(const MetricsSnapshot& metrics, double passed);

  std::map<std::string, double> calls_;  // by method, in the last sample
  Instant last_{};
};

[[nodiscard]] std::string top_page(const Value& document, const TableStyle& style);

}  // namespace p2p
