#include "deploy/machine/running_packages.hpp"

#include <utility>

#include "framework/service_registry.hpp"
#include "hosting/service_loader.hpp"

namespace p2p {
namespace {

/// Whether the running version may be another one than that in the folder.
bool may_run_earlier_version(const ServiceSlot& slot) {
  return slot.candidate != nullptr || slot.queued != nullptr || slot.update_reason || slot.pending ||
         slot.order == ServiceSlot::Order::remove ||
         (slot.folder_differs && slot.running->instance().content_hash() != slot.offered_content);
}

}  // namespace

std::string RunningPackages::of(const std::string& folder) {
  const ServiceSlot* const slot = node_.services.find_folder(folder);
  const auto found = known_.find(folder);
  std::string known = found == known_.end() ? "" : found->second;
  const std::optional<std::string> installed = keeper_.installed_package(folder);
  if (slot != nullptr && (!installed || (slot->running != nullptr &&
                                         (node_.loader.is_busy(folder) || may_run_earlier_version(*slot)))))
    return known;
  std::string package = slot == nullptr ? "" : installed.value_or("");
  if (package == known) return package;
  has_changed_ = true;
  if (package.empty())
    known_.erase(folder);
  else
    known_[folder] = package;
  return package;
}

void RunningPackages::tick(const DeploymentTable& table) {
  for (const Deployment& deployment : table.deployments) (void)of(deployment.service);
  if (std::exchange(has_changed_, false)) changed_();
}

}  // namespace p2p
