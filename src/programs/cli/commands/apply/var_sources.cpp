#include "cli/commands/apply/var_sources.hpp"

#include <algorithm>

namespace p2p {
namespace {

struct VarPairing {
  const VarEntry *source = nullptr, *target = nullptr;
  bool shares_machine = false;
};

bool have_common_service(const VarEntry& one, const VarEntry& other) {
  if (one.services.empty()) return other.services.empty();
  return std::ranges::any_of(one.services, [&](const std::string& service) { return other.is_for(service); });
}

bool have_common_machine(const VarEntry& source, const VarEntry& target, const PlanInput& input) {
  return std::ranges::any_of(machines_of_var(source, input.now), [&](const NodeRow* row) {
    return target.selection.selects({row->id, input.future.find_machine(row->id)->labels});
  });
}

/// A secret that a service still reads on its own machines is not moving, but belongs to another environment.
bool stays_in_use(const VarEntry& source, const PlanInput& input) {
  const ClusterModel& future = input.future;
  for (const NodeRow* row : machines_of_var(source, input.now))
    for (const std::string& service : source.services) {
      const auto listed = future.selectors.find(service);
      if (listed == future.selectors.end()
              ? future.services.contains(service)
              : indexed_selector(listed->second).matches(*future.find_machine(row->id)))
        return true;
    }
  return false;
}

bool is_only_pairing(const VarPairing& pairing, const std::vector<VarPairing>& all) {
  return std::ranges::none_of(all, [&](const VarPairing& other) {
    const bool competes = (other.source == pairing.source) != (other.target == pairing.target);
    return competes && (other.shares_machine || !pairing.shares_machine);
  });
}

}  // namespace

VarSources secret_sources(const ListedVariable& listed, const VarEntries& stored, const PlanInput& input) {
  std::vector<VarPairing> pairings;
  for (const VarEntry& source : stored) {
    if (!source.is_secret || listed.entries.contains(source.key())) continue;
    for (const auto& [key, each] : listed.entries)
      if (each.entry.is_secret && find_var(stored, each.entry) == nullptr &&
          have_common_service(source, each.entry))
        pairings.push_back({&source, &each.entry, have_common_machine(source, each.entry, input)});
  }
  VarSources sources;
  for (const VarPairing& pairing : pairings)
    if (is_only_pairing(pairing, pairings) &&
        (pairing.shares_machine || !stays_in_use(*pairing.source, input)) &&
        unjoined_machines(*pairing.target, input.future).empty())
      sources.emplace(pairing.target->key(), *pairing.source);
  return sources;
}

}  // namespace p2p
