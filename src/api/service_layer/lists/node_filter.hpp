// NodeFilter: the node filters that every list understands, read from the query: node= (glob), role=,
// label=key=value, tag=key=value, service=, status=, where= (where.hpp). NodeSelector (src/calls/bridge) says how they match.
#pragma once

#include <string>
#include <vector>

#include "bridge/node_selector.hpp"
#include "service_layer/http/query.hpp"

namespace p2p {

class NodeView;

class NodeFilter {
 public:
  /// What `service=` filters: nodes, or the rows of a list that has services itself.
  enum class ServiceParameter { filters_nodes, filters_rows };
  /// invalid_request for an unknown role or status. `status`: the values of status= that are meant for nodes.
  [[nodiscard]] static Result<NodeFilter> read(const Query& query, const std::vector<std::string>& status,
                                               ServiceParameter service = ServiceParameter::filters_nodes);

  /// Call it before `matches` and `selector`: see NodeSelector::resolved.
  NodeFilter& resolve(const NodeView& node);
  /// The same for a caller that has all rows of /cluster/nodes.
  void resolve(const NodeRows& rows) { selector_ = selector_.resolved(rows); }
  /// Selects exactly these nodes, in place of an empty filter.
  void narrow_to(std::vector<std::string> ids) { selector_.nodes = std::move(ids); }
  [[nodiscard]] bool matches(const NodeRow& node) const { return selector_.matches(node); }
  [[nodiscard]] const NodeSelector& selector() const noexcept { return selector_; }

  /// The ids of the chosen nodes among `rows` of /cluster/nodes. Nodes that have left are chosen only by name or status.
  /// Unknown ones that are named are chosen too.
  [[nodiscard]] std::vector<std::string> choose(const NodeRows& rows) const;

  /// Whether the word is a status of a node.
  [[nodiscard]] static bool is_status(std::string_view word) { return NodeSelector::is_status(word); }

 private:
  NodeSelector selector_;
};

}  // namespace p2p
