#include "deploy/deploy.hpp"

#include <algorithm>
#include <map>
#include <ranges>

#include "deploy/changes/copy_changes.hpp"
#include "deploy/changes/deployment_changes.hpp"
#include "deploy/data/data_ledger.hpp"
#include "deploy/data/data_lookup.hpp"
#include "deploy/data/data_warnings.hpp"
#include "deploy/data/stateless_search.hpp"
#include "deploy/machine/boot_check.hpp"
#include "deploy/machine/local_services.hpp"
#include "deploy/machine/package_versions.hpp"
#include "deploy/machine/running_packages.hpp"
#include "deploy/machine/stateful_starts.hpp"
#include "deploy/machine/versions_to_keep.hpp"
#include "deploy/maintenance/drainer.hpp"
#include "deploy/maintenance/reservation_server.hpp"
#include "deploy/maintenance/unhealthy_restarts.hpp"
#include "deploy/placement/copy_scheduler.hpp"
#include "deploy/placement/placement_lookup.hpp"
#include "deploy/releases/local_releases.hpp"
#include "deploy/releases/release_plan.hpp"
#include "deploy/rollouts/rollout_events.hpp"
#include "deploy/rollouts/rollout_runner.hpp"
#include "deploy/routes/deployment_reader.hpp"
#include "deploy/table/table_queries.hpp"
#include "framework/health_checker.hpp"
#include "framework/program_times.hpp"
#include "framework/service_registry.hpp"
#include "hosting/service_actions.hpp"
#include "hosting/service_loader.hpp"
#include "hosting/tasks/remembered_name.hpp"

