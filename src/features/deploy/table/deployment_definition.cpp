#include "deploy/table/deployment_definition.hpp"

#include <algorithm>
#include <set>

#include "hosting/settings/service_toml.hpp"
#include "model/definition_digest.hpp"

namespace p2p {
namespace {

/// The order of terms, and repetitions, make no difference.
Value sorted_selector(const NodeSelector& select, const std::vector<std::string>& where = {}) {
  Value sorted = Value::object();
  const auto add = [&sorted](const char* key, const std::vector<std::string>& terms) {
    const std::set<std::string> unique(terms.begin(), terms.end());
    if (!unique.empty()) sorted.set(key, Array(unique.begin(), unique.end()));
  };
  add("nodes", select.nodes);
  add("role", select.roles);
  add("labels", select.labels);
  add("tags", select.tags);
  add("service", select.services);
  add("status", select.status);
  add("where", where);
  return sorted;
}

std::string candidates_digest(const Deployment& deployment) {
  return definition_digest(selector_value(deployment.candidates()));
}

Value asked_selector(const Deployment& deployment) {
  if (deployment.asked && deployment.asked->resolved == candidates_digest(deployment))
    return deployment.asked->select;
  const bool is_by_labels = !deployment.copies && !deployment.by_labels.empty();
  return sorted_selector(is_by_labels ? deployment.by_labels : deployment.candidates());
}

Value definition_from(const std::string& package, const std::string& file, Value select, bool replace,
                      const std::optional<Copies>& copies) {
  Value definition{{"package", package}};
  if (!file.empty() && file != service_toml_name) definition.set("file", file);
  if (select.size() > 0) definition.set("select", std::move(select));
  if (copies) definition.set("copies", MemberCodec<WantedCopies>::write({copies->count}));
  if (replace) definition.set("replace", true);
  if (!copies || copies->count == 0) return definition;
  const std::chrono::milliseconds failover = copies->failover.value_or(default_failover);
  if (copies->replace_after != lease_length(failover))
    definition.set("replace_after_ms", copies->replace_after.count());
  if (copies->replace_unhealthy.count() > 0)
    definition.set("replace_unhealthy_ms", copies->replace_unhealthy.count());
  if (failover != default_failover) definition.set("failover_ms", failover.count());
  return definition;
}

}  // namespace

Value deployment_definition(const DeploymentRequest& request) {
  std::optional<Copies> copies;
  if (request.copies)
    copies = Copies{.count = request.copies->count,
                    .replace_after = request.replace_after.value_or(
                        lease_length(request.failover.value_or(default_failover))),
                    .replace_unhealthy = request.replace_unhealthy.value_or(std::chrono::milliseconds(0)),
                    .failover = request.failover};
  return definition_from(request.package, request.file, sorted_selector(request.select, request.where),
                         request.replace, copies);
}

Value deployment_definition(const Deployment& deployment) {
  if (deployment.package.empty()) return {};
  return definition_from(deployment.package, deployment.file(), asked_selector(deployment),
                         deployment.replace, deployment.copies);
}

std::string deployment_digest(const Deployment* deployment) {
  if (deployment == nullptr || deployment->package.empty()) return std::string(absent_digest);
  Value whole = deployment_definition(*deployment);
  whole.set("candidates", selector_value(deployment->candidates()));
  for (const auto& [node, package] : deployment->canaries) whole.set("canary " + node, package);
  return definition_digest(whole);
}

void remember_selector(const DeploymentRequest& request, Deployment& next) {
  next.asked.reset();
  // Conditions without their ids were not evaluated, and ids without conditions are all that was asked for.
  if (request.select.among.has_value() == request.where.empty()) return;
  if (Value asked = sorted_selector(request.select, request.where); asked != asked_selector(next))
    next.asked = AskedSelector{std::move(asked), candidates_digest(next)};
}

NodeSelector indexed_selector(NodeSelector select) {
  const auto is_included = [](const std::string& term) { return !term.starts_with('!'); };
  std::set<std::string, std::less<>> ids;
  for (const std::string& term : select.nodes) {
    if (!is_included(term)) continue;
    if (is_pattern(term) || term.contains('\\')) return select;
    if (!select.among || select.among->contains(term)) ids.insert(term);
  }
  if (std::erase_if(select.nodes, is_included) > 0) select.among = std::move(ids);
  return select;
}

}  // namespace p2p
