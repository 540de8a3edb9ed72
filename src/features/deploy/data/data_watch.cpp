#include "deploy/data/data_watch.hpp"

#include <algorithm>
#include <filesystem>
#include <utility>

#include <sys/stat.h>
#include <unistd.h>

#include "base/files/staged_file.hpp"
#include "framework/service_registry.hpp"
#include "model/method_path.hpp"

namespace p2p {
namespace {

constexpr std::chrono::seconds shortest_look_pause{2}, usual_look_pause{10}, pause_after_failed_look{15};
/// Each request to the launcher starts a process, and adds lines to the journal.
constexpr std::chrono::seconds longest_look_pause{300}, longest_pause_of_empty_stateful{30};
/// Shorter than the time after which a report is requested a second time.
constexpr std::chrono::milliseconds longest_look_wait{900};
/// A folder that is often empty for a moment, such as a queue's, must not cause a write of the table each time.
constexpr std::chrono::minutes until_emptied{5};
/// Each report repeats what a plan has asked for, since it may replace the one for that plan.
constexpr std::chrono::seconds search_is_kept_for{30};
constexpr std::size_t max_searches = DeploymentTable::max_deployments;

}  // namespace

/// Most services write their first file soon after they have started.
std::chrono::nanoseconds DataWatch::pause_after_look(const Folder& folder) {
  if (folder.has_failed) return pause_after_failed_look;
  const std::chrono::seconds longest = folder.is_costly ? longest_look_pause : usual_look_pause;
  if (folder.has_files == true) return longest;
  if (folder.is_stateful && !folder.is_costly) return shortest_look_pause;
  return std::clamp<std::chrono::nanoseconds>(
      folder.looked_at - std::max(folder.started_at, folder.changed_at), shortest_look_pause,
      folder.is_stateful ? longest_pause_of_empty_stateful : longest);
}

bool DataWatch::is_running(const std::string& service) const {
  const ServiceSlot* const slot = node_.services.find_folder(service);
  return slot != nullptr && slot->running != nullptr;
}

void DataWatch::watch(const DeploymentTable& table) {
  const std::string& self = node_.facts.node_id;
  const auto is_watched = [&](const Deployment* deployment) {
    return deployment != nullptr &&
           (node_.services.find_folder(deployment->service) != nullptr || deployment->had_data_on(self));
  };
  std::erase_if(folders_, [&](const auto& each) {
    return !each.second.is_looking && !is_watched(table.find(each.first));
  });
  std::erase_if(searched_, [&](const auto& each) {
    return !each.second.is_looking &&
           (folders_.contains(each.first) || node_.clock.now() - each.second.looked_at > search_is_kept_for);
  });
  for (const Deployment& deployment : table.deployments) {
    if (!is_watched(&deployment)) continue;
    const std::string& service = deployment.service;
    Folder& folder = folders_[service];
    folder.is_stateful = deployment.is_stateful();
    if (!deployment.package.empty() && !is_stateful_on(deployment, self) &&
        node_.services.find_folder(service) != nullptr)
      folder.was_unprotected = true;
    // From then on, the table's entry is about the files that the folder has now.
    if (!deployment.had_data_on(self) ||
        (folder.is_stateful && !folder.was_unprotected && folder.had_files) ||
        std::ranges::count(deployment.data_lost_on, self) > 0)
      folder.began_empty = false;
    note_name(service, folder);
    if (is_running(service)) folder.started_at = node_.services.find_folder(service)->running_since;
    // A copy may write its first file, or delete its last one, when it stops.
    const ServiceSlot* const slot = node_.services.find_folder(service);
    const bool has_stopped =
        folder.may_write && (slot == nullptr || (!slot->is_occupied() && slot->is_idle()));
    if (has_stopped && !folder.is_looking) {
      folder.may_write = false;
      folder.is_last_look = true;
      look(service, folder);
    }
    folder.may_write = folder.may_write || is_running(service);
    if (folder.looked_at == Instant{} || node_.clock.now() - folder.looked_at >= pause_after_look(folder))
      look(service, folder);
  }
}

/// The name of a service is known only once it is loaded. If it is not that of its folder, earlier looks went to the wrong
/// data folder, and say nothing about a loss.
void DataWatch::note_name(const std::string& service, Folder& folder) const {
  const ServiceSlot* const slot = node_.services.find_folder(service);
  if (folder.has_other_name || slot == nullptr || slot->service.empty() || slot->service == service) return;
  folder.began_empty = false;
  if (folder.is_looking) return;
  folder.has_other_name = true;
  folder.looked_at = folder.changed_at = {};
}

void DataWatch::begin_search(std::string_view service) {
  if (is_service_name(service) && !folders_.contains(service) && searched_.size() < max_searches)
    searched_.try_emplace(std::string(service));
}

void DataWatch::refresh(std::string_view service, Job done) {
  begin_search(service);
  const auto shared = std::make_shared<Job>(std::move(done));
  for (auto& [name, folder] : folders_)
    if (service == all_services || service == name) folder.waiting.push_back(shared);
  if (const auto search = searched_.find(service); search != searched_.end() && !folders_.contains(service))
    search->second.waiting.push_back(shared);
  if (shared.use_count() == 1) return (*shared)();
  node_.loop.post_at(node_.clock.now() + longest_look_wait,
                     [alive = std::weak_ptr(alive_), unanswered = std::weak_ptr(shared)] {
                       const std::shared_ptr<Job> job = unanswered.lock();
                       if (!alive.expired() && job && *job) std::exchange(*job, nullptr)();
                     });
  for (auto* const all : {&folders_, &searched_})
    for (auto& [name, folder] : *all) {
      // Otherwise these would pile up behind a look that hangs.
      std::erase_if(folder.waiting, [](const std::shared_ptr<Job>& job) { return !*job; });
      if (!folder.waiting.empty()) look(name, folder);
    }
}

/// No folder is erased while it is being looked at.
void DataWatch::look(const std::string& service, Folder& folder) {
  if (std::exchange(folder.is_looking, true)) return;
  node_.loader.look_for_data(service, [this, alive = std::weak_ptr(alive_), service, &folder,
                                       waiting = std::exchange(folder.waiting, {})](
                                          const Result<ServiceLoader::DataLook>& found) mutable {
    if (alive.expired()) return;
    take(service, folder, found);
    if (!folder.waiting.empty()) look(service, folder);
    for (const std::shared_ptr<Job>& job : std::exchange(waiting, {}))
      if (job.use_count() == 1 && *job) std::exchange(*job, nullptr)();
  });
}

/// The mark nodes/PORT/emptied/SERVICE tells the next node that an empty folder is no loss:
///
///  1. A service deletes its last file. The table keeps its entry for `until_emptied`.
///  2. The machine reboots within that time, and the copy starts with an empty folder.
///  3. A new disk would lack the mark too. So the copy has lost nothing if the mark is there.
void DataWatch::note_emptying(const std::string& service, Folder& folder, bool has_files) {
  const std::filesystem::path mark = node_.state.path() / node_.home / "emptied" / service;
  if (has_files) {
    ::unlink(mark.c_str());
  } else if (folder.changed_at == Instant{}) {
    folder.had_files = folder.had_files || (!folder.is_stateful && ::access(mark.c_str(), F_OK) == 0);
  } else if (folder.has_files == true && !folder.is_stateful &&
             (is_running(service) || folder.is_last_look)) {
    ::mkdir(mark.parent_path().c_str(), S_IRWXU);  // the write reports a failure
    if (const Result<void> written = write_atomically(mark, "", {.is_durable = false}); !written)
      node_.log.warn("Deploy", "{}: cannot record that it has emptied its folder: {}", service,
                     written.error().message());
  }
}

void DataWatch::take(const std::string& service, Folder& folder,
                     const Result<ServiceLoader::DataLook>& found) {
  folder.is_looking = false;
  folder.looked_at = node_.clock.now();
  if (!std::exchange(folder.has_failed, !found) && !found)
    node_.log.warn("Deploy", "{}: cannot find out whether it has data: {}", service, found.error().message());
  if (!found) {
    if (folder.has_files == false) folder.has_files.reset();
    return;
  }
  if (folder.has_files != found->has_files) note_emptying(service, folder, found->has_files);
  if (folder.changed_at == Instant{}) folder.began_empty = !found->has_files && !folder.had_files;
  // Someone has put the data back before the copy has started.
  if (const ServiceSlot* const slot = node_.services.find_folder(service);
      found->has_files && folder.started_at == Instant{} &&
      (slot == nullptr || slot->status == ServiceStatus::stopped))
    folder.began_empty = false;
  if (folder.has_files != found->has_files) folder.changed_at = folder.looked_at;
  folder.is_last_look = false;
  folder.has_files = found->has_files;
  folder.had_files = folder.had_files || found->has_files;
  folder.is_costly = found->is_costly;
}

std::map<std::string, bool, std::less<>> DataWatch::found_files() const {
  std::map<std::string, bool, std::less<>> all;
  for (const auto& [service, folder] : searched_)
    if (folder.has_files) all[service] = *folder.has_files;
  return all;
}

DataSight DataWatch::sight(const std::string& service) const {
  const auto found = folders_.find(service);
  if (found == folders_.end()) return {};
  const Folder& folder = found->second;
  const bool is_loaded = node_.services.find_folder(service) != nullptr;
  if (folder.has_other_name && !is_loaded) return {};
  const bool is_settled = !is_loaded || folder.looked_at - folder.changed_at >= until_emptied;
  return {.has_files = folder.has_files,
          .began_empty = folder.began_empty,
          .was_emptied = folder.had_files && folder.has_files == false && is_settled,
          .is_running = is_running(service),
          .was_unprotected = folder.was_unprotected};
}

}  // namespace p2p
