#include "data_archive/data_archive_feature.hpp"

#include <map>

#include "channel/channel_host.hpp"
#include "channel/sockets.hpp"
#include "data_archive/archive_risks.hpp"
#include "data_archive/data_plan_route.hpp"
#include "data_archive/data_transfer.hpp"
#include "data_archive/set_aside_watch.hpp"
#include "feature/deployed_data.hpp"
#include "feature/placements.hpp"
#include "hosting/accounts/inherited_versions.hpp"
#include "hosting/services_folder.hpp"
#include "model/method_path.hpp"
#include "model/rights.hpp"

namespace p2p {
namespace {

/// An interrupted transfer lasts until the copy has started again, and its user may already have repeated the command.
constexpr std::chrono::seconds longest_wait_for_transfer{5};
constexpr std::chrono::milliseconds transfer_check_interval{100};

struct TransferRequest {
  std::string service;
  DataOperation operation = DataOperation::backup;
  Acceptance accepted{};
  bool is_dry_run = false;
};

Result<TransferRequest> read_transfer_request(const ChannelRequest& request, bool is_restore) {
  if (!request.user.empty())
    return fail(Errc::invalid_params, "as: the service's own account is always used; leave it out");
  const std::string flag = is_restore ? "dry_run" : "live";
  for (const auto& [name, value] : request.params.as_object())
    if (name != "service" && name != "accept" && (name != flag || value.kind() != Value::Kind::boolean))
      return fail(Errc::invalid_params,
                  "params: expected only `service`, `accept` and the boolean `" + flag + '`');
  const Value& service = request.params["service"];
  if (!service.is_string() || !is_service_name(service.as_string()) || service == Value("system"))
    return fail(Errc::invalid_params,
                "service: expected the name of a service with a data folder, such as db");
  const Result<Acceptance> accepted = Acceptance::read(request.params["accept"]);
  if (!accepted) return fail(accepted.error());
  const DataOperation backup =
      request.params["live"] == Value(true) ? DataOperation::live_backup : DataOperation::backup;
  return TransferRequest{.service = service.as_string(),
                         .operation = is_restore ? DataOperation::restore : backup,
                         .accepted = *accepted,
                         .is_dry_run = request.params["dry_run"] == Value(true)};
}

class DataArchiveFeature final : public Feature {
 public:
  DataArchiveFeature(DataArchiveContext& node, Loop& loop) : node_(node), loop_(loop), restores_(node, loop) {
    for (const bool is_restore : {false, true})
      node.channels.add({.name = is_restore ? "restore" : "backup",
                         .open = std::bind_front(&DataArchiveFeature::open, this, is_restore),
                         .prepare = std::bind_front(&DataArchiveFeature::prepare, this, is_restore),
                         .admit = std::bind_front(&DataArchiveFeature::admit_owner, this)});
    add_data_plan_route(node);
  }

  [[nodiscard]] Result<void> load() { return restores_.load(); }

  void tick() override {
    restores_.tick();
    set_aside_.tick();
  }
  [[nodiscard]] std::vector<FeatureProblem> problems() const override {
    std::vector<FeatureProblem> all = restores_.problems();
    append_problems(all, set_aside_.problems());
    return all;
  }
  void begin_stop() override {
    while (!transfers_.empty())
      transfers_.begin()->second->abandon(Error(Errc::unavailable, "the node is stopping"));
  }

 private:
  [[nodiscard]] Result<CallerPtr> admit_owner(const ChannelRequest& request) const {
    const Value& service = request.params["service"];
    return node_.peers.rights().admit(
        request.caller, {.action = Action::own, .object = service.is_string() ? service.as_string() : ""},
        {request.node});
  }

  /// The risks are judged here too, because the other node's table may lag, and release 1.5.0 knows none.
  [[nodiscard]] Result<void> prepare(bool is_restore, ChannelRequest& request) const {
    const Result<TransferRequest> asked = read_transfer_request(request, is_restore);
    if (!asked) return fail(asked.error());
    if (lacks_manifests(node_, request.node)) {
      if (asked->is_dry_run)
        return fail(Errc::conflict,
                    request.node + " runs an earlier release, which cannot verify an archive; upgrade it");
      request.params = Value{{"service", asked->service}};  // it would refuse `accept`
      if (asked->operation == DataOperation::live_backup) request.params.set("live", true);
    }
    return asked->accepted.check(transfer_risks(node_, is_restore, asked->service, request.node));
  }

