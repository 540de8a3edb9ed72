// The way of one folder from a change to a running service: list, settle, examine, build, load.
//
// Each step is a function that starts work on the pool, in the compiler or in a process of its own, and the
// next one runs on the loop with the result. Work is numbered: when the folder is removed, disabled or
// changed meanwhile, its number is forgotten, and folder_of_job finds no folder for the result.
#include <algorithm>
#include <filesystem>
#include <system_error>
#include <utility>

#include "archive/package.hpp"
#include "base/files/transient_error.hpp"
#include "base/threads/pool_job.hpp"
#include "hosting/compiling/compile_error.hpp"
#include "hosting/environments/environment_cleaner.hpp"
#include "hosting/folder/main_files.hpp"
#include "hosting/folder/misnamed_files.hpp"
#include "hosting/folder/open_beneath.hpp"
#include "hosting/folder/running_installation.hpp"
#include "hosting/libraries/library.hpp"
#include "hosting/services_folder.hpp"
#include "hosting/settings/misplaced_settings.hpp"
#include "hosting/tasks/remembered_name.hpp"

namespace p2p {
namespace {

// Changes that follow each other faster are those of one checkout or copy: none of its services comes first.
constexpr std::chrono::seconds pause_between_changes{2};
// in case a file in the folder, such as a log, is written all the time
constexpr std::chrono::seconds max_settle_delay{3};
constexpr const char* unknown_settings = "?";  // so that the next version counts as changed

bool skips_release(const ServiceSettings& settings, const std::filesystem::path& folder) {
  std::error_code ignored;
  return settings.process.program && !settings.process.program->release.empty() &&
         !std::filesystem::exists(folder / deployed_mark, ignored);
}

}  // namespace

// ---------------------------------------------------------------- list and settle

/// Lists the folder after `delay`; further events restart the delay.
void ServicesFolder::schedule_listing(Folder& at, std::chrono::milliseconds delay) {
  const Instant now = loop_.clock().now();
  if (at.unsettled_since == Instant{}) at.unsettled_since = now;
  if (at.timer != 0 && now - at.unsettled_since > max_settle_delay) return;
  if (at.timer != 0) loop_.cancel(at.timer);
  at.timer = loop_.post_at(loop_.clock().now() + delay, [this, name = at.name] {
    const auto found = folders_.find(name);
    if (found == folders_.end()) return;
    found->second->timer = 0;
    start_listing(name);
  });
}

void ServicesFolder::start_listing(const std::string& name) {
  Folder* at = find_or_add(name);
  if (at == nullptr) return;
  if (at->listing != Listing::none) {
    at->listing = Listing::outdated;
    return;
  }
  at->listing = Listing::running;
  run_on_pool(
      loop_, alive_,
      [services = settings_.services_dir, name] {
        if (!is_being_installed(open_folder(services), name)) return list_service(services, name);
        FolderListing unread;
        unread.name = name;
        unread.is_being_installed = true;
        return unread;
      },
      [this](FolderListing listing) {
        Folder* seen = find_or_add(listing.name);
        if (seen == nullptr) return;
        if (std::exchange(seen->listing, Listing::none) == Listing::outdated)
          return start_listing(seen->name);
        on_listing(std::move(listing));
      });
}

void ServicesFolder::on_listing(FolderListing listing) {
  Folder* at = find_or_add(listing.name);
  if (at == nullptr || listing.unknown || at->adopting) return;
  if (listing.is_being_installed) {
    if (at->timer == 0) schedule_listing(*at, settle_time);
    at->unsettled_since = {};  // so that the deployment's request for a load is not kept waiting
    return;
  }
  // Changes before the folder was watched have sent no events, so it is listed once more.
  if (watch_ && listing.exists && watch_->watch_service(listing.name, listing.folders) && at->timer == 0)
    schedule_listing(*at, settle_time);
  if (waits_for_missing(*at, listing)) return;
  at->linked_folders = listing.linked;
  if (!listing.exists) return on_no_program(*at, false);
  if (!listing.has_program()) {
    if (at->examined_stamp != listing.stamp) {
      examine_dependents(at->name);  // it may contain headers for other services
      if (const std::string advice = nodejs_advice(listing.files); !advice.empty())
        log_.warn("Hosting", "{} is ignored, because it has no service.toml{}", at->name, advice);
    }
    at->examined_stamp = listing.stamp;
    return at->missing.empty() && !at->lacks_program ? on_no_program(*at, true) : on_program_removed(*at);
  }
  at->lacks_program = false;
  if (!std::exchange(at->is_registered, true)) registry_.report_step(at->name, "load");
  notice_new_name(*at, listing);
  registry_.folder_reports().report_problem(at->name,
                                            misnamed_files_text(listing.files, !listing.is_program));
  registry_.folder_reports().report_page(at->name, listing.has_page() && !listing.problem);
  if (!is_settled(*at, listing)) return;
  if (at->is_installed) follow_installation(*at, listing);
  // A deployment of the files that are there already changes only the mark.
  if (listing.stamp == at->examined_stamp && !at->examined_content.empty()) {
    at->examined_package = listing.package;
    note_package(*at, at->examined_content);
  }
  if (listing.stamp == at->examined_stamp && at->request < Request::examine) return;
  if (std::exchange(at->starting, nullptr) != nullptr) {  // the starting process has old files
    at->job = 0;
    at->code.clear();  // it must start again even if its code turns out to be the same
  }
  if (at->job != 0 && compiler_->is_waiting(at->name)) cancel_build(*at);  // so has the build in the queue
  if (at->job != 0) {
    at->request = std::max(at->request, Request::list);
    return;
  }
  examine_folder(*at, std::move(listing));
}

/// Lets the load that has begun serve the deployment, or requests one as `reload` does.
void ServicesFolder::follow_installation(Folder& at, const FolderListing& listing) {
  if (at.job != 0 && at.job == at.examination) return;  // on_prepared lists the folder again
  at.is_installed = false;
  if (at.request == Request::list) at.request = Request::none;
  const ServiceSlot* const slot = registry_.find_folder(at.name);
  const bool is_held_back = slot == nullptr || !slot->copy_of.empty();
  if (at.installation_load.claim(listing.installation) && !is_held_back)
    return registry_.publisher().notify_changed(*slot);
  LoadMark::remove(store_.folder(at.name));
  registry_.name_claims().allow_copy(at.name);
  at.request = Request::load;
}

/// `mv hello greet` leaves one folder with a new name, and `cp -r` two.
void ServicesFolder::notice_new_name(Folder& at, const FolderListing& listing) {
  if (std::exchange(at.inode, listing.inode) == listing.inode || listing.inode == 0) return;
  for (const auto& [name, other] : folders_)
    if (other.get() != &at && other->inode == listing.inode)
      return registry_.name_claims().report_renamed(at.name);
}

/// Whether nothing has changed for long enough, by the times of the files or because two listings were equal.
/// Otherwise schedules the next listing.
bool ServicesFolder::is_settled(Folder& at, const FolderListing& listing) {
  const auto need = listing.is_single_library() ? library_settle_time : settle_time;
  const Instant now = loop_.clock().now();
  if (at.listed_stamp != listing.stamp) {
    at.listed_stamp = listing.stamp;
    at.listed_at = now;
    if (first_scan_done_) note_change(at);
  }
  const auto age =
      std::chrono::duration_cast<std::chrono::milliseconds>(loop_.clock().wall() - listing.newest);
  const bool writing = watch_ && watch_->is_being_written(at.name);
  const bool delay_exceeded = now - at.unsettled_since > max_settle_delay;
  // A deployment installs a complete folder.
  if (!writing && (at.is_installed || age >= need || now - at.listed_at >= need || delay_exceeded)) {
    at.unsettled_since = {};
    return true;
  }
  const auto rest =
      writing ? settle_time : std::clamp(need - age + next_loop_turn, next_loop_turn, need + next_loop_turn);
  if (at.timer == 0) schedule_listing(at, rest);
  return false;
}

/// Whether a running service goes on although its folder or a main file is missing. Editors, rsync and `mv` take
/// away the old one before the new one is there.
bool ServicesFolder::waits_for_missing(Folder& at, const FolderListing& listing) {
  const Instant now = loop_.clock().now();
  std::string missing = missing_main_file(at.main_files, listing);
  const bool is_new = missing != at.missing;
  if (is_new) at.missing_since = now;
  at.missing = std::move(missing);
  const ServiceSlot* slot = registry_.find_folder(at.name);
  const bool serves = slot != nullptr && slot->running != nullptr;
  const auto end = at.missing_since + settings_.missing_grace;
  if (at.missing.empty() || !serves || at.request == Request::load || at.is_installed || now >= end)
    return false;
  if (is_new)
    log_.info("Hosting",
              "{}: its {} is missing; the service keeps running for {:.0f} s in case it is being "
              "replaced",
              at.name, at.missing, seconds(settings_.missing_grace));
  if (at.timer == 0)
    schedule_listing(at, std::chrono::duration_cast<std::chrono::milliseconds>(end - now) + next_loop_turn);
  at.unsettled_since = {};  // this wait is none for files to settle
  return true;
}

/// The program is gone for good, but other files are left: shown until it is back or the folder is removed too.
void ServicesFolder::on_program_removed(Folder& at) {
  if (std::exchange(at.lacks_program, true)) return;
  const std::string why = at.missing + " is missing";
  stop_service(at, why);
  registry_.report_failure(at.name, {"load", why + ": put it back, or remove the folder", at.name, 0, 0, {}});
}

/// The folder has no program, or was removed.
void ServicesFolder::on_no_program(Folder& at, bool exists) {
  const std::string name = at.name;
  cancel_work(at);
  at.listed_stamp.clear();
  at.used_folders.clear();
  at.main_files.clear();
  at.lacks_program = false;
  if (std::exchange(at.is_registered, false)) {
    registry_.remove(name);
    examine_dependents(name);
  }
  if (!exists && settings_.accounts.inherited)
    settings_.accounts.inherited->forget(name, InheritedVersions::by_hand);
  if (exists || at.timer != 0 || at.listing != Listing::none) return;
  folders_.erase(name);
}

/// Examines services again that use a header or requirements of this folder, or failed because of a missing header.
void ServicesFolder::examine_dependents(const std::string& name) {
  for (const auto& [other, at] : folders_) {
    if (other != name) check_shared_packages(*at);
    const bool depends = at->used_folders.contains(name) || at->linked_folders.contains(name);
    if (other == name || (!depends && !at->lacks_header)) continue;
    at->request = std::max(at->request, Request::examine);
    if (at->timer == 0) schedule_listing(*at, settle_time);
  }
}

// ---------------------------------------------------------------- examine, build, load

void ServicesFolder::examine_folder(Folder& at, FolderListing listing) {
  if (first_scan_done_ && at.examined_stamp != listing.stamp) examine_dependents(at.name);
  at.examined_stamp = listing.stamp;
  at.examined_installation = listing.installation;
  at.examined_package = listing.package;
  at.examined_content.clear();
  if (environment_cleaner_) environment_cleaner_->folder_changed(at.name);
  at.listed_files = listing.files;
  const bool force = std::exchange(at.request, Request::none) == Request::load;
  at.was_forced = force;
  if (disabled_.contains(at.name)) return stop_service(at, disabled_by_operator);
  if (const auto held = held_.find(at.name); held != held_.end()) return stop_service(at, held->second);
  if (const ServiceSlot* const slot = registry_.find_folder(at.name);
      (slot == nullptr || !slot->is_occupied()) && defers_start && defers_start(at.name))
    return registry_.report_step(at.name, deferred_start_step);
  if (listing.problem) return on_failure(at, *listing.problem);
  at.job = at.examination = ++last_job_;
  if (!listing.has("main.cpp"))  // no compiler is needed without it
    return start_examination(at.name, at.job, force, std::string(), std::move(listing));
  compiler_->version([this, name = at.name, job = at.job, force,
                      listing = std::move(listing)](const HostingResult<std::string>& version) {
    start_examination(name, job, force, version, listing);
  });
}

/// The folder, or null when the result of this job is no longer wanted.
ServicesFolder::Folder* ServicesFolder::folder_of_job(const std::string& name, std::uint64_t job) {
  const auto found = folders_.find(name);
  return found == folders_.end() || found->second->job != job ? nullptr : found->second.get();
}

/// `force`: load it even if its code has not changed.
void ServicesFolder::start_examination(const std::string& name, std::uint64_t job, bool force,
                                       HostingResult<std::string> compiler, FolderListing listing) {
  Folder* at = folder_of_job(name, job);
  if (at == nullptr) return;
  const ServiceSlot* slot = registry_.find_folder(name);
  const bool serves = slot != nullptr && slot->running != nullptr && !force;
  ExaminationRequest request{settings_.services_dir,
                             store_,
                             setup_,
                             std::move(compiler),
                             std::move(listing),
                             force ? std::string() : at->code,
                             at->settings,
                             serves,
                             job,
                             settings_.hosts.path(),
                             settings_.hosts.environments,
                             settings_.accounts,
                             at->package,
                             slot == nullptr ? std::string() : slot->service};
  run_on_pool(
      loop_, alive_, [order = std::move(request)] { return examine(order); },
      [this, name, job](ExaminationResult result) { on_prepared(name, job, std::move(result)); });
}

/// The folder has been examined or its build has ended.
void ServicesFolder::on_prepared(const std::string& name, std::uint64_t job, ExaminationResult result) {
  using Outcome = ExaminationResult::Outcome;
  Folder* at = folder_of_job(name, job);
  if (at == nullptr) return discard(result);
  const bool is_load = result.outcome == Outcome::compile || result.outcome == Outcome::load ||
                       result.outcome == Outcome::failed;
  if (is_load) at->installation_load.note_load(at->examined_installation);
  at->examination = 0;
  if (at->is_installed && at->timer == 0) schedule_listing(*at, next_loop_turn);
  if (result.outcome == Outcome::compile) return build(*at, result.build);
  at->job = 0;
  at->work_dir.clear();
  const bool too_early =
      result.outcome == Outcome::incomplete && loop_.clock().now() - at->listed_at < settle_time;
  if (result.outcome == Outcome::changed_meanwhile || too_early) {
    discard(result);
    at->examined_stamp.clear();
    if (at->was_forced) at->request = Request::load;
    return schedule_listing(*at, settle_time);
  }
  if (!result.used_folders.empty()) at->used_folders = std::move(result.used_folders);
  at->shared_packages = std::move(result.shared_packages);
  if (result.lacks_launcher) await_launcher(name);
  if (result.has_failed()) return on_failure(*at, std::move(result.reason));
  at->lacks_header = false;
  if (!result.code.empty()) at->main_files = main_files(at->listed_files, result.settings);
  if (result.settings.hash != at->settings)
    for (const std::string& text : misplaced_settings(result.settings))
      log_.warn("Hosting", "{}: {}", name, text);
  if (result.settings.hash != at->settings &&
      skips_release(result.settings, std::filesystem::path(settings_.services_dir) / name))
    log_.warn(
        "Hosting",
        "{0}: program.release is not run for a folder that was put into services/ by hand; use `p2p_admin "
        "deploy`, or run the command with `p2p_admin run --in {0}`",
        name);
  switch (result.outcome) {
    case Outcome::disabled:
      stop_service(*at, "disabled by `enabled = false` in its service.toml");
      return on_work_done(*at);
    case Outcome::pending:
      at->installation_load.forget();
      registry_.folder_reports().mark_pending(name);
      return on_work_done(*at);
    case Outcome::unchanged:
    case Outcome::settings_only: return apply_settings(*at, result);
    default: return load(*at, result);
  }
}

/// For unchanged code. If it is running, only the new settings are applied. If it is not running (its start
/// failed or has not finished), it is loaded again with them.
void ServicesFolder::apply_settings(Folder& at, ExaminationResult& result) {
  const ServiceSlot* slot = registry_.find_folder(at.name);
  const bool runs =
      slot != nullptr && slot->running != nullptr && slot->running->instance().content_hash() == at.content;
  if (runs) note_package(at, at.content);
  const bool clean = runs && !slot->pending;
  if (result.outcome == ExaminationResult::Outcome::unchanged && (clean || !runs)) {
    if (slot != nullptr) registry_.publisher().notify_changed(*slot);  // an action may wait for this folder
    return on_work_done(at);
  }
  at.settings = result.settings.hash;
  if (!runs || !registry_.settings_changes().apply(at.name, std::move(result.settings), result.content))
    at.request = Request::load;
  on_work_done(at);
}

/// Deletes the files of a result that is not used.
void ServicesFolder::discard(const ExaminationResult& result) {
  std::error_code error;
  if (!result.staged_library.empty()) std::filesystem::remove(result.staged_library, error);
  if (result.build) discard_work(result.build->work);
}

void ServicesFolder::discard_work(const std::string& work_dir) {
  if (work_dir.empty()) return;
  const auto remove = [store = store_, work_dir] {
    store.remove_work_folder(work_dir);
    return true;
  };
  run_on_pool(loop_, alive_, remove, [](bool) {});
}

/// Gives the folder the number of the running change.
void ServicesFolder::note_change(Folder& at) {
  const Instant now = loop_.clock().now();
  if (last_change_ == 0 || now - last_change_at_ > pause_between_changes) ++last_change_;
  last_change_at_ = now;
  at.change = last_change_;
}

/// What somebody has just changed comes first, then what loaded services wait for.
std::int64_t ServicesFolder::urgency_of(const std::string& name) const {
  const auto found = folders_.find(name);
  if (found == folders_.end()) return 0;
  return 2 * found->second->change + (registry_.dependency_waits().is_awaited(name) ? 1 : 0);
}

void ServicesFolder::report_compiling() {
  if (compiling_.empty()) compiled_ = 0;
  registry_.folder_reports().report_compiling({compiled_, compiled_ + compiling_.size()});
}

void ServicesFolder::on_compiled(const std::string& name) {
  compiled_ += compiling_.erase(name);
  report_compiling();
}

void ServicesFolder::build(Folder& at, const std::shared_ptr<PreparedBuild>& build) {
  at.work_dir = build->work;
  registry_.report_step(at.name, "compile");
  const std::weak_ptr<const void> alive = alive_;
  compiling_.insert(at.name);
  report_compiling();
  // " (3 of 40)", for a crowd
  const auto place = [this](std::size_t more) {
    const auto all = compiled_ + compiling_.size();
    return all < 2 ? std::string()
                   : " (" + std::to_string(compiled_ + more) + " of " + std::to_string(all) + ')';
  };
  auto started = [this, name = at.name] { log_.info("Hosting", "compiling {}", name); };
  auto done = [this, alive, place, name = at.name, job = at.job, build](CompileResult end) {
    if (alive.expired() || folder_of_job(name, job) == nullptr) return;
    if (end.error.empty())
      log_.info("Hosting", "{} compiled in {:.1f} s{}", name, seconds(end.duration), place(1));
    on_compiled(name);
    run_on_pool(
        loop_, alive_, [build, end] { return finish_build(*build, end); },
        [this, name, job](ExaminationResult result) { on_prepared(name, job, std::move(result)); });
  };
  CompileTask task =
      build->in_unit.value_or(CompileTask{at.name, build->commands, build->work + "/source", build->work});
  task.urgency = [this, name = at.name] { return urgency_of(name); };
  if (!build->in_unit)
    task.header = [this, build](std::size_t command) { return sdk_header_->file_for(*build, command); };
  compiler_->compile(std::move(task), std::move(started), std::move(done));
  sdk_header_->on_build(*build);
}

void ServicesFolder::load(Folder& at, ExaminationResult& result) {
  if (keeps_adopted(at, result)) return;
  if (result.own_process()) return prepare_host(at, std::move(result));
  const LoadMark mark(store_.folder(at.name), result.content);
  if (mark.crashed_before()) {
    at.installation_load.forget();  // a deployment tries it again
    std::error_code ignored;
    std::filesystem::remove(result.staged_library, ignored);
    return on_failure(at, {"load",
                           "a node crashed while loading this version; fix the service, or try again with "
                           "`p2p_admin service reload " +
                               at.name + '`',
                           result.shown,
                           0,
                           0,
                           {}});
  }
  // Logged before any code of the service runs: if it crashes or hangs the node, this is the last line.
  log_.info("Hosting", "loading {}", at.name);
  auto loaded = load_library(result.staged_library, at.name, result.shown, result.content);
  if (!loaded) return on_failure(at, std::move(loaded.error()));
  if (!loaded->warning.empty()) log_.warn("Hosting", "{}: {}", at.name, loaded->warning);
  register_service(at, result, std::move(loaded->instance));
}

void ServicesFolder::note_package(Folder& at, const std::string& content) {
  at.examined_content = content;
  process_watch()->note_package(at.name, content, at.examined_package);
}

void ServicesFolder::note_loaded(Folder& at, const ExaminationResult& result) {
  at.package = result.account.digest();
  at.code = result.code;
  at.content = result.content;
  at.settings = result.settings.hash;
}

void ServicesFolder::register_service(Folder& at, ExaminationResult& result,
                                      std::unique_ptr<ServiceInstance> instance) {
  if (!result.account.own) {
    leave_account(at.name, result, *instance);
    at.is_inherited = result.account.choice.is_inherited;
  } else if (auto entered = enter_account(at.name, result, *instance); !entered) {
    instance->unload();
    return on_failure(at, std::move(entered.error()));
  }
  // A running version keeps its name.
  if (const ServiceSlot* const slot = registry_.find_folder(at.name);
      slot == nullptr || slot->running == nullptr)
    if (auto saved = remember_name(settings_.accounts, at.name, instance->name()); !saved) {
      instance->unload();
      return on_failure(at, {"load",
                             "its name cannot be saved, so a restore could miss its data folder: " +
                                 saved.error().message(),
                             {},
                             0,
                             0,
                             {}});
    }
  note_loaded(at, result);
  registry_.offer(at.name, std::move(instance), std::move(result.settings));
  registry_.folder_reports().report_program(at.name, std::move(result.program));
  on_work_done(at);
}

// ---------------------------------------------------------------- the end of a job

void ServicesFolder::on_failure(Folder& at, FailureReason reason) {
  if (reason.step == "settings")
    at.settings = unknown_settings;  // the code itself has no error
  else
    at.code.clear();
  at.lacks_header = lacks_header(reason);
  if (names_transient_error(reason.message)) watch_disk();
  registry_.report_failure(at.name, std::move(reason));
  on_work_done(at);
}

/// Starts what was requested meanwhile.
void ServicesFolder::on_work_done(Folder& at) {
  if (at.request == Request::none) return;
  if (at.request == Request::list) at.request = Request::none;  // the listing itself shows what has changed
  if (at.timer == 0) schedule_listing(at, next_loop_turn);
}

void ServicesFolder::cancel_build(Folder& at) {
  compiler_->cancel(at.name);
  compiling_.erase(at.name);
  report_compiling();
  at.job = 0;
  discard_work(std::exchange(at.work_dir, {}));
}

/// Results of running work are ignored from here on, and the next version is loaded even if it is the same.
void ServicesFolder::cancel_work(Folder& at) {
  cancel_build(at);
  at.starting.reset();
  at.code.clear();
  at.request = Request::none;
  at.is_installed = false;
  at.installation_load.forget();
  at.lacks_header = false;
}

}  // namespace p2p
