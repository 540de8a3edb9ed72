#include "bridge/catalogue_view.hpp"

#include <algorithm>
#include <unordered_map>

#include <p2p/detail/nearest.hpp>

#include "model/failure_rule.hpp"

namespace p2p {
namespace {

constexpr std::size_t max_named_nodes = 3;  // nodes that a hint lists

/// Lists the first nodes, and the number of the others.
std::string describe_nodes(const CatalogueView::Nodes& nodes) {
  std::string text;
  for (std::size_t i = 0; i < std::min(nodes.size(), max_named_nodes); ++i)
    text += (i == 0 ? "" : ", ") + nodes[i]->id + " (" + nodes[i]->at.text() + ')';
  if (nodes.size() > max_named_nodes)
    text += " and " + std::to_string(nodes.size() - max_named_nodes) + " more";
  return text;
}

Value rows_of(const CatalogueView::Nodes& nodes) {
  constexpr std::size_t most = 100;
  Value rows = Value::array();
  for (std::size_t i = 0; i < std::min(nodes.size(), most); ++i)
    rows.push_back(Value{
        {"node_id", nodes[i]->id}, {"address", nodes[i]->at.address_text()}, {"port", nodes[i]->at.port}});
  return rows;
}

}  // namespace

std::vector<const OfferedService*> CatalogueDocument::all_services() const {
  std::vector<const OfferedService*> all;
  for (const OfferedService& service : services) all.push_back(&service);
  for (const auto& part : parts)
    for (const OfferedService& service : part->services) all.push_back(&service);
  return all;
}

CatalogueView::CatalogueView(std::vector<Node> nodes) : nodes_(std::move(nodes)) {
  if (!std::ranges::is_sorted(nodes_, {}, &Node::id)) std::ranges::sort(nodes_, {}, &Node::id);
  // Most nodes have most documents, so each is found by its address, which is faster than by its hash.
  std::unordered_map<const CatalogueDocument*, Nodes*> known;
  std::map<std::string_view, const CatalogueDocument*> documents;
  const auto add = [&](const CatalogueDocument& document, const Node& node) {
    Nodes*& holders = known[&document];
    if (holders == nullptr) {
      holders = &nodes_by_hash_[document.hash];
      documents.emplace(document.hash, &document);
    }
    holders->push_back(&node);
  };
  for (const Node& node : nodes_) {
    if (node.document == nullptr) continue;
    if (!node.document->services.empty()) add(*node.document, node);
    for (const auto& part : node.document->parts) add(*part, node);
  }
  for (const auto& [hash, document] : documents) {
    const Nodes* holders = &nodes_by_hash_.at(hash);
    for (const OfferedService& service : document->services) {
      services_[service.name].push_back({&service, holders});
      for (const OfferedMethod& method : service.methods) {
        methods_[method.path].push_back({&method, holders});
        if (!method.policy.failed_if.empty()) can_report_failure_.insert(method.path);
      }
    }
  }
}

const CatalogueView::Node* CatalogueView::node(std::string_view id) const {
  const auto found =
      std::ranges::lower_bound(nodes_, id, {}, [](const Node& node) -> std::string_view { return node.id; });
  return found == nodes_.end() || found->id != id ? nullptr : &*found;
}

CatalogueView::Nodes CatalogueView::nodes_offering(std::string_view path) const {
  Nodes all;
  const auto found = methods_.find(path);
  if (found == methods_.end()) return all;
  for (const auto& offer : found->second) all.insert(all.end(), offer.nodes->begin(), offer.nodes->end());
  std::ranges::sort(all, {}, &Node::id);
  return all;
}

bool CatalogueView::is_offered_by_others(std::string_view path) const {
  return std::ranges::any_of(nodes_offering(path), [](const Node* node) { return !node->self; });
}

const OfferedMethod* CatalogueView::describe(std::string_view path) const {
  const auto found = methods_.find(path);
  if (found == methods_.end()) return nullptr;
  return std::ranges::max(found->second, {}, [](const auto& offer) { return offer.nodes->size(); })
      .definition;
}

/// The built-in service of earlier versions announces no rule: there that of the other nodes applies.
bool CatalogueView::reports_failure(std::string_view node, std::string_view path, const Value& result) const {
  if (!can_report_failure_.contains(path)) return false;
  std::string_view rule;
  for (const auto& [definition, nodes] : methods_.at(path)) {
    const bool is_its_own = std::ranges::binary_search(
        *nodes, node, {}, [](const Node* one) -> std::string_view { return one->id; });
    const std::string& failed_if = definition->policy.failed_if;
    if (is_its_own && !failed_if.empty()) return means_failure(failed_if, result);
    if (!failed_if.empty()) rule = failed_if;
  }
  return path.starts_with("system/") && !rule.empty() && means_failure(rule, result);
}

const std::string* CatalogueView::unhealthy_reason(std::string_view node_id, std::string_view path) const {
  const Node* const known = node(node_id);
  if (known == nullptr || known->document == nullptr) return nullptr;
  for (const auto& [service, reason] : known->document->unhealthy_services)
    if (service == path.substr(0, path.find('/'))) return &reason;
  return nullptr;
}

CatalogueView::Nodes CatalogueView::nodes_without_catalogue() const {
  Nodes all;
  for (const Node& node : nodes_)
    if (!node.hash.empty() && (node.document == nullptr || !node.document->is_complete)) all.push_back(&node);
  return all;
}

bool means_method_missing(Errc code) noexcept {
  return code == Errc::method_not_found || code == Errc::service_not_found || code == Errc::unavailable;
}

Error correct_missing_name(Error error, const CatalogueView& view, const MethodPath& path) {
  const bool is_unknown =
      error.code() == Errc::service_not_found && error.message().starts_with("no service ");
  if (!is_unknown || !view.nodes_offering(path.text()).empty()) return error;
  std::vector<std::string_view> known;
  const auto service = view.services().find(path.service);
  if (service == view.services().end()) {
    for (const auto& [name, offers] : view.services()) known.push_back(name);
    const std::string close = nearest(path.service, known);
    if (!close.empty() && error.detail()["hint"].is_null()) error.with("hint", "did you mean " + close + '?');
    return error;
  }
  for (const auto& offer : service->second)
    for (const OfferedMethod& method : offer.definition->methods) known.push_back(method.name);
  const std::string prefix = std::string(path.service) + '/', close = nearest(path.method, known);
  Error missing(Errc::method_not_found, "no method " + prefix + std::string(path.method.substr(0, 64)));
  if (!close.empty()) missing.with("hint", "did you mean " + prefix + close + '?');
  return missing;
}

Error add_offering_nodes(Error error, const CatalogueView& view, const MethodPath& path) {
  error = correct_missing_name(std::move(error), view, path);
  CatalogueView::Nodes nodes = view.nodes_offering(path.text());
  std::erase_if(nodes, [](const CatalogueView::Node* node) { return node->self; });
  if (!nodes.empty()) {
    error.with("hint", describe_nodes(nodes) + (nodes.size() == 1 ? " offers it" : " offer it") +
                           "; call it without a target to run it there");
    error.with("nodes", rows_of(nodes));
  } else if (const CatalogueView::Nodes missing = view.nodes_without_catalogue(); !missing.empty()) {
    error.with("catalogues_missing", rows_of(missing));
  }
  return error;
}

}  // namespace p2p
