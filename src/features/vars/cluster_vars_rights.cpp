// The part of ClusterVars that applies the rules for `own:`.
#include <algorithm>
#include <set>

#include <fmt/format.h>

#include "model/rights.hpp"
#include "model/value_text.hpp"
#include "vars/cluster_vars.hpp"
#include "vars/var_owners.hpp"

namespace p2p {

Result<CallerPtr> ClusterVars::admit(const VarRequest& request, const CallerPtr& by) {
  if (by->role == Role::admin) return by;
  if (auto readable = table_.read(); !readable) return fail(readable.error());
  const std::vector<RuleMachine> known = machines();
  const auto rules = VarOwner(node_.peers.rights().rules_of(*by), known).admit(request, table_.snapshot());
  if (!rules) return fail(rules.error());
  auto owner = std::make_shared<Caller>(*by);
  owner->rules = *rules;
  if (owner->credential) owner->credential->rules = *rules;
  return owner;
}

bool ClusterVars::may_see(const Caller& user, const VarChange& change) const {
  const std::vector<RuleMachine> known = machines();
  return user.role == Role::admin || VarOwner(node_.peers.rights().rules_of(user), known).may_see(change);
}

/// A value on trial counts too.
std::vector<SharedSecret> ClusterVars::shared_secrets(const std::string& service,
                                                      const std::vector<std::string>& ids) const {
  VarTable decided = table_.snapshot();
  if (decided.running() != nullptr && decided.running()->phase == VarChange::Phase::trying)
    decided.decide({});
  std::vector<SharedSecret> all;
  std::set<std::pair<std::string, std::string>> seen;
  for (const RuleMachine& machine : machines()) {
    if (std::ranges::count(ids, machine.id) == 0) continue;
    for (const VarTable* table : {&table_.snapshot(), &std::as_const(decided)})
      for (SharedSecret& secret : secrets_shared_by(table->entries_on(machine), machine.id, service))
        if (seen.emplace(secret.name, secret.other_service).second) all.push_back(std::move(secret));
  }
  return all;
}

/// A version that is running already would get the secret, and its owner has written that version.
std::vector<std::string> ClusterVars::warn_of_owners(const VarEntries& changed) const {
  std::vector<std::string> warnings;
  for (const VarEntry& entry : changed) {
    if (!entry.is_secret || entry.is_removed || entry.services.size() < 2) continue;
    std::vector<std::string> owners;
    for (const auto& [user, holder] : node_.peers.rights().holders()) {
      const auto owns = [&](const std::string& service) {
        return std::ranges::count(holder.rules, service, &Rule::owned_service) > 0;
      };
      if (std::ranges::any_of(entry.services, owns) && !std::ranges::all_of(entry.services, owns))
        owners.push_back(user);
    }
    if (!owners.empty())
      warnings.push_back(
          fmt::format("{} is shared with a service that belongs to {}: a version that is running may read "
                      "it, and its owner cannot "
                      "deploy another one that does; give each service a secret of its own",
                      entry.name, names_text(owners)));
  }
  return warnings;
}

}  // namespace p2p
