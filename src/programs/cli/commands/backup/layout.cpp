#include "cli/commands/backup/layout.hpp"

#include <algorithm>
#include <cstddef>
#include <ranges>
#include <vector>

#include "launcher/set_aside.hpp"
#include "node/cluster_files.hpp"
#include "state/network_files.hpp"

namespace p2p::backup {
namespace {

constexpr std::size_t service_folder_depth = 4;  // nodes/PORT/data/SERVICE

std::vector<std::string_view> path_parts(std::string_view path) {
  std::vector<std::string_view> parts;
  for (const auto part : std::views::split(path, '/')) parts.emplace_back(part.begin(), part.end());
  return parts;
}

/// ".." is allowed only at the beginning: after another link it could lead anywhere.
bool climbs_less_than(std::size_t levels, std::string_view target) {
  if (target.empty() || target.starts_with('/')) return false;
  const std::vector<std::string_view> steps = path_parts(target);
  const auto down = std::ranges::find_if(steps, [](std::string_view step) { return step != ".."; });
  return static_cast<std::size_t>(down - steps.begin()) < levels &&
         std::find(down, steps.end(), "..") == steps.end();
}

}  // namespace

Part part_of(std::string_view name) {
  const std::vector<std::string_view> parts = path_parts(name);
  if (parts.empty()) return Part::state;
  const std::string_view top = parts.front();
  const std::string_view of_node = top == "nodes" && parts.size() > 2 ? parts[2] : "";
  if (of_node == "data" && parts.size() >= service_folder_depth) return Part::service_data;
  const bool is_lock_or_temporary =
      std::ranges::any_of(parts, [](std::string_view part) { return part.starts_with('.'); }) ||
      (top == "stores" && (name.ends_with(".db-shm") || name.contains(".db.damaged"))) ||
      (top == "packages" && (name.ends_with(".part") || name == "packages/lock"));
  const auto is_excluded = [&](const ClusterFile& file) {
    return !file.is_backed_up && file.file_name() == (file.is_per_node ? of_node : top);
  };
  const bool is_left_out = is_lock_or_temporary || of_node == "run" || of_node == "commands" ||
                           top == "build" || top == "venv" || top == etcd_folder || top == "lost+found" ||
                           top == replaced_folder || top == launcher::set_aside_in_state ||
                           std::ranges::any_of(all_cluster_files(), is_excluded);
  return is_left_out ? Part::left_out : Part::state;
}

bool is_database_file(std::string_view name) {
  return name.starts_with("stores/") &&
         (name.ends_with(".db") || name.ends_with(".db-wal") || name.ends_with(".snapshot"));
}

bool is_link_within_service(std::string_view name, std::string_view target) {
  return part_of(name) == Part::service_data &&
         climbs_less_than(path_parts(name).size() - service_folder_depth, target);
}

bool is_link_within_data(std::string_view path, std::string_view target) {
  return climbs_less_than(path_parts(path).size(), target);
}

}  // namespace p2p::backup