namespace p2p {
namespace {

constexpr std::chrono::minutes longest_reload{15};

/// "main.py:12: SyntaxError: invalid syntax"
std::string line_of(const FailureReason& reason, const std::string& folder) {
  const std::string_view inside = reason.file.starts_with(folder + '/')
                                      ? std::string_view(reason.file).substr(folder.size() + 1)
                                      : reason.file;
  std::string line(inside);
  if (!line.empty()) line += (reason.line > 0 ? ':' + std::to_string(reason.line) : "") + ": ";
  return line + reason.message.substr(0, reason.message.find('\n'));
}

/// Why the version in the folder has failed, while the one before it is starting again. That can take long.
const FailureReason* failure_behind_recovery(DeployContext& node, const ServiceSlot& slot) {
  const bool is_previous = slot.program_start && slot.is_recovering() &&
                           slot.program_start->content != slot.offered_content &&
                           !node.loader.is_busy(slot.folder);
  return is_previous && slot.update_reason ? &*slot.update_reason : nullptr;
}

/// The last crash or failed first start of the version in the folder. One with other variables than the running copy has does not count.
const ServiceSlot::Crash* crash_of_installed(DeployContext& node, const ServiceSlot& slot) {
  if (slot.running != nullptr) return slot.crash_of_running_version();
  const bool is_same =
      slot.last_crash != nullptr && slot.last_crash->content == slot.offered_content &&
      (slot.candidate == nullptr || slot.candidate->settings().config == slot.last_crash->config) &&
      (!node.loader.is_busy(slot.folder) || (slot.is_retry && slot.lease == ServiceSlot::Lease::none));
  return is_same ? slot.last_crash.get() : nullptr;
}

/// Why the running version is not the one in the folder; empty if it is. A restart makes the registry forget the reason.
std::string failure_of_update(const ServiceSlot& slot) {
  if (slot.update_reason) return line_of(*slot.update_reason, slot.folder);
  const bool runs_previous = slot.folder_differs && slot.running != nullptr &&
                             slot.running->instance().content_hash() != slot.offered_content;
  return runs_previous ? "this version has failed, and the previous one was restarted" : "";
}

ServiceKeeper::Loaded loaded_service(DeployContext& node, const std::string& name) {
  using State = ServiceKeeper::Loaded::State;
  const ServiceSlot* const slot = node.services.find_folder(name);
  if (slot != nullptr && node.loader.is_held(name))
    return {.state = State::busy, .waits = slot->disabled_reason, .is_held = true};
  if (slot != nullptr && slot->activity == ServiceSlot::Activity::waiting)
    return {.state = State::busy, .waits = slot->remote_dependency};
  if (slot != nullptr && slot->lease != ServiceSlot::Lease::none)
    return {.state = State::busy,
            .waits = slot->step.empty() ? slot->disabled_reason : slot->step,
            .is_leaving = slot->activity == ServiceSlot::Activity::stopping};
  if (slot != nullptr && slot->waits_for_long_calls() && !node.loader.is_busy(name))
    return {.state = State::busy, .waits = slot->step, .waits_for_calls = true};
  if (const FailureReason* const failure = slot == nullptr ? nullptr : failure_behind_recovery(node, *slot))
    return {State::failed, line_of(*failure, name)};
  if (node.loader.is_busy(name) || (slot != nullptr && !slot->is_idle())) return {.state = State::busy};
  if (slot == nullptr) return {};
  if (slot->status == ServiceStatus::running) return {State::running, failure_of_update(*slot)};
  if (slot->status == ServiceStatus::stopped)
    return {State::failed, "it is disabled on this node: " + slot->disabled_reason};
  if (slot->reason) return {State::failed, line_of(*slot->reason, name)};
  return {.state = State::busy};
}

void add_program_state(DeployContext& node, const ServiceSlot& slot, ServiceKeeper::Loaded& loaded) {
  loaded.is_program = true;
  const ProgramListings::LateTraffic late = node.services.program_listings().late_traffic(slot.folder);
  loaded.late_traffic = late.warning;
  loaded.late_traffic_at = late.at;
  loaded.is_stopping =
      slot.ending_versions > 0 || slot.is_halting() || slot.activity == ServiceSlot::Activity::stopping;
  loaded.is_recovering = slot.is_recovering();
  const bool is_update = slot.running != nullptr || failure_behind_recovery(node, slot) != nullptr;
  if (const auto& reason = is_update ? slot.update_reason : slot.reason)
    loaded.output = lines_after_cause(reason->message);
  // Unlike a disabled copy, it has to be replaced if its machine does not return.
  if (node.services.program_shutdown().is_stopped_for_reboot(slot.folder)) {
    loaded.state = ServiceKeeper::Loaded::State::busy;
    loaded.facts = {};
  }
  if (slot.running == nullptr && slot.is_initializing() && slot.candidate != nullptr)
    loaded.facts.is_warming_up = slot.candidate->settings().health.warm_up.count() > 0;
  if (slot.running == nullptr) return;
  loaded.program_digest = slot.program;
  if (node.loader.has_stopping_unit(slot.folder)) loaded.is_stopping = true;
  loaded.proxy_failure = node.services.program_listings().proxy_failure(slot.service);
  loaded.ends_with_node = !slot.running->instance().outlives_node();
  if (slot.running->is_unlisted()) loaded.facts.runs = false;
  if (node.health.health_of(slot.service) == Health::healthy &&
      node.health.last_failure(slot.service).empty())
    loaded.healthy_since = slot.running_since;
}

ServiceKeeper::Loaded loaded_copy(DeployContext& node, const DataWatch& data, const std::string& name) {
  ServiceKeeper::Loaded loaded = loaded_service(node, name);
  loaded.is_node_stopping = node.is_stopping;
  loaded.has_node_crashed = node.facts.has_crashed;
  loaded.inherits_account = node.loader.shares_inherited_account(name);
  loaded.inherits_types = node.loader.has_inherited_types(name);
  loaded.inherited_versions = node.loader.inherited_versions(name);
  loaded.is_renewing = node.loader.is_renewing(name);
  loaded.has_data = data.sight(name).has_files;
  const ServiceSlot* const slot = node.services.find_folder(name);
  if (slot == nullptr) return loaded;
  // A copy that has been disabled since the node's start has never told its name.
  const bool may_lack_name = slot->service == name && node.loader.is_disabled(name);
  const std::string service =
      may_lack_name ? remembered_name({.folder = node.state.path() / node.home}, name) : slot->service;
  if (service != name) loaded.name = service;
  if (slot->running != nullptr) loaded.why_shared = slot->running->instance().confinement().why_shared;
  loaded.is_in_process = slot->running != nullptr && slot->running->instance().isolation() == "in_process";
  const bool runs = slot->status == ServiceStatus::running && slot->running != nullptr &&
                    slot->order == ServiceSlot::Order::run;
  const bool is_stopped = slot->order == ServiceSlot::Order::disable;
  const bool may_start = slot->lease == ServiceSlot::Lease::none && !node.loader.is_disabled(name);
  const bool is_on_hold = node.loader.is_held(name) && !node.loader.is_disabled(name);
  // While a stopped copy is loaded and starts again, its slot still has Order::disable and the old reason.
  const bool is_returning = slot->status == ServiceStatus::starting ||
                            (is_stopped && may_start && !is_on_hold && node.loader.is_busy(name));
  const bool was_stopped =
      slot->reason && (slot->reason->step == "disabled" || slot->reason->step == "standby");
  loaded.facts = {
      .runs = runs,
      .is_disabled = is_stopped && !is_on_hold && !is_returning && slot->lease == ServiceSlot::Lease::none,
      .is_blocked = slot->activity == ServiceSlot::Activity::waiting && slot->has_waited_long,
      .awaits_lease = !is_stopped && slot->lease == ServiceSlot::Lease::awaited,
      .lacks_variable = !runs && slot->reason && slot->reason->step == "vars",
      .has_failed = slot->reason && !(is_returning && was_stopped),
      .has_passed_check = node.health.has_passed(slot->service),
      .is_warming_up = node.health.is_warming_up(slot->service),
      .is_unhealthy = node.health.health_of(slot->service) == Health::unhealthy,
      .is_on_hold = is_on_hold};
  loaded.impairment = node.health.impairment(slot->service);
  if (runs)
    loaded.detail = node.health.last_failure(slot->service);
  else if (is_returning && was_stopped && !is_on_hold)
    loaded.detail = slot->step;
  else if (is_stopped)
    loaded.detail = slot->disabled_reason;
  else
    loaded.detail = slot->reason ? line_of(*slot->reason, name) : slot->step;
  if (const ServiceSlot::Crash* const crash = crash_of_installed(node, *slot)) {
    loaded.crashed_at = crash->at;
    loaded.crash = crash->message;
  }
  if (slot->is_program) add_program_state(node, *slot, loaded);
  return loaded;
}

void load_deployed(DeployContext& node, const std::string& name, ServiceKeeper::Load what,
                   ServiceKeeper::Done done) {
  const ServiceSlot* const slot = node.services.find_folder(name);
  // To the loader, a folder that returns while its removed service is still stopping is a new one.
  if (slot == nullptr || slot->order == ServiceSlot::Order::remove) {
    (void)node.loader.load_installed(name);  // if this fails, the next scan finds the new folder
    return done({});
  }
  std::chrono::milliseconds limit = longest_reload;
  if (slot->running != nullptr) limit += longest_program_change(slot->running->settings());
  auto finish = [&node, name, done = std::move(done)](const Result<Value>& reloaded) mutable {
    const ServiceSlot* const now = node.services.find_folder(name);
    const bool lacks_lease = now != nullptr && now->lease != ServiceSlot::Lease::none;
    done(reloaded || lacks_lease ? Result<void>() : fail(reloaded.error()));
  };
  if (what == ServiceKeeper::Load::installed)
    return node.actions.load_installed(slot->service, limit, std::move(finish));
  // A rollback or a newer version must be able to replace one that waits for long calls, or for a slow start.
  node.actions.run(ServiceAction::reload, slot->service, limit, std::move(finish),
                   ServiceActions::Until::long_wait);
}

void check_service_health(DeployContext& node, const std::string& name, ServiceKeeper::Done done) {
  const ServiceSlot* const slot = node.services.find_folder(name);
  if (slot == nullptr) return done(fail(Errc::service_not_found, "no service " + name));
  node.health.check(slot->service, std::move(done));
}

bool has_release_on(const Deployment& deployment, const std::string& node) {
  const auto canary = deployment.canaries.find(node);
  const auto program =
      deployment.programs.find(canary == deployment.canaries.end() ? deployment.package : canary->second);
  return program != deployment.programs.end() && !program->second.release.empty();
}

/// Lower is a better source of packages. A node that dials out is the last resort, since its upload is often slow.
int distance_of(const ClusterMember* member, const Config& own) {
  if (member == nullptr || member->is_roaming()) return 4;
  if (member->dials_out()) return !member->site().empty() && member->site() == own.dial_out.site ? 0 : 3;
  return own.dials_out() && member->role() != "coordinator" ? 2 : 1;
}

PackageSources package_sources(DeployContext& node) {
  PackageSources network;
  network.nodes = [&node] {  // in any order, so that the nodes of a rollout do not all read from the same one
    std::vector<std::string> nodes = node.peers.live_others();
    for (std::size_t left = nodes.size(); left > 1; --left)
      std::swap(nodes[left - 1], nodes[node.random.next() % left]);
    const ClusterViewPtr view = node.peers.members();
    std::multimap<int, std::string> nearest;
    for (const std::string& id : nodes) nearest.emplace(distance_of(view->find(id), node.config), id);
    std::ranges::copy(nearest | std::views::values, nodes.begin());
    return nodes;
  };
  network.read = [&node](const std::string& from, const std::string& hash, std::uint64_t offset,
                         PackageSources::Done done) {
    node.peers.request_text(piece_route, {.node = from, .path = hash + '/' + std::to_string(offset)},
                            std::move(done));
  };
  // A new connection to a member with this role succeeds only if it has the certificate of a coordinator.
  network.is_coordinator = [&node](const std::string& id) {
    const ClusterViewPtr view = node.peers.members();
    const ClusterMember* const member = view->find(id);
    return member != nullptr && member->role() == "coordinator";
  };
  network.read_index = [&node](const std::string& from, const std::string& hash, PackageSources::Done done) {
    node.peers.request_text(index_route, {.node = from, .path = hash}, std::move(done));
  };
  network.read_chunks = [&node](const std::string& from, const std::string& hash, const ChunkRequest& request,
                                PackageSources::Done done) {
    Value body{{"index", request.index}, {"chunks", Array(request.numbers.begin(), request.numbers.end())}};
    node.peers.request_text(chunks_route, {.node = from, .path = hash, .body = std::move(body)},
                            std::move(done));
  };
  return network;
}

/// Creates the parts of the feature, and calls them in order at each tick and after each change of the table.
class DeployFeature final : public Feature {
 public:
  DeployFeature(DeployContext& node, const PackageStore& store, std::function<void(bool)> refuse_calls)
      : node_(node),
        versions_(node.loop, node.log, ServiceFolders(node.config.services_dir), store, package_sources(node),
                  version_hooks()),
        packages_(node.loop, store, versions_.fetches(),
                  [this](const Caller& to, std::string_view hash) { return may_download(to, hash); }),
        data_(node),
        keeper_(node.loop, node.log, versions_,
                {.loaded = std::bind_front(&loaded_copy, std::ref(node), std::cref(data_)),
                 .load = std::bind_front(&load_deployed, std::ref(node)),
                 .expect_change = [&node](const std::string& name) { node.loader.expect_change(name); },
                 .check_health = std::bind_front(&check_service_health, std::ref(node)),
                 .kill_since = std::bind_front(&LiveVersions::kill_since, &node.services.versions()),
                 .follow_renewal = std::bind_front(&ServiceLoader::follow_renewal, &node.loader)}),
        running_packages_(node, keeper_),
        replicas_(node, store, versions_.fetches()),
        table_(node),
        losses_(node, table_, data_),
        data_ledger_(node, table_, data_, keeper_, losses_),
        stateless_search_(node, table_, replicas_),
        fleet_(node, table_, keeper_, data_, [this] { return drainer_.stage(); }),
        placements_(node, table_, fleet_, keeper_),
        data_lookup_(node, table_, fleet_, store, restored_),
        confirmation_(node, table_),
        boot_(node, table_, confirmation_, keeper_, [this] { local_.keep(); }),
        local_(node, table_, fleet_, keeper_, boot_),
        releases_(node, table_, keeper_, store, versions_.fetches(), restored_),
        stateful_starts_(node, table_, confirmation_, fleet_, keeper_),
        restored_(node, table_),
        copy_changes_(node, table_, fleet_, replicas_),
        rollouts_(node, table_, fleet_, keeper_, placements_, local_),
        scheduler_(node, table_, fleet_),
        reservations_(node, table_, fleet_, scheduler_),
        drainer_(node, table_, keeper_, data_, reservations_, std::move(refuse_calls)),
        unhealthy_restarts_(node, table_, drainer_, reservations_),
        own_reports_(node, table_, keeper_, drainer_, data_),
        changes_(node, table_, fleet_, own_reports_, replicas_, scheduler_.placer().reservations()),
        reader_(node, table_, fleet_, rollouts_) {
    table_.start([this](const DeploymentTable& before) { table_changed(before); });
    add_deployment_routes(node, reader_, changes_);
    add_package_routes(node, packages_);
    versions_.start();
    data_lookup_.note_restore = std::bind_front(&KnownLosses::note_restore, &losses_);
    data_lookup_.has_unrecorded_loss = std::bind_front(&DataLedger::has_unrecorded_loss, &data_ledger_);
    data_lookup_.is_ending_loss = std::bind_front(&KnownLosses::is_ending, &losses_);
    data_lookup_.has_release_command = [this](std::string_view folder, const std::string& id) {
      const Deployment* const deployment = table_.snapshot().find(folder);
      return deployment != nullptr && has_release_on(*deployment, id);
    };
    node.loader.kept_versions = [this] { return versions_to_keep(table_.snapshot(), versions_.installed()); };
  }

