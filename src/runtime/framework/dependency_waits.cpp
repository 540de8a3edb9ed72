#include "framework/dependency_waits.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "bridge/catalogue_view.hpp"

namespace p2p {
namespace {

constexpr std::chrono::seconds long_dependency_wait{30};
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

Dependencies DependencyWaits::declared_dependencies() const {
  Dependencies all;
  for (const auto& [folder, slot] : slots_) {
    const LiveService* live = slot->candidate != nullptr ? slot->candidate.get() : slot->running.get();
    if (live != nullptr) all[slot->service] = without_node_suffix(live->info().dependencies);
  }
  return all;
}

std::vector<std::string> DependencyWaits::missing_dependencies(const ServiceSlot& at) const {
  std::vector<std::string> missing;
  const ServiceSlot* first = slots_.of_service("system");  // the built-in service starts before all others
  if (first != nullptr && first != &at && first->running == nullptr && first->candidate != nullptr)
    missing.emplace_back("system");
  for (const std::string& needed : without_node_suffix(at.candidate->info().dependencies)) {
    if (!slots_.is_running(needed)) missing.push_back(needed);
  }
  return missing;
}

bool DependencyWaits::is_awaited(std::string_view service) const {
  return std::ranges::any_of(slots_, [&](const auto& entry) {
    const ServiceSlot& at = *entry.second;
    if (at.activity != ServiceSlot::Activity::waiting || at.candidate == nullptr) return false;
    const std::vector<std::string> missing = missing_dependencies(at);
    return std::ranges::find(missing, service) != missing.end();
  });
}

void DependencyWaits::begin_wait(ServiceSlot& at) {
  at.activity = ServiceSlot::Activity::waiting;
  at.waiting_since = executor_.clock().now();
  at.has_waited_long = false;
  at.remote_dependency.clear();
}

/// A missing dependency must not keep the node from becoming ready:
///   1. A service depends on one that is not installed on this node.
///   2. After `long_dependency_wait`, a warning is logged, and the node counts as ready without the service.
///   3. The service keeps waiting, and starts as soon as its dependency runs.
void DependencyWaits::continue_wait(ServiceSlot& at, const std::vector<std::string>& missing) {
  show_wait(at, missing);
  publisher_.notify_changed(at);
  executor_.post_at(
      at.waiting_since + long_dependency_wait,
      [this, folder = at.folder, number = at.candidate->number()] { report_long_wait(folder, number); });
}

void DependencyWaits::explain_waits(const CatalogueView& cluster) {
  for (const auto& [folder, at] : slots_) {
    if (at->activity != ServiceSlot::Activity::waiting) continue;
    const std::vector<std::string> missing = missing_dependencies(*at);
    std::string text;
    for (const std::string& name : missing)
      if (text.empty() && slots_.of_service(name) == nullptr) text = remote_dependency_text(cluster, name);
    if (missing.empty() || text == at->remote_dependency) continue;
    at->remote_dependency = std::move(text);
    show_wait(*at, missing);
  }
}

void DependencyWaits::show_wait(ServiceSlot& at, const std::vector<std::string>& missing) {
  const bool is_remote = !at.remote_dependency.empty();
  const std::string step = is_remote ? at.remote_dependency : "wait for " + missing.front();
  if (std::exchange(at.step, step) != step) {
    if (is_remote)
      log_.warn("Registry", "service {} waits: {}", at.service, step);
    else
      log_.info("Registry", "service {} waits for {}, which is not running on this node", at.service,
                missing.front());
  }
  if (at.running == nullptr) publisher_.publish(at, ServiceStatus::starting);
}

void DependencyWaits::report_long_wait(const std::string& folder, std::uint64_t candidate) {
  ServiceSlot* const found = slots_.of_folder(folder);
  if (found == nullptr) return;
  ServiceSlot& at = *found;
  if (at.activity != ServiceSlot::Activity::waiting || at.candidate->number() != candidate) return;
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
