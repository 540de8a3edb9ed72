// KeptVersions: the versions of deployed services that this node may have to start, by the hashes of their packages.
#pragma once

#include <map>
#include <set>
#include <string>

namespace p2p {

struct KeptService {
  std::set<std::string> packages{};  ///< current and previous versions, and canaries
  std::set<std::string> replaced{};  ///< those of them that were installed here before the present one
  bool is_changing = false;          ///< a rollout is running, so its needs are not final
};

using KeptVersions = std::map<std::string, KeptService>;

}  // namespace p2p
