#include "node/deployments.hpp"

#include <algorithm>
#include <charconv>
#include <utility>

#include <fmt/format.h>

#include "bridge/broadcast.hpp"
#include "deploy/package.hpp"
#include "model/method_path.hpp"

namespace p2p {
namespace {

constexpr std::chrono::milliseconds fresh{700};  // a report that is not older is not asked for again
constexpr std::chrono::seconds fetch_pause{10};  // before the next try to take over a table
constexpr std::chrono::milliseconds most_healthy{3'600'000};

std::uint64_t version_in(const ClusterMember& member) {
  const std::string_view tag = member.tag(deployments_tag);
  std::uint64_t version = 0;
  std::from_chars(tag.data(), tag.data() + tag.size(), version);
  return version;
}

std::string_view folder_in(const ClusterMember& member) {
  const std::string_view tag = member.tag(deployments_tag);
  const auto dot = tag.find('.');
  return dot == tag.npos ? std::string_view() : tag.substr(dot + 1);
}

Error no_deployment(const std::string& service) {
  return Error(Errc::not_found, "no deployment of " + service.substr(0, 64))
      .with("hint", "p2p_admin deploy ls");
}

/// Services and states of nodes change, and a node that just restarts must not lose its service: what they select now is
/// meant.
void settle(NodeSelector& select, const std::vector<std::string>& chosen) {
  if (!select.services.empty() || !select.status.empty()) select = NodeSelector{.nodes = chosen};
}

}  // namespace

struct Deployments::Request {
  std::string service, package;
  BroadcastOptions options;
  std::chrono::milliseconds healthy_for{10'000};
  bool may_roll_back = true, replace = false;

  [[nodiscard]] static Result<Request> read(Value body);
};

Result<Deployments::Request> Deployments::Request::read(Value body) {
  if (!body.is_object()) return fail(Errc::invalid_request, "body: expected an object");
  Request request;
  Value options = Value::object();
  const auto is_flag = [](const Value& value) { return value.kind() == Value::Kind::boolean; };
  for (Member& member : body.make_object()) {
    const std::string& key = member.first;
    const Value& value = member.second;
    if (value.is_null()) continue;
    if (key == "service" && value.is_string()) {
      request.service = value.as_string();
    } else if (key == "package" && value.is_string()) {
      request.package = value.as_string();
    } else if (key == "rollback" && is_flag(value)) {
      request.may_roll_back = value.as_bool();
    } else if (key == "replace" && is_flag(value)) {
      request.replace = value.as_bool();
    } else if (key == "healthy_for_ms" && value.kind() == Value::Kind::integer && value.as_int() >= 0 &&
               value.as_int() <= most_healthy.count()) {
      request.healthy_for = std::chrono::milliseconds(value.as_int());
    } else if (key == "select" || key == "batch" || key == "max_failures") {
      options.set(key, std::move(member.second));
    } else {
      return fail(Errc::invalid_params,
                  key.substr(0, 64) +
                      ": expected service and package as texts, select, batch, max_failures, "
                      "healthy_for_ms up to 3600000, rollback and replace as true or false");
    }
  }
  if (!is_service_name(request.service) || request.service == "system")
    return fail(Errc::invalid_params, "service: expected the name of a service's folder, and not system");
  if (!is_package_hash(request.package))
    return fail(Errc::invalid_params, "package: expected its hash, 64 hexadecimal digits");
  if (options["batch"].is_null()) options.set("batch", "25%");
  options.set("method",
              "deploy/" + request.service);  // not called; the other options are those of a broadcast
  Result<BroadcastOptions> read = BroadcastOptions::read(std::move(options));
  if (!read) return fail(read.error());
  request.options = *std::move(read);
  if (request.options.select.empty()) request.options.include_self = true;
  return request;
}

Deployments::Deployments(Executor& loop, Log& log, DeploymentStore& store, ServiceKeeper& keeper, Hooks hooks)
    : loop_(loop),
      log_(log),
      store_(store),
      keeper_(keeper),
      hooks_(std::move(hooks)),
      reports_(loop.clock(), hooks_.send) {}

void Deployments::tick() {
  const DeploymentTable before = store_.table();
  if (fetch_again_at_ != Instant{} && loop_.clock().now() >= fetch_again_at_) {
    fetch_again_at_ = {};
    cluster_changed(hooks_.view());  // gossip reports only changes, and there may be none
  }
  const Result<bool> newer = store_.refresh();
  if (!newer && std::exchange(problem_, newer.error().message()) != newer.error().message())
    log_.error("Deploy", "{}; until it is corrected or removed, nothing is deployed from it", problem_);
  if (newer && *newer) {
    problem_.clear();
    return table_changed(before);
  }
  keep_services();
  run_rollouts();
}

std::vector<std::string> Deployments::packages() const {
  std::vector<std::string> all;
  for (const Deployment& deployment : store_.table().deployments) {
    for (const std::string& package : {deployment.package, deployment.rollout.package})
      if (!package.empty()) all.push_back(package);
    all.insert(all.end(), deployment.previous.begin(), deployment.previous.end());
  }
  return all;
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
                      .may_replace = deployment.replace,
                      .is_watched = deployment.is_rolling()});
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
  if (source != nullptr) fetch(source->id);
}

