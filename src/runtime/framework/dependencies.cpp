#include "framework/dependencies.hpp"

#include <algorithm>
#include <iterator>
#include <set>

namespace p2p {
namespace {

bool find_path(const Dependencies& all, std::string_view at, std::string_view target,
               std::vector<std::string>& path, std::vector<std::string>& seen) {
  const auto found = all.find(at);
  if (found == all.end()) return false;
  for (const std::string& next : found->second) {
    if (next == target) return true;
    if (std::find(seen.begin(), seen.end(), next) != seen.end()) continue;
    seen.push_back(next);
    path.push_back(next);
    if (find_path(all, next, target, path, seen)) return true;
    path.pop_back();
  }
  return false;
}

}  // namespace

std::vector<std::string> without_node_suffix(std::vector<std::string> dependencies) {
  for (std::string& name : dependencies)
    if (name.ends_with("@any")) name.resize(name.size() - 4);
  return dependencies;
}

std::string find_cycle(const Dependencies& all, std::string_view service) {
  std::vector<std::string> path{std::string(service)}, seen;
  if (!find_path(all, service, service, path, seen)) return {};
  std::string text;
  for (const std::string& name : path) text += name + " > ";
  return text + std::string(service);
}

std::vector<std::string> next_to_stop(const Dependencies& all, const std::vector<std::string>& running) {
  std::set<std::string_view> needed;
  for (const std::string& name : running)
    if (const auto found = all.find(name); found != all.end())
      for (const std::string& other : found->second)
        if (other != name) needed.insert(other);
  std::vector<std::string> free;
  std::ranges::copy_if(running, std::back_inserter(free),
                       [&](const std::string& name) { return !needed.contains(name); });
  return free;
}

}  // namespace p2p
