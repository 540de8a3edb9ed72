#include "node/problem_metrics.hpp"

#include <array>
#include <map>

#include "service_layer/status/problem_routes.hpp"

namespace p2p {
namespace {

class ProblemMetrics final : public Feature {
 public:
  explicit ProblemMetrics(NodeContext& node) : node_(node), read_at_(node.clock.now()) {}

  void tick() override {
    if (!is_wanted_ || node_.is_stopping || node_.clock.now() - read_at_ < shortest_interval) return;
    is_wanted_ = false;
    read_at_ = node_.clock.now();
    const BroadcastOrigin origin{service_caller("node", node_.facts.node_id, Role::viewer), "this node"};
    read_problems(node_.view, node_.clock, origin, {}, [this](const ProblemList& list) { count(list); });
  }

  void add_metrics(MetricsText& text) const override {
    is_wanted_ = node_.facts.role == "coordinator";
    if (node_.clock.now() - read_at_ > longest_age) return;
    for (const auto& [key, number] : counts_)
      text.gauge("p2p_cluster_problems",
                 "Problems and warnings of the whole cluster, as p2p_admin status lists them", number,
                 {{"severity", key[0]}, {"kind", key[1]}, {"service", key[2]}});
  }

 private:
  static constexpr std::chrono::seconds shortest_interval{15};
  static constexpr std::chrono::minutes longest_age{10};

  void count(const ProblemList& list) {
    counts_ = {{{"problem", "", ""}, 0}};  // so that an empty list differs from one that was not read
    for (const Problem& row : list.summary)
      ++counts_[{row.is_warning() ? "warning" : "problem", row.id.kind, row.service}];
  }

  NodeContext& node_;
  Instant read_at_;
  mutable bool is_wanted_ = false;
  std::map<std::array<std::string, 3>, double> counts_;  // by severity, kind and service
};

}  // namespace

Installed install_problem_metrics(NodeContext& node) { return std::make_unique<ProblemMetrics>(node); }

}  // namespace p2p