/// In local mode the file is the same, and `tick` notices it.
void Deployments::fetch(const std::string& node) {
  if (hooks_.only_coordinator == nullptr || std::exchange(is_fetching_, true)) return;
  hooks_.send({.node = node,
               .purpose = "table of deployments",
               .target = "/peer/deployments",
               .body_limit = DeploymentTable::max_bytes},
              [this, node](const Result<std::string>& document) {
                is_fetching_ = false;
                const DeploymentTable before = store_.table();
                const Result<bool> accepted = document ? store_.accept(*document) : fail(document.error());
                if (!accepted) {
                  fetch_again_at_ = loop_.clock().now() + fetch_pause;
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
  if (version > store_.table().version) fetch(from);
  Value services = Value::array();
  for (const Deployment& deployment : store_.table().deployments)
    services.push_back(keeper_.report(deployment.service).to_value());
  Value page{{"version", store_.table().version}, {"folder", hooks_.folder}};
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
    if (watches_[deployment.service].advance(deployment, look, now)) changed.push_back(std::move(deployment));
  }
  if (changed.empty()) return;
  const DeploymentTable before = store_.table();
  const auto saved = store_.change(
      [&](DeploymentTable& table) -> Result<void> {
        for (const Deployment& deployment : changed) {
          Deployment* const known = table.find(deployment.service);
          // An administrator may have changed it meanwhile.
          if (known != nullptr && known->at == deployment.at &&
              known->rollout.is_rolling_back == before.find(deployment.service)->rollout.is_rolling_back)
            *known = deployment;
        }
        return {};
      },
      known_versions());
  if (!saved) return log_.error("Deploy", "the rollout cannot go on: {}", saved.error().message());
  for (const Deployment& deployment : changed)
    if (const Deployment* const now = store_.table().find(deployment.service);
        now != nullptr && now->at == deployment.at && !now->is_rolling())
      hooks_.record_end(*now);
  table_changed(before);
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
  if (report == known->services.end()) return {.presence = Presence::alive, .has_report = true};
  return {Presence::alive, true, report->second};
}

// ---------------------------------------------------------------- what administrators order

Result<void> Deployments::check_may_change() const {
  if (store_.may_change()) return {};
  return fail(hooks_.only_coordinator());
}

/// How the services are on all other nodes that can be reached.
void Deployments::ask_all(const std::string& also, Job done) {
  std::vector<std::string> others;
  for (const ClusterMember& member : hooks_.view()->members())
    if (!member.is_self && member.is_living() && !member.tag("inst").empty()) others.push_back(member.id);
  reports_.refresh(std::move(others), {}, store_.table().version, also, std::move(done));
}

void Deployments::change(const DeploymentStore::Edit& edit, const std::string& service, Done done) {
  const DeploymentTable before = store_.table();
  if (auto changed = store_.change(edit, known_versions()); !changed) return done(fail(changed.error()));
  table_changed(before);
  ask_all({}, [] {});  // tells them the new version
  const Deployment* const deployment = store_.table().find(service);
  done(deployment == nullptr ? Value() : page_of(*deployment));
}

void Deployments::deploy(const Value& body, const Caller& by, Done done) {
  if (auto allowed = check_may_change(); !allowed) return done(fail(allowed.error()));
  Result<Request> request = Request::read(body);
  if (!request) return done(fail(request.error()));
  ask_all(request->service, [this, request = *request, by, done = std::move(done)]() mutable {
    const std::string service = request.service;
    report_one(service, [this, request = std::move(request), by = std::move(by), done = std::move(done)](
                            const ServiceReport& own) mutable { plan(request, by, own, std::move(done)); });
  });
}

void Deployments::plan(const Request& request, const Caller& by, const ServiceReport& own, Done done) {
  const ClusterViewPtr view = hooks_.view();
  Value rows = Value::array();
  for (const ClusterMember& member : view->members()) rows.push_back(hooks_.row_of(member));
  const std::vector<std::string> chosen = choose_nodes(request.options, rows, {}).ids;
  if (chosen.empty())
    return done(
        fail(Error(Errc::node_not_found, "no node matches; see p2p_admin nodes").with("reason", "no_match")));
  std::vector<NodeToPlan> nodes;
  std::vector<std::string> by_hand;
  for (const std::string& id : chosen) {
    const ClusterMember* const member = view->find(id);
    if (member == nullptr)
      return done(fail(Error(Errc::node_not_found, "no node " + id).with("hint", "p2p_admin nodes")));
    if (member->tag("inst").empty()) continue;  // not a node of this program
    const std::optional<ServiceReport> report = member->is_self ? own : report_of(id, request.service);
    const bool is_other = report && report->package != request.package;  // the same content is no loss
    if (is_other && report->is_by_hand) by_hand.push_back(id);
    nodes.push_back(
        {.id = id,
         .folder = std::string(member->is_self ? std::string_view(hooks_.folder) : folder_in(*member)),
         .before = report ? report->package : ""});
    if (const auto* const known = reports_.find(id); known != nullptr) nodes.back().folder = known->folder;
  }
  if (!by_hand.empty() && !request.replace)
    return done(
        fail(Error(Errc::conflict,
                   fmt::format(
                       "{} has a folder {} that was put there by hand{}", by_hand.front(), request.service,
                       by_hand.size() == 1 ? std::string()
                                           : fmt::format(", and so have {} other nodes", by_hand.size() - 1)))
                 .with("reason", "by_hand")
                 .with("hint", "--replace takes its place; the old one is kept for a rollback")));
  Deployment next{.service = request.service, .package = request.package, .select = request.options.select};
  settle(next.select, chosen);
  next.replace = request.replace;
  next.by = by.subject;
  next.at = rfc3339(loop_.clock().wall());
  next.rollout.nodes = plan_steps(nodes, request.options.batch);
  next.rollout.max_failures =
      request.options.max_failures ? request.options.max_failures->limit(nodes.size()) : 0;
  next.rollout.healthy_for = request.healthy_for;
  next.rollout.may_roll_back = request.may_roll_back;
  change(
      [&](DeploymentTable& table) -> Result<void> {
        Deployment* const current = table.find(next.service);
        if (current != nullptr && current->is_rolling())
          return fail(Error(Errc::conflict, fmt::format("a rollout of {} is running, which {} began",
                                                        next.service, current->by))
                          .with("hint", fmt::format("p2p_admin deploy watch {0}, or: deploy rollback {0}",
                                                    next.service)));
        if (current != nullptr) {
          *current = begin_rollout(current, next);
          return {};
        }
        return table.add(begin_rollout(nullptr, next));
      },
      request.service, std::move(done));
}

void Deployments::roll_back(const std::string& service, const Caller& by, Done done) {
  if (auto allowed = check_may_change(); !allowed) return done(fail(allowed.error()));
  ask_all({}, [this, service, by = by.subject, done = std::move(done)]() mutable {
    change([&](DeploymentTable& table) { return begin_return(table, service, by); }, service,
           std::move(done));
  });
}

Result<void> Deployments::begin_return(DeploymentTable& table, const std::string& service,
                                       const std::string& by) const {
  Deployment* const current = table.find(service);
  if (current == nullptr) return fail(no_deployment(service));
  if (current->rollout.is_rolling_back)
    return fail(Errc::conflict, service + " is being rolled back already");
  if (current->is_rolling() || current->rollout.status == RolloutStatus::failed) {
    p2p::roll_back(*current, "by " + by);
    return {};
  }
  if (current->previous.empty())
    return fail(Error(Errc::conflict, "no version of " + service + " is known from before")
                    .with("hint", "p2p_admin deploy rm " + service + " removes it from all nodes"));
  Deployment next = *current;
  next.package = current->previous.front();
  next.by = by;
  next.at = rfc3339(loop_.clock().wall());
  next.rollout = {.healthy_for = std::chrono::milliseconds(0), .may_roll_back = false};
  for (const std::string& node : nodes_of(*current)) {
    const std::optional<ServiceReport> report = report_of(node, service);
    next.rollout.nodes.push_back({.id = node, .step = 1, .before = report ? report->package : ""});
  }
  next.rollout.max_failures = next.rollout.nodes.size();
  std::vector<std::string> older(current->previous.begin() + 1, current->previous.end());
  *current = begin_rollout(current, std::move(next));
  current->previous = std::move(older);  // a further rollback goes on from there
  return {};
}

void Deployments::remove(const std::string& service, const Caller& by, Done done) {
  if (auto allowed = check_may_change(); !allowed) return done(fail(allowed.error()));
  const auto forget = [this, service, by = by.subject](DeploymentTable& table) -> Result<void> {
    Deployment* const current = table.find(service);
    if (current == nullptr || (current->package.empty() && !current->is_rolling()))
      return fail(no_deployment(service));
    // The entry stays: nodes that are off now find there that the service is to go.
    current->package.clear();
    current->previous.clear();
    current->before.reset();
    current->by = by;
    current->at = rfc3339(loop_.clock().wall());
    current->rollout = {.status = RolloutStatus::done};
    return {};
  };
  ask_all({}, [this, service, forget, done = std::move(done)]() mutable {
    change(forget, service, std::move(done));
  });
}

}  // namespace p2p
