#include "service_layer/catalogue/offered_rows.hpp"

#include <algorithm>
#include <set>

#include "base/json/json.hpp"
#include "bridge/offered_events.hpp"

namespace p2p {
namespace {

void add_nodes(Value& row, const CatalogueView::Nodes& nodes) {
  Value all = row["nodes"];
  for (const CatalogueView::Node* node : nodes)
    if (!node->self) all.push_back(node->id);
  row.set("nodes", std::move(all));
}

}  // namespace

Value as_array(Rows rows) {
  Value list = Value::array();
  for (auto& [name, row] : rows) list.push_back(std::move(row));
  return list;
}

bool has_remote_node(const CatalogueView::Nodes& nodes) {
  return std::ranges::any_of(nodes, [](const CatalogueView::Node* node) { return !node->self; });
}

Value offered_row(const OfferedMethod& method) {
  Value parameters = Value::array();
  for (const std::string& name : method.parameters) parameters.push_back(name);
  const MethodPolicy& policy = method.policy;
  Value row{{"method", method.path},
            {"service", method.service},
            {"name", method.name},
            {"description", method.description},
            {"role", role_name(policy.role)},
            {"parameters", std::move(parameters)},
            {"timeout_ms", policy.timeout_ms},
            {"cache_ttl_ms", policy.cache_ttl_ms},
            {"idempotent", policy.idempotent},
            {"stream", policy.stream},
            {"broadcastable", policy.broadcastable},
            {"nodes", Value::array()}};
  if (policy.max_concurrency > 0) row.set("max_concurrency", policy.max_concurrency);
  if (!policy.cache_scope.empty()) row.set("cache_scope", policy.cache_scope);
  if (!policy.cache_tags.empty()) row.set("cache_tags", policy.cache_tags);
  if (!policy.failed_if.empty()) row.set("failed_if", policy.failed_if);
  return row;
}

void add_offers(Value& row, const std::vector<CatalogueView::Offer<OfferedMethod>>& offers,
                const CatalogueQuery* query) {
  std::vector<const OfferedMethod*> variants;
  for (const auto& offer : offers) {
    const CatalogueView::Nodes nodes = query == nullptr ? *offer.nodes : query->filter_nodes(*offer.nodes);
    if (nodes.empty()) continue;
    add_nodes(row, nodes);
    if (std::ranges::none_of(variants, [&](auto* sort) { return sort->same_contract(*offer.definition); }))
      variants.push_back(offer.definition);
  }
  if (variants.size() > 1) row.set("variants", variants.size());
}

Value offered_document(const CatalogueView& view, const OfferedMethod& method) {
  Value document = offered_row(method);
  add_offers(document, view.methods().at(method.path), nullptr);
  document.set("params_schema", json::parse(method.params).value_or(Value::object()));
  document.set("result_schema", json::parse(method.result).value_or(Value::object()));
  return document;
}

namespace {

template <class Offers>
bool are_offered(const Offers& offers, const CatalogueQuery& query) {
  return std::ranges::any_of(offers, [&](const auto& offer) { return query.has_remote_node(*offer.nodes); });
}

}  // namespace

void add_remote_paths(ListQuery::Keys& paths, const CatalogueView& view, const CatalogueQuery& query) {
  for (const auto& [service, services] : view.services()) {
    if (!query.matches(service, ServiceStatus::running) || !are_offered(services, query)) continue;
    for (const auto& offer : services)
      if (query.has_remote_node(*offer.nodes))
        for (const OfferedMethod& method : offer.definition->methods) paths.insert(method.path);
  }
}

void add_remote_names(ListQuery::Keys& services, const CatalogueView& view, const CatalogueQuery& query) {
  for (const auto& [name, offers] : view.services())
    if (query.matches(name, ServiceStatus::running) && are_offered(offers, query)) services.emplace(name);
  for (const CatalogueView::Node& node : view.nodes())
    if (!node.self && node.document != nullptr && (!query.nodes || query.nodes->contains(node.id)))
      for (const auto& [name, reason] : node.document->failed_services)
        if (query.matches(name, ServiceStatus::failed)) services.insert(name);
}

void add_remote_methods(Rows& rows, const CatalogueView& view, const CatalogueQuery& query) {
  for (const auto& [path, offers] : view.methods()) {
    if (!query.is_chosen(path)) continue;
    if (!query.matches(offers.front().definition->service, ServiceStatus::running)) continue;
    if (!are_offered(offers, query)) continue;
    const auto row = rows.try_emplace(std::string(path), Value()).first;
    if (row->second.is_null()) row->second = offered_row(*view.describe(path));
    add_offers(row->second, offers, &query);
  }
}

namespace {

/// `counts`: the number of nodes that run each package.
void add_packages(Value& row, const std::map<std::string, std::size_t>& counts) {
  if (counts.empty()) return;
  Array all;
  for (const auto& [package, count] : counts) all.emplace_back(package);
  std::ranges::sort(all, std::greater(), [&](const Value& package) {
    return std::pair(counts.at(package.as_string()), package.as_string());
  });
  row.set("package", all.front());
  if (all.size() > 1) row.set("packages", std::move(all));
}

/// A service may run on some nodes and fail on others.
void add_remote_failures(Rows& rows, const CatalogueView& view, const CatalogueQuery& query) {
  for (const CatalogueView::Node& node : view.nodes()) {
    const bool is_chosen = !query.nodes || query.nodes->contains(node.id);
    if (node.self || node.document == nullptr || !is_chosen) continue;
    for (const auto& [name, reason] : node.document->failed_services) {
      if (!query.is_chosen(name)) continue;
      auto row = rows.find(name);
      if (row == rows.end()) {
        if (!query.matches(name, ServiceStatus::failed)) continue;
        row = rows.emplace(name, Value{{"name", name},
                                       {"status", status_name(ServiceStatus::failed)},
                                       {"version", nullptr},
                                       {"methods", 0},
                                       {"calls", 0},
                                       {"nodes", Value::array()},
                                       {"reason", reason}})
                  .first;
      }
      Value failures = row->second["failures"].is_null() ? Value::object() : row->second["failures"];
      row->second.set("failures", std::move(failures.set(node.id, reason)));
    }
  }
}

}  // namespace

void add_remote_services(Rows& rows, const CatalogueView& view, const CatalogueQuery& query) {
  for (const auto& [name, offers] : view.services()) {
    if (!query.is_chosen(name) || !query.matches(name, ServiceStatus::running)) continue;
    std::set<std::string_view> versions;
    std::map<std::string, std::size_t> packages;  // the number of nodes for each
    for (const auto& offer : offers) {
      const CatalogueView::Nodes nodes = query.filter_nodes(*offer.nodes);
      if (nodes.empty()) continue;
      versions.insert(offer.definition->version);
      if (std::string package = offered_package(offer); !package.empty())
        packages[std::move(package)] += nodes.size();
      if (!has_remote_node(nodes)) continue;
      Value& row = rows.try_emplace(std::string(name), Value()).first->second;
      if (row.is_null())
        row = Value{{"name", name},
                    {"status", status_name(ServiceStatus::running)},
                    {"version", offer.definition->version},
                    {"methods", offer.definition->methods.size()},
                    {"calls", 0},
                    {"nodes", Value::array()}};
      add_nodes(row, nodes);
      if (offer.definition->is_program) row.set("kind", "program");
      if (offer.definition->has_page) row.set("ui", true);
      Value events = offered_events(offer);
      if (row["events"].is_object())
        for (const auto& [event, method] : row["events"].as_object()) events.set(event, method);
      if (events.size() > 0) row.set("events", std::move(events));
    }
    const auto row = rows.find(name);
    if (row != rows.end()) add_packages(row->second, packages);
    if (versions.size() < 2 || row == rows.end()) continue;
    Value all = Value::array();
    for (const std::string_view version : versions) all.push_back(version);
    row->second.set("versions", std::move(all));
  }
  add_remote_failures(rows, view, query);
}

}  // namespace p2p
