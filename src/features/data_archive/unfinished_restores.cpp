#include "data_archive/unfinished_restores.hpp"

#include <sstream>

#include "channel/channel_host.hpp"
#include "feature/deployed_data.hpp"
#include "hosting/services_folder.hpp"
#include "model/hold_reasons.hpp"
#include "model/method_path.hpp"
#include "model/value_text.hpp"

namespace p2p {
namespace {

constexpr std::chrono::seconds pause_between_recoveries{10};
/// After the second time, the administrator has presumably decided against the move.
constexpr std::chrono::seconds time_for_move{10};
constexpr std::chrono::hours missing_move_is_listed_for{24};

}  // namespace

/// Each line has the name of a folder and a stage.
Result<void> UnfinishedRestores::load() {
  const Result<Secret> text = node_.state.read(file());
  if (!text) return text.error().code() == Errc::not_found ? Result<void>() : fail(text.error());
  std::istringstream lines{std::string(text->reveal())};
  for (std::string folder, stage; lines >> folder >> stage;) {
    if (!is_service_name(folder)) continue;
    restores_[folder].stage = stage == "receiving" ? Stage::receiving : Stage::replacing;
    recover(folder);
  }
  return {};
}

Result<void> UnfinishedRestores::save() const {
  std::string text;
  for (const auto& [folder, restore] : restores_)
    text += folder + (restore.stage == Stage::receiving ? " receiving\n" : " replacing\n");
  return node_.state.write(file(), text);
}

Result<void> UnfinishedRestores::note(const std::string& folder, Stage stage) {
  restores_[folder].stage = stage;
  return save();
}

/// An entry that stays in the file only causes a needless recovery after the node's next start.
void UnfinishedRestores::forget(const std::string& folder) {
  if (restores_.erase(folder) == 0) return;
  if (auto saved = save(); !saved)
    node_.log.warn("Data", "{}: cannot record the end of its restore: {}", folder, saved.error().message());
}

void UnfinishedRestores::recover(const std::string& folder) {
  const auto found = restores_.find(folder);
  if (found == restores_.end()) return;
  found->second.recover_at = node_.clock.now();
  if (found->second.stage == Stage::replacing) node_.services_folder.hold(folder, held_for_recovery);
}

std::vector<FeatureProblem> UnfinishedRestores::problems() const {
  std::vector<FeatureProblem> all;
  const std::string& self = node_.facts.node_id;
  for (const auto& [folder, restore] : restores_)
    if (!restore.failure.empty())
      all.push_back(make_problem(ProblemCode::restore_unsettled, {folder, self, restore.failure}));
  for (const auto& [folder, at] : restored_at_)
    if (node_.clock.now() - at > time_for_move)
      all.push_back(make_problem(ProblemCode::restore_not_moved, {folder, self}));
  return all;
}

void UnfinishedRestores::tick() {
  std::erase_if(restored_at_, [this](const auto& each) {
    return !node_.deployed_data->stays_elsewhere(each.first) ||
           node_.clock.now() - each.second > missing_move_is_listed_for;
  });
  if (node_.is_stopping || !node_.services_folder.first_scan_done()) return;
  for (auto& [folder, restore] : restores_) {
    if (!restore.recover_at || *restore.recover_at > node_.clock.now()) continue;
    if (restore.stage == Stage::replacing && !node_.services_folder.has_stopped(folder)) continue;
    restore.recover_at.reset();
    return start_recovery(std::string(folder));  // it may change the map
  }
}

void UnfinishedRestores::start_recovery(const std::string& folder) {
  node_.channels.start_task(
      {.kind = "restore_recovery", .service = TaskService{.name = folder, .needs_only_data = true}},
      [this, alive = std::weak_ptr(alive_), folder](Result<UniqueFd> socket) {
        if (alive.expired()) return;
        if (!socket) return end_recovery(folder, fail(socket.error()));
        Restore& restore = restores_.at(folder);
        const int descriptor = restore.task.emplace(*std::move(socket)).fd();
        restore.watch.emplace(loop_, descriptor, [this, folder] { read_recovery(std::string(folder)); });
      });
}

void UnfinishedRestores::read_recovery(const std::string& folder) {
  std::optional<Channel>& task = restores_.at(folder).task;
  if (!task) return;
  const Result<std::optional<ChannelFrame>> received = task->try_receive();
  if (!received) return end_recovery(folder, fail(received.error()));
  if (const std::optional<ChannelFrame>& frame = *received) end_recovery(folder, frame->message());
}

void UnfinishedRestores::end_recovery(const std::string& folder, const Result<Value>& result) {
  Restore& restore = restores_.at(folder);
  restore.watch.reset();
  restore.task.reset();
  if (result) {
    const bool is_complete = (*result)["completed"] == Value(true);
    node_.log.warn("Data", "{}: a restore was interrupted{}", folder,
                   is_complete                         ? ", and has now been completed"
                   : restore.stage == Stage::receiving ? "; its data is unchanged"
                                                       : "; its data folder is consistent");
    forget(folder);
    return node_.services_folder.release(folder);
  }
  const std::string reason = first_line(result.error().message());
  if (restore.stage == Stage::receiving) {
    node_.log.warn("Data", "{}: the files of an interrupted restore remain until the next one: {}", folder,
                   reason);
    return forget(folder);
  }
  node_.log.error("Data", "{}: an interrupted restore cannot be completed or undone: {}; retrying", folder,
                  reason);
  restore.failure = reason;
  restore.recover_at = node_.clock.now() + pause_between_recoveries;
}

}  // namespace p2p
