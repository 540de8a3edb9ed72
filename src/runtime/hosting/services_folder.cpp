#include "hosting/services_folder.hpp"

#include <algorithm>
#include <filesystem>
#include <system_error>
#include <utility>

#include "base/files/transient_error.hpp"
#include "base/text/text_encoding.hpp"
#include "base/text/trimmed.hpp"
#include "base/threads/pool_job.hpp"
#include "hosting/environments/environment_cleaner.hpp"
#include "hosting/folder/folder_check.hpp"
#include "hosting/tasks/remembered_name.hpp"
#include "hosting/templates/new_service.hpp"

namespace p2p {
namespace {

// in case something in the services folder is written all the time
constexpr std::chrono::seconds max_scan_delay{3};
constexpr std::chrono::seconds disk_interval{2};

CompileSetup setup_of(const HostingSettings& settings) {
  CompileSetup setup;
  setup.compiler = settings.compiler;
  setup.sdk_include = settings.sdk_include;
  setup.sdk_library = settings.sdk_library;
  setup.extra_flags = flags_of_this_program();
  std::error_code error;
  const auto services = std::filesystem::absolute(settings.services_dir, error).lexically_normal();
  setup.services_dir = (services.has_filename() ? services : services.parent_path()).string();
  return setup;
}

/// Makes the paths absolute, because compilers run in other directories.
HostingSettings absolute(HostingSettings settings) {
  std::error_code error;
  for (std::string* path : {&settings.state_dir, &settings.sdk_include, &settings.sdk_library})
    *path = std::filesystem::absolute(*path, error).lexically_normal().string();
  while (settings.services_dir.size() > 1 && settings.services_dir.ends_with('/'))
    settings.services_dir.pop_back();
  return settings;
}

}  // namespace

ServicesFolder::ServicesFolder(Loop& loop, Log& log, ServiceRegistry& registry, HostingSettings settings)
    : loop_(loop),
      log_(log),
      registry_(registry),
      settings_(absolute(std::move(settings))),
      setup_(setup_of(settings_)),
      store_(settings_.state_dir),
      compiler_(std::make_unique<Compiler>(
          loop, Compiler::Settings{settings_.compiler, settings_.compile_timeout, settings_.compile_jobs,
                                   [limits = settings_.limits] { return read_machine_load(limits); }})),
      sdk_header_(std::make_unique<SdkHeaderMaker>(loop, log, *compiler_, store_, setup_)) {}

ServicesFolder::~ServicesFolder() { stop(); }

void ServicesFolder::start() {
  registry_.look_for_data = std::bind_front(&ServicesFolder::look_before_update, this);
  read_disabled();
  adopt_programs();
  if (settings_.watch) {
    FolderWatch::Hooks hooks;
    hooks.changed = [this](const std::string& name, bool list_soon) {
      const auto shares = [](const auto& entry) { return !entry.second->shared_packages.empty(); };
      if (Folder* at = find_or_add(name))
        schedule_listing(*at, list_soon ? library_settle_time : settle_time);
      else if (classify_folder_name(name) == FolderName::invalid || name.starts_with("main.") ||
               std::ranges::any_of(folders_, shares))  // it may be a base.txt for all services
        rescan_soon();
    };
    hooks.rescan_needed = [this] { rescan_soon(); };
    watch_ = std::make_unique<FolderWatch>(loop_, log_, settings_.services_dir, std::move(hooks));
  }
  const auto sweep = [store = store_] {
    store.remove_leftovers();
    return true;
  };
  run_on_pool(loop_, alive_, sweep, [this](bool) { rescan(); });
  if (!kept_versions) return;
  EnvironmentPlaces places{settings_.services_dir, settings_.hosts.environments, settings_.hosts.path(),
                           settings_.accounts};
  environment_cleaner_ = std::make_unique<EnvironmentCleaner>(
      loop_, log_, std::move(places), *settings_.hosts.environment_holds, kept_versions);
}

void ServicesFolder::stop() {
  if (std::exchange(stopped_, true)) return;
  registry_.look_for_data = nullptr;
  alive_.reset();
  if (survivors_) survivors_->stop();
  if (scan_timer_ != 0) loop_.cancel(scan_timer_);
  if (disk_timer_ != 0) loop_.cancel(disk_timer_);
  for (const auto& [name, at] : folders_) {
    if (at->timer != 0) loop_.cancel(std::exchange(at->timer, 0));
    at->starting.reset();
    at->adopting.reset();
  }
  watch_.reset();
  environment_cleaner_.reset();
  sdk_header_.reset();
  compiler_.reset();
}

bool ServicesFolder::reload(const std::string& name) {
  const auto found = folders_.find(name);
  if (stopped_ || found == folders_.end() || !found->second->is_registered) return false;
  LoadMark::remove(store_.folder(name));
  registry_.name_claims().allow_copy(name);
  request_load(name);
  return true;
}

bool ServicesFolder::load_installed(const std::string& name) {
  const auto found = folders_.find(name);
  if (stopped_ || found == folders_.end() || !found->second->is_registered) return false;
  found->second->is_installed = true;
  request_load(name, Request::list);
  return true;
}

void ServicesFolder::expect_change(const std::string& name) {
  if (const auto found = folders_.find(name); found != folders_.end())
    found->second->installation_load.forget();
}

bool ServicesFolder::is_busy(std::string_view name) const {
  const auto found = folders_.find(name);
  if (found == folders_.end()) return false;
  const Folder& at = *found->second;
  return at.is_registered &&
         (at.job != 0 || at.request != Request::none || at.is_installed || at.examined_stamp.empty());
}

ServicesFolder::Folder* ServicesFolder::find_or_add(const std::string& name) {
  if (classify_folder_name(name) != FolderName::service) return nullptr;
  const auto found = folders_.find(name);
  if (found != folders_.end()) return found->second.get();
  if (folders_.size() >= ServicesListing::max_folders) return nullptr;
  return folders_.emplace(name, std::make_unique<Folder>(name)).first->second.get();
}

// ---------------------------------------------------------------- disabled services

void ServicesFolder::read_disabled() {
  if (!settings_.read_disabled) return;
  const Result<std::string> text = settings_.read_disabled();
  if (!text && text.error().code() != Errc::not_found)
    log_.error("Hosting",
               "the list of disabled services in the state directory cannot be read, so all services are "
               "enabled: {}; use `p2p_admin service disable` again for those that should not run",
               text.error().message());
  if (!text) return;
  for (std::string_view rest = without_byte_order_mark(*text); !rest.empty();) {
    const std::string_view line = rest.substr(0, rest.find('\n'));
    rest.remove_prefix(std::min(rest.size(), line.size() + 1));
    const std::string name(trimmed(line, " \t\r"));
    if (classify_folder_name(name) == FolderName::service)
      disabled_.insert(name);
    else if (!name.empty())
      log_.error("Hosting",
                 "the list of disabled services in the state directory contains '{}', which is not a valid "
                 "service name and is ignored; if a service that should be disabled is running, use "
                 "`p2p_admin service disable` again",
                 name);
  }
}

Result<void> ServicesFolder::save_disabled() {
  if (!settings_.write_disabled) return {};
  std::string text;
  for (const std::string& name : disabled_) text += name + '\n';
  return settings_.write_disabled(text);
}

/// Saved first, so that a service reported as disabled stays disabled.
Result<void> ServicesFolder::disable(const std::string& name) {
  Folder* at = find_or_add(name);
  if (at == nullptr || !at->is_registered) return fail(Errc::service_not_found, "there is no folder " + name);
  if (disabled_.insert(name).second)
    if (auto saved = save_disabled(); !saved) {
      disabled_.erase(name);
      return saved;
    }
  stop_service(*at, disabled_by_operator);
  return {};
}

Result<void> ServicesFolder::enable(const std::string& name) {
  if (disabled_.erase(name) == 0) return {};
  if (auto saved = save_disabled(); !saved) {
    disabled_.insert(name);
    return saved;
  }
  registry_.name_claims().allow_copy(name);
  request_load(name);
  return {};
}

void ServicesFolder::hold(const std::string& name, const std::string& why) {
  held_[name] = why;
  const auto found = folders_.find(name);
  // A program that is being adopted is stopped when its folder is examined.
  if (found != folders_.end() && found->second->is_registered && !found->second->adopting &&
      !disabled_.contains(name))
    stop_service(*found->second, why);
}

void ServicesFolder::release(const std::string& name) {
  if (held_.erase(name) == 0) return;
  registry_.name_claims().allow_copy(name);
  request_load(name);
}

bool ServicesFolder::has_stopped(const std::string& name) const {
  const ServiceSlot* const slot = registry_.find_folder(name);
  return !is_busy(name) && !has_stopping_unit(name) &&
         (slot == nullptr || (slot->is_idle() && !slot->is_occupied()));
}

void ServicesFolder::stop_service(Folder& at, const std::string& why, ServiceSlot::Lease lease) {
  cancel_work(at);
  at.main_files.clear();  // nothing runs that could miss them
  registry_.disable(at.name, why, lease);
}

void ServicesFolder::stand_by(const std::string& name, const std::string& why) {
  const auto found = folders_.find(name);
  if (stopped_ || found == folders_.end() || !found->second->is_registered) return;
  const ServiceSlot* slot = registry_.find_folder(name);
  // A new version may not be exclusive.
  const bool has_changed = is_busy(name) || (slot != nullptr && !slot->is_idle());
  stop_service(*found->second, why, ServiceSlot::Lease::elsewhere);
  if (has_changed) request_load(name);
}

void ServicesFolder::request_load(const std::string& name, Request request) {
  Folder* at = stopped_ || !folders_.contains(name) ? nullptr : find_or_add(name);
  if (at == nullptr) return;
  at->request = std::max(at->request, request);
  note_change(*at);
  schedule_listing(*at, next_loop_turn);
}

void ServicesFolder::force_load(const std::string& name) {
  const auto found = folders_.find(name);
  const ServiceSlot* slot = registry_.find_folder(name);
  if (found != folders_.end() && slot != nullptr && slot->is_retry) return try_again(*found->second);
  request_load(name);
}

/// As the last try was: a version that waits for the operator, and was not loaded, goes on waiting.
void ServicesFolder::try_again(const Folder& at) {
  const bool is_forced = at.was_forced || !at.code.empty();
  request_load(at.name, is_forced ? Request::load : Request::examine);
}

/// While services have failed for want of room: a look at the disk costs less than a try, so it can be more frequent.
void ServicesFolder::watch_disk(bool was_full) {
  if (disk_timer_ != 0 || stopped_) return;
  disk_timer_ = loop_.post_at(loop_.clock().now() + disk_interval, [this, was_full] {
    const auto has_room = [state = settings_.state_dir] { return disk_error(state, room_for_build).empty(); };
    run_on_pool(loop_, alive_, has_room, [this, was_full](bool is_writable) {
      disk_timer_ = 0;
      std::vector<const Folder*> waiting;
      for (const auto& [name, at] : folders_)
        if (const ServiceSlot* slot = registry_.find_folder(name);
            slot != nullptr && slot->transient_failures > 0)
          waiting.push_back(at.get());
      if (!is_writable && !waiting.empty()) return watch_disk(true);
      if (!was_full) return;
      for (const Folder* at : waiting) try_again(*at);
    });
  });
}

// ---------------------------------------------------------------- scans

void ServicesFolder::rescan_soon() {
  const Instant now = loop_.clock().now();
  if (scan_wanted_since_ == Instant{}) scan_wanted_since_ = now;
  if (scan_timer_ != 0 && now - scan_wanted_since_ > max_scan_delay) return;
  if (scan_timer_ != 0) loop_.cancel(scan_timer_);
  scan_timer_ = loop_.post_at(now + settle_time, [this] { rescan(); });
}

void ServicesFolder::rescan() {
  if (stopped_) return;
  if (scan_timer_ != 0) loop_.cancel(std::exchange(scan_timer_, 0));
  scan_wanted_since_ = {};
  if (scan_ != Listing::none) {
    scan_ = Listing::outdated;
    return;
  }
  scan_ = Listing::running;
  if (watch_) watch_->watch_root();
  run_on_pool(
      loop_, alive_, [services = settings_.services_dir] { return list_services(services); },
      [this](ServicesListing all) { on_scan(std::move(all)); });
}

void ServicesFolder::on_scan(ServicesListing all) {
  const bool is_outdated = std::exchange(scan_, Listing::none) == Listing::outdated;
  log_scan(all);
  report_problems(all);
  std::set<std::string> found;
  for (FolderListing& listing : all.folders) {
    found.insert(listing.name);
    Folder* at = find_or_add(listing.name);
    if (at != nullptr && at->listing == Listing::none) on_listing(std::move(listing));
  }
  std::vector<std::string> others;  // listed separately: they may have been created during the scan
  for (const auto& [name, at] : folders_)
    if (!found.contains(name)) others.push_back(name);
  if (all.unreadable.empty())
    for (const std::string& name : others) start_listing(name);
  for (const auto& [name, at] : folders_) check_shared_packages(*at);
  first_scan_done_ = true;
  remove_unused_builds();
  scan_timer_ = loop_.post_at(loop_.clock().now() + settings_.scan_interval, [this] {
    scan_timer_ = 0;
    rescan();
  });
  if (is_outdated) rescan();
}

/// Runs after the first scan, then once a day.
void ServicesFolder::remove_unused_builds() {
  const Instant now = loop_.clock().now();
  if (removed_unused_at_ != Instant{} && now - removed_unused_at_ < std::chrono::hours(24)) return;
  removed_unused_at_ = now;
  // Not on the pool, where it could delete the name of a service that is loaded meanwhile.
  forget_unused_names(settings_.accounts, settings_.services_dir,
                      [this](const std::string& folder) { return registry_.find_folder(folder) != nullptr; });
  const auto forget = [store = store_] {
    store.remove_unused(std::filesystem::file_time_type::clock::now());
    return true;
  };
  run_on_pool(loop_, alive_, forget, [](bool) {});
}

void ServicesFolder::log_scan(const ServicesListing& all) {
  const auto is_first_time = [this](const std::string& what) {
    return logged_.size() < 1000 && logged_.insert(what).second;
  };
  if (all.unreadable.empty() && !all.exists && is_first_time("/missing"))
    log_.info("Hosting", "the services folder {} does not exist yet; create it to add services",
              settings_.services_dir);
  if (all.builtin_ignored && is_first_time("/system"))
    log_.debug("Hosting",
               "the folder named system is ignored, because that name belongs to the built-in service");
  if (all.too_many && is_first_time("/many"))
    log_.warn("Hosting",
              "{} has more than {} folders, and the rest are not loaded; move folders that are not services "
              "elsewhere",
              settings_.services_dir, ServicesListing::max_folders);
}

/// What is wrong with the folder as a whole, or with parts that belong to no service.
void ServicesFolder::report_problems(const ServicesListing& all) {
  const std::string& services = settings_.services_dir;
  std::vector<std::string> problems;
  if (!all.unreadable.empty())
    problems.push_back(services + " cannot be read: " + all.unreadable +
                       "; running services continue until you fix this");
  for (const std::string& name : all.invalid_names) {
    const std::string close = suggest_service_name(name);
    problems.push_back(name + ": not a valid name for a service" +
                       (close.empty() ? "; it must match [a-z][a-z0-9_-]{0,63}"
                                      : "; run: mv " + quoted_for_shell(services + '/' + name) + ' ' +
                                            quoted_for_shell(services + '/' + close)));
  }
  for (const std::string& name : all.stray_files)
    problems.push_back(services + '/' + name + " is ignored: each service needs a folder of its own in " +
                       services);
  registry_.folder_reports().report_folder_problems(std::move(problems));
}

}  // namespace p2p
