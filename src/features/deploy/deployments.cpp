#include "deploy/deployments.hpp"

#include <algorithm>
#include <fstream>
#include <utility>

#include <fmt/format.h>
#include <sys/stat.h>

#include "archive/package.hpp"
#include "base/secrets/digest.hpp"
#include "base/threads/pool_job.hpp"
#include "deploy/cluster_files.hpp"
#include "deploy/plans/deployment_plan.hpp"
#include "deploy/plans/deployment_rights.hpp"
#include "deploy/plans/new_settings.hpp"
#include "deploy/plans/program_plan.hpp"
#include "deploy/routes/deployment_page.hpp"
#include "deploy/table/deployment_definition.hpp"
#include "deploy/table/kept_options.hpp"
#include "framework/service_registry.hpp"
#include "hosting/settings/vars_toml.hpp"
#include "model/definition_digest.hpp"
#include "model/protocol_level.hpp"
#include "model/rights.hpp"
#include "model/value_text.hpp"
#include "service_layer/live_events.hpp"
#include "state/cluster_keys.hpp"

namespace p2p {
namespace {

constexpr std::chrono::milliseconds rollout_report_age{700};
constexpr TableSpec deployments_spec{
    .format = {.name = "deployments", .prefix = "deployments\n", .max_bytes = DeploymentTable::max_bytes},
    .path = report_route.pattern,
    .tag = deployments_tag,
    .logger = "Deploy",
    .sends_notices = false,  // each request for a report carries the version
    .retry_pause = std::chrono::seconds(10)};

/// The same for all nodes with this services folder, and for no others.
std::string folder_mark(const std::string& services_dir) {
  std::string boot;
  std::getline(std::ifstream("/proc/sys/kernel/random/boot_id"), boot);
  struct stat facts{};
  const std::string place = ::stat(services_dir.c_str(), &facts) == 0
                                ? fmt::format("{}:{}", facts.st_dev, facts.st_ino)
                                : std::filesystem::absolute(services_dir).lexically_normal().native();
  return hex(as_text(sha256(boot + place))).substr(0, 8);
}

FailedWork failed_rollout(const Deployment& deployment) {
  return {fmt::format("deploy:{}:{}:{}", deployment.service, deployment.rollout.package, deployment.at),
          fmt::format("the rollout of {} by {} {}: {}", deployment.service, deployment.by,
                      deployment.rollout.is_rolling_back ? "is being rolled back" : "has stopped",
                      first_line(deployment.rollout.error)),
          {{"kind", "deployment"}, {"service", deployment.service}, {"by", deployment.by}}};
}

/// --replace-after outlasts the deployment that gave it, so a later --failover could seem to work and have no effect.
std::optional<std::string> late_replacement_warning(const Deployment& planned) {
  if (!planned.copies || !planned.copies->failover ||
      planned.copies->replace_after <= *planned.copies->failover)
    return std::nullopt;
  constexpr std::chrono::seconds second(1);
  return fmt::format(
      "{}: despite --failover, a lost copy is replaced only after the {} s of its --replace-after; "
      "deploy it with --replace-after {}s",
      planned.service, planned.copies->replace_after / second,
      lease_length(*planned.copies->failover) / second);
}

Result<void> check_unchanged(const std::string& service, const Deployment* current,
                             const std::string& if_match) {
  if (if_match.empty()) return {};
  return check_match(if_match, deployment_digest(current), "deployment " + service);
}

}  // namespace

std::string_view Deployments::folder_in(const ClusterMember& member) {
  const std::string_view tag = member.tag(deployments_tag);
  const auto dot = tag.find('.');
  return dot == tag.npos ? std::string_view() : tag.substr(dot + 1);
}

Deployments::Deployments(DeployContext& node, ServiceKeeper& keeper, PackageCopies& copies,
                         std::function<void(bool)> refuse_calls)
    : node_(node),
      keeper_(keeper),
      copies_(copies),
      folder_(folder_mark(node.config.services_dir)),
      store_(node.state, deployments_file.file_name(), deployments_spec.format, node.leadership.signer(),
             "the table of deployments is full; remove a deployment that you no longer need with p2p_admin "
             "deploy rm SERVICE"),
      table_(node.peers, node.leadership, node.log, deployments_spec, store_),
      reports_(node.peers, node.leadership),
      refuse_calls_(std::move(refuse_calls)) {
  store_.writes().use(node.loop);
  table_.set_tag_suffix(folder_);
  table_.on_change([this](bool) { table_changed(); });
  share_table();
}

void Deployments::share_table() {
  const std::string name(deployments_file.name);
  constexpr std::uint64_t versions_to_skip = 1000;  // more than a writer that was cut off has made
  const auto read = [this] {
    refresh_table();
    return std::string(store_.document());
  };
  const auto apply = [this](std::string_view text) { return table_.adopt(text); };
  const auto reissue = [this] {
    // After `recover`, the lost majority may have made placements that this table does not have.
    if (highest_epoch_ > 0 && was_shared_ && !node_.leadership.store().is_shared()) ++highest_epoch_;
    return commit([](DeploymentTable& table) {
      table.version += versions_to_skip;
      return Result<void>();
    });
  };
  store_.share(node_.leadership, node_.clock, name);
  node_.leadership.store().add(name, {read, apply, reissue});
}

void Deployments::tick() {
  const bool has_changed = refresh_table();
  table_.tick();
  keep_copies();
  continue_drain();
  if (has_changed) return;
  keep_services();
  run_rollouts(rollout_report_age);
}

void Deployments::cluster_changed(const ClusterViewPtr& view) {
  reports_.forget_except([&](std::string_view id) { return view->find(id) != nullptr; });
  table_.cluster_changed(*view);
}

bool Deployments::refresh_table() {
  const Result<bool> newer = store_.refresh();
  if (!newer && std::exchange(problem_, newer.error().message()) != newer.error().message())
    node_.log.error("Deploy", "{}; no service is deployed from this file until it is fixed or removed",
                    problem_);
  if (store_.lacks_signature()) save([](DeploymentTable&) { return Result<void>(); });
  if (!newer.value_or(false)) return false;
  problem_.clear();
  table_.changed(true);
  return true;
}

std::vector<std::string> Deployments::packages() const {
  std::vector<std::string> all = table_.snapshot().skipped_packages();
  for (const Deployment& deployment : table_.snapshot().deployments) {
    for (const std::string& package : {deployment.package, deployment.rollout.package})
      if (!package.empty()) all.push_back(package);
    for (const Deployment::Release& release : deployment.history) all.push_back(release.package);
    for (const auto& [node, package] : deployment.canaries) all.push_back(package);
    if (!deployment.before) continue;
    for (const auto& [node, package] : deployment.before->canaries) all.push_back(package);
  }
  return all;
}

std::vector<LeftBehind> Deployments::left_by(const std::string& user) const {
  std::vector<LeftBehind> all;
  for (const Deployment& each : table_.snapshot().deployments) {
    const bool has_placed =
        each.copies && each.copies->credential && each.copies->credential->subject == user;
    if ((is_actor(each.by, user) || has_placed) && (!each.package.empty() || !each.canaries.empty()))
      all.push_back({"deployment", each.service, "p2p_admin deploy rm " + each.service});
  }
  return all;
}

std::vector<std::string> Deployments::expected() const {
  std::vector<std::string> services;
  for (const Deployment& deployment : table_.snapshot().deployments) {
    const bool is_first =
        deployment.is_rolling() && (!deployment.before || deployment.before->package.empty());
    if (!is_first && (!deployment.package.empty() || !deployment.canaries.empty()))
      services.push_back(deployment.service);
  }
  return services;
}

bool Deployments::is_deployed(std::string_view node, std::string_view package) const {
  if (std::ranges::count(node_.leadership.coordinators(), node) > 0) return true;  // they keep copies
  const ClusterViewPtr view = node_.peers.members();
  const ClusterMember* const member = view->find(node);
  if (member == nullptr) return false;
  const NodeRow row = node_.view.row_of(*member);
  return std::ranges::any_of(table_.snapshot().deployments, [&](const Deployment& deployment) {
    return is_deployed_to(deployment, row, package);
  });
}

// ---------------------------------------------------------------- this node's services

void Deployments::keep_services() {
  if (const auto& rows = table_.snapshot().deployments; rows.empty() && rows.skipped.empty()) return;
  const ClusterViewPtr view = node_.peers.members();
  const ClusterMember* const self = view->find(node_.facts.node_id);
  if (self == nullptr) return;
  const NodeRow row = node_.view.row_of(*self);
  const NodeRows neighbours = neighbours_of(*self);
  std::vector<ServiceKeeper::Order> orders;
  for (const Deployment& deployment : table_.snapshot().deployments)
    orders.push_back({.service = deployment.service,
                      .wanted = wanted_on(deployment, row, neighbours),
                      .may_replace = deployment.may_replace(node_.facts.node_id),
                      .is_watched = deployment.is_rolling(),
                      .is_deploying = deployment.is_rolling() && !deployment.rollout.is_rolling_back &&
                                      deployment.rollout.has_reached(node_.facts.node_id),
                      .attempt = deployment.at,
                      .epoch = !deployment.is_exclusive() && deployment.epochs.contains(self->id)
                                   ? deployment.epochs.at(self->id)
                                   : 0,
                      .is_program = !deployment.live_programs().empty()});
  // These stay as they are, but the keeper has to know them for its reports.
  for (const SkippedEntry& skipped : skipped_entries(table_.snapshot())) {
    std::erase_if(orders, [&](const ServiceKeeper::Order& order) { return order.service == skipped.name; });
    orders.push_back({.service = skipped.name, .wanted = {Wanted::Kind::as_it_is}});
  }
  keeper_.keep(orders);
  for (const ServiceKeeper::Order& order : orders)
    if (const Deployment* const deployment = table_.snapshot().find(order.service))
      stop_if_replaced(*deployment, order.wanted);
}

NodeRows Deployments::neighbours_of(const ClusterMember& member) const {
  NodeRows rows;
  const std::string_view folder = member.is_self ? std::string_view(folder_) : folder_in(member);
  if (folder.empty()) return rows;
  for (const ClusterMember& other : node_.peers.members()->members())
    if (other.id != member.id && (other.is_self ? folder_ : folder_in(other)) == folder &&
        other.status != MemberStatus::left)
      rows.push_back(node_.view.row_of(other));
  return rows;
}

// ---------------------------------------------------------------- one table for all

void Deployments::table_changed() {
  const DeploymentTable& table = table_.snapshot();
  const DeploymentTable before = std::exchange(applied_, table);
  highest_epoch_ = std::max(highest_epoch_, table.last_epoch);
  stalled_.clear();
  watch_failovers();
  if (node_.leadership.signer().may_sign() && table.has_options)
    option_writes_.replace([&state = node_.state, table] { return keep_options(state, table); },
                           [this](const Result<void>& kept) {
                             if (!kept)
                               node_.log.error("Deploy", "{}; a downgrade would lose --replace-unhealthy",
                                               kept.error().message());
                           });
  for (const Deployment& deployment : table.deployments) {
    node_.services.set_interchangeable(deployment.service, deployment.has_number());
    node_.services.set_always_retried(deployment.service, deployment.copies.has_value());
    const Deployment* const old = before.find(deployment.service);
    const Rollout &now = deployment.rollout, then = old == nullptr ? Rollout() : old->rollout;
    const bool is_same = old != nullptr && old->at == deployment.at && now.status == then.status &&
                         now.step == then.step && now.is_rolling_back == then.is_rolling_back;
    const bool is_from_before_the_start = old == nullptr && !deployment.is_rolling();
    if (is_same || is_from_before_the_start) continue;
    const std::string_view status = now.is_rolling_back ? "rolling_back" : rollout_status_name(now.status);
    node_.log.info("Deploy", "{} {}: {}, step {} of {}{}{}", deployment.service, short_hash(now.package),
                   status, now.step, now.steps, now.error.empty() ? "" : "; ", now.error);
    Value event{
        {"node_id", node_.facts.node_id},
        {"service", deployment.service},
        {"change", "deployment"},
        {"reason", fmt::format("{} {}, step {} of {}", short_hash(now.package), status, now.step, now.steps)},
        {"package", now.package},
        {"rollout", status},
        {"step", now.step},
        {"steps", now.steps}};
    node_.view.events().publish(EventTopic::services, std::move(event), node_.view.self(),
                                node_.clock.wall());
  }
  keep_services();
  continue_drain();
  follow_closely();
  changed_();
}

std::string Deployments::unstored_problem() const {
  const std::string& why = table_.unstored().why;
  return why.empty() ? why : why + "; the services deployed on the node are unchanged";
}

void Deployments::report_one(const std::string& service, std::move_only_function<void(ServiceReport)> done) {
  ServiceReport own = keeper_.report(service);
  if (!own.is_by_hand) return done(std::move(own));
  const auto hash_of_folder = [folder = std::filesystem::path(node_.config.services_dir) / service] {
    // A removed service stays loaded for a moment after its folder is gone.
    if (std::error_code error; !std::filesystem::exists(folder, error) && !error)
      return std::optional<std::string>();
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

void Deployments::report(const std::string& from, std::uint64_t version, const std::string& also,
                         NodeDone done) {
  table_.catch_up(from, version);
  Value services = Value::array();
  for (const std::string& service : table_.snapshot().services()) {
    ServiceReport own = keeper_.report(service);
    if (auto readable = table_.snapshot().check_readable(service); !readable)
      own.error = readable.error().message();
    services.push_back(own.to_value());
  }
  Value page{{"version", table_.snapshot().version}, {"folder", folder_}};
  if (const DrainStage stage = drain_stage(); stage != DrainStage::none)
    page.set("drain", stage == DrainStage::idle ? "idle" : "leaving");
  // A failure with an earlier table says nothing about this one: the disk may have room again.
  if (std::string problem = unstored_problem(); !problem.empty() && table_.unstored().version >= version)
    page.set("problem", std::move(problem));
  Value stale = Value::object();
  for (const auto& [id, cause] : node_.services.stale_proxies()) stale.set(id, cause);
  if (stale.size() > 0) page.set("stale_proxies", std::move(stale));
  if (also.empty()) return done(std::move(page.set("services", std::move(services))));
  report_one(also, [page = std::move(page), services = std::move(services),
                    done = std::move(done)](ServiceReport own) mutable {
    services.push_back(own.to_value());  // in place of an earlier one
    done(std::move(page.set("services", std::move(services))));
  });
}

// ---------------------------------------------------------------- rollouts

void Deployments::run_rollouts(std::chrono::milliseconds fresh) {
  if (is_asking_ || !std::ranges::any_of(table_.snapshot().deployments, &Deployment::is_rolling)) return;
  if (!node_.leadership.is_leader()) {
    watches_.clear();  // should this node lead again, it watches the nodes' health anew
    if (const ControlStore& store = node_.leadership.store(); store.is_shared())
      stalled_ =
          store.is_down()
              ? "this node reaches no majority of the coordinators; rollouts continue when there is one"
              : "";
    return;
  }
  std::vector<std::string> nodes;
  for (const Deployment& deployment : table_.snapshot().deployments) {
    if (!deployment.is_rolling()) continue;
    const Rollout& rollout = deployment.rollout;
    for (const RolloutNode& node : rollout.nodes)
      if (node.id != node_.facts.node_id &&
          (rollout.is_rolling_back ? node.step <= rollout.step : node.step == rollout.step))
        nodes.push_back(node.id);
  }
  std::ranges::sort(nodes);
  nodes.erase(std::ranges::unique(nodes).begin(), nodes.end());
  is_asking_ = true;
  reports_.refresh(std::move(nodes), fresh, table_.snapshot().version, {}, [this] {
    store_.writes().after_writes([this](const Result<void>&) {
      is_asking_ = false;
      if (!store_.writes().is_busy()) advance_rollouts();
    });
  });
}

void Deployments::advance_rollouts() {
  if (node_.leadership.store().is_shared() && !node_.leadership.is_leader()) return;
  const Instant now = node_.clock.now();
  std::vector<Deployment> changed;
  for (Deployment deployment : table_.snapshot().deployments) {
    const auto look = [&](const std::string& node) { return progress_of(node, deployment.service); };
    const bool is_revoked = deployment.is_rolling() && !deployment.rollout.is_rolling_back &&
                            node_.peers.revocations().is_revoked(deployment.credential);
    if (is_revoked) stop_rollout(deployment, "the access of " + deployment.by + " was revoked");
    if (is_revoked || watches_[deployment.service].advance(deployment, look, now))
      changed.push_back(std::move(deployment));
  }
  if (changed.empty()) return;
  const DeploymentTable before = table_.snapshot();
  // Before the save, so that neither a crash nor a full disk hides it. `notify` retries its own write.
  for (const Deployment& deployment : changed)
    if (!deployment.rollout.error.empty() && !before.find(deployment.service)->rollout.is_rolling_back)
      (void)node_.notifications->report(failed_rollout(deployment));
  const auto ends = std::make_shared<std::vector<AuditRecord>>();
  const auto edit = [&](DeploymentTable& table) -> Result<void> {
    for (const Deployment& deployment : changed) {
      Deployment* const known = table.find(deployment.service);
      // An administrator may have changed it meanwhile.
      if (known == nullptr || known->at != deployment.at) continue;
      if (known->rollout.is_rolling_back == before.find(deployment.service)->rollout.is_rolling_back)
        *known = deployment;
      if (!known->is_rolling()) ends->push_back(rollout_end_record(*known));
    }
    return {};
  };
  save(edit, [this, ends] {
    for (AuditRecord& record : *ends) node_.audit.append(std::move(record));
  });
}

void Deployments::save(const Store::Edit& edit, Job then) {
  table_.commit_later(with_epochs(edit), [this, then = std::move(then)](const Result<void>& saved) mutable {
    // The next writer continues, or the next tick.
    if (!saved && (is_store_error(saved.error()) || saved.error().code() == Errc::conflict)) return;
    const std::string why = saved ? "" : saved.error().message() + "; rollouts wait until it can be written";
    if (std::exchange(stalled_, why) != why && !saved) node_.log.error("Deploy", "{}", why);
    if (saved) then();
  });
}

NodeProgress Deployments::progress_of(const std::string& node, const std::string& service) const {
  NodeProgress progress = reported_progress(node, service);
  const ClusterViewPtr machines = node_.peers.machines();
  const ClusterMember* const machine = machines->find(node);
  progress.is_selected = selects(service, node);
  progress.is_roaming = machine != nullptr && machine->is_roaming();
  if (progress.is_roaming && machine->status != MemberStatus::alive)
    progress.presence = NodeProgress::Presence::gone;
  return progress;
}

NodeProgress Deployments::reported_progress(const std::string& node, const std::string& service) const {
  using Presence = NodeProgress::Presence;
  const ClusterViewPtr view = node_.peers.members();
  const ClusterMember* const member = view->find(node);
  if (member == nullptr) return {};
  if (member->is_self) return {Presence::alive, true, keeper_.report(service)};
  if (!member->is_living()) return {.presence = Presence::gone};
  const NodeReports::Report* const known = reports_.find(node);
  if (known == nullptr || node_.clock.now() - known->at > 2 * report_route.timeout)
    return {.presence = Presence::alive};
  if (known->is_unsuitable) return {.presence = Presence::unsuitable};
  const auto report = known->services.find(service);
  return {Presence::alive, true, report == known->services.end() ? ServiceReport() : report->second,
          known->problem};
}

// ---------------------------------------------------------------- what administrators order

/// Not a coordinator that has just been lost: the deployments that follow an election would all wait for it.
std::vector<std::string> Deployments::nodes_to_ask() const {
  std::vector<std::string> nodes = node_.peers.live_others();
  const ClusterViewPtr view = node_.peers.members();
  if (node_.leadership.store().is_shared())
    for (const std::string& id : node_.leadership.other_coordinators())
      if (const ClusterMember* const member = view->find(id);
          member != nullptr && member->status == MemberStatus::suspected)
        std::erase(nodes, id);
  return nodes;
}

/// How the services are on all other nodes that can be reached.
void Deployments::ask_all(const std::string& also, Job done) {
  refresh_table();
  reports_.refresh(nodes_to_ask(), {}, table_.snapshot().version, also, std::move(done));
}

Result<DeploymentPage> Deployments::change(const std::string& service, const FleetNodes& nodes,
                                           bool is_dry_run, const Caller& by, const Plan& plan) {
  if (node_.peers.revocations().is_revoked(by)) return fail(Errc::unauthenticated, "revoked");
  const Result<Deployment> planned = plan(table_.snapshot().find(service));
  if (!planned) return fail(planned.error());
  const Result<CallerPtr> admitted = node_.peers.rights().admit(
      std::make_shared<const Caller>(by), {.action = Action::deploy, .object = service},
      affected_nodes(table_.snapshot().find(service), *planned, nodes));
  if (!admitted) return fail(admitted.error());
  if (auto checked = planned->copies ? check_copies_survive(*planned->copies, nodes) : Result<void>();
      !checked)
    return fail(checked.error());
  if (auto checked = check_program(*planned, nodes); !checked) return fail(checked.error());
  std::vector<std::string> warnings = warn_of_program(*planned, nodes);
  if (planned->copies && table_.snapshot().last_epoch == 0 && state_format(node_.state) < databases_format &&
      !node_.state.read(format_permit_file))
    warnings.emplace_back(
        "the first use of --copies raises the coordinators' state format to 4, which prevents a downgrade to "
        "1.2.0 or earlier");
  if (planned->has_short_failover() && state_format(node_.state) < databases_format)
    warnings.emplace_back(
        "--failover requires state format 5 on the coordinators, which earlier releases cannot read");
  if (auto permitted = permit_failover(*planned, is_dry_run); !permitted) return fail(permitted.error());
  if (auto warning = late_replacement_warning(*planned)) warnings.push_back(*std::move(warning));
  if (planned->has_short_failover() && node_.leadership.is_networked())
    warnings.push_back(fmt::format(
        "{} is exclusive, and with this --failover, {} s without a writer (the coordinator that makes "
        "changes) can stop it{}",
        service, planned->failover().setting / std::chrono::seconds(2),
        node_.leadership.store().is_shared() ? ""
                                             : "; with fewer than three coordinators, it then stays down for "
                                               "40 s if the writer has restarted"));
  else if (planned->is_exclusive() && node_.leadership.is_networked())
    warnings.push_back(service +
                       " is exclusive, so it stops when its node reaches no writer (the coordinator that "
                       "makes changes) for 30 s");
  if (node_.leadership.is_networked())
    for (std::string& warning : placement_warnings(table_.snapshot().find(service), *planned, nodes))
      warnings.push_back(std::move(warning));
  const auto page_of = [&](const Deployment& deployment) {
    DeploymentPage page = deployment_page(deployment, nodes);
    page.is_dry_run = is_dry_run;
    page.warnings = warnings;
    if (!is_dry_run) page.rules = (*admitted)->rules;
    return page;
  };
  if (is_dry_run) {
    if (auto checked = check_relay_is_free(*planned, table_.snapshot()); !checked)
      return fail(checked.error());
    DeploymentPage page = page_of(*planned);
    page.preview = std::make_shared<Differences>();
    compare_deployments(table_.snapshot().find(service), *planned, *page.preview);
    return page;
  }
  const bool was_skipped = !table_.snapshot().check_readable(service);  // only a removal has a plan then
  if (auto raised = planned->copies ? raise_format() : Result<void>(); !raised) return fail(raised.error());
  Differences differences;
  const auto edit = [&](DeploymentTable& table) -> Result<void> {
    if (was_skipped) remove_skipped(table, "deployment " + service);
    Deployment* const current = table.find(service);
    Result<Deployment> next = plan(current);  // another node of this machine may have changed the table
    if (!next) return fail(next.error());
    if (auto checked = check_relay_is_free(*next, table); !checked) return checked;
    next->credential = (*admitted)->credential;
    if (next->copies && !next->rollout.is_canary && !next->rollout.is_rolling_back)
      next->copies->credential =
          by.role == Role::admin ? std::nullopt : std::optional(next->credential.value_or(TokenOrigin()));
    differences = {};
    compare_deployments(current, *next, differences);
    if (current == nullptr) return table.add(*std::move(next));
    *current = *std::move(next);
    return {};
  };
  if (auto changed = commit(edit); !changed)
    return fail(changed.error().code(),
                changed.error().message() + (is_store_error(changed.error()) ? "" : "; no node was changed"),
                changed.error().detail());
  ask_all({}, [] {});  // tells them the new version
  DeploymentPage page = page_of(*table_.snapshot().find(service));
  page.differences = std::move(differences);
  return page;
}

/// In local mode any node may write the table, and one of protocol level 1 would drop the canaries from it.
Result<void> Deployments::check_canaries_survive(const FleetNodes& nodes) const {
  const auto older = std::ranges::find_if(
      nodes, [](const FleetNode& node) { return !node.is_off && node.row.level() < canary_level; });
  if (node_.leadership.is_networked() || older == nodes.end()) return {};
  return fail(Error(Errc::conflict, "canary: " + older->id + " runs an older p2p_admin; nothing was changed")
                  .with("hint", "restart all nodes of this machine with the new release of p2p_admin"));
}

static Deployments::Done with_more_warnings(std::vector<std::string> more, Deployments::Done done) {
  return [more = std::move(more), done = std::move(done)](Result<DeploymentPage> page) mutable {
    if (page && !more.empty()) {
      if (!page->warnings) page->warnings.emplace();
      std::ranges::move(more, std::back_inserter(*page->warnings));
    }
    done(std::move(page));
  };
}

void Deployments::deploy(const DeploymentRequest& wanted, const std::string& if_match, const Caller& by,
                         Done done) {
  if (auto allowed = node_.leadership.check_may_write(); !allowed) return done(fail(allowed.error()));
  if (auto readable = table_.snapshot().check_readable(wanted.service); !readable)
    return done(fail(readable.error()));
  if (by.role != Role::admin &&
      is_package_of_other_service(table_.snapshot(), wanted.service, wanted.package))
    return done(fail(Errc::forbidden,
                     "package: the same files were already deployed as another service, so deploying them "
                     "under this name requires the admin role; ask an administrator to deploy them"));
  auto start = [this, request = wanted, if_match, by,
                done = std::move(done)](const Result<void>& secured) mutable {
    if (!secured) return done(fail(secured.error()));
    if (!request.service_toml.empty()) {
      for (std::string& key : new_settings_of(request.service_toml))
        request.settings.push_back(std::move(key));
      request.program = ProgramFacts::of(request.service_toml);
    }
    copies_.read_settings(
        request.package, !request.is_dry_run,
        [this, request, if_match, by,
         respond = std::move(done)](const Result<PackageCopies::Settings>& found) mutable {
          // Copies depend on whether the service is exclusive. Without them, the package may still arrive later.
          const Deployment* const current = table_.snapshot().find(request.service);
          if (!found && !request.is_dry_run &&
              (request.program || request.copies || (current != nullptr && current->copies)))
            return respond(fail(found.error()));
          if (found) {
            request.settings.insert(request.settings.end(), found->keys.begin(), found->keys.end());
            request.program = found->program;
          }
          auto warnings = found ? found->warnings : untyped_var_warnings_of(request.service_toml);
          plan_and_start(request, if_match, by, with_more_warnings(std::move(warnings), std::move(respond)));
        });
  };
  if (wanted.is_dry_run) return start({});
  if (std::ranges::count(wanted.settings, large_package_setting) > 0)
    return copies_.secure_large(wanted.package, std::move(start));
  copies_.secure(wanted.package, std::move(start));
}

void Deployments::plan_and_start(const DeploymentRequest& request, const std::string& if_match,
                                 const Caller& by, Done done) {
  const auto respond = std::make_shared<Done>(std::move(done));
  auto begin = [this, request, if_match, by, respond](const ServiceReport& own) {
    if (auto readable = table_.snapshot().check_readable(request.service); !readable)
      return (*respond)(fail(readable.error()));
    const FleetNodes nodes = fleet(&own);
    if (auto checked = request.is_canary ? check_canaries_survive(nodes) : Result<void>(); !checked)
      return (*respond)(fail(checked.error()));
    const Author author{by.subject, rfc3339(node_.clock.wall())};
    std::optional<std::vector<std::string>> added;
    Result<DeploymentPage> page = change(
        request.service, nodes, request.is_dry_run, by, [&](const Deployment* current) -> Result<Deployment> {
          if (auto same = check_unchanged(request.service, current, if_match); !same)
            return fail(same.error());
          Result<Deployment> next = plan_deployment(current, request, nodes, author);
          if (next && by.role != Role::admin && !next->copies) pin_to_planned_nodes(*next);
          if (next) added = widening(current, request, *next, nodes);
          return next;
        });
    if (page) page->widens_to = std::move(added);
    (*respond)(std::move(page));
  };
  ask_all(request.service, [this, service = request.service, next = std::move(begin)]() mutable {
    report_one(service, std::move(next));
  });
}

void Deployments::roll_back(const std::string& service, bool is_dry_run, const Caller& by, Done done) {
  if (auto allowed = node_.leadership.check_may_write(); !allowed) return done(fail(allowed.error()));
  ask_all({}, [this, service, is_dry_run, by, done = std::move(done)]() mutable {
    if (auto readable = table_.snapshot().check_readable(service); !readable)
      return done(fail(readable.error()));
    const FleetNodes nodes = fleet();
    done(change(service, nodes, is_dry_run, by, [&](const Deployment* current) -> Result<Deployment> {
      if (current == nullptr) return fail(no_deployment(service));
      Result<Deployment> next = plan_rollback(*current, nodes, {by.subject, rfc3339(node_.clock.wall())});
      if (next && by.role != Role::admin && selector_value(next->select) != selector_value(current->select))
        pin_to_selected_nodes(*next, nodes);
      return next;
    }));
  });
}

void Deployments::remove(const std::string& service, bool is_dry_run, const std::string& if_match,
                         const Caller& by, Done done) {
  if (auto allowed = node_.leadership.check_may_write(); !allowed) return done(fail(allowed.error()));
  ask_all({}, [this, service, is_dry_run, if_match, by, done = std::move(done)]() mutable {
    const Result<void> readable = table_.snapshot().check_readable(service);
    // Rules apply to nodes, and those of a skipped row are unknown.
    if (!readable && by.role != Role::admin)
      return done(fail(Error(readable.error()).with("hint", "removing it requires the admin role")));
    const Author author{by.subject, rfc3339(node_.clock.wall())};
    const FleetNodes nodes = fleet();
    done(change(service, nodes, is_dry_run, by, [&](const Deployment* current) -> Result<Deployment> {
      if (auto same = check_unchanged(service, current, if_match); !same) return fail(same.error());
      if (!readable) return plan_skipped_removal(service, nodes, author);
      if (current == nullptr) return fail(no_deployment(service));
      return plan_removal(*current, nodes, author);
    }));
  });
}

AuditRecord rollout_end_record(const Deployment& deployment) {
  const Rollout& rollout = deployment.rollout;
  AuditRecord record;
  record.actor = deployment.by;
  record.action = "deploy.end";
  record.object = deployment.service + '@' + rollout.package;
  record.outcome = rollout.status == RolloutStatus::done ? "ok" : rollout_status_name(rollout.status);
  if (!rollout.error.empty()) record.set_params(Value{{"error", rollout.error}}, true);
  return record;
}

}  // namespace p2p
