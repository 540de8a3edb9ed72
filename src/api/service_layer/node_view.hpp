// NodeView: the state of the node as routes and features read it. Implemented by NodeState (src/programs/node).
//
// Threads: the main loop, unless a function says "any thread": side loops call those.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include <p2p/value.hpp>

#include "base/result.hpp"
#include "bridge/catalogue_view.hpp"
#include "bridge/placement.hpp"
#include "model/call.hpp"
#include "model/left_behind.hpp"
#include "service_layer/node_detail.hpp"

namespace p2p {

class Leadership;
class LiveEvents;
class NodeAudit;
class Peers;
struct ClusterMember;

/// Prometheus text 0.0.4, or OpenMetrics 1.0.
enum class MetricsFormat { prometheus, open_metrics };

/// What a node has to do at the moment.
struct NodeLoad {
  NodeRow node;   ///< its row of /cluster/nodes, perhaps without its load
  Value figures;  ///< cpu_percent, memory_percent, calls_per_second, ...: those that are known
};

class NodeView {
 public:
  /// The documents of the routes with these names. `health`: any thread.
  [[nodiscard]] virtual Value health() const = 0;
  [[nodiscard]] virtual Value cluster_status() const = 0;
  [[nodiscard]] virtual NodeList cluster_nodes() const = 0;
  /// The rows of /cluster/nodes without load figures, which need requests to other nodes.
  [[nodiscard]] virtual NodeRows known_nodes() const = 0;
  /// This node's row of /cluster/nodes.
  [[nodiscard]] virtual NodeRow self() const = 0;
  /// That of any member.
  [[nodiscard]] virtual NodeRow row_of(const ClusterMember& member) const = 0;
  /// One row of `cluster_nodes`, if the node is known.
  [[nodiscard]] virtual std::optional<NodeRow> listed_node(std::string_view node_id) const = 0;
  /// The same with its services.
  [[nodiscard]] virtual std::optional<NodeDetail> node_detail(std::string_view node_id) const = 0;
  [[nodiscard]] virtual Value local_services() const = 0;
  [[nodiscard]] virtual Value local_service(std::string_view name) const = 0;
  /// A list of what is wrong in the services folder and belongs to no service.
  [[nodiscard]] virtual Value folder_problems() const = 0;
  /// How far the compilation of this node's services is: {"done": 3, "total": 40}; null when nothing is compiled.
  [[nodiscard]] virtual Value compiling() const { return {}; }
  /// Which nodes offer which methods; never null. Any thread.
  [[nodiscard]] virtual CatalogueViewPtr catalogue() const = 0;
  /// The same, but it still describes this service during a planned move.
  [[nodiscard]] virtual CatalogueViewPtr catalogue_for(std::string_view /*service*/) const {
    return catalogue();
  }
  /// This node's catalogue for nodes of earlier versions with this hash, the current one or one of the last ten
  /// minutes; else null.
  [[nodiscard]] virtual std::shared_ptr<const std::string> own_catalogue(std::string_view hash) const = 0;
  /// The catalogue document of a service, or index, of any node with this hash; null when it is not here.
  [[nodiscard]] virtual std::shared_ptr<const std::string> catalogue_text(std::string_view hash) const = 0;
  /// Which node would get a call, and why not the others. Calls nothing.
  [[nodiscard]] virtual Explanation explain(const Target& target, const MethodPath& path, bool is_local) = 0;
  /// All settings with their value and origin; secrets are masked.
  [[nodiscard]] virtual Value config() const = 0;
  [[nodiscard]] virtual std::vector<ReadyCheck> ready_checks() const = 0;
  /// Whether the event loops respond. Any thread.
  [[nodiscard]] virtual std::vector<ReadyCheck> live_checks() const = 0;
  [[nodiscard]] virtual std::string metrics(MetricsFormat format) const = 0;

  /// The load of the nodes whose figures are recent. Requests new ones from the others, so it is to be called
  /// every few seconds while somebody wants to know, and not else.
  [[nodiscard]] virtual std::vector<NodeLoad> node_loads() = 0;
  /// This node's figures in the event `samples`.
  [[nodiscard]] virtual Value own_load() const = 0;
  /// What this node knows to be wrong with itself (src/programs/node/own_problems.hpp).
  [[nodiscard]] virtual Value own_problems() const = 0;
  /// What `problems_of` needs besides the nodes' reports; "expected": the folders of the deployed services; and
  /// "mutes", for `add_problem_advice`.
  [[nodiscard]] virtual Value problem_context() const = 0;
  /// Feature::left_by of all features.
  [[nodiscard]] virtual std::vector<LeftBehind> left_by(const std::string& /*user*/) const { return {}; }
  /// Without the calls with which nodes watch each other.
  [[nodiscard]] virtual std::uint64_t running_calls() const = 0;

  /// The events for GET /events.
  [[nodiscard]] virtual LiveEvents& events() = 0;
  /// Any thread.
  [[nodiscard]] virtual NodeAudit& audit() const = 0;
  [[nodiscard]] virtual Peers& peers() const = 0;
  [[nodiscard]] virtual const Leadership& leadership() const = 0;

 protected:
  ~NodeView() = default;
};

}  // namespace p2p
