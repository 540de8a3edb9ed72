#include "facts/fact_problems.hpp"

#include <algorithm>
#include <string>

#include "base/json.hpp"

namespace p2p {

std::vector<FeatureProblem> problems_in_facts(const MachineFacts& facts) {
  constexpr std::size_t max_named = 10;
  std::vector<FeatureProblem> problems;
  const Value full = facts.value_of("disks.full"), failed = facts.value_of("units.failed");
  for (std::size_t i = 0; i < full.size(); ++i) {
    const std::string& mount = full[i].as_string();
    const Value percent = facts.value_of("disks." + mount + ".used_percent");
    problems.push_back({"disk", "disk " + mount + " is " + json::dump(percent) + "% full"});
  }
  for (std::size_t i = 0; i < std::min(failed.size(), max_named); ++i)
    problems.push_back({"unit", "unit " + failed[i].as_string() + " has failed"});
  if (failed.size() > max_named)
    problems.push_back({"unit", std::to_string(failed.size()) + " units have failed in total"});
  const Value inodes = facts.value_of("disks.inodes_full"),
              packages = facts.value_of("unconfigured_packages");
  for (std::size_t i = 0; i < inodes.size(); ++i) {
    const std::string& mount = inodes[i].as_string();
    const Value percent = facts.value_of("disks." + mount + ".inodes_percent");
    problems.push_back({"inodes", "disk " + mount + " has used " + json::dump(percent) + "% of its inodes"});
  }
  for (std::size_t i = 0; i < std::min(packages.size(), max_named); ++i)
    problems.push_back(
        {"package", "package " + packages[i].as_string() + " is not configured; see `dpkg --audit`"});
  if (packages.size() > max_named) problems.push_back({"package", "further packages are not configured"});
  return problems;
}

}  // namespace p2p