  [[nodiscard]] DeployInterfaces interfaces() {
    return {placements_, reservations_, drainer_, keeper_, data_lookup_};
  }
  [[nodiscard]] DeploymentChanges& changes() { return changes_; }
  [[nodiscard]] CopyChanges& copy_changes() { return copy_changes_; }
  [[nodiscard]] DeploymentReader& reader() { return reader_; }
  [[nodiscard]] RunningPackages& running_packages() { return running_packages_; }

  void tick() override {
    if (node_.is_stopping) return;
    const bool has_changed = table_.refresh();
    table_.tick();
    data_.watch(table_.snapshot());
    scheduler_.tick();
    drainer_.continue_drain();
    unhealthy_restarts_.tick();
    stateful_starts_.tick();
    boot_.start();
    local_.keep();
    if (!has_changed) rollouts_.tick();  // otherwise `table_changed` has just followed them
    running_packages_.tick(table_.snapshot());
    losses_.tick();
    data_ledger_.tick();
    stateless_search_.tick();
    restored_.tick();
    releases_.keep();
    if (node_.leadership.signer().may_sign()) replicas_.keep(needed_packages(table_.snapshot()));
  }
  void cluster_changed(const ClusterViewPtr& view, std::span<const std::string_view>) override {
    fleet_.cluster_changed(*view);
    table_.cluster_changed(*view);
  }
  [[nodiscard]] std::vector<FeatureProblem> problems() const override {
    std::vector<FeatureProblem> all;
    table_.add_problems(all);
    local_.add_problems(all);
    replicas_.add_problems(table_.snapshot(), all);
    stateful_starts_.add_problems(all);
    scheduler_.add_problems(all);
    const auto& deployments = table_.snapshot().deployments;
    if (!node_.leadership.is_leader() || std::ranges::none_of(deployments, &may_have_data_problem))
      return all;
    const NodeRows rows = node_.view.known_nodes();
    for (const Deployment& deployment : deployments) append_problems(all, data_problems(deployment, rows));
    return all;
  }
  [[nodiscard]] std::vector<std::string> expected_services() const override {
    return expected_deployments(table_.snapshot());
  }
  [[nodiscard]] std::vector<LeftBehind> left_by(const std::string& user) const override {
    return deployments_left_by(table_.snapshot(), user);
  }

