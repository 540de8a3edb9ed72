#include "vars/var_losses.hpp"

#include <algorithm>
#include <set>

#include <fmt/format.h>

#include "model/value_text.hpp"

namespace p2p {
namespace {

/// Pairs of a service and a variable.
std::set<std::pair<std::string, std::string>> withdrawn_vars(const std::string& machine,
                                                             const VarEntries& before,
                                                             const VarEntries& after) {
  std::set<std::pair<std::string, std::string>> withdrawn;
  for (const VarEntry& entry : before)
    for (const std::string& service : entry.services)
      if (entry.is_for(service) && !choose_var(after, machine, entry.name, service) &&
          choose_var(before, machine, entry.name, service))
        withdrawn.emplace(service, entry.name);
  return withdrawn;
}

}  // namespace

void VarLosses::add(const std::string& machine, const VarEntries& before, const VarEntries& after,
                    const VarReports& reports) {
  const auto found = reports.find(machine);
  const VarReport* const report = found != reports.end() && found->second ? &*found->second : nullptr;
  for (const auto& [service, name] : withdrawn_vars(machine, before, after)) {
    const auto is_this = [&](const VarReport::Use& use) {
      return use.service == service && use.name == name;
    };
    const bool is_read = report != nullptr && std::ranges::any_of(report->uses, is_this);
    if (is_read || report == nullptr || report->is_busy)
      machines_[{service, name, is_read}].push_back(machine);
  }
}

void VarLosses::add_services(const std::string& machine, const VarEntries& before, const VarEntries& after,
                             const std::vector<std::string>& services) {
  for (const auto& [service, name] : withdrawn_vars(machine, before, after))
    if (std::ranges::count(services, service) > 0) machines_[{service, name, false}].push_back(machine);
}

std::vector<std::string> VarLosses::warnings() const {
  std::vector<std::string> all;
  for (const auto& [loss, ids] : machines_) {
    const auto& [service, name, is_read] = loss;
    if (is_read)
      all.push_back(fmt::format("{} still needs {}, but loses it on {}", service, name, names_text(ids)));
    else
      all.push_back(fmt::format("{} loses {} on {}, and cannot start there again if it still needs it",
                                service, name, names_text(ids)));
  }
  return all;
}

std::vector<std::string> moved_secret_warnings(const VarEntry& source, const VarEntry& target,
                                               const std::vector<RuleMachine>& machines) {
  if (!source.is_secret) return {};
  std::vector<std::string> gaining, losing, warnings;
  for (const RuleMachine& machine : machines) {
    const bool had = source.selection.selects(machine), has = target.selection.selects(machine);
    if (has && !had) gaining.push_back(machine.id);
    if (had && !has) losing.push_back(machine.id);
  }
  if (!gaining.empty())
    warnings.push_back(
        fmt::format("this extends the secret {} to {}", source.name, names_text(gaining, all_names)));
  if (!losing.empty())
    warnings.push_back(fmt::format("this withdraws the secret {} from {}, where its value may still be known",
                                   source.name, names_text(losing, all_names)));
  return warnings;
}

}  // namespace p2p
