#include "deploy/machine/known_losses.hpp"

#include <algorithm>
#include <filesystem>
#include <sstream>

#include <fmt/format.h>

#include "base/time/calendar_time.hpp"
#include "model/value_text.hpp"

namespace p2p {

/// Each line has a folder, a time, and `lost` or `restored`.
KnownLosses::KnownLosses(DeployContext& node, const DeploymentStore& table, const DataWatch& watch)
    : node_(node), table_(table), watch_(watch) {
  const Result<Secret> text = node.state.read(file());
  if (!text) return;
  std::istringstream lines{std::string(text->reveal())};
  for (std::string folder, time, state; lines >> folder >> time >> state;)
    if (const std::optional<WallTime> since = read_rfc3339(time))
      losses_[folder] = {.since = *since, .is_restored = state == "restored", .is_from_file = true};
}

/// An outdated entry could end the report of a later loss, so a file that cannot be replaced is deleted.
Result<void> KnownLosses::save() {
  std::string text;
  for (const auto& [folder, loss] : losses_)
    text += fmt::format("{} {} {}\n", folder, rfc3339(loss.since), loss.is_restored ? "restored" : "lost");
  Result<void> saved = node_.state.write(file(), text);
  is_saved_ = saved.has_value();
  std::error_code ignored;
  if (!saved) std::filesystem::remove(node_.state.path() / file(), ignored);
  return saved;
}

bool KnownLosses::is_reported(const std::string& folder) const {
  const Deployment* const deployment = table_.snapshot().find(folder);
  return deployment != nullptr && std::ranges::count(deployment->data_lost_on, node_.facts.node_id) > 0;
}

bool KnownLosses::is_restored(const std::string& folder) const {
  const auto found = losses_.find(folder);
  return found != losses_.end() && found->second.is_restored &&
         (!found->second.is_from_file || watch_.sight(folder).has_files == true);
}

void KnownLosses::tick() {
  bool has_changed = false;
  for (const Deployment& deployment : table_.snapshot().deployments)
    has_changed = follow(deployment.service) || has_changed;
  const bool was_saved = is_saved_;
  if (!has_changed && was_saved) return;
  if (auto saved = save(); !saved && was_saved)
    node_.log.warn("Deploy", "the time of a loss of data cannot be saved: {}; retrying",
                   saved.error().message());
}

/// A loss is found by the first look after the node's start, so no archive since that start has the data.
bool KnownLosses::follow(const std::string& folder) {
  const Deployment* const deployment = table_.snapshot().find(folder);
  if (deployment == nullptr || !deployment->had_data_on(node_.facts.node_id))
    return losses_.erase(folder) > 0;
  const auto found = losses_.find(folder);
  if (found != losses_.end() && !found->second.is_from_file) return false;
  const DataSight sight = watch_.sight(folder);
  const bool is_lost_again = found != losses_.end() && found->second.is_restored && sight.has_files == false;
  if (!is_lost_again && (!sight.began_empty || is_reported(folder))) return false;
  losses_[folder] = {.since = node_.facts.started_wall};
  return true;
}

std::string KnownLosses::note_restore(const std::string& folder, std::optional<WallTime> archived_at) {
  const auto warning = [&](const std::string& why) {
    return fmt::format(
        "{0}: the report data_lost stays, because {1}; if this is the right data, end it with `p2p_admin "
        "service "
        "accept-loss {0} --node {2}`",
        folder, why, node_.facts.node_id);
  };
  if (follow(folder)) is_saved_ = false;
  const auto found = losses_.find(folder);
  if (found == losses_.end())
    return is_reported(folder) ? warning("this node does not know when the data was lost") : "";
  Loss& loss = found->second;
  if (loss.is_restored && !is_reported(folder)) return {};  // that loss is over
  loss.is_restored = archived_at && *archived_at < loss.since;
  loss.is_from_file = false;
  const Result<void> saved = save();
  if (!is_reported(folder)) return {};
  if (!saved) {
    loss.is_restored = false;
    return warning("the restore cannot be recorded: " + saved.error().message());
  }
  if (loss.is_restored) return {};
  return warning(archived_at
                     ? "the archive was made after the loss, which was noticed at " + rfc3339(loss.since)
                     : "nothing proves that the archive has its data from before the loss");
}

}  // namespace p2p
