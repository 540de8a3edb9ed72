// NodeView: what the HTTP API needs from the node: documents to show and commands to run. Implemented by
// NodeState (src/node).
//
// Threads: the main loop, unless a function says "any thread": side loops call those.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include <p2p/value.hpp>

#include "base/result.hpp"
#include "bridge/catalogue_view.hpp"
#include "bridge/placement.hpp"
#include "model/call.hpp"
#include "model/job_start.hpp"
#include "net/http_server.hpp"
#include "telemetry/trace_reader.hpp"

namespace p2p {

class AccessView;
class AuditView;
class DeploymentView;
class EnrolmentView;
class LiveEvents;
class PackagesView;

/// One line of GET /readyz.
struct ReadyCheck {
  std::string name;
  bool ok = false;
  std::string text;  ///< "2 loaded, 0 failed"
};

/// Something that happened in the HTTP API and belongs into the audit log.
struct AuditEvent {
  CallerPtr caller;  ///< null when the caller is not authenticated
  std::string peer;
  std::string action;   ///< "token.issue", "request"
  std::string object;   ///< the subject of a token, or the path
  std::string outcome;  ///< "ok", or why it was refused
  std::string kind;     ///< of a refusal, for the metrics: "no_token", "role", ...
  TraceId trace{};
  Value params{};          ///< what else the record shows, as an object; null: nothing
  std::uint64_t call = 0;  ///< from `record_start`; 0: the start has no record
};

/// Prometheus text 0.0.4, or OpenMetrics 1.0.
enum class MetricsFormat { prometheus, open_metrics };

/// What an operator can do to a service.
enum class ServiceCommand { reload, restart, enable, disable };
[[nodiscard]] std::string_view service_command_name(ServiceCommand act) noexcept;
[[nodiscard]] std::optional<ServiceCommand> parse_service_command(std::string_view name) noexcept;

/// What an operator can do to a node: let it refuse new calls from outside, let it accept them again, delete
/// the record of a dead one.
enum class NodeCommand { drain, resume, forget };

struct NodeCommandRequest {
  NodeCommand command = NodeCommand::drain;
  std::chrono::milliseconds wait{0};  ///< how long to wait at most until no call runs there
  CallerPtr by{};
};

/// A query for a page of the audit log, and its result.
struct AuditQuery {
  std::uint64_t before = ~std::uint64_t{0};  ///< records with a lower number
  std::size_t limit = 100;
  std::string text;                                     ///< only records that contain it; lower case
  std::function<bool(std::string_view line)> filter{};  ///< only records for which it is true
  std::string since{};                                  ///< only records of this time and later, as in `ts`
};
struct AuditRows {
  std::vector<std::string> lines;  ///< JSON objects, newest first
  std::uint64_t next = 0;          ///< `before` of the next page; 0: there is none
  Value total;                     ///< null when it was not counted
};

/// What a node has to do at the moment.
struct NodeLoad {
  Value node;     ///< its row of /cluster/nodes, perhaps without its load
  Value figures;  ///< cpu_percent, memory_percent, calls_per_second, ...: those that are known
};

class NodeView {
 public:
  /// The documents of the routes with these names. `health`: any thread.
  [[nodiscard]] virtual Value health() const = 0;
  [[nodiscard]] virtual Value cluster_status() const = 0;
  [[nodiscard]] virtual Value cluster_nodes() const = 0;
  /// The rows of /cluster/nodes without load figures, which need requests to other nodes.
  [[nodiscard]] virtual Value known_nodes() const = 0;
  /// This node's row of /cluster/nodes.
  [[nodiscard]] virtual Value self() const = 0;
  /// One node with its services; null when it is unknown.
  [[nodiscard]] virtual Value node_detail(std::string_view node_id) const = 0;
  [[nodiscard]] virtual Value local_services() const = 0;
  [[nodiscard]] virtual Value local_service(std::string_view name) const = 0;
  /// A list of what is wrong in the services folder and belongs to no service.
  [[nodiscard]] virtual Value folder_problems() const = 0;
  /// How far the compilation of this node's services is: {"done": 3, "total": 40}; null when nothing is compiled.
  [[nodiscard]] virtual Value compiling() const { return {}; }
  /// Which nodes offer which methods; never null. Any thread.
  [[nodiscard]] virtual CatalogueViewPtr catalogue() const = 0;
  /// This node's catalogue for nodes of earlier versions with this hash, the current one or one of the last ten
  /// minutes; else null.
  [[nodiscard]] virtual std::shared_ptr<const std::string> own_catalogue(std::string_view hash) const = 0;
  /// The catalogue document of a service, or index, of any node with this hash; null when it is not here.
  [[nodiscard]] virtual std::shared_ptr<const std::string> catalogue_text(std::string_view hash) const = 0;
  /// The audience that other nodes put into tokens for this node; it changes with each start. Any thread.
  [[nodiscard]] virtual std::string peer_audience() const = 0;
  /// Whether the node `peer` may call with this token: unauthenticated when the token was used before,
  /// forbidden when it is this node's own or its node is not an alive member. Any thread.
  [[nodiscard]] virtual Result<void> admit_peer(const Caller& peer) = 0;
  /// The node with this certificate, for which the same holds: unauthenticated when the certificate is missing,
  /// has expired or belongs to another cluster. Any thread.
  [[nodiscard]] virtual Result<CallerPtr> identify_peer(const TlsPeer& peer, bool accepts_returning) = 0;
  /// A signed proof for the node `peer`, which sent `token`, that it is connected to this node and no other.
  /// Any thread.
  [[nodiscard]] virtual Result<std::string> make_identity_proof(std::string_view peer,
                                                                std::string_view token) = 0;
  /// Lets machines into the cluster; null on a worker and in local mode.
  [[nodiscard]] virtual EnrolmentView* enrolment() = 0;
  /// Lets users into the cluster; null in local mode.
  [[nodiscard]] virtual AccessView* access() = 0;
  /// Which services are to run where; never null once the node runs.
  [[nodiscard]] virtual DeploymentView* deployments() = 0;
  /// Packages of services that are deployed.
  [[nodiscard]] virtual PackagesView& packages() = 0;
  /// Takes over a connection on which this node and `from` call each other.
  virtual void accept_link(const std::string& from, RawConnection connection) = 0;
  /// Which node would get a call, and why not the others. Calls nothing.
  [[nodiscard]] virtual Explanation explain(const Target& target, const MethodPath& path, bool is_local) = 0;
  /// The last calls from outside, of all loops, newest first.
  [[nodiscard]] virtual std::vector<TracedCall> traces() const = 0;
  /// Reads calls from outside as they end.
  [[nodiscard]] virtual TraceReader follow_traces() const = 0;
  /// Collects the spans of a trace from all nodes that it went through. May call `done` inside.
  virtual void find_trace(const std::string& trace, std::move_only_function<void(Value spans)> done) = 0;
  /// All settings with their value and origin; secrets are masked.
  [[nodiscard]] virtual Value config() const = 0;
  [[nodiscard]] virtual std::vector<ReadyCheck> ready_checks() const = 0;
  /// Whether the event loops respond. Any thread.
  [[nodiscard]] virtual std::vector<ReadyCheck> live_checks() const = 0;
  [[nodiscard]] virtual std::string metrics(MetricsFormat format) const = 0;