  /// A service that is deployed elsewhere may have left data here, or may be about to move here.
  [[nodiscard]] Result<std::string> folder_of(const std::string& service) const {
    if (!node_.services_folder.first_scan_done()) return fail(not_scanned(service));
    if (node_.services.find_folder(service) != nullptr ||
        node_.placements->choice(service) != Placements::Choice::never_deployed)
      return service;
    if (const ServiceSlot* const slot = node_.services.find(service)) return slot->folder;
    return fail(Errc::service_not_found,
                service + ": this machine has no such service; see `p2p_admin services`");
  }

  void open(bool is_restore, const ChannelRequest& request, SocketDone done) {
    open_by(node_.clock.now() + longest_wait_for_transfer, is_restore, request, std::move(done));
  }

  void open_by(Instant deadline, bool is_restore, const ChannelRequest& request, SocketDone done) {
    const Result<TransferRequest> asked = read_transfer_request(request, is_restore);
    if (!asked) return done(fail(asked.error()));
    const Result<std::string> folder = folder_of(asked->service);
    if (!folder) return done(fail(folder.error()));
    if (auto allowed = asked->accepted.check(transfer_risks(node_, is_restore, *folder, request.node));
        !allowed)
      return done(fail(allowed.error()));
    if (node_.is_stopping) return done(fail(Errc::unavailable, "the node is stopping"));
    if (transfers_.contains(*folder) || restores_.is_unfinished(*folder)) {
      if (node_.clock.now() >= deadline)
        return done(fail(Errc::conflict,
                         *folder +
                             ": another backup or restore has not ended yet; if it was interrupted, it ends "
                             "when the copy has started again; try again afterwards"));
      node_.loop.post_at(node_.clock.now() + transfer_check_interval,
                         [this, alive = std::weak_ptr(alive_), deadline, is_restore, request,
                          done = std::move(done)]() mutable {
                           if (!alive.expired()) open_by(deadline, is_restore, request, std::move(done));
                         });
      return;
    }
    // The transfer waits for a rollout, since this node may not have heard yet that it has ended.
    if (asked->operation != DataOperation::live_backup && !node_.placements->is_rolling(*folder))
      if (auto possible = check_may_stop(node_, *folder); !possible) return done(fail(possible.error()));
    Value params{{"service", *folder},
                 {"node", request.node},
                 {"live", asked->operation == DataOperation::live_backup},
                 {"accept", asked->accepted.to_value()}};
    // It writes nothing, and a task of the service would create its account and its data folder.
    if (asked->is_dry_run)
      return node_.channels.start_task({.kind = "verify_archive", .params = params}, std::move(done));
    if (!is_restore) params.set("version", installed_version(node_.config.services_dir, *folder));
    if (!is_restore) params.set("expects_files", node_.deployed_data->expects_files(*folder));
    auto ends = socket_pair();
    if (!ends) return done(fail(ends.error()));
    transfers_[*folder] = std::make_unique<DataTransfer>(
        node_, loop_, restores_, DataTransfer::Order{*folder, asked->operation, request.id, request.caller},
        std::move(ends->first), [this, name = *folder] { transfers_.erase(name); });
    TaskRequest task{.kind = is_restore ? "restore" : "backup",
                     .params = params,
                     .service = TaskService{.name = *folder, .needs_only_data = true}};
    if (request.is_by_rule())
      task.service->owned_services =
          node_.peers.rights().owned_services(request.caller->subject, request.node);
    task.descriptors.push_back(std::move(ends->second));
    node_.channels.start_task(std::move(task), std::move(done));
  }

  DataArchiveContext& node_;
  Loop& loop_;
  UnfinishedRestores restores_;
  SetAsideWatch set_aside_{node_};
  std::map<std::string, std::unique_ptr<DataTransfer>> transfers_;  // by folder
  const std::shared_ptr<const void> alive_ = std::make_shared<int>();
};

}  // namespace

Installed install_data_archive(DataArchiveContext& node, Loop& loop) {
  auto feature = std::make_unique<DataArchiveFeature>(node, loop);
  if (auto loaded = feature->load(); !loaded) return fail(loaded.error());
  return feature;
}

}  // namespace p2p