 private:
  void table_changed(const DeploymentTable& before) {
    for (const Deployment& deployment : table_.snapshot().deployments) {
      node_.services.publisher().set_interchangeable(deployment.service, deployment.has_number());
      announce_rollout(node_, before.find(deployment.service), deployment);
    }
    data_.watch(table_.snapshot());
    local_.keep_changed(before);
    releases_.keep();
    drainer_.continue_drain();
    rollouts_.follow_closely();
    placements_.notify_listener();
  }

  /// Whether that member of the cluster may download the package.
  [[nodiscard]] bool may_download(const Caller& asking, std::string_view package) const {
    // Coordinators keep replicas. The certificate of a worker does not have this scope.
    if (node_.leadership.is_networked() && asking.has_scope("admin:services")) return true;
    const std::string& node = asking.subject;
    const ClusterViewPtr view = node_.peers.members();
    const ClusterMember* const member = view->find(node);
    if (member == nullptr) return false;
    const NodeRow row = node_.view.row_of(*member);
    return std::ranges::any_of(table_.snapshot().deployments, [&](const Deployment& deployment) {
      return is_deployed_to(deployment, row, package);
    });
  }

  PackageVersions::Hooks version_hooks() {
    PackageVersions::Hooks hooks;
    hooks.changed = [this](const std::string& service, const std::string& package) {
      if (package.empty()) return node_.audit.record_own("service.remove", service);
      node_.audit.record_own("service.install", service + " sha256:" + package);
    };
    hooks.also_needed = [this] { return needed_packages(table_.snapshot()); };
    hooks.is_unread = [this](const std::string& service, const std::string& package) {
      const Deployment* const deployment = table_.snapshot().find(service);
      return deployment != nullptr && may_lack_release(*deployment, package) &&
             std::ranges::count(deployment->live_packages(), package) > 0;
    };
    return hooks;
  }

