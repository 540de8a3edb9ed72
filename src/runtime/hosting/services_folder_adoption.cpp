// The part of ServicesFolder for programs that outlive their node.
//
// A survivor becomes the running version first, with its recorded settings, so it is listed whatever has happened to
// its folder. Then the folder is examined as usual. If nothing differs, the survivor only gets the files for its next
// start; otherwise an ordinary update or removal follows.
#include <fmt/ranges.h>

#include "host/launcher_client.hpp"
#include "hosting/services_folder.hpp"
#include "hosting/settings/service_toml.hpp"

namespace p2p {
namespace {

constexpr std::chrono::milliseconds adoption_poll{10}, adoption_timeout{30'000}, launcher_poll{1000};

/// Of what a program gets from the node's own environment.
std::string digest_of_environment(const HostPaths& paths, const ProcessSettings& process) {
  const auto variables = environment_of(paths, ServiceSource::Kind::program, process);
  return hex(as_text(sha256(fmt::to_string(fmt::join(variables, "\n")))));
}

}  // namespace

void ServicesFolder::adopt_programs() {
  survivors_ =
      std::make_shared<SurvivingPrograms>(loop_, log_, settings_.accounts, settings_.hosts.stopping_units);
  for (const auto& [name, record] : survivors_->take_over()) {
    const auto settings = read_service_toml(name, record.service_toml);
    Folder* const at = find_or_add(name);
    if (at != nullptr && settings && settings->process.program)
      adopt(*at, record, *settings);
    else
      survivors_->end(name, record.slot);
  }
}

void ServicesFolder::adopt(Folder& at, const ProgramRecord& record, const ServiceSettings& settings) {
  // The last copy of `claim` goes with the host, or when the adoption fails. What still runs then is unwanted.
  const std::shared_ptr<void> claim(
      nullptr, [weak = std::weak_ptr(survivors_), name = at.name, slot = record.slot](void*) {
        if (const auto survivors = weak.lock()) survivors->end(name, slot);
      });
  HostLaunch launch = make_launcher(settings_.hosts, settings_.services_dir, at.name,
                                    ServiceSource::Kind::program, "", settings)();
  launch.start_timeout = adoption_timeout;
  launch.content = record.content;
  launch.adopted = {record.host, record.port, record.variables, claim};
  launch.account = {.port = settings_.accounts.port,
                    .service = at.name,
                    .program = {{true, settings.stop,
                                 UnitRunner{record.slot, record.uid, record.runner_pid, record.cgroup}}}};
  launch.record.forget = recorder_for(at.name, {}).forget;
  // An update replaces the record, and may then exit while this program still lingers.
  launch.record.write = [weak = std::weak_ptr(survivors_), name = at.name, record](const auto&...) {
    if (const auto survivors = weak.lock()) survivors->write(name, record);
  };
  at.is_registered = true;
  registry_.report_step(at.name, "start");
  auto connected = [this, &at, record, settings](Result<std::unique_ptr<HostInstance>> instance) {
    if (instance) {
      log_.info("Hosting", "{}: adopting the program, which has kept running", at.name);
      at.adopted_environment = record.environment;
      registry_.offer(at.name, *std::move(instance), settings);
      registry_.folder_reports().report_program(at.name, record.program);
    } else {
      log_.warn("Hosting", "{}: replacing the program, because it cannot be adopted: {}", at.name,
                instance.error().message());
    }
    finish_adoption(at);
  };
  at.adopting = HostInstance::start(
      {loop_, log_, registry_.home_runner()}, [launch] { return launch; }, record.content,
      std::move(connected));
}

/// Listings are ignored until then, so the folder is not erased.
void ServicesFolder::finish_adoption(Folder& at) {
  loop_.post_at(loop_.clock().now() + adoption_poll, [this, alive = std::weak_ptr(alive_), &at] {
    if (alive.expired()) return;
    if (const ServiceSlot* slot = registry_.find_folder(at.name);
        slot != nullptr && slot->candidate != nullptr)
      return finish_adoption(at);
    at.adopting.reset();
    start_listing(at.name);
  });
}

/// Variables are not compared here: ServiceVars notices when they differ.
bool ServicesFolder::keeps_adopted(Folder& at, const ExaminationResult& result) {
  const ServiceSlot* const slot = registry_.find_folder(at.name);
  if (at.was_forced || !result.account.own || slot == nullptr || slot->running == nullptr || !slot->is_idle())
    return false;
  ServiceInstance& instance = slot->running->instance();
  if (!instance.outlives_node() || instance.has_loaded_code() || instance.content_hash() != result.content ||
      instance.program().host != settings_.hosts.ports->host() ||
      at.adopted_environment != digest_of_environment(settings_.hosts, result.settings.process))
    return false;
  dynamic_cast<HostInstance&>(instance).set_launcher(launcher_for(at.name, result, {}));
  note_loaded(at, result);
  note_package(at, result.content);
  registry_.confirm_program(at.name);
  on_work_done(at);
  return true;
}

ProgramRecorder ServicesFolder::recorder_for(const std::string& name, const ExaminationResult& result) const {
  const std::weak_ptr weak = survivors_;
  ProgramRecord record{.service_toml = result.service_toml,
                       .content = result.content,
                       .program = result.program,
                       .environment = digest_of_environment(settings_.hosts, result.settings.process)};
  auto write = [weak, name, record](const UnitRunner& runner, const ProgramStart& start) mutable {
    record.slot = runner.slot;
    record.uid = runner.uid;
    record.runner_pid = runner.pid;
    record.cgroup = runner.cgroup;
    record.host = start.host;
    record.port = start.port;
    record.variables = start.variables;
    if (const auto survivors = weak.lock()) survivors->write(name, record);
  };
  return {std::move(write), [weak, name](std::uint32_t slot) {
            if (const auto survivors = weak.lock()) survivors->forget(name, slot);
          }};
}

void ServicesFolder::await_launcher(const std::string& name) {
  loop_.post_at(loop_.clock().now() + launcher_poll, [this, alive = std::weak_ptr(alive_), name] {
    if (alive.expired() || !folders_.contains(name)) return;
    if (!is_launcher_running()) return await_launcher(name);
    request_load(name, Request::examine);
  });
}

bool ServicesFolder::has_stopping_unit(const std::string& folder) const {
  return settings_.hosts.stopping_units->contains(folder);
}

bool ServicesFolder::must_end_programs() const { return survivors_ && survivors_->must_end(); }

}  // namespace p2p
