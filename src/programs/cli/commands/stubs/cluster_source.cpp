#include <algorithm>
#include <span>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "cli/commands/stubs/sources.hpp"
#include "cli/output/cells.hpp"
#include "cli/output/lists.hpp"
#include "model/method_path.hpp"

namespace p2p::stubs {
namespace {

std::span<const Value> listed(const Value& list) {
  return list.is_array() ? list.as_array() : std::span<const Value>();
}

class ClusterReader {
 public:
  ClusterReader(P2PClient& client, Collection& collection) : client_(client), collection_(collection) {}

  Result<void> read() {
    for (const auto step : {&ClusterReader::read_folder_names, &ClusterReader::read_services,
                            &ClusterReader::expect_announced, &ClusterReader::expect_deployed})
      if (Result<void> done = (this->*step)(); !done) return done;
    return check_complete();
  }

 private:
  /// A service for the first implementation is also called by its folder's name, which only other nodes list.
  Result<void> read_folder_names() {
    const Result<Value> local = client_.get("/local/services");
    if (!local) return fail(local.error());
    if (!(*local)["services"].is_object()) return {};
    for (const auto& [name, service] : (*local)["services"].as_object()) {
      const std::string folder = string_or_empty(service["folder"]);
      if (folder == name || !is_missing(folder)) continue;
      const Result<Value> method = client_.get("/methods/" + folder + "/get_service_info");
      if (method && (*method)["service"] == Value(name)) folders_[name] = folder;
    }
    return {};
  }

  Result<void> read_services() {
    const Result<Value> list = fetch_list(client_, QueryBuilder("/services"), service_list);
    if (!list) return fail(list.error());
    for (const Value& row : listed((*list)["services"])) {
      const std::string name = string_or_empty(row["name"]);
      for (const std::string& called : std::set{name, folders_[name]}) {
        if (row["kind"] == Value("program") || collection_.excluded.contains(name)) skipped_.insert(called);
        if (!is_missing(called)) continue;
        expected_.emplace(called, string_or_empty(row["status"]));
        Result<Service> service = read_service(name, row["versions"].is_array());
        if (!service) return fail(service.error());
        if (!service->empty()) collection_.services[called] = *std::move(service);
      }
    }
    return {};
  }

  Result<Service> read_service(const std::string& name, bool has_versions) {
    QueryBuilder query("/methods");
    query.add("service", name);
    const Result<Value> list = fetch_list(client_, query, method_list);
    if (!list) return fail(list.error());
    const std::span<const Value> rows = listed((*list)["methods"]);
    Service service;
    for (const Value& row : rows) {
      const std::string text = string_or_empty(row["method"]);
      const Result<MethodPath> path = MethodPath::parse(text);
      const Result<Value> document = path ? client_.get("/methods/" + path->text()) : fail(path.error());
      if (!document) return fail(document.error());
      service[std::string(path->method)] = read_method(*document);
    }
    const auto differs = [&](const Value& row) {
      return !row["variants"].is_null() || row["nodes"].size() != rows[0]["nodes"].size();
    };
    if (has_versions || std::ranges::any_of(rows, differs))
      collection_.warnings.push_back(name +
                                     ": differs between nodes, so the stubs may not fit every copy; repeat "
                                     "this after the rollout, or choose a version with --dir");
    return service;
  }

  /// The list of services lacks those of nodes that are off, or that have only just joined.
  Result<void> expect_announced() {
    const Result<Value> list = fetch_list(client_, QueryBuilder("/cluster/nodes"), node_list);
    if (!list) return fail(list.error());
    for (const Value& node : listed((*list)["nodes"])) {
      const std::string id = string_or_empty(node["node_id"]);
      const std::string status = string_or_empty(node["status"]);
      for (const Value& service : listed(node["services"]))
        expected_.emplace(string_or_empty(service), fmt::format("on {}, which is {}", id, status));
      if (collection_.named.empty() &&
          (status == "dead" || status == "left" || node["catalog_known"] == Value(false)))
        unread_nodes_.push_back(id);
    }
    return {};
  }

  /// Viewers may not list deployments.
  Result<void> expect_deployed() {
    const Result<Value> list = client_.get("/deployments");
    if (!list && list.error().code() == Errc::cancelled) return fail(list.error());
    if (!list && collection_.named.empty())
      collection_.warnings.push_back("cannot check for deployed services that run nowhere: " +
                                     list.error().message() + "; name the services that you need");
    if (!list) return {};
    const auto runs = [](const Value& node) {
      return node["state"] == Value("running") || node["ready"] == Value(true);
    };
    for (const Value& deployment : listed((*list)["deployments"]))  // a copy that runs may have another name
      if (!deployment["package"].is_null() && std::ranges::none_of(listed(deployment["nodes"]), runs))
        expected_.emplace(string_or_empty(deployment["service"]), "deployed");
    return {};
  }

  Result<void> check_complete() {
    if (!unread_nodes_.empty())
      collection_.warnings.push_back(fmt::format(
          "services that run only on {} cannot be read at the moment; name the services that you need",
          fmt::join(unread_nodes_, ", ")));
    std::vector<std::string> missing;
    for (const auto& [name, state] : expected_)
      if (is_missing(name)) missing.push_back(fmt::format("{} ({})", name, state));
    if (missing.empty()) return {};
    return fail(Errc::unavailable,
                fmt::format("no running copy describes the methods of {}", fmt::join(missing, ", ")),
                Value{{"hint",
                       "start the service, leave it out with --exclude NAME, or read its folder with "
                       "--cluster --dir DIR"}});
  }

  [[nodiscard]] bool is_missing(const std::string& name) const {
    return is_service_name(name) && collection_.lacks(name) && !skipped_.contains(name);
  }

  P2PClient& client_;
  Collection& collection_;
  std::map<std::string, std::string> folders_;   // of the node's own services
  std::map<std::string, std::string> expected_;  // each known service, with its state
  std::set<std::string> skipped_;                // programs, and the folders of excluded services
  std::vector<std::string> unread_nodes_;
};

}  // namespace

Result<void> collect_cluster(P2PClient& client, Collection& collection) {
  return ClusterReader(client, collection).read();
}

}  // namespace p2p::stubs
