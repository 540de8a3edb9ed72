#include "deploy/reports/own_reports.hpp"

#include <filesystem>
#include <optional>

#include "archive/package.hpp"
#include "base/threads/pool_job.hpp"
#include "deploy/reports/node_reports.hpp"
#include "framework/service_registry.hpp"
#include "hosting/service_loader.hpp"

namespace p2p {
namespace {

/// A removed service stays loaded for a moment after its folder is gone, and must not be taken for a manual copy.
bool is_folder_gone(const std::filesystem::path& folder) {
  std::error_code error;
  return !std::filesystem::exists(folder, error) && !error;
}

}  // namespace

OwnReports::OwnReports(DeployContext& node, DeploymentStore& table, const ServiceKeeper& keeper,
                       const Drainer& drainer, DataWatch& data)
    : node_(node), table_(table), keeper_(keeper), drainer_(drainer), data_(data) {
  node.peers.handle(report_route,
                    [this](const PeerCall& call, NodeDone reply) { serve(call, std::move(reply)); });
}

void OwnReports::serve(const PeerCall& call, NodeDone reply) {
  if (call.body["hash"].is_string()) return table_.on_notice(call, std::move(reply));
  const Value &version = call.body["version"], &service = call.body["service"];
  if (version.kind() != Value::Kind::integer || version.as_int() < 0 || !service.is_string())
    return reply(
        fail(Errc::invalid_request,
             "refused a malformed request for deployment status from another node: expected the fields "
             "version (a whole number) and service (a string); check that both nodes run the same release"));
  const Value& data = call.body["data"];
  data_.refresh(data.is_string() ? data.as_string() : std::string(),
                [this, from = call.from.subject, known = static_cast<std::uint64_t>(version.as_int()),
                 also = service.as_string().substr(0, 64),
                 reply = std::move(reply)]() mutable { report(from, known, also, std::move(reply)); });
}

void OwnReports::report(const std::string& from, std::uint64_t version, const std::string& also,
                        NodeDone done) {
  table_.catch_up(from, version);
  Value services = Value::array();
  for (const std::string& service : table_.snapshot().services()) {
    ServiceReport own = keeper_.report(service);
    // This report may replace the one that a deployment has asked for, while that still waits for a slower node.
    // Looking up a name waits for no sync, so a stalled disk does not block the loop here.
    if (own.is_by_hand && is_folder_gone(std::filesystem::path(node_.config.services_dir) / service))
      own.is_by_hand = false;
    if (auto readable = table_.snapshot().check_readable(service); !readable)
      own.error = readable.error().message();
    services.push_back(own.to_value());
  }
  for (const std::string& service : keeper_.inherited(table_.snapshot()))
    if (const ServiceReport own = keeper_.report(service); !own.is_by_hand)
      services.push_back(own.to_value());
  Value page{{"version", table_.snapshot().version}, {"folder", table_.folder()}};
  Value found = Value::object();
  for (const auto& [service, has_files] : data_.found_files()) found.set(service, has_files);
  if (found.size() > 0) page.set("found_files", std::move(found));
  if (node_.loader.gives_accounts()) page.set("accounts", true);
  if (const DrainStage stage = drainer_.stage(); stage != DrainStage::none)
    page.set("drain", stage == DrainStage::idle ? "idle" : "leaving");
  // A failure with an earlier table says nothing about this one: the disk may have room again.
  if (std::string problem = table_.unstored_problem();
      !problem.empty() && table_.unstored_version() >= version)
    page.set("problem", std::move(problem));
  Value stale = Value::object();
  for (const auto& [id, cause] : node_.services.program_listings().stale_proxies()) stale.set(id, cause);
  if (stale.size() > 0) page.set("stale_proxies", std::move(stale));
  if (also.empty()) return done(std::move(page.set("services", std::move(services))));
  report_one(also, [page = std::move(page), services = std::move(services),
                    done = std::move(done)](ServiceReport own) mutable {
    services.push_back(own.to_value());  // the receiver keeps the last entry of each service
    done(std::move(page.set("services", std::move(services))));
  });
}

void OwnReports::report_one(const std::string& service, std::move_only_function<void(ServiceReport)> done) {
  ServiceReport own = keeper_.report(service);
  if (!own.is_by_hand) return done(std::move(own));
  const auto hash_of_folder = [folder = std::filesystem::path(node_.config.services_dir) / service] {
    if (is_folder_gone(folder)) return std::optional<std::string>();
    const Result<Package> package = pack_folder(folder);
    return std::optional(package ? package->hash : std::string());
  };
  run_on_pool(node_.loop, alive_, hash_of_folder,
              [own, done = std::move(done)](const std::optional<std::string>& package) mutable {
                own.is_by_hand = package.has_value();
                own.package = package.value_or("");
                done(std::move(own));
              });
}

}  // namespace p2p
