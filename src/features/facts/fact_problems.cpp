#include "facts/fact_problems.hpp"

#include <algorithm>
#include <string>

#include "base/json.hpp"

namespace p2p {

std::vector<FeatureProblem> problems_in_facts(const MachineFacts& facts) {
  constexpr std::size_t max_named_units = 10;
  std::vector<FeatureProblem> problems;
  const Value full = facts.value_of("disks.full"), failed = facts.value_of("units.failed");
  for (std::size_t i = 0; i < full.size(); ++i) {
    const std::string& mount = full[i].as_string();
    const Value percent = facts.value_of("disks." + mount + ".used_percent");
    problems.push_back({"disk", "disk " + mount + " is " + json::dump(percent) + "% full"});
  }
  for (std::size_t i = 0; i < std::min(failed.size(), max_named_units); ++i)
    problems.push_back({"unit", "unit " + failed[i].as_string() + " has failed"});
  if (failed.size() > max_named_units)
    problems.push_back({"unit", std::to_string(failed.size()) + " units have failed in total"});
  return problems;
}

}  // namespace p2p
