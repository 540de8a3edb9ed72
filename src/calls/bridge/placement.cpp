#include "bridge/placement.hpp"

namespace p2p {

Value as_value(const Explanation& explanation, const MethodPath& path, std::string_view target) {
  Value candidates = Value::array(), excluded = Value::array();
  for (const Explanation::Candidate& candidate : explanation.candidates)
    candidates.push_back(
        Value{{"node_id", candidate.node},
              {"in_flight", candidate.in_flight},
              {"latency_ms", candidate.latency_ms < 0 ? Value() : Value(candidate.latency_ms)}});
  for (const Explanation::Excluded& node : explanation.excluded) {
    Value row{{"node_id", node.node}, {"reason", node.reason}};
    if (!node.detail.empty()) row.set("detail", node.detail);
    excluded.push_back(std::move(row));
  }
  return Value{{"method", path.text()},
               {"target", target.empty() ? std::string_view("auto") : target},
               {"chosen", explanation.chosen.empty() ? Value() : Value(explanation.chosen)},
               {"candidates", std::move(candidates)},
               {"excluded", std::move(excluded)}};
}

}  // namespace p2p
