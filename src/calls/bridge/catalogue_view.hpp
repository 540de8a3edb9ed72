// CatalogueView: which nodes of the cluster offer which methods, as this node knows it at one moment. It
// holds the catalogues of all living members, including this node. It is immutable: readers use their copy of
// the pointer without a lock.
//
// Members that offer the same service share its document, so its size grows with the number of different services.
// Documents are validated before they get here (cluster/catalogue_document.hpp): names are valid, texts have no control
// characters.
//
// Threads: any.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <p2p/context.hpp>

#include "base/endpoint.hpp"
#include "base/result.hpp"
#include "bridge/awaited_methods.hpp"
#include "model/method_path.hpp"

namespace p2p {

/// The rules for calling a method, set by the node that runs it.
struct MethodPolicy {
  Role role = Role::operator_;
  std::int64_t timeout_ms = 0, cache_ttl_ms = 0;
  std::int64_t max_concurrency = 0;  ///< 0: no limit
  bool idempotent = false, broadcastable = false, threadsafe = false, stream = false;
  std::string cache_scope{}, cache_tags{};  ///< where results are cached; an empty scope means on the node
  std::string failed_if{};  ///< which results mean failure (model/failure_rule.hpp); empty: none
  friend bool operator==(const MethodPolicy&, const MethodPolicy&) = default;
};

struct OfferedMethod {
  std::string service, name, path, description;
  std::vector<std::string> parameters{};  ///< in their declared order
  std::string params, result;             ///< JSON schemas, as text
  MethodPolicy policy;
  bool is_interchangeable = false;  ///< any copy of its service can answer any call

  /// Whether callers can use either of them: same schemas and same policy.
  [[nodiscard]] bool same_contract(const OfferedMethod& other) const noexcept {
    return params == other.params && result == other.result && policy == other.policy;
  }
};

struct OfferedService {
  std::string name, version;
  std::vector<OfferedMethod> methods{};  ///< by name
  bool has_page = false;                 ///< for browsers, at /ui/services/NAME/
  bool is_program = false;               ///< its service.toml has [program]
};

/// What a node offers: its services, or one document for each of them, which it shares with all nodes that have the
/// same service.
struct CatalogueDocument {
  std::string hash;
  std::vector<OfferedService> services{};  ///< by name
  /// Services that do not run there, with the reason.
  std::vector<std::pair<std::string, std::string>> failed_services{};
  /// Services that run there, but fail their health check, with the first reason.
  std::vector<std::pair<std::string, std::string>> unhealthy_services{};
  /// Services that start there, or will be started again after a crash.
  std::vector<std::string> starting_services{};
  /// Exclusive services that have stopped there, because planned work moves them.
  std::vector<std::string> moving_services{};
  /// Services that are not exclusive and take no more calls there, but have not ended yet.
  std::vector<std::string> stopping_services{};
  std::vector<std::shared_ptr<const CatalogueDocument>> parts{};  ///< of one service each, by its name
  bool is_complete = true;                                        ///< false: parts were not received yet
  std::size_t weight = 0;                                         ///< approximate memory, in bytes
  std::shared_ptr<const std::string> text{};                      ///< as nodes exchange it; may be null
  std::string programs{};  ///< JSON that the feature `endpoints` reads and validates; empty: none

  /// Those of its parts too.
  [[nodiscard]] std::vector<const OfferedService*> all_services() const;
};
using CatalogueDocumentPtr = std::shared_ptr<const CatalogueDocument>;

class CatalogueView {
 public:
  struct Node {
    std::string id;
    Endpoint at;
    std::string hash;               ///< of the catalogue that the node announces; empty: none
    CatalogueDocumentPtr document;  ///< null: not received yet
    bool self = false;
    std::string instance{};  ///< which start of the node offered `document`
    friend bool operator==(const Node&, const Node&) = default;
  };
  using Nodes = std::vector<const Node*>;
  /// A method or service as one document describes it, and the nodes that announce this document.
  template <class What>
  struct Offer {
    const What* definition;
    const Nodes* nodes;
  };
  using Methods = std::map<std::string_view, std::vector<Offer<OfferedMethod>>, std::less<>>;    // by path
  using Services = std::map<std::string_view, std::vector<Offer<OfferedService>>, std::less<>>;  // by name

  CatalogueView() = default;
  /// Living members, in any order.
  explicit CatalogueView(std::vector<Node> nodes);
  CatalogueView(const CatalogueView&) = delete;
  CatalogueView& operator=(const CatalogueView&) = delete;
  ~CatalogueView() = default;

  [[nodiscard]] const std::vector<Node>& nodes() const noexcept { return nodes_; }  ///< by id
  [[nodiscard]] const Node* node(std::string_view id) const;
  [[nodiscard]] const Methods& methods() const noexcept { return methods_; }
  [[nodiscard]] const Services& services() const noexcept { return services_; }

  /// The nodes that offer `path` ("service/method"), sorted by id.
  [[nodiscard]] Nodes nodes_offering(std::string_view path) const;
  [[nodiscard]] bool is_offered_by_others(std::string_view path) const;
  /// The description that most nodes give; null when no node offers the method.
  [[nodiscard]] const OfferedMethod* describe(std::string_view path) const;
  /// Whether `result`, which `node` gave for `path`, means failure.
  [[nodiscard]] bool reports_failure(std::string_view node, std::string_view path, const Value& result) const;
  /// Why the service of `path` fails its health check on that node; null: it does not.
  [[nodiscard]] const std::string* unhealthy_reason(std::string_view node_id, std::string_view path) const;
  /// Nodes whose catalogue was not received completely yet: they may offer any method.
  [[nodiscard]] Nodes nodes_without_catalogue() const;

  AwaitedMethods awaited{};  ///< set before the view is published

 private:
  std::vector<Node> nodes_;
  std::map<std::string_view, Nodes> nodes_by_hash_;  // by the hash of a document that lists services
  Methods methods_;
  Services services_;
  std::set<std::string_view> can_report_failure_;  // paths of methods
};
using CatalogueViewPtr = std::shared_ptr<const CatalogueView>;

/// Whether this error code means that the node does not have the method.
[[nodiscard]] bool means_method_missing(Errc code) noexcept;
/// The error for a service that this node does not have, as the cluster sees it: when another node has the service, the
/// method is what is missing. With the nearest name.
[[nodiscard]] Error correct_missing_name(Error error, const CatalogueView& view, const MethodPath& path);
/// Adds to `error` the nodes that offer the method or, if there are none, those whose catalogue is missing.
[[nodiscard]] Error add_offering_nodes(Error error, const CatalogueView& view, const MethodPath& path);

}  // namespace p2p
