#include "bridge/awaited_methods.hpp"

#include <algorithm>

#include "bridge/catalogue_view.hpp"

namespace p2p {
namespace {

bool is_recent(Instant since, Instant now) {
  return since != Instant{} && now - since < AwaitedMethods::patience;
}

}  // namespace

/// Whether the node has gone or has started again, since its services may take longer to start than itself, or whether
/// the service has failed, which is started again. What a running node has removed does not return.
bool AwaitedMethods::may_return(const CatalogueView& view, const Withdrawn& withdrawn,
                                std::string_view path) {
  const CatalogueView::Node* const node = view.node(withdrawn.node);
  if (node == nullptr || node->document == nullptr || !node->document->is_complete) return true;
  if (node->instance != withdrawn.instance) return true;
  const std::string_view service = path.substr(0, path.find('/'));
  const std::vector<std::string>& starting = node->document->starting_services;
  return std::ranges::find(starting, service) != starting.end() ||
         std::ranges::any_of(node->document->failed_services,
                             [&](const auto& failed) { return failed.first == service; });
}

AwaitedMethods::AwaitedMethods(const CatalogueView& before, const CatalogueView& after, bool is_joining,
                               Instant now) {
  const AwaitedMethods& last = before.awaited;
  if (is_joining) joining_since_ = last.joining_since_ == Instant{} ? now : last.joining_since_;
  for (const CatalogueView::Node* node : after.nodes_without_catalogue()) {
    const auto known = last.missing_since_.find(node->id);
    missing_since_.emplace(node->id, known == last.missing_since_.end() ? now : known->second);
  }
  for (const CatalogueView::Node& node : after.nodes())
    if (!node.self && node.document != nullptr)
      for (const std::string& service : node.document->starting_services)
        if (!after.services().contains(service)) starting_.emplace(service, node.id);
  for (const CatalogueView::Node& node : after.nodes()) {
    if (node.document == nullptr) continue;
    moving_.insert(node.document->moving_services.begin(), node.document->moving_services.end());
    for (const auto& [service, why] : node.document->failed_services) failed_.insert(service);
  }
  const auto is_offered = [&](std::string_view path) { return after.methods().contains(path); };
  for (const auto& [path, withdrawn] : last.withdrawn_)
    if (is_recent(withdrawn.at, now) && !is_offered(path) && may_return(after, withdrawn, path))
      withdrawn_.emplace(path, withdrawn);
  for (const auto& [path, offers] : before.methods()) {
    if (is_offered(path)) continue;
    for (const auto& offer : offers)
      for (const CatalogueView::Node* node : *offer.nodes)
        if (const Withdrawn withdrawn{node->id, node->instance, now};
            !node->self && may_return(after, withdrawn, path))
          withdrawn_.insert_or_assign(std::string(path), withdrawn);
  }
}

std::string AwaitedMethods::reason_for_node(Instant now) const {
  return is_recent(joining_since_, now) ? "this node is still joining the cluster" : "";
}

std::string AwaitedMethods::reason(std::string_view path, Instant now) const {
  if (std::string joining = reason_for_node(now); !joining.empty()) return joining;
  for (const auto& [node, since] : missing_since_)
    if (is_recent(since, now)) return "the services of " + node + " are not known here yet";
  if (const auto starts = starting_.find(path.substr(0, path.find('/'))); starts != starting_.end())
    return "its service is starting on " + starts->second;
  auto found = withdrawn_.find(path);
  if (found == withdrawn_.end()) {  // it may be a service, whose methods stand behind those of `service-2`
    const std::string methods = std::string(path) + '/';
    found = withdrawn_.lower_bound(methods);
    if (found == withdrawn_.end() || !found->first.starts_with(methods)) return {};
  }
  if (!is_recent(found->second.at, now)) return {};
  return found->second.node + " offered it until " + rounded_text(now - found->second.at) +
         " ago, and may be restarting it";
}

Error or_awaited(Error error, const AwaitedMethods& awaited, std::string_view path, Instant now) {
  std::string reason;
  switch (error.code()) {
    case Errc::node_not_found: reason = awaited.reason_for_node(now); break;
    case Errc::method_not_found:
    case Errc::service_not_found:
    case Errc::not_found: reason = awaited.reason(path, now); break;
    default: break;
  }
  if (reason.empty()) return error;
  return {Errc::unavailable, std::string(path.substr(0, 130)) + " is not available yet: " + reason,
          Value{{"retry_after", 1}, {"sent", false}}};
}

}  // namespace p2p
