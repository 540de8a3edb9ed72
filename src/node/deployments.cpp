#include "node/deployments.hpp"

#include <algorithm>
#include <charconv>
#include <utility>

#include <fmt/format.h>

#include "deploy/deployment_page.hpp"
#include "deploy/deployment_plan.hpp"
#include "deploy/package.hpp"
#include "model/protocol_level.hpp"

namespace p2p {
namespace {

constexpr std::chrono::milliseconds fresh{700};  // a report that is not older is not asked for again
constexpr std::chrono::seconds fetch_pause{10};  // before the next try to take over a table

std::uint64_t version_in(const ClusterMember& member) {
  const std::string_view tag = member.tag(deployments_tag);
  std::uint64_t version = 0;
  std::from_chars(tag.data(), tag.data() + tag.size(), version);
  return version;
}

}  // namespace

std::string_view Deployments::folder_in(const ClusterMember& member) {
  const std::string_view tag = member.tag(deployments_tag);
  const auto dot = tag.find('.');
  return dot == tag.npos ? std::string_view() : tag.substr(dot + 1);
}

Deployments::Deployments(Executor& loop, Log& log, DeploymentStore& store, ServiceKeeper& keeper, Hooks hooks)
    : loop_(loop),
      log_(log),
      store_(store),
      keeper_(keeper),
      hooks_(std::move(hooks)),
      reports_(loop.clock(), hooks_.send) {}

void Deployments::tick() {
  if (fetch_again_at_ != Instant{} && loop_.clock().now() >= fetch_again_at_) {
    fetch_again_at_ = {};
    cluster_changed(hooks_.view());  // gossip reports only changes, and there may be none
  }
  if (refresh_table()) return;
  keep_services();
  run_rollouts();
}

bool Deployments::refresh_table() {
  const DeploymentTable before = store_.table();
  const Result<bool> newer = store_.refresh();
  if (!newer && std::exchange(problem_, newer.error().message()) != newer.error().message())
    log_.error("Deploy", "{}; until it is corrected or removed, nothing is deployed from it", problem_);
  const bool is_sealed_now =
      store_.lacks_seal() && store_.may_change() && save([](DeploymentTable&) { return Result<void>(); });
  if (!is_sealed_now && !newer.value_or(false)) return false;
  problem_.clear();
  table_changed(before);
  return true;
}

std::vector<std::string> Deployments::packages() const {
  std::vector<std::string> all;
  for (const Deployment& deployment : store_.table().deployments) {
    for (const std::string& package : {deployment.package, deployment.rollout.package})
      if (!package.empty()) all.push_back(package);
    for (const Deployment::Release& release : deployment.history) all.push_back(release.package);
    for (const auto& [node, package] : deployment.canaries) all.push_back(package);
    if (!deployment.before) continue;
    for (const auto& [node, package] : deployment.before->canaries) all.push_back(package);
  }
  return all;
}

bool Deployments::is_deployed(std::string_view node, std::string_view package) const {
  const ClusterViewPtr view = hooks_.view();
  const ClusterMember* const member = view->find(node);
  if (member == nullptr) return false;
  const Value row = hooks_.row_of(*member);
  return std::ranges::any_of(store_.table().deployments, [&](const Deployment& deployment) {
    return is_deployed_to(deployment, row, package);
  });
}

// ---------------------------------------------------------------- this node's services

void Deployments::keep_services() {
  if (store_.table().deployments.empty()) return;
  const ClusterViewPtr view = hooks_.view();
  const ClusterMember* const self = view->find(hooks_.node_id);
  if (self == nullptr) return;
  const Value row = hooks_.row_of(*self);
  const std::vector<Value> neighbours = neighbours_of(*self);
  std::vector<ServiceKeeper::Order> orders;
  for (const Deployment& deployment : store_.table().deployments)
    orders.push_back({.service = deployment.service,
                      .wanted = wanted_on(deployment, row, neighbours),
                      .may_replace = deployment.may_replace(hooks_.node_id),
                      .is_watched = deployment.is_rolling(),
                      .is_deploying = deployment.is_rolling() && !deployment.rollout.is_rolling_back &&
                                      deployment.rollout.has_reached(hooks_.node_id),
                      .attempt = deployment.at});
  keeper_.keep(orders);
}

std::vector<Value> Deployments::neighbours_of(const ClusterMember& member) const {
  std::vector<Value> rows;
  const std::string_view folder = member.is_self ? std::string_view(hooks_.folder) : folder_in(member);
  if (folder.empty()) return rows;
  for (const ClusterMember& other : hooks_.view()->members())
    if (other.id != member.id && (other.is_self ? hooks_.folder : folder_in(other)) == folder &&
        other.status != MemberStatus::left)
      rows.push_back(hooks_.row_of(other));
  return rows;
}

// ---------------------------------------------------------------- one table for all

void Deployments::table_changed(const DeploymentTable& before) {
  const DeploymentTable& table = store_.table();
  unstored_ = {};
  stalled_.clear();
  hooks_.announce(fmt::format("{}.{}", table.version, hooks_.folder));
  for (const Deployment& deployment : table.deployments) {
    const Deployment* const old = before.find(deployment.service);
    const Rollout &now = deployment.rollout, then = old == nullptr ? Rollout() : old->rollout;
    const bool is_same = old != nullptr && old->at == deployment.at && now.status == then.status &&
                         now.step == then.step && now.is_rolling_back == then.is_rolling_back;
    const bool is_from_before_the_start = old == nullptr && !deployment.is_rolling();
    if (is_same || is_from_before_the_start) continue;
    const std::string_view status = now.is_rolling_back ? "rolling_back" : rollout_status_name(now.status);
    log_.info("Deploy", "{} {}: {}, step {} of {}{}{}", deployment.service, short_hash(now.package), status,
              now.step, now.steps, now.error.empty() ? "" : "; ", now.error);
    hooks_.publish(Value{
        {"node_id", hooks_.node_id},
        {"service", deployment.service},
        {"change", "deployment"},
        {"reason", fmt::format("{} {}, step {} of {}", short_hash(now.package), status, now.step, now.steps)},
        {"package", now.package},
        {"rollout", status},
        {"step", now.step},
        {"steps", now.steps}});
  }
  keep_services();
}

std::vector<std::uint64_t> Deployments::known_versions() const {
  std::vector<std::uint64_t> versions;
  for (const ClusterMember& member : hooks_.view()->members()) versions.push_back(version_in(member));
  return versions;
}

/// Takes the newer table from the coordinator if it has it: the version that another node announces may be false.
void Deployments::cluster_changed(const ClusterViewPtr& view) {
  reports_.forget_except([&](std::string_view id) { return view->find(id) != nullptr; });
  const ClusterMember* source = nullptr;
  for (const ClusterMember& member : view->members()) {
    const bool is_newer =
        !member.is_self && member.is_living() && version_in(member) > store_.table().version;
    if (is_newer && (source == nullptr || member.role() == "coordinator")) source = &member;
  }
  if (source != nullptr) fetch(source->id, version_in(*source));
}

/// In local mode the file is the same, and `tick` notices it.
void Deployments::fetch(const std::string& node, std::uint64_t version) {
  if (hooks_.only_coordinator == nullptr || std::exchange(is_fetching_, true)) return;
  hooks_.send({.node = node,
               .purpose = "table of deployments",
               .target = "/peer/deployments",
               .body_limit = DeploymentTable::max_bytes},
              [this, node, version](const Result<std::string>& document) {
                is_fetching_ = false;
                const DeploymentTable before = store_.table();
                const Result<bool> accepted = document ? store_.accept(*document) : fail(document.error());
                if (!accepted) {
                  fetch_again_at_ = loop_.clock().now() + fetch_pause;
                  if (accepted.error().detail()["reason"] == Value("not_stored"))
                    unstored_ = {version,
                                 accepted.error().message() + "; its deployed services are unchanged"};
                  return log_.warn("Deploy", "the deployments of {} could not be taken over: {}", node,
                                   accepted.error().message());
                }
                if (*accepted) table_changed(before);
              });
}

void Deployments::report_one(const std::string& service, std::move_only_function<void(ServiceReport)> done) {
  ServiceReport own = keeper_.report(service);
  if (!own.is_by_hand) return done(std::move(own));
  hooks_.content_of(service, [own, done = std::move(done)](std::string package) mutable {
    own.package = std::move(package);
    done(std::move(own));
  });
}

void Deployments::report(const std::string& from, std::uint64_t version, const std::string& also, Done done) {
  if (version > store_.table().version) fetch(from, version);
  Value services = Value::array();
  for (const Deployment& deployment : store_.table().deployments)
    services.push_back(keeper_.report(deployment.service).to_value());
  Value page{{"version", store_.table().version}, {"folder", hooks_.folder}};
  // A failure with an earlier table says nothing about this one: the disk may have room again.
  if (!unstored_.why.empty() && unstored_.version >= version) page.set("problem", unstored_.why);
  if (also.empty()) return done(std::move(page.set("services", std::move(services))));
  report_one(also, [page = std::move(page), services = std::move(services),
                    done = std::move(done)](ServiceReport own) mutable {
    services.push_back(own.to_value());  // in place of an earlier one
    done(std::move(page.set("services", std::move(services))));
  });
}

// ---------------------------------------------------------------- rollouts

bool Deployments::is_leading() const {
  if (!store_.may_change()) return false;
  if (hooks_.only_coordinator != nullptr) return true;
  const ClusterViewPtr view = hooks_.view();
  if (!view->joined) return false;
  const ClusterMember* leader = nullptr;
  for (const ClusterMember& member : view->members()) {
    if (!member.is_living()) continue;
    const bool is_first_coordinator =
        member.role() == "coordinator" && leader != nullptr && leader->role() != "coordinator";
    if (leader == nullptr || is_first_coordinator) leader = &member;
  }
  return leader != nullptr && leader->is_self;
}

void Deployments::run_rollouts() {
  if (is_asking_ || !std::ranges::any_of(store_.table().deployments, &Deployment::is_rolling) ||
      !is_leading())
    return;
  std::vector<std::string> nodes;
  for (const Deployment& deployment : store_.table().deployments) {
    if (!deployment.is_rolling()) continue;
    const Rollout& rollout = deployment.rollout;
    for (const RolloutNode& node : rollout.nodes)
      if (node.id != hooks_.node_id &&
          (rollout.is_rolling_back ? node.step <= rollout.step : node.step == rollout.step))
        nodes.push_back(node.id);
  }
  std::ranges::sort(nodes);
  nodes.erase(std::ranges::unique(nodes).begin(), nodes.end());
  is_asking_ = true;
  reports_.refresh(std::move(nodes), fresh, store_.table().version, {}, [this] {
    is_asking_ = false;
    advance_rollouts();
  });
}

void Deployments::advance_rollouts() {
  const Instant now = loop_.clock().now();
  std::vector<Deployment> changed;
  for (Deployment deployment : store_.table().deployments) {
    const auto look = [&](const std::string& node) { return progress_of(node, deployment.service); };
    const bool is_revoked = deployment.is_rolling() && !deployment.rollout.is_rolling_back &&
                            hooks_.revocations->is_revoked(deployment.credential);
    if (is_revoked) stop_rollout(deployment, "the access of " + deployment.by + " has ended");
    if (is_revoked || watches_[deployment.service].advance(deployment, look, now))
      changed.push_back(std::move(deployment));
  }
  if (changed.empty()) return;
  const DeploymentTable before = store_.table();
  const bool is_saved = save([&](DeploymentTable& table) -> Result<void> {
    for (const Deployment& deployment : changed) {
      Deployment* const known = table.find(deployment.service);
      // An administrator may have changed it meanwhile.
      if (known != nullptr && known->at == deployment.at &&
          known->rollout.is_rolling_back == before.find(deployment.service)->rollout.is_rolling_back)
        *known = deployment;
    }
    return {};
  });
  if (!is_saved) return;
  for (const Deployment& deployment : changed)
    if (const Deployment* const now = store_.table().find(deployment.service);
        now != nullptr && now->at == deployment.at && !now->is_rolling())
      hooks_.record_end(*now);
  table_changed(before);
}

bool Deployments::save(const DeploymentStore::Edit& edit) {
  const Result<void> saved = store_.change(edit, known_versions());
  const std::string why = saved ? "" : saved.error().message() + "; rollouts wait until it can be written";
  if (std::exchange(stalled_, why) != why && !saved) log_.error("Deploy", "{}", why);
  return saved.has_value();
}

NodeProgress Deployments::progress_of(const std::string& node, const std::string& service) const {
  using Presence = NodeProgress::Presence;
  const ClusterViewPtr view = hooks_.view();
  const ClusterMember* const member = view->find(node);
  if (member == nullptr) return {};
  if (member->is_self) return {Presence::alive, true, keeper_.report(service)};
  if (!member->is_living()) return {.presence = Presence::gone};
  const NodeReports::Report* const known = reports_.find(node);
  if (known == nullptr || loop_.clock().now() - known->at > 2 * NodeReports::timeout)
    return {.presence = Presence::alive};
  if (known->is_unsuitable) return {.presence = Presence::unsuitable};
  const auto report = known->services.find(service);
  return {Presence::alive, true, report == known->services.end() ? ServiceReport() : report->second,
          known->problem};
}

// ---------------------------------------------------------------- what administrators order

Result<void> Deployments::check_may_change() const {
  if (store_.may_change()) return {};
  return fail(hooks_.only_coordinator());
}

/// How the services are on all other nodes that can be reached.
void Deployments::ask_all(const std::string& also, Job done) {
  refresh_table();
  std::vector<std::string> others;
  for (const ClusterMember& member : hooks_.view()->members())
    if (!member.is_self && member.is_living() && !member.tag("inst").empty()) others.push_back(member.id);
  reports_.refresh(std::move(others), {}, store_.table().version, also, std::move(done));
}

Result<Value> Deployments::change(const std::string& service, const FleetNodes& nodes, bool is_dry_run,
                                  const Caller& by, const Plan& plan) {
  if (hooks_.revocations->is_revoked(by)) return fail(Errc::unauthenticated, "revoked");
  const Result<Deployment> planned = plan(store_.table().find(service));
  if (!planned) return fail(planned.error());
  if (is_dry_run) return deployment_page(*planned, nodes).set("dry_run", true);
  const DeploymentTable before = store_.table();
  const auto edit = [&](DeploymentTable& table) -> Result<void> {
    Deployment* const current = table.find(service);
    Result<Deployment> next = plan(current);  // another node of this machine may have changed the table
    if (!next) return fail(next.error());
    next->credential = by.credential;
    if (current == nullptr) return table.add(*std::move(next));
    *current = *std::move(next);
    return {};
  };
  if (auto changed = store_.change(edit, known_versions()); !changed)
    return fail(changed.error().code(), changed.error().message() + "; no node was changed",
                changed.error().detail());
  table_changed(before);
  ask_all({}, [] {});  // tells them the new version
  return deployment_page(*store_.table().find(service), nodes);
}

/// In local mode any node may write the table, and one of protocol level 1 would drop the canaries from it.
Result<void> Deployments::check_canaries_survive(const FleetNodes& nodes) const {
  const auto older = std::ranges::find_if(
      nodes, [](const FleetNode& node) { return !node.is_off && protocol_level_of(node.row) < 2; });
  if (hooks_.only_coordinator != nullptr || older == nodes.end()) return {};
  return fail(Error(Errc::conflict, "canary: " + older->id + " runs an older p2p_admin; nothing was changed")
                  .with("hint", "restart all nodes of this machine with the new version"));
}

void Deployments::deploy(const Value& body, const Caller& by, Done done) {
  if (auto allowed = check_may_change(); !allowed) return done(fail(allowed.error()));
  Result<DeploymentRequest> read = DeploymentRequest::read(body);
  if (!read) return done(fail(read.error()));
  auto begin = [this, request = *read, by, done = std::move(done)](const ServiceReport& own) mutable {
    const FleetNodes nodes = fleet(&own);
    if (auto checked = request.is_canary ? check_canaries_survive(nodes) : Result<void>(); !checked)
      return done(fail(checked.error()));
    const Author author{by.subject, rfc3339(loop_.clock().wall())};
    done(change(request.service, nodes, request.is_dry_run, by,
                [&](const Deployment* current) { return plan_deployment(current, request, nodes, author); }));
  };
  ask_all(read->service, [this, service = read->service, begin = std::move(begin)]() mutable {
    report_one(service, std::move(begin));
  });
}

void Deployments::roll_back(const std::string& service, bool is_dry_run, const Caller& by, Done done) {
  if (auto allowed = check_may_change(); !allowed) return done(fail(allowed.error()));
  ask_all({}, [this, service, is_dry_run, by, done = std::move(done)]() mutable {
    const FleetNodes nodes = fleet();
    done(change(service, nodes, is_dry_run, by, [&](const Deployment* current) -> Result<Deployment> {
      if (current == nullptr) return fail(no_deployment(service));
      return plan_rollback(*current, nodes, {by.subject, rfc3339(loop_.clock().wall())});
    }));
  });
}

void Deployments::remove(const std::string& service, const Caller& by, Done done) {
  if (auto allowed = check_may_change(); !allowed) return done(fail(allowed.error()));
  ask_all({}, [this, service, by, done = std::move(done)]() mutable {
    const FleetNodes nodes = fleet();
    done(change(service, nodes, false, by, [&](const Deployment* current) -> Result<Deployment> {
      if (current == nullptr) return fail(no_deployment(service));
      return plan_removal(*current, nodes, {by.subject, rfc3339(loop_.clock().wall())});
    }));
  });
}

}  // namespace p2p
