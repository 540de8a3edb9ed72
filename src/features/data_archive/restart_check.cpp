#include "data_archive/restart_check.hpp"

#include <filesystem>

#include <fmt/format.h>

#include "archive/package.hpp"
#include "base/files/free_room.hpp"
#include "base/files/transient_error.hpp"
#include "feature/deployed_data.hpp"
#include "framework/dependencies.hpp"
#include "hosting/services_folder.hpp"
#include "launcher/launch_request.hpp"

namespace p2p {
namespace {

/// A large package is unpacked only if it leaves 64 MiB. The files of the running version take the place of those of the next start.
constexpr std::uint64_t room_to_start_large_package = room_to_start + (std::uint64_t{64} << 20);

bool is_large_package(const std::filesystem::path& folder) {
  std::uint64_t bytes = 0, files = 0;
  std::error_code error, ignored;
  for (std::filesystem::recursive_directory_iterator each(folder, error), end; !error && each != end;
       each.increment(error)) {
    if (const std::uintmax_t size = each->file_size(ignored); !ignored) bytes += size;
    if (bytes > small_package_bytes || ++files > small_package_files) return true;
  }
  return false;
}

std::string disk_obstacle(const DataArchiveContext& node, const ServiceSlot& slot) {
  const std::string home = node.state.path() / node.home;
  if (const std::string trouble = disk_error(home, 0); !trouble.empty())
    return fmt::format("{}: {}; repair the disk first", home, trouble);
  std::vector<std::string> used{home, home + "/data/" + slot.service};
  if (!slot.running->instance().confinement().account.empty())
    used = {home, launcher::state_root, launcher::cache_root};
  for (const std::string& path : used) {
    const std::uint64_t room = free_room(path);
    if (room < room_to_start ||
        (room < room_to_start_large_package &&
         is_large_package(std::filesystem::path(node.config.services_dir) / slot.folder)))
      return fmt::format("the disk of {} is full; free some space first", path);
  }
  return {};
}

bool has_living_writer(const DataArchiveContext& node) {
  const ClusterViewPtr machines = node.peers.machines();
  const ClusterMember* const writer = node.leadership.coordinator_in(*machines);
  return writer != nullptr && writer->is_living();
}

/// A stateful copy needs no coordinator for this, since it has already run in this node's lifetime.
std::string obstacle_to_restart(const DataArchiveContext& node, const ServiceSlot& slot) {
  const ServiceSettings& settings = slot.running->settings();
  if (slot.pending || slot.update_reason)
    return "its last update has failed or awaits a reload; reload or disable the service first";
  if (settings.process.manual) return "its process was started by hand; disable the service first";
  if (auto complete = node.deployed_data->check_variables(slot.folder); !complete)
    return complete.error().message();
  for (const std::string& needed : without_node_suffix(slot.running->info().dependencies))
    if (const ServiceSlot* const other = node.services.find(needed);
        other == nullptr || other->running == nullptr)
      return fmt::format("its dependency {} is not running; start that first", needed);
  if (settings.exclusive && node.leadership.is_networked() && !has_living_writer(node))
    return "it is exclusive, and no writer could give it its lease again; see `p2p_admin coordinators`";
  return disk_obstacle(node, slot);
}

}  // namespace

Result<void> check_could_restart(const DataArchiveContext& node, const std::string& folder) {
  const ServiceSlot* const slot = node.services.find_folder(folder);
  if (slot == nullptr || slot->running == nullptr) return {};
  const std::string obstacle = obstacle_to_restart(node, *slot);
  if (obstacle.empty()) return {};
  return fail(Errc::conflict,
              folder + ": it was not stopped, because it could not be started again: " + obstacle);
}

}  // namespace p2p
