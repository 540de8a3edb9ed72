#include "deploy/releases/restored_releases.hpp"

#include <algorithm>
#include <array>
#include <filesystem>
#include <sstream>

#include <fmt/format.h>

#include "base/files/read_text.hpp"
#include "base/text/trimmed.hpp"
#include "base/threads/pool_job.hpp"
#include "deploy/releases/release_output.hpp"
#include "hosting/accounts/account_record.hpp"
#include "hosting/service_actions.hpp"
#include "hosting/service_loader.hpp"
#include "hosting/settings/service_toml.hpp"
#include "model/method_path.hpp"
#include "model/value_text.hpp"

namespace p2p {
namespace {

constexpr std::array<std::string_view, 5> restored_stage_names{"due", "started", "failed", "lacked_copy",
                                                               "unknown"};
constexpr std::chrono::seconds pause_after_unstarted_release{5};

/// Its `release` is empty if the service has no such command, or is no program.
Result<ProgramSettings> installed_program(const std::string& services, const std::string& folder) {
  const std::string path = fmt::format("{}/{}/{}", services, folder, service_toml_name);
  const auto settings = read_service_toml(folder, read_text(path, service_toml_limit + 1));
  if (!settings) return fail(Errc::invalid_params, settings.error().text());
  return settings->process.program.value_or(ProgramSettings());
}

/// It has other services too, and all that have their own account, since the node cannot read their folders.
std::vector<std::string> programs_with_data(const std::filesystem::path& home) {
  std::vector<std::string> folders;
  for (const std::string_view place : {std::string_view("data"), AccountRecord::folder_name}) {
    std::error_code error;
    for (std::filesystem::directory_iterator each(home / place, error), end; !error && each != end;
         each.increment(error))
      if (std::string name = each->path().filename();
          is_service_name(name) && (place != "data" || has_data(each->path())))
        folders.push_back(std::move(name));
  }
  return folders;
}

}  // namespace

RestoredReleases::RestoredReleases(DeployContext& node, const DeploymentStore& table)
    : node_(node), table_(table) {
  load();
  const std::weak_ptr alive = alive_;
  node.loader.defers_start = [this, alive, first = node.loader.defers_start](const std::string& folder) {
    return (first && first(folder)) || (!alive.expired() && defers_start(folder));
  };
  // Only a person can tell whether it is safe to repeat a command that has failed.
  node.actions.on_admin_restart = [this, alive,
                                   first = node.actions.on_admin_restart](const std::string& folder) {
    if (first) first(folder);
    if (alive.expired()) return;
    const auto found = services_.find(folder);
    if (found == services_.end()) return;
    Service& service = found->second;
    if (service.run) return service.run->request_copy();
    if (!service.record.awaits_person()) return;
    service.is_copy_allowed = std::exchange(service.record, {}).stage == Stage::lacked_copy;
  };
}

// ---------------------------------------------------------------- the file

/// Each line has a folder, a stage and the record's text.
void RestoredReleases::load() {
  const Result<Secret> text = node_.state.read(file());
  if (!text) {
    if (text.error().code() != Errc::not_found) distrust_all_data(first_line(text.error().message()));
    return;
  }
  bool is_damaged = false;
  std::istringstream lines{std::string(text->reveal())};
  for (std::string line; std::getline(lines, line);) {
    std::istringstream words(line);
    std::string folder, stage, rest;
    std::getline(words >> folder >> stage, rest);
    const auto* const name = std::ranges::find(restored_stage_names, stage);
    if (!is_service_name(folder) || name == restored_stage_names.end()) {
      is_damaged = true;
      continue;
    }
    Service& service = services_[folder];
    service.record = {static_cast<Stage>(name - restored_stage_names.begin()),
                      std::string(trimmed(rest, " "))};
    service.is_wanted = service.record.stage == Stage::started;
  }
  if (is_damaged) distrust_all_data((node_.state.path() / file()).native() + " is damaged");
}

/// The next `save` replaces the file, and these records with it. Those of services without a release command end at their start.
void RestoredReleases::distrust_all_data(const std::string& why) {
  node_.log.error("Deploy", "it is not known which restored data awaits its release command: {}", why);
  for (const std::string& folder : programs_with_data(node_.state.path() / node_.home))
    if (const auto [found, is_new] = services_.try_emplace(folder); is_new)
      found->second.record = {
          Stage::unknown,
          fmt::format(
              "its data may have been restored without its release command, because the list of restores was "
              "unreadable ({1}); run the command and start the copy with `p2p_admin service restart {0} "
              "--node {2}`",
              folder, why, node_.facts.node_id)};
}

Result<void> RestoredReleases::save() const {
  std::string text;
  for (const auto& [folder, service] : services_)
    text += fmt::format("{} {} {}\n", folder,
                        restored_stage_names.at(static_cast<std::size_t>(service.record.stage)),
                        service.record.text);
  return node_.state.write(file(), text);
}

/// An outdated entry is on the safe side: after the node's next start, it keeps the copy from starting unchecked.
void RestoredReleases::save_or_log(const std::string& folder) const {
  if (auto saved = save(); !saved)
    node_.log.warn("Deploy", "{}: the state of its restored data cannot be saved: {}", folder,
                   saved.error().message());
}

void RestoredReleases::forget(const std::string& folder) {
  if (services_.erase(folder) > 0) save_or_log(folder);
}

// ---------------------------------------------------------------- requests

Result<void> RestoredReleases::expect_restore(const std::string& folder) {
  const auto [found, is_new] = services_.try_emplace(folder);
  Service& service = found->second;
  service.before_restore.emplace(is_new ? std::nullopt : std::optional(service.record));
  service.record = {};
  service.is_copy_allowed = false;
  Result<void> saved = save();
  if (!saved) end_restore(folder, false);
  return saved;
}

void RestoredReleases::end_restore(const std::string& folder, bool is_replaced) {
  const auto found = services_.find(folder);
  if (found == services_.end()) return;
  Service& service = found->second;
  const std::optional<std::optional<Record>> before = std::exchange(service.before_restore, std::nullopt);
  if (!before) return;
  if (is_replaced) {
    service.is_wanted = node_.services.find_folder(folder) != nullptr;
    service.next_try = {};
    return advance(folder, service);
  }
  if (!*before) return forget(folder);
  service.record = **before;
  save_or_log(folder);
}

Result<bool> RestoredReleases::has_released(const std::string& folder) const {
  const auto found = services_.find(folder);
  if (found == services_.end()) return true;
  const Service& service = found->second;
  if (service.run || service.is_reading) return false;
  if (!service.record.text.empty()) return fail(Errc::unavailable, service.record.text);
  return !service.is_wanted;
}

bool RestoredReleases::is_running(std::string_view folder) const {
  const auto found = services_.find(folder);
  return found != services_.end() &&
         (found->second.is_reading || found->second.record.stage == Stage::started || found->second.run);
}

void RestoredReleases::note_released(const std::string& folder) {
  if (!services_.contains(folder) || is_running(folder) || node_.loader.is_held(folder)) return;
  forget(folder);
  node_.loader.force_load(folder);
}

bool RestoredReleases::defers_start(const std::string& folder) {
  const auto found = services_.find(folder);
  if (found == services_.end()) return false;
  Service& service = found->second;
  if (service.run) return !service.run->needs_copy();
  service.is_wanted = true;
  node_.loop.post([this, alive = std::weak_ptr(alive_)] {
    if (!alive.expired()) tick();
  });
  return true;
}

// ---------------------------------------------------------------- one run

void RestoredReleases::tick() {
  // A copy that has outlived its node was allowed to start.
  const auto ended = std::erase_if(services_, [this](const auto& each) {
    if (each.second.record.stage != Stage::unknown || each.second.is_reading) return false;
    const ServiceSlot* const slot = node_.services.find_folder(each.first);
    return slot != nullptr && slot->running != nullptr;
  });
  if (ended > 0) save_or_log("a running copy");
  for (auto& [folder, service] : services_) advance(folder, service);
}

void RestoredReleases::advance(const std::string& folder, Service& service) {
  if (!service.is_wanted || service.run || service.is_reading || node_.is_stopping ||
      node_.clock.now() < service.next_try || !node_.loader.first_scan_done() || node_.loader.is_held(folder))
    return;
  const Deployment* const deployment = table_.snapshot().find(folder);
  if (const ReleaseRun* const other = deployment == nullptr ? nullptr : deployment->active_release();
      other != nullptr && other->node == node_.facts.node_id &&
      other->status == ReleaseRun::Status::running && service.record.stage != Stage::started)
    return;
  service.is_reading = true;
  run_on_pool(
      node_.loop, alive_,
      [services = node_.config.services_dir, folder] { return installed_program(services, folder); },
      [this, folder](const Result<ProgramSettings>& program) { on_settings(folder, program); });
}

void RestoredReleases::on_settings(const std::string& folder, const Result<ProgramSettings>& program) {
  Service& service = services_.at(folder);
  service.is_reading = service.is_wanted = false;
  const bool was_started = service.record.stage == Stage::started;
  if (node_.services.find_folder(folder) == nullptr && !was_started) return;  // it has been removed
  if (!program && !was_started)
    return on_end(folder, {RestoredRun::Outcome::unstarted, program.error().message()});
  if (!was_started && program->release.empty()) {
    forget(folder);
    return node_.loader.force_load(folder);
  }
  if (service.record.awaits_person()) return show_failure(folder, service.record);
  RestoredRun::Hooks hooks{
      .record_start =
          [this, folder](const std::string& id) {
            services_.at(folder).record = {Stage::started, id};
            return save();
          },
      .ended = [this, folder](const RestoredRun::Outcome& outcome) { on_end(std::string(folder), outcome); }};
  service.run =
      std::make_unique<RestoredRun>(node_, folder, program.value_or(ProgramSettings()), std::move(hooks));
  if (std::exchange(service.is_copy_allowed, false)) service.run->allow_copy();
  service.run->begin(was_started ? service.record.text : "");
}

void RestoredReleases::on_end(const std::string& folder, const RestoredRun::Outcome& outcome) {
  using enum RestoredRun::Outcome::Kind;
  if (outcome.kind == done) {
    node_.log.info("Deploy", "{}: the release command has succeeded on the restored data", folder);
    forget(folder);
    return node_.loader.force_load(folder);
  }
  Service& service = services_.at(folder);
  const bool has_lacked_copy = service.run && service.run->has_lacked_copy();
  service.run.reset();
  const std::string error = release_line(first_line(node_.log.masked(outcome.error)));
  if (has_lacked_copy) {
    service.record = {
        Stage::lacked_copy,
        fmt::format(
            "its release command has failed on the restored data, perhaps because it needs the running copy: "
            "{1}; restore another archive, or stop the clients of its port and run `p2p_admin service "
            "restart "
            "{0} --node {2}`, which starts the copy on the unmigrated data if the command fails again",
            folder, error, node_.facts.node_id)};
  } else if (outcome.kind == failed) {
    service.record = {
        Stage::failed,
        fmt::format("its release command has failed on the restored data: {1}; restore another "
                    "archive, or fix the data with `p2p_admin run --in {0}` and repeat the command "
                    "with `p2p_admin service restart {0} --node {2}`",
                    folder, error, node_.facts.node_id)};
  } else if (node_.loader.is_disabled(folder)) {
    service.record = {Stage::due,
                      "it is disabled, and its release command has not succeeded on the restored data: " +
                          error + "; the command runs when the service is enabled"};
  } else {
    service.record = {Stage::due, "its release command cannot start on the restored data: " + error};
    service.is_wanted = true;
    service.next_try = node_.clock.now() + pause_after_unstarted_release;
  }
  save_or_log(folder);
  show_failure(folder, service.record);
}

void RestoredReleases::show_failure(const std::string& folder, const Record& record) {
  const ServiceSlot* const slot = node_.services.find_folder(folder);
  if (slot == nullptr || slot->order == ServiceSlot::Order::remove || node_.loader.is_disabled(folder) ||
      node_.loader.is_held(folder))
    return;
  if (slot->status == ServiceStatus::starting || !slot->reason ||
      !slot->reason->message.starts_with(record.text))
    node_.services.report_failure(folder, {"release", record.text, {}, 0, 0, {}});
}

}  // namespace p2p
