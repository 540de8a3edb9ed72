#include "deploy/machine/package_versions.hpp"

#include <algorithm>
#include <utility>

#include "base/files/transient_error.hpp"
#include "base/threads/pool_job.hpp"
#include "deploy/plans/new_settings.hpp"

namespace p2p {
namespace {

ServiceVersions::Restored without_value(ServiceVersions::Done done) {
  return [done = std::move(done)](const Result<bool>& changed) mutable {
    done(changed ? Result<void>() : fail(changed.error()));
  };
}

Result<void> check_needs_no_release(const PackageStore& store, const std::string& package) {
  const Result<ArchiveFile> archive = store.load(package);
  const std::optional<ProgramFacts> program = archive ? program_facts_in(*archive) : std::nullopt;
  if (!program || program->release.empty()) return {};
  return fail(Errc::conflict,
              "program.release has not run, because the coordinator could not read the package when it was "
              "deployed; upload the package first, upgrade all coordinators, and deploy again");
}

}  // namespace

PackageVersions::PackageVersions(Executor& loop, Log& log, ServiceFolders folders, PackageStore store,
                                 PackageSources sources, Hooks hooks)
    : loop_(loop),
      log_(log),
      folders_(std::move(folders)),
      store_(store),
      fetches_(loop, std::move(store), std::move(sources)),
      hooks_(std::move(hooks)) {}

PackageVersions::~PackageVersions() {
  loop_.cancel(look_timer_);
  loop_.cancel(keep_timer_);
}

void PackageVersions::start() {
  run_on_pool(
      loop_, alive_, [folders = folders_, store = store_] { return folders.clean_up(store); },
      [this](const Result<void>& cleaned) {
        look();
        if (cleaned) return;
        log_.warn("Deploy",
                  "cannot check and clean up the deployments in the services folder: {}; the check is "
                  "tried again at the next start",
                  cleaned.error().message());
      });
  installed_ = folders_.installed();
  keep_packages();
}

void PackageVersions::install(std::string service, std::string package, bool replace, Done done) {
  add({.service = std::move(service),
       .package = std::move(package),
       .replace = replace,
       .done = without_value(std::move(done))});
}

void PackageVersions::restore(std::string service, std::string package, bool gets_account, Restored done) {
  add({.service = std::move(service),
       .package = std::move(package),
       .restore = true,
       .gets_account = gets_account,
       .done = std::move(done)});
}

void PackageVersions::remove(std::string service, Removal what, Done done) {
  add({.service = std::move(service),
       .package = {},
       .removal = what,
       .done = without_value(std::move(done))});
}

void PackageVersions::add(Task task) {
  tasks_.push_back(std::move(task));
  run_next();
}

void PackageVersions::run_next() {
  if (busy_ || tasks_.empty()) return;
  busy_ = true;
  struct Outcome {
    Change change;
    std::vector<Installed> installed;
  };
  Task task = std::move(tasks_.front());
  tasks_.pop_front();
  const bool is_unread =
      !task.package.empty() && hooks_.is_unread && hooks_.is_unread(task.service, task.package);
  auto work = [folders = folders_, store = store_, service = task.service, package = task.package, is_unread,
               replace = task.replace, restore = task.restore, was_fetched = task.was_fetched,
               removal = task.removal, gets_account = task.gets_account] {
    if (!was_fetched && folders.lacks_update(service, package, store))
      return Outcome{fail(Errc::not_found, "the package is not here yet"), folders.installed()};
    if (auto checked = is_unread ? check_needs_no_release(store, package) : Result<void>(); !checked)
      return Outcome{fail(checked.error()), folders.installed()};
    if (auto checked = gets_account ? folders.check_nothing_written(service) : Result<void>(); !checked)
      return Outcome{fail(checked.error()), folders.installed()};
    Change change = package.empty() ? folders.remove(service, removal)
                                    : folders.install(service, package, replace, store, restore);
    // A package that fits but cannot be unpacked would keep the disk full. Another node has it.
    if (!change && was_fetched && is_full_disk(change.error())) store.discard(package);
    return Outcome{std::move(change), folders.installed()};
  };
  run_on_pool(loop_, alive_, std::move(work), [this, task = std::move(task)](Outcome outcome) mutable {
    busy_ = false;
    ++tasks_done_;
    if (outcome.change && outcome.change->was_changed) changed_at_ = loop_.clock().now();
    for (Installed& now : outcome.installed) {
      const auto before = std::ranges::find(installed_, now.service, &Installed::service);
      const bool is_new = now.service == task.service && outcome.change;
      if (before != installed_.end() && !is_new) now.edits = before->edits;
    }
    installed_ = std::move(outcome.installed);
    on_changed(std::move(task), std::move(outcome.change));
    run_next();
  });
}

void PackageVersions::on_changed(Task task, Change change) {
  if (change) {
    report(task, *change);
    return task.done(change->was_changed);
  }
  if (change.error().code() != Errc::not_found || task.package.empty())
    return task.done(fail(change.error()));
  if (task.was_fetched) return task.done(task.fetched ? fail(change.error()) : fail(task.fetched.error()));
  const std::string package = task.package;
  fetches_.get(package, [this, task = std::move(task)](Result<void> fetched) mutable {
    task.fetched = std::move(fetched);  // even without it, the folder may have been edited into this version
    task.was_fetched = true;
    add(std::move(task));
  });
}

void PackageVersions::report(const Task& task, const ServiceFolders::Change& change) {
  std::string& reported = reported_[task.service];
  // A service that another node of this machine has installed runs on this node too.
  if (std::exchange(reported, task.package) == task.package && !change.was_changed) return;
  if (!change.was_changed && task.package.empty()) return;
  if (task.package.empty())
    log_.info("Deploy", "{}: removed", task.service);
  else
    log_.info("Deploy", "{}: version {} is installed", task.service, short_hash(task.package));
  if (!change.kept.empty())
    log_.info(
        "Deploy",
        "{}: its folder was changed by hand or by the service, so a copy of the changed folder is kept in {}",
        task.service, change.kept.string());
  hooks_.changed(task.service, task.package);
}

void PackageVersions::look() {
  // During an installation, all linked files would seem to have changed. After it, the new version's start comes first.
  if (const Instant now = loop_.clock().now(); busy_ || now < changed_at_ + look_interval) {
    look_timer_ = loop_.post_at((busy_ ? now : changed_at_) + look_interval, [this] { look(); });
    return;
  }
  if (std::exchange(tasks_at_look_, tasks_done_) != tasks_done_)
    for (auto& [service, cache] : *edit_caches_) cache.calls_to_skip = 0;
  run_on_pool(
      loop_, alive_,
      [folders = folders_, store = store_, caches = edit_caches_] {
        std::vector<Installed> installed = folders.installed();
        EditCaches before = std::exchange(*caches, {});
        for (Installed& each : installed)
          each.edits =
              folders.edits(each.service, store, (*caches)[each.service] = std::move(before[each.service]));
        return installed;
      },
      [this, tasks_before = tasks_done_](std::vector<Installed> installed) {
        if (!busy_ && tasks_done_ == tasks_before) installed_ = std::move(installed);
        look_timer_ = loop_.post_at(loop_.clock().now() + look_interval, [this] { look(); });
      });
}

void PackageVersions::keep_packages() {
  std::vector<std::string> needed = hooks_.also_needed ? hooks_.also_needed() : std::vector<std::string>();
  for (const Installed& service : installed_) {
    needed.push_back(service.package);
    needed.insert(needed.end(), service.previous.begin(), service.previous.end());
  }
  run_on_pool(
      loop_, alive_,
      [store = store_, needed = std::move(needed), now = loop_.clock().wall()] {
        store.keep(needed, now);
        return true;
      },
      [this](bool) {
        keep_timer_ = loop_.post_at(loop_.clock().now() + keep_interval, [this] { keep_packages(); });
      });
}

}  // namespace p2p
