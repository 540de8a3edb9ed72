#include "vars/var_owners.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "base/json/json.hpp"
#include "model/rule_selection.hpp"

namespace p2p {
namespace {

std::unexpected<Error> beyond_owner(std::string why) {
  return fail(Errc::forbidden, std::move(why),
              Value{{"reason", "rule"}, {"hint", "list your rules: p2p_admin allow ls"}});
}

}  // namespace

const Rule* VarOwner::rule_for(const std::string& service, const Selection& selection) const {
  const auto found = std::ranges::find_if(rules_, [&](const Rule& rule) {
    return rule.owned_service() == service && is_within_rule(selection, rule, machines_);
  });
  return found == rules_.end() ? nullptr : &*found;
}

bool VarOwner::owns(const VarEntry& entry) const {
  return !entry.services.empty() && std::ranges::all_of(entry.services, [&](const std::string& service) {
    return rule_for(service, entry.selection) != nullptr;
  });
}

bool VarOwner::owns_on(const std::string& service, const RuleMachine& machine) const {
  return std::ranges::any_of(
      rules_, [&](const Rule& rule) { return rule.owned_service() == service && rule.selects(machine); });
}

Result<std::vector<std::string>> VarOwner::admit(const VarRequest& request, const VarTable& table) const {
  // A digest covers the entries of other services too, so it would confirm a guess of their values.
  if (!request.keep.empty() || !request.move.empty() || request.from || !request.if_match.empty())
    return beyond_owner(
        "move, keep, from and if_match require the admin role; an owner can set and remove variables");
  // Only one change runs at a time.
  if (request.healthy_for > longest_trial)
    return beyond_owner(
        "healthy_for_ms (--healthy-for): an owner can choose at most one minute, because other changes of "
        "variables wait meanwhile");
  std::vector<std::string> ids;
  for (const VarEntry& entry : request.entries) {
    if (is_var_skipped(skipped_var_names(table.entries), entry.name))
      return fail(skipped_var_error(entry.name));
    const VarEntry* const old = find_var(table.entries, entry);
    const bool exists = old != nullptr && !old->is_removed;
    if (exists && !owns(*old))
      return beyond_owner(entry.key() +
                          ": is also meant for jobs, services or machines that you do not own; ask an "
                          "administrator to change it, or use another name");
    if (entry.is_removed && !exists)
      return fail(Errc::not_found,
                  "there is no entry " + entry.key() + "; give the selectors that `p2p_admin var ls` shows");
    const std::vector<std::string>& services = exists && !request.services ? old->services : entry.services;
    if (services.empty())
      return beyond_owner(entry.name +
                          ": an owner must name the service that receives it; add --for SERVICE");
    for (const std::string& service : services) {
      const Rule* const rule = rule_for(service, entry.selection);
      if (rule == nullptr)
        return beyond_owner(
            fmt::format("{}: no rule lets you own {} on all machines that this may select; name the "
                        "machines, or use the selectors of your rule",
                        entry.key(), service));
      if (std::ranges::count(ids, rule->id) == 0) ids.push_back(rule->id);
    }
  }
  return ids;
}

bool VarOwner::may_see(const VarChange& change) const {
  return std::ranges::all_of(change.entries, [this](const VarEntry& entry) { return owns(entry); });
}

void VarOwner::narrow(VarListing& listing) const {
  const auto is_received = [this](const VarEntry& entry) {
    return owns(entry) || std::ranges::any_of(machines_, [&](const RuleMachine& machine) {
             return entry.selection.selects(machine) &&
                    std::ranges::any_of(entry.services, [&](const std::string& service) {
                      return owns_on(service, machine);
                    });
           });
  };
  const auto is_own_copy = [this](const VarListing::Use& use) {
    const auto machine = std::ranges::find(machines_, use.machine, &RuleMachine::id);
    return machine != machines_.end() && owns_on(use.service, *machine);
  };
  std::erase_if(listing.vars, [&](const VarRow& row) { return !is_received(row.entry); });
  for (VarRow& row : listing.vars) row.digest.clear();
  std::erase_if(listing.uses, std::not_fn(is_own_copy));
  if (listing.change && !may_see(listing.change->change)) listing.change.reset();
}

Result<void> check_owners_room(const VarTable& table, const std::string& user) {
  const VarEntries& changed = table.changes.back().entries;
  if (changed.front().is_removed) return {};
  VarEntries all(table.entries.begin(), table.entries.end());
  if (table.changes.back().phase == VarChange::Phase::trying)
    for (const VarEntry& entry : changed) put_var(all, entry);
  std::erase_if(all, [](const VarEntry& entry) { return !entry.is_by_owner; });
  const bool is_full = json::dump(stored_vars(all)).size() > VarOwner::max_bytes_of_all;
  std::erase_if(all, [&user](const VarEntry& entry) { return entry.set_by != user; });
  if (!is_full && json::dump(stored_vars(all)).size() <= VarOwner::max_bytes_of_one) return {};
  return fail(
      Errc::too_large,
      "variables: one owner can store 128 KiB, and all owners together 512 KiB; remove those that you no "
      "longer need, or ask an administrator to set it");
}

std::vector<SharedSecret> secrets_shared_by(const VarEntries& entries, const std::string& machine,
                                            const std::string& service) {
  std::vector<SharedSecret> shared;
  for (const VarEntry& entry : entries) {
    if (!entry.is_secret || !entry.is_for(service)) continue;
    for (const std::string& other : entry.services)
      if (other != service) shared.push_back({entry.name, other, machine});
  }
  return shared;
}

}  // namespace p2p
