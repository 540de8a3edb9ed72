#include "deploy/changes/missing_variables.hpp"

#include <algorithm>
#include <set>

#include "model/selection.hpp"

namespace p2p {
namespace {

bool gets_package(const DeploymentPage& page, const FleetNode& node, const std::string& package) {
  if (const auto canary = page.canaries.find(node.id); canary != page.canaries.end())
    return canary->second == package;
  return page.package == package && node.is_expected() && page.select.select.matches(node.row);
}

}  // namespace

void add_missing_variables(DeploymentPage& page, const std::string& package,
                           const std::vector<std::string>& names, const FleetNodes& fleet,
                           const Variables& vars) {
  for (const std::string& name : names) {
    MissingVariable missing{name};
    for (const FleetNode& node : fleet)
      if (gets_package(page, node, package) &&
          !vars.has_value({node.id, node.row.labels}, page.service, name))
        missing.nodes.push_back(node.id);
    if (missing.nodes.empty()) continue;
    if (!page.warnings) page.warnings.emplace();
    page.warnings->push_back(missing.warning(page.service));
    page.missing_vars.push_back(std::move(missing));
  }
}

Result<void> check_variables_for_move(const std::string& service, const FleetNode& to,
                                      const std::vector<std::string>& names, const FleetNodes& fleet,
                                      const Variables& vars) {
  // Its code may declare another name than its deployment has.
  std::set<std::string> readers{service};
  for (const FleetNode& node : fleet)
    if (const ServiceReport* const report = node.report(service); report != nullptr && !report->name.empty())
      readers.insert(report->name);
  for (const std::string& name : names) {
    const auto gets_value = [&](const std::string& reader) {
      return vars.has_value({to.id, to.row.labels}, reader, name);
    };
    if (std::ranges::none_of(readers, gets_value))
      return fail(Errc::conflict, MissingVariable{name, {to.id}}.warning(service) + "; nothing was changed");
  }
  return {};
}

}  // namespace p2p
