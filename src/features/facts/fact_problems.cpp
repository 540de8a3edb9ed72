#include "facts/fact_problems.hpp"

#include <algorithm>
#include <string>

#include "base/json/json.hpp"

namespace p2p {

std::vector<FeatureProblem> problems_in_facts(const MachineFacts& facts) {
  constexpr std::size_t max_named = 10;
  std::vector<FeatureProblem> problems;
  const Value full = facts.value_of("disks.full"), failed = facts.value_of("units.failed");
  for (std::size_t i = 0; i < full.size(); ++i) {
    const std::string& mount = full[i].as_string();
    const Value percent = facts.value_of("disks." + mount + ".used_percent");
    problems.push_back(make_problem(ProblemCode::disk_full, {mount, json::dump(percent)}));
  }
  for (std::size_t i = 0; i < std::min(failed.size(), max_named); ++i)
    problems.push_back(make_problem(ProblemCode::unit_failed, {failed[i].as_string()}));
  if (failed.size() > max_named)
    problems.push_back(make_problem(ProblemCode::more_units_failed, {std::to_string(failed.size())}));
  const Value inodes = facts.value_of("disks.inodes_full"),
              packages = facts.value_of("unconfigured_packages");
  for (std::size_t i = 0; i < inodes.size(); ++i) {
    const std::string& mount = inodes[i].as_string();
    const Value percent = facts.value_of("disks." + mount + ".inodes_percent");
    problems.push_back(make_problem(ProblemCode::inodes_full, {mount, json::dump(percent)}));
  }
  for (std::size_t i = 0; i < std::min(packages.size(), max_named); ++i)
    problems.push_back(make_problem(ProblemCode::package_unconfigured, {packages[i].as_string()}));
  if (packages.size() > max_named) problems.push_back(make_problem(ProblemCode::more_packages_unconfigured));
  const Value left_out = facts.value_of("left_out_updates");
  std::string names;
  for (std::size_t i = 0; i < std::min(left_out.size(), max_named); ++i)
    names += (i == 0 ? "" : ", ") + left_out[i].as_string();
  if (left_out.size() > max_named) names += " and more";
  if (!names.empty()) problems.push_back(make_problem(ProblemCode::security_updates_left_out, {names}));
  return problems;
}

}  // namespace p2p
