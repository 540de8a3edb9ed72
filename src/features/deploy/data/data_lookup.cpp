#include "deploy/data/data_lookup.hpp"

#include "base/threads/pool_job.hpp"
#include "deploy/placement/copy_survey.hpp"
#include "deploy/plans/new_settings.hpp"
#include "hosting/settings/service_toml.hpp"
#include "model/method_path.hpp"

namespace p2p {
namespace {

constexpr PeerRoute data_place_route{
    .verb = "POST", .pattern = "/peer/deployments/data-place", .timeout = std::chrono::seconds(10)};

Result<Isolation> packaged_isolation(const PackageStore& store, const std::string& folder,
                                     const std::string& package) {
  const Result<ArchiveFile> archive = store.load(package);
  if (!archive) return fail(archive.error());
  const HostingResult<ServiceSettings> settings = read_service_toml(folder, packaged_service_toml(*archive));
  if (!settings) return fail(Errc::invalid_params, settings.error().text());
  return settings->process.isolation;
}

Result<DataPlace> data_place_in(const Result<Value>& response) {
  if (!response) return fail(response.error());
  const Value &isolation = (*response)["isolation"], &name = (*response)["name"];
  if (!name.is_string() || !is_service_name(name.as_string()))
    return fail(Errc::unavailable, "the writer's response cannot be read");
  if ((*response)["is_default"] == Value(true)) return DataPlace{Isolation::unstated, name.as_string()};
  return DataPlace{isolation == Value("account") ? Isolation::account
                   : isolation == Value("auto")  ? Isolation::automatic
                                                 : Isolation::shared,
                   name.as_string()};
}

}  // namespace

DataLookup::DataLookup(DeployContext& node, DeploymentStore& table, FleetView& fleet, PackageStore store,
                       RestoredReleases& restored)
    : node_(node), table_(table), fleet_(fleet), store_(std::move(store)), restored_(restored) {
  node.peers.handle(data_place_route, [this](const PeerCall& call, NodeDone reply) {
    const Value& folder = call.body["service"];
    tell_place(folder.is_string() ? folder.as_string() : "", std::move(reply));
  });
}

bool DataLookup::expects_files(std::string_view folder) const {
  const Deployment* const deployment = table_.snapshot().find(folder);
  return deployment != nullptr && deployment->is_stateful() && deployment->had_data_on(node_.facts.node_id);
}

bool DataLookup::is_releasing(std::string_view folder) const {
  const Deployment* const deployment = table_.snapshot().find(folder);
  const ReleaseRun* const run = deployment == nullptr ? nullptr : deployment->active_release();
  return (run != nullptr && run->node == node_.facts.node_id) || restored_.is_running(folder);
}

bool DataLookup::stays_elsewhere(std::string_view folder) const {
  const Deployment* const deployment = table_.snapshot().find(folder);
  const ClusterViewPtr view = node_.peers.members();
  const ClusterMember* const self = view->find(node_.facts.node_id);
  return deployment != nullptr && !deployment->package.empty() && !deployment->is_stateless() &&
         self != nullptr && !deployment->is_placed_on(node_.view.row_of(*self));
}

void DataLookup::find_place(const std::string& folder, std::function<void(Result<DataPlace>)> done) {
  auto take = [done = std::move(done)](const Result<Value>& response) { done(data_place_in(response)); };
  if (node_.leadership.is_leader()) return tell_place(folder, std::move(take));
  node_.leadership.forward_to_leader(data_place_route, {.body = Value{{"service", folder}}}, std::move(take));
}

/// Only a copy that has been loaded knows the name of its service, so that comes from the last reports.
void DataLookup::tell_place(const std::string& folder, NodeDone done) {
  const Deployment* const deployment = table_.snapshot().find(folder);
  if (deployment == nullptr || deployment->package.empty())
    return done(fail(Errc::not_found, "it is not deployed"));
  std::string name = folder;
  for (const FleetNode& node : fleet_.nodes())
    if (const ServiceReport* const report = node.report(folder);
        report != nullptr && !report->name.empty() && holds_copy(*deployment, node))
      name = report->name;
  run_on_pool(
      node_.loop, alive_,
      [store = store_, folder, package = deployment->package] {
        return packaged_isolation(store, folder, package);
      },
      [name, done = std::move(done)](const Result<Isolation>& isolation) mutable {
        if (!isolation) return done(fail(isolation.error()));
        done(Value{{"name", name},
                   {"is_default", *isolation == Isolation::unstated},
                   {"isolation", *isolation == Isolation::account     ? "account"
                                 : *isolation == Isolation::automatic ? "auto"
                                                                      : "shared"}});
      });
}

}  // namespace p2p