  /// Runs a command on a service of this node. `done` gets the service's document once the command has
  /// finished or waits for something, or the error. It may be called inside.
  virtual void run_service_command(std::string_view name, ServiceCommand command, Role by,
                                   std::move_only_function<void(Result<Value>)> done) = 0;
  /// The same on another node, whose audit log names `by` as the actor.
  virtual void forward_service_command(const std::string& node_id, const std::string& service,
                                       ServiceCommand command, const Caller& by,
                                       std::move_only_function<void(Result<Value>)> done) = 0;
  /// Runs a command on a node, this one or another. `done` gets the node's row with `running_calls`, or an
  /// error: node_not_found; conflict when the node cannot be forgotten or is stopping; or why it cannot be
  /// reached.
  virtual void run_node_command(std::string_view node_id, const NodeCommandRequest& request,
                                std::move_only_function<void(Result<Value>)> done) = 0;
  /// Whether this node and the others reach each other's ports over TCP and UDP; with `node_id` only whether this
  /// one reaches that one.
  virtual void check_reachability(std::string_view node_id,
                                  std::move_only_function<void(Result<Value>)> done) = 0;
  /// The load of the nodes whose figures are recent. Requests new ones from the others, so it is to be called
  /// every few seconds while somebody wants to know, and not else.
  [[nodiscard]] virtual std::vector<NodeLoad> node_loads() = 0;
  /// Reads a file of the page that a service brings; `path` is relative to its folder `ui`. With `only_here` not from
  /// another node. May call `done` inside.
  virtual void read_page(std::string_view service, std::string_view path, bool only_here,
                         std::move_only_function<void(Result<std::string>)> done) = 0;
  virtual void start_job(JobStart start) = 0;
  /// The events for GET /events.
  [[nodiscard]] virtual LiveEvents& events() = 0;
  /// Reads a page of the audit log. `done` is called later, from the event loop.
  virtual void read_audit(const AuditQuery& query, std::move_only_function<void(Result<AuditRows>)> done) = 0;

  /// Whether the audit log can be written. Any thread.
  [[nodiscard]] virtual bool can_record() const = 0;
  /// Why it cannot: "No space left on device". Any thread.
  [[nodiscard]] virtual std::string recording_problem() const = 0;
  /// Records a refused request; equal ones are combined. Any thread.
  virtual void record_denial(const AuditEvent& event) = 0;
  /// Records an action. `done` is called when the record is on disk (true) or could not be written (false);
  /// the response must wait for it.
  virtual void record(const AuditEvent& event, std::function<void(bool)> done) = 0;
  /// Records that an action begins, and returns the `call` for the record of its end. `done` is called later, as for
  /// `record`; without it nothing waits for the disk.
  [[nodiscard]] virtual std::uint64_t record_start(const AuditEvent& event,
                                                   std::function<void(bool)> done) = 0;
  [[nodiscard]] virtual AuditView& audit() = 0;

 protected:
  ~NodeView() = default;
};

}  // namespace p2p
