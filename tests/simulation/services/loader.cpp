#include "tests/simulation/services/loader.hpp"

#include <unistd.h>

#include "base/files/read_text.hpp"
#include "hosting/settings/service_toml.hpp"

namespace p2p::sim {

ScriptedLoader::ScriptedLoader(World& world, Node& node, ServiceRegistry& registry, std::string services_dir)
    : world_(world), node_(node), registry_(registry), services_dir_(std::move(services_dir)) {
  registry_.look_for_data = [this](const std::string& name, Job done) {
    look_for_data(name, [done = std::move(done)](const Result<DataLook>&) mutable { done(); });
  };
}

void ScriptedLoader::scan() {
  if (is_stopped_) return;
  for (const Workload& workload : world_.workloads) look(workload.name);
  has_scanned_ = true;
  node_.loop.post_after(500ms, [this] { scan(); });
}

void ScriptedLoader::stop() {
  is_stopped_ = true;
  for (auto& [name, folder] : folders_) cancel_load(folder);
}

void ScriptedLoader::look_for_data(const std::string& name, DataDone done) {
  const std::chrono::microseconds delay =
      world_.site(node_.machine).has_slow_disk ? node_.cluster.dice.between(2s, 8s) : 1ms;
  node_.loop.post_after(delay, [this, name, done = std::move(done)]() mutable {
    const bool has_files = DataFolders::has_files(node_.machine, name);
    registry_.note_data(name, has_files);
    done(DataLook{.has_files = has_files});
  });
}

bool ScriptedLoader::reload(const std::string& name) {
  const auto found = folders_.find(name);
  if (is_stopped_ || found == folders_.end()) return false;
  found->second.is_requested = true;
  node_.loop.post_after(node_.cluster.dice.between(1ms, 20ms), [this, name] { look(name); });
  return true;
}

/// The simulated disk is fast, so a slow removal of the old folder is played here. The watcher is first then.
bool ScriptedLoader::load_installed(const std::string& name) {
  const auto found = folders_.find(name);
  if (is_stopped_ || found == folders_.end()) return false;
  found->second.is_installed = true;
  found->second.installed_at = world_.now() + (node_.cluster.dice.one_in(3) ? 4s : 0s);
  node_.loop.post_after(node_.cluster.dice.between(1ms, 20ms), [this, name] { look(name); });
  return true;
}

void ScriptedLoader::expect_change(const std::string& name) {
  if (const auto found = folders_.find(name); found != folders_.end())
    found->second.installation_load.forget();
}

void ScriptedLoader::stand_by(const std::string& name, const std::string& why) {
  const auto found = folders_.find(name);
  if (is_stopped_ || found == folders_.end()) return;
  const ServiceSlot* const slot = registry_.find_folder(name);
  const bool has_changed = is_busy(name) || (slot != nullptr && !slot->is_idle());
  cancel_load(found->second);
  found->second.is_requested = found->second.is_installed = false;
  found->second.installation_load.forget();
  registry_.disable(name, why, ServiceSlot::Lease::elsewhere);
  if (has_changed) force_load(name);
}

bool ScriptedLoader::is_busy(std::string_view name) const {
  const auto found = folders_.find(name);
  if (found == folders_.end()) return false;
  return found->second.job != 0 || found->second.is_requested || found->second.is_installed ||
         found->second.examined.empty();
}

/// A change that nobody has asked to load must first have settled, which two equal looks show.
void ScriptedLoader::look(const std::string& name) {
  if (is_stopped_) return;
  const std::string path = services_dir_ + '/' + name;
  if (::access(path.c_str(), F_OK) != 0) return notice_missing(name);
  const std::string script = read_text(path + "/script");
  if (!folders_.contains(name)) registry_.report_step(name, "load");
  Folder& folder = folders_[name];
  if (std::exchange(folder.missing_since, std::nullopt)) folder.examined = "(an earlier folder)";
  const bool has_settled = std::exchange(folder.listed, script) == script;
  if (world_.now() >= folder.installed_at && std::exchange(folder.is_installed, false)) {
    if (!folder.installation_load.claim(script)) folder.is_requested = true;
    registry_.publisher().notify_changed(*registry_.find_folder(name));
  }
  if (!std::exchange(folder.is_requested, false) && (!has_settled || script == folder.examined)) return;

  cancel_load(folder);
  folder.examined = script;
  if (const ServiceSlot* const slot = registry_.find_folder(name);
      (slot == nullptr || !slot->is_occupied()) && defers_start(name))
    return registry_.report_step(name, deferred_start_step);
  folder.installation_load.note_load(script);
  folder.job = ++last_job_;
  const auto settings = read_service_toml(name, read_text(path + "/service.toml"));
  if (!settings) return world_.history.fail(settings.error().text());
  spawn({name, folder.job, Version::of_script(script), *settings});
}

/// A running service continues for a while, in case its folder is being replaced.
void ScriptedLoader::notice_missing(const std::string& name) {
  constexpr std::chrono::seconds missing_grace{5};
  const auto found = folders_.find(name);
  if (found == folders_.end()) return;
  Folder& folder = found->second;
  const Instant since = folder.missing_since.value_or(world_.now());
  folder.missing_since = since;
  const ServiceSlot* const slot = registry_.find_folder(name);
  const bool serves = slot != nullptr && slot->running != nullptr;
  if (serves && !folder.is_requested && world_.now() < since + missing_grace) return;
  folders_.erase(found);
  registry_.remove(name);
}

ScriptedLoader::Folder* ScriptedLoader::folder_of(const Load& load) {
  const auto found = folders_.find(load.name);
  return found != folders_.end() && found->second.job == load.job ? &found->second : nullptr;
}

void ScriptedLoader::spawn(const Load& load) {
  Folder* const folder = folder_of(load);
  if (folder == nullptr) return;
  const LeaseAnswer answer = load.settings.exclusive ? ask_lease(load.name) : LeaseAnswer();
  if (load.settings.exclusive && !answer.fence) return wait_for_lease(load, answer);
  registry_.report_step(load.name, "start");
  folder->starting = std::make_unique<ScriptedInstance>(
      Launch{&world_, &node_.machine, load.name, load.version, answer.fence});
  node_.loop.post_after(node_.cluster.dice.between(50ms, 400ms), [this, load] { offer(load); });
}

void ScriptedLoader::wait_for_lease(const Load& load, const LeaseAnswer& answer) {
  using enum ServiceSlot::Lease;
  if (answer.lease != awaited) cancel_load(*folder_of(load));
  if (answer.lease == none)
    return registry_.report_failure(load.name, {"lease", answer.reason, {}, 0, 0, {}});
  if (answer.lease == elsewhere) return registry_.disable(load.name, answer.reason, elsewhere);
  const std::string step = answer.reason.empty() ? "start" : "waiting for its lease: " + answer.reason;
  const ServiceSlot* const slot = registry_.find_folder(load.name);
  if (slot == nullptr || slot->step != step || slot->retry != 0)
    registry_.report_step(load.name, step, answer.reason.empty() ? none : awaited);
  node_.loop.post_after(250ms, [this, load] { spawn(load); });
}

void ScriptedLoader::offer(const Load& load) {
  Folder* const folder = folder_of(load);
  if (folder == nullptr) return;
  std::unique_ptr<ScriptedInstance> instance = std::move(folder->starting);
  folder->job = 0;
  if (instance->process().state() == Process::State::ended)
    return registry_.report_start_failure(load.name, {"start", "its lease has expired", {}, 0, 0, {}});
  registry_.offer(load.name, std::move(instance), load.settings);
}

void ScriptedLoader::cancel_load(Folder& folder) {
  folder.job = 0;
  folder.starting.reset();
}

}  // namespace p2p::sim
