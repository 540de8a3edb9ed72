// VarRequest::plan: checks a request against the table and the machines.
#include <algorithm>

#include <fmt/format.h>

#include "base/json/json.hpp"
#include "bridge/selector_checks.hpp"
#include "model/definition_digest.hpp"
#include "model/value_text.hpp"
#include "vars/var_commands.hpp"
#include "vars/var_losses.hpp"
#include "vars/var_readers.hpp"
#include "vars/var_request.hpp"
#include "vars/var_warnings.hpp"

namespace p2p {
namespace {

/// A rotation must not succeed while all readers keep the value of a more specific entry.
Result<void> check_reaches_a_reader(const VarEntry& entry, const VarTable& after,
                                    const VarRequest::Cluster& cluster) {
  const auto is_selected = [&](const RuleMachine& machine) { return entry.selection.selects(machine); };
  if (!entry.services.empty() && std::ranges::none_of(cluster.machines, is_selected) &&
      is_var_in_use(entry, cluster.reports))
    return fail(Errc::conflict, entry.key() +
                                    ": no machine matches, so the running services would keep their value; "
                                    "correct the selectors, or add --force to store it for later machines");
  std::string rival;
  for (const RuleMachine& machine : cluster.machines) {
    if (!is_selected(machine) || !may_read_vars(machine.id, {entry}, cluster.reports)) continue;
    const VarEntries own = after.entries_on(machine);
    for (const std::string& service : entry.services) {
      const auto chosen = choose_var(own, machine.id, entry.name, service);
      if (!chosen || (*chosen)->version == entry.version || (*chosen)->value == entry.value) return {};
      rival = (*chosen)->key();
    }
  }
  if (rival.empty()) return {};
  return fail(
      Errc::conflict,
      fmt::format("{}: no running service would get this value, because {} takes precedence; set that entry "
                  "instead, or add --force to store this one for other machines",
                  entry.key(), rival));
}

/// A joining machine chooses its own name.
Result<void> check_secret_names(const VarEntry& entry, const VarEntries& stored,
                                const std::vector<RuleMachine>& machines) {
  const std::vector<std::string> unknown = unknown_secret_names(entry, machines);
  if (unknown.empty()) return {};
  std::string advice = "use exact names or --label";
  if (const VarEntry* const old = find_var(stored, entry); old != nullptr && old->is_secret)
    advice = "first withdraw it with `" + var_withdrawal_command(stored, *old, unknown) + '`';
  return fail(
      Errc::invalid_params,
      fmt::format("{}: '{}' is not the name of a known machine, so any machine that joins could choose a "
                  "name that receives the secret; {}",
                  entry.name, unknown.front(), advice));
}

/// Whether a machine has a version of the entry that a restore has taken from the table.
bool is_lost_var(const VarEntry& entry, const VarReports& reports) {
  return std::ranges::any_of(reports, [key = entry.key()](const auto& report) {
    return report.second && std::ranges::count(report.second->newer, key) > 0;
  });
}

/// Whether a machine has found that its lost `entry` has the value of `source`, and no machine has a later version of either.
bool repeats_lost_move(const VarEntry& entry, const VarEntry& source, const VarReports& reports) {
  const std::string to = entry.key(), from = source.key();
  std::int64_t confirmed = 0, latest = 0;
  for (const auto& [id, report] : reports) {
    if (!report) continue;
    for (const std::string& key : {to, from}) {
      if (std::ranges::count(report->newer, key) == 0) continue;
      const auto lost = std::ranges::find(report->lost, key, &VarReport::Lost::key);
      if (lost == report->lost.end()) return false;
      latest = std::max(latest, lost->stamp);
      if (key == to && lost->source == from) confirmed = std::max(confirmed, lost->stamp);
    }
  }
  return confirmed > 0 && confirmed == latest;
}

/// A move must not destroy the value of another entry.
Result<void> check_var_target_is_free(const VarEntry& entry, const VarEntries& all) {
  if (const VarEntry* const other = find_var(all, entry); other == nullptr || other->is_removed) return {};
  return fail(Errc::conflict,
              "there already is an entry " + entry.key() +
                  "; choose other selectors, or remove one of the two with `p2p_admin var rm`");
}

/// `old` is the entry that it replaces, if there is one.
Result<void> check_var_replacement(const VarEntry& entry, const VarEntry* old, bool is_lost) {
  const bool exists = old != nullptr && !old->is_removed;
  if (entry.is_removed && !exists && !is_lost)
    return fail(Errc::not_found,
                "there is no entry " + entry.key() + "; give the selectors that `p2p_admin var ls` shows");
  if (exists && old->is_secret && !entry.is_removed && !entry.is_secret)
    return fail(
        Errc::conflict,
        entry.name +
            " is a secret, and a plain value cannot replace it; set it as a secret, or remove it first");
  return {};
}

/// A value that a restore has brought back must not replace the newer one that machines have.
Result<void> take_stored_value(VarEntry& entry, const VarEntry* old, bool is_lost) {
  if (is_lost)
    return fail(Errc::conflict,
                entry.key() + ": the coordinator lacks its latest value, as after a restore; set it again");
  if (old == nullptr || old->is_removed)
    return fail(Errc::not_found, "there is no entry " + entry.key() + " whose value could be kept; set it");
  entry.value = old->value;
  entry.is_secret = old->is_secret;
  entry.is_by_owner = old->is_by_owner;
  return {};
}

Result<void> check_vars_match(const VarRequest& request, const VarTable& table) {
  if (!request.if_version.empty()) {
    if (request.entries.size() != 1)
      return fail(Errc::invalid_params, "if_version: it applies to one entry; send only that one");
    const VarEntry* const old = find_var(table.entries, request.entries.front());
    const std::string current =
        old == nullptr || old->is_removed ? std::string(absent_digest) : std::to_string(old->version);
    if (auto same = check_match(request.if_version, current, "variable " + request.entries.front().name);
        !same)
      return same;
  }
  if (request.if_match.empty()) return {};
  std::vector<std::string> names;
  for (const VarEntry& entry : request.entries) names.push_back(entry.name);
  return check_match(request.if_match, request.digests_in(table),
                     (names.size() == 1 ? "variable " : "one of the variables ") + names_text(names));
}

/// The warnings about a secret describe its value, so they are only for whoever has sent it.
VarEntries without_kept_secrecy(VarEntries changed, const VarRequest& request) {
  for (VarEntry& entry : changed) entry.is_secret = entry.is_secret && !request.keeps(entry.name);
  return changed;
}

/// An entry has one value, so setting it for another service would destroy that of the first. Nobody can look up a secret
/// to set it again, so that is a risk.
Result<void> check_var_services(const VarRequest& request, const VarEntry& entry, const VarEntry& old,
                                Risks& risks) {
  if (old.is_removed || entry.is_removed) return {};
  std::vector<std::string> omitted = old.services;
  std::erase_if(omitted, [&entry](const std::string& service) { return entry.is_for(service); });
  if (omitted.empty()) return {};
  if (old.is_secret && !request.keeps(entry.name)) {
    risks.push_back(
        {Risk::Kind::data, entry.name,
         fmt::format("{} is a secret of {}, and would be overwritten; another name would leave it alone",
                     old.key(), names_text(omitted))});
    return {};
  }
  if (request.is_forced || request.replaces_services) return {};
  return fail(Errc::conflict, fmt::format("{0} is set for {1}, which would lose its value; use another "
                                          "name; or add {1} to --for to share the new value, or add --force",
                                          entry.key(), omitted.front()));
}

/// A mistyped exclusion would give the value to the very machine that must not get it. One that is stored stays valid after
/// its machine has been removed.
Result<void> check_var_exclusions(const Selection& selection, const VarEntries& known,
                                  const VarRequest::Cluster& cluster) {
  if (std::ranges::none_of(selection.nodes, [](const std::string& term) { return term.starts_with('!'); }))
    return {};
  NodeSelector stored;
  for (const VarEntry& entry : known)
    std::ranges::copy(entry.selection.nodes, std::back_inserter(stored.nodes));
  NodeRows rows(cluster.machines.size());
  for (std::size_t at = 0; at < rows.size(); ++at) rows[at].id = cluster.machines[at].id;
  return check_exclusions({.nodes = selection.nodes}, rows, stored);
}

/// Release 1.5.0 reloads a service without config_changed() only if the entry says so.
void reload_on_earlier_release(VarEntries& changed, const std::vector<ChangedVarUse>& uses) {
  for (const ChangedVarUse& each : uses) {
    if (!each.use.is_untried || !each.has_new_value) continue;
    for (VarEntry& entry : changed) entry.reloads = entry.reloads || entry.name == each.use.name;
  }
}

/// Removes the skipped row that `entry` replaces, and returns whether there was one. With `by_name`, a removal takes all those of
/// its name, since this release may be unable to express their selectors. conflict for a change that no machine would receive.
Result<bool> replace_skipped_var(VarTable& table, const VarEntry& entry, bool by_name,
                                 std::vector<std::string>& warnings) {
  bool is_replaced = remove_skipped(table, "variable " + entry.key());
  if (!is_replaced && by_name && entry.is_removed)
    for (const SkippedEntry& row : skipped_entries(table)) {
      if (!(row.name + ' ').starts_with(entry.name + ' ') || !remove_skipped(table, row.title())) continue;
      warnings.push_back("this removes the unreadable " + row.title());
      is_replaced = true;
    }
  if (!is_var_skipped(skipped_var_names(table.entries), entry.name)) return is_replaced;
  if (!is_replaced) return fail(skipped_var_error(entry.name));
  warnings.push_back("machines keep their value, because " + skipped_var_error(entry.name).message());
  return true;
}

/// The entries that a request may replace. Skipped ones also pass on their services, and stay secrets.
VarEntries replaceable_vars(const VarTable& table) {
  VarEntries all(table.entries.begin(), table.entries.end());
  for (const VarEntry& entry : table.skipped_vars()) put_var(all, entry);
  return all;
}

/// The second half of a move. Both halves are in one change, so that a machine with both selections always has one value.
VarEntry removal_of_source(const VarEntry& source, const VarEntry& successor) {
  return {.name = source.name,
          .selection = source.selection,
          .services = source.services,
          .is_removed = true,
          .version = successor.version,
          .stamp = successor.stamp,
          .set_by = successor.set_by};
}

std::int64_t last_var_change_id(const VarTable& table, const VarEntries& entries) {
  std::int64_t last = table.changes.empty() ? 0 : table.changes.back().id;
  for (const VarEntry& entry : entries) last = std::max(last, entry.version);  // higher after a merge
  for (const KeptValue& row : table.changes.skipped)
    if (const Value& id = row.value["change_id"]; id.kind() == Value::Kind::integer)
      last = std::max(last, id.as_int());
  return last;
}

/// Drops the oldest changes, and skipped ones, which no later release may resume after this change.
void append_var_change(VarTable& table, VarChange change) {
  table.changes.skipped.clear();
  if (table.changes.size() >= VarTable::kept_changes) table.changes.erase(table.changes.begin());
  table.changes.push_back(std::move(change));
  // Each change lists its machines, and the table must stay within its size.
  constexpr std::size_t max_listed = 25'000;
  std::size_t listed = 0;
  for (const VarChange& each : table.changes) listed += each.machines.size();
  for (; listed > max_listed && table.changes.size() > 1; table.changes.erase(table.changes.begin()))
    listed -= table.changes.front().machines.size();
}

}  // namespace

Result<VarRemarks> VarRequest::plan(VarTable& table, const Cluster& cluster) const {
  if (const VarChange* const other = table.running())
    return fail(Errc::conflict,
                fmt::format("{} is still changing {}; wait for that, or undo it with `p2p_admin var cancel`",
                            other->by, other->title()),
                Value{{"change_id", other->id}});
  if (auto same = check_vars_match(*this, table); !same) return fail(same.error());
  const VarEntries known = replaceable_vars(table);
  VarChange change{.id = last_var_change_id(table, known) + 1,
                   .by = cluster.user,
                   .credential = cluster.credential,
                   .healthy_for = healthy_for};
  std::int64_t stamp = cluster.now_ms;
  for (const auto& [id, report] : cluster.reports)
    stamp = std::max(stamp, report ? report->newest_stamp + 1 : 0);
  VarTable after{.entries = table.entries};
  std::vector<std::string> warnings;
  bool is_for_services = false, is_any_lost = false;
  VarEntries removals;
  Risks risks;
  for (VarEntry entry : entries) {
    const Result<const VarEntry*> moved = source_of(entry, table.entries);
    if (!moved) return fail(moved.error());
    const VarEntry *const source = *moved, *const target = find_var(known, entry);
    if (auto vacant = source != nullptr ? check_var_target_is_free(entry, known) : Result<void>(); !vacant)
      return fail(vacant.error());
    const VarEntry* const found = source != nullptr ? source : target;
    const VarEntry old = found == nullptr ? VarEntry() : *found;
    const Result<bool> was_skipped =
        replace_skipped_var(after, entry, is_forced && (found == nullptr || old.is_removed), warnings);
    if (!was_skipped) return fail(was_skipped.error());
    const bool is_lost = *was_skipped || is_lost_var(entry, cluster.reports) ||
                         (source != nullptr && is_lost_var(*source, cluster.reports));
    const bool is_outdated = is_lost && (*was_skipped || !repeats_lost_move(entry, old, cluster.reports));
    if (auto kept = keeps(entry.name) ? take_stored_value(entry, found, is_outdated) : Result<void>(); !kept)
      return fail(kept.error());
    if (auto valid = check_var_replacement(entry, found, is_lost); !valid) return fail(valid.error());
    if (auto valid =
            entry.is_secret ? check_secret_names(entry, table.entries, cluster.machines) : Result<void>();
        !valid)
      return fail(valid.error());
    // An owner has chosen those services, and may have taken the name to receive a secret that is meant for jobs.
    if (!services && !old.is_removed && old.is_by_owner && !cluster.is_by_owner && !entry.is_removed &&
        !keeps(entry.name))
      return fail(Errc::conflict, fmt::format("{}: {} has set it for {}, as an owner; add --for to confirm "
                                              "who receives the new value, or remove the entry first",
                                              entry.key(), old.set_by, names_text(old.services)));
    if (!services && !old.is_removed) entry.services = old.services;
    if (auto valid = check_var_services(*this, entry, old, risks); !valid) return fail(valid.error());
    if (!services && !is_forced && !entry.is_removed && (found == nullptr || old.is_removed))
      if (auto valid = check_no_reader_missed(entry, cluster); !valid) return fail(valid.error());
    is_any_lost = is_any_lost || is_lost;
    is_for_services =
        is_for_services || is_lost || !entry.services.empty() || (!old.is_removed && !old.services.empty());
    entry.version = change.id;
    entry.stamp = std::max({stamp, old.stamp + 1, target == nullptr ? 0 : target->stamp + 1});
    entry.set_by = cluster.user;
    if (cluster.is_by_owner) entry.is_by_owner = true;
    if (source != nullptr) {
      removals.push_back(removal_of_source(*source, entry));
      put_var(after.entries, removals.back());
      std::ranges::move(moved_secret_warnings(*source, entry, cluster.machines),
                        std::back_inserter(warnings));
    }
    put_var(after.entries, entry);
    change.entries.push_back(std::move(entry));
  }
  if (!entries.front().is_removed &&
      json::dump(stored_vars(after.entries)).size() > VarTable::max_entry_bytes)
    return fail(Errc::too_large,
                "all variables together would exceed 1 MiB; remove those that you no longer need");
  if (auto valid = is_any_lost ? Result<void>() : check_var_exclusions(selection, known, cluster); !valid)
    return fail(valid.error());
  // `apply` sends `if_match`, and may remove the other entry in its next step.
  for (const VarEntry& entry : change.entries)
    if (!is_forced && if_match.empty() && !entry.is_removed && !keeps(entry.name))
      if (auto valid = check_reaches_a_reader(entry, after, cluster); !valid) return fail(valid.error());
  const std::vector<ChangedVarUse> uses = changed_var_uses(table, after, cluster);
  if (auto valid = check_var_types(uses); !valid) return fail(valid.error());
  if (auto accepted = accept.check(risks); !accepted) return fail(accepted.error());
  reload_on_earlier_release(change.entries, uses);
  const std::vector<Selection> selections = selections_in(table.entries);
  VarLosses losses;
  for (const RuleMachine& machine : cluster.machines) {
    if (!any_selects(selections, machine)) continue;
    if (is_for_services)
      change.machines.push_back({.id = machine.id,
                                 .is_reader = may_read_vars(machine.id, entries, cluster.reports),
                                 .is_roaming = cluster.roaming.contains(machine.id)});
    losses.add(machine.id, table.entries_on(machine), after.entries_on(machine), cluster.reports);
  }
  std::ranges::move(losses.warnings(), std::back_inserter(warnings));
  const auto readers = std::ranges::count(change.machines, true, &VarChange::Machine::is_reader);
  change.batch = batch.value_or(batch_for_null).resolve(static_cast<std::size_t>(readers), 1);
  change.batch = batch_that_keeps_copies(change, cluster.reports, change.batch);
  VarRemarks remarks = var_remarks(without_kept_secrecy(change.entries, *this), after, uses, cluster);
  std::ranges::move(remarks.warnings, std::back_inserter(warnings));
  std::ranges::move(removals, std::back_inserter(change.entries));
  if (!table.changes.skipped.empty())
    warnings.emplace_back("this drops the record of an earlier change that this release cannot read");
  append_var_change(table, std::move(change));
  if (is_forced) table.entries.skipped = after.entries.skipped;
  if (is_forced || !is_for_services) table.decide({});
  return VarRemarks{std::move(warnings), std::move(remarks.notes)};
}

}  // namespace p2p
