// What is reported about a service that waits for its dependencies. The reason is the slot's `step`, which
// `status`, `services`, refused calls and reloads that time out all show.
#include <algorithm>

#include <fmt/format.h>

#include "bridge/catalogue_view.hpp"
#include "framework/service_registry.hpp"

namespace p2p {
namespace {

constexpr std::size_t max_named_hosts = 3;  // nodes that a message lists

/// Empty when no other node offers the service. The text must not start with "wait for ", after which
/// clients expect only a name.
std::string remote_dependency_text(const CatalogueView& cluster, const std::string& service) {
  const auto offers = cluster.services().find(service);
  if (offers == cluster.services().end()) return {};
  std::vector<std::string_view> ids;
  for (const auto& offer : offers->second)
    for (const CatalogueView::Node* node : *offer.nodes)
      if (!node->self) ids.push_back(node->id);
  if (ids.empty()) return {};
  std::ranges::sort(ids);
  std::string nodes;
  for (std::size_t i = 0; i < std::min(ids.size(), max_named_hosts); ++i)
    nodes.append(i == 0 ? "" : ", ").append(ids[i]);
  if (ids.size() > max_named_hosts) nodes += " and others";
  return fmt::format(
      "its dependency {0} runs on {1}, but must run on the same node; deploy {0} beside it, or remove {0} "
      "from info.dependencies, since calls reach other nodes without that",
      service, nodes);
}

}  // namespace

void ServiceRegistry::explain_waits(const CatalogueView& cluster) {
  for (const auto& [folder, at] : slots_) {
    if (at->activity != Activity::waiting) continue;
    const std::vector<std::string> missing = missing_dependencies(*at);
    std::string text;
    for (const std::string& name : missing)
      if (text.empty() && slot_of(name) == nullptr) text = remote_dependency_text(cluster, name);
    if (missing.empty() || text == at->remote_dependency) continue;
    at->remote_dependency = std::move(text);
    show_wait(*at, missing);
  }
}

void ServiceRegistry::show_wait(Slot& at, const std::vector<std::string>& missing) {
  const bool is_remote = !at.remote_dependency.empty();
  const std::string step = is_remote ? at.remote_dependency : "wait for " + missing.front();
  if (std::exchange(at.step, step) != step) {
    if (is_remote)
      log_.warn("Registry", "service {} waits: {}", at.service, step);
    else
      log_.info("Registry", "service {} waits for {}, which is not running on this node", at.service,
                missing.front());
  }
  if (at.running == nullptr) publish(at, ServiceStatus::starting);
}

void ServiceRegistry::end_short_wait(const std::string& folder, std::uint64_t candidate) {
  const auto found = slots_.find(folder);
  if (found == slots_.end()) return;
  Slot& at = *found->second;
  if (at.activity != Activity::waiting || at.candidate->number() != candidate) return;
  if (std::exchange(at.has_waited_long, true)) return;
  if (!at.remote_dependency.empty())
    return log_.warn("Registry", "{} has not started after 30 s: {}", at.service, at.remote_dependency);
  log_.warn(
      "Registry",
      "{} has not started after 30 s: it must {}, which is not running on this node; it depends on that "
      "service, and starts as soon as that service runs",
      at.service, at.step);
}

}  // namespace p2p
