#include "control/copy_reading.hpp"

#include <map>
#include <memory>
#include <set>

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
    older_ = take_nodes_without(*api_.node.catalogue(), "read_services", nodes);
    read_nodes(api_, **request_, "read_services", Value{{"service", service_}}, std::move(nodes),
               std::bind_front(&CopyReading::on_report, shared_from_this()),
               std::bind_front(&CopyReading::ask_older_nodes, shared_from_this()));
  }

 private:
  void on_report(const FanOutRow& row) {
    if (row.outcome == "no_such_method") {
      older_.push_back(row.node);
    } else if (row.ok() && row.result.is_object()) {
      for (const auto& [name, report] : row.result.as_object()) add(row.node, name, report);
    } else {
      add_last_known(row.node);
    }
  }

  /// The catalogue of an earlier release has its running services, and its list of problems has the others.
  void ask_older_nodes(Array accounts) {
    if (older_.empty()) return done_(std::move(accounts));
    accounts_ = std::move(accounts);
    std::erase_if(accounts_,
                  [](const Value& account) { return account["outcome"] == Value("no_such_method"); });
    read_nodes(api_, **request_, "get_problems", Value::object(), older_,
               std::bind_front(&CopyReading::on_older_report, shared_from_this()),
               std::bind_front(&CopyReading::finish, shared_from_this()));
  }

  void on_older_report(const FanOutRow& row) {
    if (!row.ok() && row.outcome != "no_such_method") return add_last_known(row.node);
    std::map<std::string, Value> reports = announced_by(row.node);
    const Value& problems = row.result["problems"];
    for (std::size_t i = 0; i < problems.size(); ++i)
      if (problems[i]["kind"] == Value("service") && problems[i]["service"].is_string())
        for (const char* key : {"status", "reason", "update", "problem"})
          reports[problems[i]["service"].as_string()].set(key, problems[i][key]);
    for (auto& [name, report] : reports)
      add(row.node, name, report.set("program", row.result["programs"][name]["program"]));
  }

  void finish(Array of_older) {
    for (Value& account : of_older) {
      if (account["outcome"] == Value("ok"))
        account.set("warning", "an earlier release reports no health or metrics; its calls are not counted");
      accounts_.push_back(std::move(account));
    }
    done_(std::move(accounts_));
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
  Array accounts_;
  std::vector<std::string> older_;
};

}  // namespace

std::vector<std::string> take_nodes_without(const CatalogueView& catalogue, const std::string& method,
                                            std::vector<std::string>& nodes) {
  std::set<std::string_view> lacking;
  for (const CatalogueView::Node* node : catalogue.nodes_offering("system/ping")) lacking.insert(node->id);
  for (const CatalogueView::Node* node : catalogue.nodes_offering("system/" + method))
    lacking.erase(node->id);
  std::vector<std::string> taken;
  for (std::string& id : std::exchange(nodes, {})) {
    std::vector<std::string>& list = lacking.contains(id) ? taken : nodes;
    list.push_back(std::move(id));
  }
  return taken;
}

void read_copies(ApiContext& api, const Request& request, const NodeFilter& nodes, const std::string& service,
                 OnCopy on_copy, std::function<void(Array accounts)> done) {
  std::make_shared<CopyReading>(api, request, service, std::move(on_copy), std::move(done))
      ->start(nodes.choose(api.node.known_nodes()));
}

}  // namespace p2p