  DeployContext& node_;
  PackageVersions versions_;
  PackageAccess packages_;
  DataWatch data_;
  ServiceKeeper keeper_;
  RunningPackages running_packages_;
  PackageReplicas replicas_;
  DeploymentStore table_;
  KnownLosses losses_;
  DataLedger data_ledger_;
  StatelessSearch stateless_search_;
  FleetView fleet_;
  PlacementLookup placements_;
  DataLookup data_lookup_;
  TableConfirmation confirmation_;
  BootCheck boot_;
  LocalServices local_;
  LocalReleases releases_;
  StatefulStarts stateful_starts_;
  RestoredReleases restored_;
  CopyChanges copy_changes_;
  RolloutRunner rollouts_;
  CopyScheduler scheduler_;
  ReservationServer reservations_;
  Drainer drainer_;
  UnhealthyRestarts unhealthy_restarts_;
  OwnReports own_reports_;
  DeploymentChanges changes_;
  DeploymentReader reader_;
};

}  // namespace

Result<InstalledDeploy> install_deploy(DeployContext& node, std::function<void(bool)> refuse_calls) {
  const Result<std::filesystem::path> directory = node.state.directory("packages");
  if (!directory) return fail(directory.error());
  auto feature = std::make_unique<DeployFeature>(node, PackageStore(*directory), std::move(refuse_calls));
  return InstalledDeploy{feature->interfaces(), feature->changes(),          feature->copy_changes(),
                         feature->reader(),     feature->running_packages(), std::move(feature)};
}

}  // namespace p2p
