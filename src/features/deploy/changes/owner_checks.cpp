#include "deploy/changes/owner_checks.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "deploy/plans/deployment_rights.hpp"
#include "deploy/table/table_queries.hpp"
#include "hosting/accounts/owned_service.hpp"
#include "hosting/service_loader.hpp"
#include "hosting/settings/service_toml.hpp"
#include "model/previous_release.hpp"
#include "model/rights.hpp"
#include "model/value_text.hpp"

namespace p2p {
namespace {

std::unexpected<Error> not_for_owner(const std::string& service, const std::string& why) {
  return fail(
      Errc::forbidden,
      fmt::format("the rule own:{} does not allow this version: {}; nothing was changed", service, why),
      Value{{"reason", "rule"}});
}

/// Release 1.5.0 runs a service under the node's account unless its service.toml says otherwise.
std::vector<std::string> nodes_that_would_share(const OfferedVersion& version, const FleetNodes& nodes) {
  std::vector<std::string> older;
  for (const std::string_view key : {"isolation=auto", "isolation=account", "program"})
    if (std::ranges::count(version.settings, key) > 0) return older;
  for (const FleetNode& node : nodes)
    if (node.is_expected() && is_previous_release(node.row.level())) older.push_back(node.id);
  return older;
}

}  // namespace

std::string obstacle_to_owner_in(std::string_view service_toml) {
  HostingResult<ServiceSettings> settings = read_service_toml("package", service_toml);
  if (settings && settings->process.isolation == Isolation::unstated)
    settings->process.isolation = Isolation::automatic;  // see confine_owners_version
  return settings ? obstacle_to_owner(*settings)
                  : "its service.toml is invalid (" + settings.error().message + ')';
}

std::string package_offered_by(const Deployment* current, const Deployment& next) {
  if (next.rollout.is_rolling_back) return {};
  if (!next.rollout.is_rollback) return next.rollout.package;
  return current != nullptr && next.history.size() < current->history.size() ? next.package : "";
}

Result<void> check_owners_version(const DeployContext& node, const Caller& owner, const Deployment& next,
                                  const OfferedVersion& version, const FleetNodes& nodes) {
  if (!version.obstacle.empty()) return not_for_owner(next.service, version.obstacle);
  if (const auto older = nodes_that_would_share(version, nodes); !older.empty())
    return not_for_owner(next.service,
                         "it would share the node's account on " + names_text(older) +
                             " until that is upgraded; set `isolation = \"auto\"` in its service.toml");
  std::vector<std::string> shared;
  for (const RolloutNode& part : next.rollout.nodes)
    if (const FleetNode* const machine = find_node(nodes, part.id);
        machine != nullptr && machine->lacks_accounts)
      shared.push_back(part.id);
  if (!shared.empty())
    return not_for_owner(
        next.service,
        "it would share the node's account on " + names_text(shared) +
            ", where the launcher is off; an administrator can check that with `p2p_admin doctor`");
  for (const SharedSecret& secret :
       node.vars->shared_secrets(next.service, affected_nodes(nullptr, next, nodes)))
    if (std::ranges::count(version.variables, secret.name) > 0 &&
        std::ranges::count(node.peers.rights().owned_services(owner.subject, secret.machine),
                           secret.other_service) == 0)
      return fail(secret.refusal(next.service));
  return {};
}

void note_owners_package(const Deployment* current, const std::string& package, Deployment& next) {
  std::vector<std::string> marked = current != nullptr ? current->owner_packages : std::vector<std::string>();
  if (!package.empty() && std::ranges::count(marked, package) == 0) marked.push_back(package);
  const std::vector<std::string> kept = packages_of(next);
  std::erase_if(marked, [&](const std::string& each) {
    return std::ranges::count(kept, each) == 0 && (!next.before || next.before->package != each);
  });
  next.owner_packages = std::move(marked);
}

Result<void> confine_owners_version(DeployContext& node, const Deployment& deployment,
                                    const std::string& package) {
  if (!deployment.is_from_owner(package)) return {};
  return node.loader.require_own_account(deployment.service);
}

}  // namespace p2p
