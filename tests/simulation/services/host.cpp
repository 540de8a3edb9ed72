#include "tests/simulation/services/host.hpp"

#include <algorithm>

#include "deploy/packages/package_store.hpp"
#include "leases/leases_feature.hpp"
#include "tests/simulation/services/rules.hpp"
#include "vars/vars_feature.hpp"

namespace p2p::sim {
namespace {

Config config_of(const Machine& machine) {
  Config config;
  config.services_dir = machine.disk.path() / "services";
  std::filesystem::create_directory(config.services_dir);
  return config;
}

}  // namespace

Host::Host(World& world, Node& its_node)
    : node(its_node),
      world_(world),
      site_(world.site(node.machine)),
      config_(config_of(node.machine)),
      bridge_(node.runner, node.context.log, {node.machine.id, node.context.facts.role}),
      dependencies_{node.runner,
                    bridge_,
                    node.context.log,
                    metrics_,
                    node.context.facts.version,
                    [this](const std::string&) { return Result<std::string>(config_.services_dir); }},
      services_(node.methods, dependencies_, ServiceTimeouts{},
                [this](Job job) { node.loop.post(std::move(job)); },
                {.reload_folder = [this](const std::string& folder) { loader_.force_load(folder); },
                 .loaded = [](const std::string&, const std::string&, bool) {},
                 .any_changed = [this] { health_.update(); }}),
      health_(services_, node.context.random, node.context.log,
              {.changed = [] {}, .announce = [](const std::string&, const std::string&) {}}),
      loader_(world, node, services_, config_.services_dir),
      actions_(node.loop, services_, loader_),
      for_vars_{node.context, services_, health_, loader_, notifications_},
      for_deploy_{node.context, config_,  view_,      services_,      health_,
                  loader_,      actions_, variables_, notifications_, release_tasks_},
      for_leases_{node.context, view_, services_, loader_, placements_} {
  site_.host = this;
}

Host::~Host() { site_.host = nullptr; }

void Host::install() {
  Providing<Variables> vars = install_vars(for_vars_);
  InstalledDeploy deploy = install_deploy(for_deploy_, std::bind_front(&Host::refuse_calls, this)).value();
  node.add(std::move(vars.feature));
  node.add(std::move(deploy.feature));
  node.add(install_leases(for_leases_).value());
  variables_.connect(vars.provided);
  placements_.connect(deploy.provided.placements);
  notifications_.connect(*this);
  release_tasks_.connect(releases_);

  cluster_vars_ = &dynamic_cast<ClusterVars&>(vars.provided);
  deploy_ = std::make_unique<DeployInterfaces>(deploy.provided);
  changes_ = &deploy.changes;
  copy_changes_ = &deploy.copy_changes;
  reader_ = &deploy.reader;
  reboot_ = std::make_unique<Reboot>(node.context.clock, reboot_hooks(), site_.saved_reboot);
  node.stop_services = std::bind_front(&Host::stop_services, this);
  node.loop.post([this] { reboot_->resume(); });
  node.loop.post_after(10ms, [this] {
    loader_.scan();
    tick();
  });
}

void Host::tick() {
  if (node.context.is_stopping) return;
  health_.update();
  reboot_->step();
  node.loop.post_after(1s, [this] { tick(); });
}

void Host::upload(const PackedVersion& packed) const {
  const PackageStore packages(node.context.state.directory("packages").value());
  if (!packages.has(packed.hash)) packages.add(packed.hash, 0, packed.archive, packed.archive.size()).value();
}

const Process* Host::ready_process(const std::string& service) const {
  const ServiceSlot* const slot = services_.find_folder(service);
  if (slot == nullptr || slot->running == nullptr || slot->running->is_unlisted()) return nullptr;
  const Process& process = dynamic_cast<const ScriptedInstance&>(slot->running->instance()).process();
  return process.is_ready() && health_.has_passed(service) ? &process : nullptr;
}

bool Host::has_failed_update(const std::string& service) const {
  const ServiceSlot* const slot = services_.find_folder(service);
  const auto lacks_version = [&](const FeatureProblem& problem) {
    return problem.id.is(ProblemCode::deployed_version_missing) && problem.id.scope.service == service;
  };
  return (slot != nullptr && slot->update_reason) || std::ranges::any_of(node.problems(), lacks_version);
}

Result<void> Host::report(const FailedWork& work) {
  world_.history.note("notification: " + work.text);
  return {};
}

// ---------------------------------------------------------------- draining, stopping and rebooting

void Host::refuse_calls(bool is_drained) {
  if (is_drained == is_drained_) return;
  world_.history.note(node.machine.id + (is_drained ? " is drained" : " accepts calls"));
  if (is_drained) note_last_copies(world_, *this);
  is_drained_ = is_drained;
  node.gossip.set_tag("drain", is_drained ? "1" : "");
}

void Host::stop_services(Job done) {
  health_.stop();
  node.gossip.set_tag("drain", "1");
  loader_.stop();
  services_.program_shutdown().unlist_programs(
      [this, done = std::move(done)]() mutable { services_.stop_all(std::move(done)); });
}

void Host::shut_down() {
  check_reboot(world_, node.machine);
  ++site_.boots;
  world_.cluster.world.post([&world = world_, &machine = node.machine] {
    world.restart(machine, world.cluster.dice.between(10s, 40s));
  });
}

Reboot::Machine Host::reboot_hooks() {
  NodeDrain& drain = deploy_->drain;
  return {.boot_id = std::to_string(site_.boots),
          .has_systemd = true,
          .reboot_reason = [] { return "a new kernel"; },
          .is_drained = [this] { return is_draining(); },
          .set_drained =
              [this, &drain](bool is_drained) {
                if (!node.context.is_stopping) drain.set_drained(is_drained);
              },
          .running_calls = [] { return 0U; },
          .run = [this](const auto&...) { shut_down(); },
          .stop_command = [] {},
          .save =
              [this](const Value& record, const auto& done) {
                site_.saved_reboot = record;
                node.loop.post([done] { done({}); });
              },
          .on_progress = [] {},
          .check_restart = [this](RestartOptions, const auto& done) { node.loop.post([done] { done({}); }); },
          .drain_after_moves = [&drain](const auto& options) { drain.drain_after_moves(options); },
          .moves = [&drain] { return drain.moves(); },
          .drain_status = [&drain] { return drain.drain_status(); },
          .stop_programs =
              [this](const auto& done) {
                services_.program_shutdown().stop_programs([this, done] {
                  if (!node.context.is_stopping) done();
                });
              },
          .resume_programs = [this] { services_.program_shutdown().resume_programs(); }};
}

}  // namespace p2p::sim
