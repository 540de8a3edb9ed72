#include "cli/commands/backup/saved_deployments.hpp"

#include <fmt/format.h>

#include "base/json/json.hpp"
#include "deploy/cluster_files.hpp"
#include "deploy/packages/package_store.hpp"
#include "deploy/table/table_queries.hpp"
#include "state/network_files.hpp"

namespace p2p::backup {
namespace {

/// In network mode the table is wrapped in a signature, which only a node needs to check.
Result<DeploymentTable> deployments_in(const std::string& document) {
  const Result<Value> outer =
      json::parse(document, {.values = DeploymentTable::max_values, .string = DeploymentTable::max_bytes});
  if (!outer) return fail(outer.error());
  const Value& signed_text = (*outer)["table"];
  return parse_table<DeploymentTable>(signed_text.is_string() ? signed_text.as_string() : document);
}

}  // namespace

Result<std::vector<std::string>> lost_versions(const Snapshot& snapshot) {
  const SnapshotFile* const file = snapshot.find(deployments_file.file_name());
  const bool is_worker =
      snapshot.find(ca_certificate_file) != nullptr && snapshot.find(ca_key_file) == nullptr;
  std::vector<std::string> lost;
  if (file == nullptr || is_worker) return lost;
  const Result<std::string> document = file->read(DeploymentTable::max_bytes);
  if (!document) return fail(document.error());
  const Result<DeploymentTable> table = deployments_in(*document);
  if (!table) return std::vector{file->entry.name};
  const PackageStore store(snapshot.folder / "packages");
  for (const auto& [service, package] : deployed_versions(*table)) {
    const bool is_listed = snapshot.find("packages/" + package + ".tar") != nullptr ||
                           snapshot.find("packages/" + package + ".index") != nullptr;
    if (!is_listed || !store.load(package))
      lost.push_back(fmt::format("{} {}", service, short_hash(package)));
  }
  return lost;
}

std::set<std::string> stateless_services(const Snapshot& snapshot) {
  std::set<std::string> services;
  const SnapshotFile* const file = snapshot.find(deployments_file.file_name());
  if (file == nullptr) return services;
  const Result<DeploymentTable> table = deployments_in(file->read(DeploymentTable::max_bytes).value_or(""));
  if (!table) return services;
  for (const Deployment& each : table->deployments)
    if (each.is_stateless()) services.insert(each.service);
  return services;
}

}  // namespace p2p::backup
