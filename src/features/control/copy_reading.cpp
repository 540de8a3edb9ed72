#include "control/copy_reading.hpp"

#include <map>
#include <memory>

#include "control/copy_rows.hpp"
#include "service_layer/lists/read_nodes.hpp"

namespace p2p {
namespace {

class CopyReading : public std::enable_shared_from_this<CopyReading> {
 public:
  CopyReading(ApiContext& api, const Request& request, std::string service, OnCopy on_copy,
              std::function<void(Array)> done)
      : api_(api),
        request_(copy_request(request)),
        service_(std::move(service)),
        on_copy_(std::move(on_copy)),
        done_(std::move(done)) {}

  void start(std::vector<std::string> nodes) {
    read_nodes(api_, **request_, "read_services", Value{{"service", service_}}, std::move(nodes),
               std::bind_front(&CopyReading::on_report, shared_from_this()), done_);
  }

 private:
  void on_report(const FanOutRow& row) {
    if (row.ok() && row.result.is_object()) {
      for (const auto& [name, report] : row.result.as_object()) add(row.node, name, report);
    } else {
      add_last_known(row.node);
    }
  }

  [[nodiscard]] std::map<std::string, Value> announced_by(const std::string& id) const {
    std::map<std::string, Value> reports;
    const CatalogueViewPtr catalogue = api_.node.catalogue();
    const CatalogueView::Node* node = catalogue->node(id);
    if (node == nullptr || node->document == nullptr) return reports;
    for (const std::string& name : node->document->starting_services) reports[name].set("status", "starting");
    for (const auto& [name, reason] : node->document->failed_services)
      reports[name].set("status", "failed").set("reason", reason);
    for (const OfferedService* service : node->document->all_services())
      reports[service->name].set("status", "running").set("version", service->version);
    return reports;
  }

  void add_last_known(const std::string& id) {
    std::map<std::string, Value> reports = announced_by(id);
    const ClusterViewPtr machines = api_.node.peers().machines();
    if (const ClusterMember* member = machines->find(id)) {  // its tags outlive its catalogue
      const NodeRow node = api_.node.row_of(*member);
      for (const std::string& name : node.services) reports.try_emplace(name);
    }
    for (const auto& [name, report] : reports) add(id, name, Value{{"version", report["version"]}});
  }

  void add(const std::string& node, const std::string& name, const Value& report) {
    if (service_.empty() || name == service_) on_copy_(name, copy_row(node, report));
  }

  ApiContext& api_;
  const std::shared_ptr<RequestCopy> request_;
  const std::string service_;
  const OnCopy on_copy_;
  const std::function<void(Array)> done_;
};

}  // namespace

void read_copies(ApiContext& api, const Request& request, const NodeFilter& nodes, const std::string& service,
                 OnCopy on_copy, std::function<void(Array accounts)> done) {
  std::make_shared<CopyReading>(api, request, service, std::move(on_copy), std::move(done))
      ->start(nodes.choose(api.node.known_nodes()));
}

}  // namespace p2p
