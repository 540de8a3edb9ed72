#include "tests/simulation/services/deployer.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "deploy/changes/deployment_changes.hpp"
#include "deploy/routes/deployment_reader.hpp"

namespace p2p::sim {

Deployer::Deployer(World& world, const Workload& its_workload)
    : workload(its_workload),
      world_(world),
      dice_(world.cluster.dice),
      may_use_coordinators_(dice_.one_in(4)),
      replaces_unhealthy_(dice_.one_in(3)) {}

// ---------------------------------------------------------------- making changes

bool Deployer::is_deployment_due() const {
  if (trial_ == Trial::must_fail) return false;
  return !deployed_ || (is_winding_down_ && (deployed_->is_bad() || is_partial_ || is_beyond_repair()));
}

/// A restore has lost the package, and no copy is left. Only a new deployment helps then, as the nodes say.
bool Deployer::is_beyond_repair() const {
  const Host* const writer = world_.writer();
  if (world_.restored_at == Instant{} || writer == nullptr || !world_.serving(workload.name).empty())
    return false;
  const PackageStore packages(writer->node.context.state.directory("packages").value());
  return !packages.has(pack_version(workload, world_.runtime, *deployed_).hash);
}

void Deployer::update(Behaviour behaviour) {
  deploy(*world_.writer(), {static_cast<int>(versions_.size()) + 1, behaviour});
}

void Deployer::move_to(const std::string& node, bool is_exclusive) {
  Workload as = workload;
  as.is_exclusive = is_exclusive;
  deploy(*world_.writer(), {static_cast<int>(versions_.size()) + 1, Behaviour::good}, as, node);
}

void Deployer::roll_back() {
  const Host& writer = *world_.writer();
  begin(Kind::roll_back, writer, change_ ? "undo the rollout" : "roll back");
  writer.changes().roll_back(workload.name, {}, administrator(), response_.from(writer.node.machine));
}

void Deployer::remove() {
  const Host& writer = *world_.writer();
  begin(Kind::remove, writer, "remove");
  writer.changes().remove(workload.name, false, {}, administrator(), response_.from(writer.node.machine));
}

void Deployer::change_something() {
  const Host* const writer = world_.writer();
  if (writer == nullptr || response_.is_awaited() || !deployed_) return;
  if (change_) {
    if (change_->kind == Kind::deploy && change_->confirmed_at) roll_back();
    return;
  }
  // Administrators often try the same version again when a copy is broken.
  if (world_.serving(workload.name).size() < workload.wanted() && dice_.one_in(2))
    return deploy(*writer, *deployed_);
  const std::size_t choice = dice_.below(12);
  if (choice < 2) {
    remove();
  } else if (choice < 4) {
    roll_back();
  } else if (choice < 6) {
    deploy(*writer, *deployed_);
  } else {
    update(static_cast<Behaviour>(choice - 6));
  }
}

Deployer::Change& Deployer::begin(Kind kind, const Host& writer, const std::string& what) {
  world_.history.note(fmt::format("> {}: {}", workload.name, what));
  world_.changed_at[workload.name] = world_.now();
  if (kind != Kind::remove && deployed_ && !deployed_->is_bad() && !is_partial_)
    world_.changing.insert(workload.name);
  world_.updating_to.erase(workload.name);
  for (const Machine* machine : world_.cluster.members())
    world_.site(*machine).started_in_update.erase(workload.name);
  page_ = {};
  // Undoing a rollout that has just ended is an ordinary rollback, so both count from the beginning of that rollout.
  const Instant began = change_ ? change_->began : world_.now();
  return change_.emplace(Change{.kind = kind, .began = began, .writer = &writer.node.machine});
}

void Deployer::deploy(const Host& writer, Version version) { deploy(writer, version, workload, {}); }

/// `node` is empty for the usual selection.
void Deployer::deploy(const Host& writer, Version version, const Workload& as, const std::string& node) {
  const PackedVersion packed = pack_version(as, world_.runtime, version);
  versions_[packed.hash] = version;
  writer.upload(packed);
  begin(Kind::deploy, writer, "deploy " + version.script()).version = version;
  if (world_.changing.contains(workload.name)) world_.updating_to[workload.name] = version.number;
  DeploymentRequest request = request_for(packed, as);
  if (!node.empty()) request.select = {.nodes = {node}};
  writer.changes().deploy(request, {}, administrator(), response_.from(writer.node.machine));
}

DeploymentRequest Deployer::request_for(const PackedVersion& packed, const Workload& as) {
  DeploymentRequest request{.service = workload.name,
                            .package = packed.hash,
                            .batch = {1},
                            .healthy_for = 4s,
                            .service_toml = packed.service_toml};
  // It changes selectors, and updates services that stop first while other machines are off.
  request.accept.add(Risk::Kind::removal);
  request.accept.add(Risk::Kind::outage);
  if (workload.copies == 0) {
    request.select.nodes = {"w1", "w2"};
    return request;
  }
  request.copies = WantedCopies{workload.copies};
  if (!may_use_coordinators_ || workload.keeps_data()) request.select.roles = {"worker"};
  if (replaces_unhealthy_) request.replace_unhealthy = 20s;
  if (as.is_exclusive) request.failover = dice_.pick<std::chrono::seconds>({10s, 20s, 40s});
  return request;
}

// ---------------------------------------------------------------- following them

void Deployer::tick() {
  if (!change_ && trial_ != Trial::none) watch_trial();
  if (is_idle() && looked_at_ >= world_.restored_at) return;
  const Host* const writer = world_.writer();
  if (change_) {
    if (change_->kind != Kind::look) world_.changed_at[workload.name] = world_.now();
    if (const auto response = response_.take()) take_response(*change_, *response);
    if (!response_.is_awaited()) follow(*change_);
  } else if (writer != nullptr && looked_at_ < world_.restored_at) {
    change_ = Change{.began = world_.now(), .next_look = world_.now() + 10s};
  } else if (writer != nullptr && is_deployment_due() && world_.now() >= deploy_at_) {
    update();
  }
}

void Deployer::take_response(Change& change, const Result<DeploymentPage>& response) {
  if (response) {
    change.confirmed_at = response->at;
    return;
  }
  world_.history.note(fmt::format("> {}: {}", workload.name, response.error().message()));
  if (response.error().detail()["reason"] == Value("by_hand"))
    world_.history.fail("nobody has installed a service manually, but: " + response.error().message());
  if (response.error().detail()["reason"] == Value("release_running"))
    world_.history.count("a deployment was refused while a release command ran");
  change.next_look = world_.now() + 10s;  // it may take effect even so
}

void Deployer::follow(Change& change) {
  if (const auto page = page_.take()) {
    if (!*page && page->error().code() != Errc::not_found) return;
    const DeploymentPage& known = page->value_or(DeploymentPage{.rollout = {{RolloutStatus::done}}});
    if (known.rollout.rollout.status == RolloutStatus::running) return;
    conclude(change, known);
    return change_.reset();
  }
  const Host* const writer = world_.writer();
  if (writer == nullptr || page_.is_awaited() || world_.now() < change.next_look) return;
  if (std::exchange(change.writer, &writer->node.machine) != &writer->node.machine && change.confirmed_at)
    world_.history.count("the writer changed during a rollout");
  change.next_look = world_.now() + 2s;
  writer->reader().read(workload.name, page_.from(writer->node.machine));
}

/// A version that has run nowhere may be rolled back long after its deployment has ended.
void Deployer::watch_trial() {
  if (trial_ == Trial::must_fail) world_.changed_at[workload.name] = world_.now();
  if (const auto page = page_.take();
      page && *page && (*page)->rollout.rollout.status != RolloutStatus::done) {
    world_.history.count("a version on trial was rolled back");
    change_ = Change{.began = world_.now()};
    return;
  }
  const Host* const writer = world_.writer();
  if (writer == nullptr || page_.is_awaited() || world_.now() < next_trial_look_) return;
  next_trial_look_ = world_.now() + 2s;
  writer->reader().read(workload.name, page_.from(writer->node.machine));
}

void Deployer::conclude(const Change& change, const DeploymentPage& page) {
  const Rollout& rollout = page.rollout.rollout;
  const std::string package = page.package.value_or("");
  const std::optional<Version> earlier =
      std::exchange(deployed_, package.empty() ? std::nullopt : std::optional(versions_.at(package)));
  is_partial_ = rollout.status == RolloutStatus::failed;
  kept_.clear();
  for (const std::string& node : rollout.kept_nodes) kept_[node] = versions_.at(rollout.package);
  if (!deployed_ || rollout.status != RolloutStatus::done || rollout.count(RolloutNode::Outcome::good) > 0)
    trial_ = Trial::none;
  else if (change.kind == Kind::deploy && deployed_ != earlier && deployed_->is_bad())
    trial_ = Trial::must_fail;
  else
    trial_ = Trial::may_fail;
  looked_at_ = world_.now();
  deploy_at_ = world_.now() + dice_.between(0s, world_.runtime.stop_time + 12s);
  world_.changing.erase(workload.name);
  world_.updating_to.erase(workload.name);
  world_.history.note(fmt::format("> {}: {}; deployed: {}", workload.name,
                                  rollout_status_name(rollout.status),
                                  deployed_ ? deployed_->script() : "nothing"));
  if (!change.confirmed_at || world_.restored_at >= change.began) return;
  if (page.at != *change.confirmed_at)
    return world_.history.fail("a confirmed change of " + workload.name + " is lost");
  if (rollout.status == RolloutStatus::done)
    check_success(change, page);
  else if (change.kind == Kind::deploy)
    check_failure(change, page);
}

void Deployer::check_success(const Change& change, const DeploymentPage& page) {
  if (change.kind == Kind::remove) {
    if (deployed_) world_.history.fail(workload.name + " is still deployed after its removal");
    return world_.history.count("a service was removed");
  }
  if (!deployed_ || (change.kind == Kind::deploy && *deployed_ != change.version))
    return world_.history.fail("the rollout of " + workload.name +
                               " is done, but another version is deployed");
  world_.history.count(change.kind == Kind::deploy ? "a rollout succeeded"
                                                   : "an earlier version was restored");
  for (const RolloutNode& node : page.rollout.rollout.nodes) {
    Site& site = world_.site(world_.cluster.machine(node.id));
    if (node.outcome == RolloutNode::Outcome::good &&
        site.passed_at[{workload.name, deployed_->number}] < change.began)
      world_.history.fail(
          fmt::format("the rollout of {} {} has succeeded on {} without a passed health check", workload.name,
                      deployed_->script(), node.id));
  }
}

void Deployer::check_failure(const Change& change, const DeploymentPage& page) {
  world_.history.count("a rollout was rolled back");
  const auto has_failed = [&](const ReleaseCommand& command) {
    return command.service == workload.name && command.version == change.version.number && command.fails;
  };
  if (std::ranges::any_of(world_.releases, has_failed)) return;
  if (!change.version.is_bad() && !world_.had_trouble_since(change.began - 60s) &&
      !world_.cluster.has_random_faults())
    world_.history.fail(fmt::format("the rollout of {} {} has failed without a reason: {}", workload.name,
                                    change.version.script(), page.rollout.rollout.error));
}

std::string Deployer::difference() const {
  if (trial_ == Trial::must_fail)
    return fmt::format("{} {} has passed nowhere, but is not rolled back", workload.name,
                       deployed_->script());
  const auto is_active = [this](const Process* each) {
    return each->launch.service == workload.name && each->is_active();
  };
  const auto active = static_cast<std::size_t>(std::ranges::count_if(world_.processes, is_active));
  const std::vector<const Process*> serving = world_.serving(workload.name);
  if (serving.size() != workload.wanted() || active != workload.wanted())
    return fmt::format("{} has {} processes and {} ready copies instead of {}", workload.name, active,
                       serving.size(), workload.wanted());
  for (const Process* process : serving) {
    const auto kept = kept_.find(process->launch.machine->id);
    if (kept != kept_.end() && process->launch.version == kept->second) continue;
    if (process->launch.version != deployed_ &&
        !world_.host(*process->launch.machine)->has_failed_update(workload.name))
      return process->title() + " is not the deployed version, and its node does not say so";
  }
  return {};
}

}  // namespace p2p::sim
