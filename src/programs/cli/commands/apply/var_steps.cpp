#include "cli/commands/apply/var_steps.hpp"

#include <algorithm>
#include <tuple>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/json/json.hpp"
#include "cli/commands/apply/held_steps.hpp"
#include "cli/commands/apply/named_entries.hpp"
#include "cli/commands/apply/var_order.hpp"
#include "cli/commands/apply/var_readers.hpp"
#include "model/value_text.hpp"
#include "vars/var_differences.hpp"
#include "vars/var_losses.hpp"
#include "vars/var_table.hpp"

namespace p2p {
namespace {

/// Their digests must fit into the query.
constexpr std::size_t max_vars_in_step = 32;

bool has_var_secret(const VarEntries& stored, const VarEntry& like) {
  const VarEntry* const old = find_var(stored, like);
  return old != nullptr && old->is_secret;
}

/// The node refuses a secret for a name that any new machine could take.
bool secret_awaits_machine(const VarEntry& entry, const ClusterModel& model) {
  return entry.is_secret && !unjoined_machines(entry, model).empty();
}

bool has_unlisted_secret(const ListedVariable& listed, const VarEntries& entries) {
  return std::ranges::any_of(entries, [&](const VarEntry& entry) {
    return entry.is_secret && !listed.entries.contains(entry.key());
  });
}

/// Whether the listed entry is probably a stored secret with a mistake in its selector.
bool is_misspelt_secret(const VarEntry& entry, const ListedVariable& listed, const VarEntries& stored,
                        const ClusterModel& future) {
  return has_unlisted_secret(listed, stored) && machines_of_var(entry, future).empty();
}

std::vector<const ListedVar*> missing_var_secrets(const std::string& name, const ListedVariable& listed,
                                                  const KnownVariables& known, const PlanInput& input) {
  if (is_var_skipped(known.skipped, name)) return {};
  const VarSources sources = secret_sources(listed, known.named(name), input);
  std::vector<const ListedVar*> missing;
  for (const auto& [key, each] : listed.entries)
    if (each.entry.is_secret && !has_var_secret(known.named(name), each.entry) && !sources.contains(key) &&
        !secret_awaits_machine(each.entry, input.future))
      missing.push_back(&each);
  return missing;
}

/// It keeps the services of a plain entry that it replaces, since `var set` would refuse to drop them.
std::string var_set_command(const VarEntry& entry, const VarEntries& stored) {
  std::set<std::string> services(entry.services.begin(), entry.services.end());
  if (const VarEntry* const old = find_var(stored, entry))
    services.insert(old->services.begin(), old->services.end());
  return var_command_text("set", entry) +
         (services.empty() ? "" : fmt::format(" --for {}", fmt::join(services, ",")));
}

/// The entries that the variable will have: the listed ones, as far as they can be set, and the stored secrets that do not move.
VarEntries future_var_entries(const ListedVariable& listed, const VarEntries& stored,
                              const PlanInput& input) {
  VarEntries all;
  for (const VarEntry& entry : stored)
    if (entry.is_secret || listed.entries.contains(entry.key())) all.push_back(entry);
  for (const auto& [key, source] : secret_sources(listed, stored, input))
    std::erase_if(all, [&](const VarEntry& entry) { return entry.selection == source.selection; });
  for (const auto& [key, each] : listed.entries)
    if (!secret_awaits_machine(each.entry, input.future)) put_var(all, each.entry);
  return all;
}

Result<void> check_no_secret_replaced(const ListedVariable& listed, const VarEntries& stored) {
  for (const auto& [key, each] : listed.entries)
    if (!each.entry.is_secret && has_var_secret(stored, each.entry))
      return invalid_with_hint(
          *each.node->find("value"),
          "variable " + key + ": it is a secret in the cluster, and a plain value cannot replace it",
          "write secret = true instead of the value, or remove the secret: " +
              var_command_text("rm", each.entry));
  return {};
}

void add_var_remainders(const VarTransition& change, const ClusterModel& model, ApplyPlan& plan) {
  const ListedVariable& listed = change.listed;
  const VarEntries& stored = change.before;
  // Until every listed secret has a value and a machine, an unlisted one may be the only copy of what is meant.
  const bool may_be_needed = std::ranges::any_of(listed.entries, [&](const auto& each) {
    const VarEntry& entry = each.second.entry;
    return entry.is_secret && (machines_of_var(entry, model).empty() ||
                               (!has_var_secret(stored, entry) && !change.sources.contains(each.first)));
  });
  for (const VarEntry& entry : change.after)
    if (entry.is_secret && !listed.entries.contains(entry.key()))
      plan.remainders.push_back(
          {Remainder::Kind::differs, "variable " + entry.key(),
           may_be_needed
               ? "the file does not list it; keep it until the listed entries have values and machines"
               : "the file does not list it, but apply never removes a secret",
           may_be_needed ? "" : var_command_text("rm", entry)});
  for (const auto& [key, each] : listed.entries) {
    if (!secret_awaits_machine(each.entry, model)) continue;
    const bool exists = has_var_secret(stored, each.entry);
    if (!exists || find_var(stored, each.entry)->services != each.entry.services)
      plan.remainders.push_back({Remainder::Kind::differs, "variable " + key,
                                 "this secret cannot be set or changed before these have joined: " +
                                     names_text(unjoined_machines(each.entry, model)),
                                 exists ? "" : var_set_command(each.entry, stored)});
  }
}

/// Entries that differ only in their names and values share a request, so that a service tries a host and its port together.
class VarRequests {
 public:
  /// `entries`: those of the variable before its first move. `is_read`: by a running service.
  void add(const ListedVariable& listed, VarEntries entries, const std::vector<VarMove>& moves,
           bool is_read) {
    std::map<bool, std::size_t> turns;
    for (const VarMove& move : moves) {
      const VarEntry& entry = move.after ? *move.after : *move.before;
      Value shared = shared_members(listed, move);
      const std::string text = json::dump(shared);
      Request& request = requests_[{move.is_late, turns[move.is_late]++, !move.after, text}];
      request.shared = std::move(shared);
      request.is_read = request.is_read || is_read;
      request.changes.push_back({move, var_digest(entries, entry.name)});
      if (move.before)
        std::erase_if(entries, [&](const VarEntry& old) { return old.selection == move.before->selection; });
      if (move.after) put_var(entries, entry);
    }
  }

  /// Machines gain a variable from its first step on, and have lost it only after its last one, which may be held back alone.
  struct Warnings {
    std::vector<std::string> of_gains{}, of_losses{};
  };
  [[nodiscard]] Warnings& warnings(const std::string& name) { return warnings_[name]; }

  void add_steps(ApplyPlan& plan) {
    for (auto& [key, request] : requests_) {
      // The node expects the digests of `set` before those of `keep` and `move`.
      std::ranges::sort(request.changes, {}, [](const Change& each) {
        const VarEntry& entry = each.move.after ? *each.move.after : *each.move.before;
        return std::pair(entry.is_secret, entry.name);
      });
      const std::span<const Change> all(request.changes);
      for (std::size_t at = 0; at < all.size(); at += max_vars_in_step) {
        plan.steps.push_back(
            step_of(request.shared, all.subspan(at, std::min(max_vars_in_step, all.size() - at))));
        plan.steps.back().batch = batch_of(request, std::get<1>(key));
      }
    }
    for (const auto& [name, own] : warnings_) {
      std::vector<ApplyStep*> steps;
      for (ApplyStep& step : plan.steps)
        if (step.dependencies.changes.contains(variable_dependency(name))) steps.push_back(&step);
      if (steps.empty()) continue;
      for (const std::string& text : own.of_gains) steps.front()->warnings.push_back({text});
      for (const std::string& text : own.of_losses) steps.back()->warnings.push_back({text});
    }
  }

 private:
  struct Change {
    VarMove move{};
    std::string digest{};  ///< of the variable before the move
  };
  struct Request {
    Value shared{};
    std::vector<Change> changes{};
    bool is_read = false;
  };

  /// A batch is tried and undone as a whole, so services share one only for variables that no running copy reads.
  static StepBatch batch_of(const Request& request, std::size_t turn) {
    const VarMove& move = request.changes.front().move;
    if (move.is_late || !move.after || changes_selectors(move)) return {};
    Value shared = request.shared;
    if (!request.is_read) shared.set("for", nullptr);
    return {"/batch/vars", fmt::format("{} {}", turn, json::dump(shared))};
  }

  static bool changes_selectors(const VarMove& move) {
    return move.before && move.after && move.before->selection != move.after->selection;
  }

  static Value selector_members(const Selection& selection, Value body = Value::object()) {
    body.set("nodes", Array(selection.nodes.begin(), selection.nodes.end()));
    body.set("labels", Array(selection.labels.begin(), selection.labels.end()));
    return body;
  }

  /// An entry that the file lacks, such as a removed one, is rolled out like the first of the listed ones.
  static Value shared_members(const ListedVariable& listed, const VarMove& move) {
    const VarEntry& entry = move.after ? *move.after : *move.before;
    const auto model =
        listed.entries.contains(entry.key()) ? listed.entries.find(entry.key()) : listed.entries.begin();
    Value body = selector_members(
        entry.selection, model == listed.entries.end() ? Value::object() : model->second.rollout_options());
    if (changes_selectors(move)) body.set("from", selector_members(move.before->selection));
    if (move.after)
      body.set("for", Array(entry.services.begin(), entry.services.end())).set("replace_for", true);
    return body;
  }

  static ApplyStep step_of(const Value& shared, std::span<const Change> changes) {
    const VarMove& first = changes.front().move;
    ApplyStep step{.phase = first.is_late ? ApplyPhase::remove_variables : ApplyPhase::variables,
                   .path = "/vars",
                   .body = shared};
    std::map<std::string, Array> lists;
    std::vector<std::string> names;
    for (const auto& [move, digest] : changes) {
      const VarEntry& entry = move.after ? *move.after : *move.before;
      if (move.after && !entry.is_secret)
        lists["set"].push_back(Value{{"name", entry.name}, {"value", entry.value}, {"secret", false}});
      else if (changes_selectors(move))
        lists["move"].emplace_back(entry.name);
      else
        lists[move.after ? "keep" : "remove"].emplace_back(entry.name);
      names.push_back(entry.name);
      step.dependencies.changes.insert(variable_dependency(entry.name));
      step.digest += (step.digest.empty() ? "" : ",") + digest;
      add_var_differences(step.differences, move.before ? &*move.before : nullptr,
                          move.after ? &*move.after : nullptr, entry.is_secret);
    }
    for (auto& [member, list] : lists) step.body.set(member, std::move(list));
    step.title = fmt::format("{} variable {} {}", first.after ? "set" : "remove", names_text(names),
                             (first.after ? first.after : first.before)->selection.text());
    if (changes_selectors(first)) step.title += " in place of " + first.before->selection.text();
    return step;
  }

  /// By: whether it is late, the turn among the moves of its variable, whether it removes, and the shared members.
  std::map<std::tuple<bool, std::size_t, bool, std::string>, Request> requests_;
  std::map<std::string, Warnings> warnings_;  // by variable
};

/// A machine that has not reported may run any service for which it has the variable.
VarUses possible_var_uses(const std::string& name, const KnownVariables& known, const ClusterModel& now) {
  const auto used = known.uses.find(name);
  VarUses uses = used == known.uses.end() ? VarUses() : used->second;
  for (const std::string& id : known.unreachable)
    if (const NodeRow* const row = now.find_machine(id))
      for (const VarEntry& entry : known.named(name))
        for (const std::string& service : row->services)
          if (entry.is_for(service) && entry.selection.selects({id, row->labels})) uses[id].insert(service);
  return uses;
}

std::string missing_var_reason(const VarEntry& entry, const ListedVariable& listed,
                               const KnownVariables& known, const ClusterModel& future) {
  if (is_misspelt_secret(entry, listed, known.named(entry.name), future))
    return "its selector matches no machine, and the stored secret has another one; check its spelling";
  const std::string text = "the cluster lacks this secret";
  if (!has_unlisted_secret(listed, known.named(entry.name))) return text;
  return text +
         "; if it is a stored one with other selectors, choose that with `var move` instead of setting it";
}

void warn_of_moved_secrets(const VarTransition& change, const PlanInput& input,
                           VarRequests::Warnings& warnings) {
  for (auto [key, source] : change.sources) {
    // The file may change the labels by which the source has selected its machines.
    std::vector<std::string> holders;
    for (const NodeRow* row : machines_of_var(source, input.now)) holders.push_back(row->id);
    if (!holders.empty()) source.selection = {.nodes = std::move(holders)};
    const VarEntry& target = change.listed.entries.at(key).entry;
    std::vector<RuleMachine> selected, others;
    for (const NodeRow& row : input.future.machines) {
      RuleMachine machine{row.id, row.labels};
      std::vector<RuleMachine>& group = target.selection.selects(machine) ? selected : others;
      group.push_back(std::move(machine));
    }
    std::ranges::move(moved_secret_warnings(source, target, selected), std::back_inserter(warnings.of_gains));
    std::ranges::move(moved_secret_warnings(source, target, others), std::back_inserter(warnings.of_losses));
  }
}

/// Leaves out the copies to which the file's labels give a value.
void add_unapplied_vars(const std::string& name, const KnownVariables& known, const PlanInput& input,
                        ApplyPlan& plan) {
  const auto found = known.unapplied.find(name);
  if (found == known.unapplied.end()) return;
  for (const UnappliedVar& use : found->second) {
    const ReadVariable variable(input.future, name, use.service);
    if (variable.follows_labels_of(use.machine, input) &&
        !variable.is_missing_on(*input.future.find_machine(use.machine)))
      continue;
    plan.remainders.push_back(
        {Remainder::Kind::differs, "variable " + name,
         fmt::format("{} on {} has not applied it: {}", use.service, use.machine, use.problem),
         "p2p_admin var ls " + name});
  }
}

Result<void> plan_listed_variable(const std::string& name, const ListedVariable& listed,
                                  const KnownVariables& known, const PlanInput& input, VarRequests& requests,
                                  ApplyPlan& plan) {
  const VarEntries& stored = known.named(name);
  if (auto valid = check_no_secret_replaced(listed, stored); !valid) return valid;
  const VarEntries future = future_var_entries(listed, stored, input);
  const VarUses uses = possible_var_uses(name, known, input.now);
  const VarSources sources = secret_sources(listed, stored, input);
  const VarTransition change{listed, stored, future, uses, sources};
  const auto moves = order_var_moves(change, input, plan.warnings);
  // A secret without a certain source conflicts with its candidates. It is reported as missing, which is the cause.
  if (!moves && has_unlisted_secret(listed, future) &&
      !missing_var_secrets(name, listed, known, input).empty())
    return {};
  if (!moves) return fail(moves.error());
  warn_of_moved_secrets(change, input, requests.warnings(name));
  if (!moves->empty()) warn_of_lost_var(change, input, requests.warnings(name).of_losses);
  requests.add(listed, stored, *moves, !uses.empty());
  if (moves->empty()) add_unapplied_vars(name, known, input, plan);
  add_var_remainders(change, input.future, plan);
  return {};
}

void prune_variable(const std::string& name, const KnownVariables& known, const PlanInput& input,
                    VarRequests& requests, ApplyPlan& plan) {
  const VarEntries& stored = known.named(name);
  std::vector<VarMove> moves;
  for (const VarEntry& entry : stored)
    if (!entry.is_secret) moves.push_back({entry, std::nullopt, true});
  requests.add({}, stored, moves, known.uses.contains(name));
  const ListedVariable unlisted;
  const VarEntries secrets = future_var_entries(unlisted, stored, input);
  const VarUses uses = possible_var_uses(name, known, input.now);
  const VarSources sources;
  const VarTransition change{unlisted, stored, secrets, uses, sources};
  warn_of_lost_var(change, input, requests.warnings(name).of_losses);
  add_var_remainders(change, input.future, plan);
}

/// Secrets count without their values, so the node may still refuse a file that comes close.
Result<void> check_var_size(const ListedVariables& listed) {
  std::size_t bytes = 0;
  for (const auto& [name, variable] : listed)
    for (const auto& [key, each] : variable.entries) {
      bytes += json::dump(to_stored(each.entry)).size();
      if (bytes > VarTable::max_entry_bytes)
        return invalid_at(*each.node, "vars: all variables together would exceed 1 MiB; remove some");
    }
  return {};
}

}  // namespace

void add_absent_var_machines(const VarEntries& entries, const std::vector<std::string>& unreachable,
                             const ClusterModel& model, ApplyPlan& plan) {
  const std::set<std::string> silent(unreachable.begin(), unreachable.end());
  ClusterModel absent;
  for (const NodeRow& machine : model.machines)
    if (machine.is_off() || silent.contains(machine.id)) absent.machines.push_back(machine);
  std::set<const NodeRow*> selected;
  for (const VarEntry& entry : entries) {
    for (const std::string& id : unjoined_machines(entry, model)) add_absent_machine(id, nullptr, plan);
    selected.merge(machines_of_var(entry, absent));
  }
  for (const NodeRow* machine : selected) {
    if (machine->is_off())
      add_absent_machine(machine->id, machine, plan);
    else
      plan.remainders.push_back(
          {Remainder::Kind::unknown, "machine " + machine->id, "it has not reported its variables"});
  }
}

void describe_variables(const ListedVariables& listed, const KnownVariables& known, PlanInput& input) {
  const auto add = [](ClusterModel& model, const VarEntry& entry) {
    model.variables.push_back({entry.name, entry.selection, entry.services, entry.is_secret});
  };
  for (const auto& [name, stored] : known.entries)
    for (const VarEntry& entry : stored) {
      add(input.now, entry);
      if (!listed.contains(name) && (!input.prunes || entry.is_secret)) add(input.future, entry);
    }
  for (const auto& [name, variable] : listed) {
    for (const VarEntry& entry : future_var_entries(variable, known.named(name), input))
      add(input.future, entry);
    for (const ListedVar* each : missing_var_secrets(name, variable, known, input))
      if (!is_misspelt_secret(each->entry, variable, known.named(name), input.future))
        input.secret_commands.push_back(var_set_command(each->entry, known.named(name)));
  }
  input.now.skipped_variables = input.future.skipped_variables = known.skipped;
  for (const auto& [name, uses] : known.uses)
    for (const auto& [machine, services] : uses)
      for (const std::string& service : services) input.now.read_variables[service].insert(name);
}

Result<void> plan_variables(const ListedVariables& listed, const KnownVariables& known,
                            const PlanInput& input, ApplyPlan& plan) {
  if (auto fits = check_var_size(listed); !fits) return fits;
  VarRequests requests;
  for (const auto& [name, variable] : listed) {
    if (is_var_skipped(known.skipped, name))
      plan.remainders.push_back(unreadable_remainder("variable " + name));
    else if (auto planned = plan_listed_variable(name, variable, known, input, requests, plan); !planned)
      return planned;
  }
  for (const auto& [name, variable] : listed)
    for (const ListedVar* missing : missing_var_secrets(name, variable, known, input))
      add_missing_secret(*missing->node, "variable " + missing->entry.key(),
                         missing_var_reason(missing->entry, variable, known, input.future), input, plan);
  if (input.prunes) {
    for (const auto& [name, stored] : known.entries)
      if (!listed.contains(name) && !is_var_skipped(known.skipped, name))
        prune_variable(name, known, input, requests, plan);
    for (const std::string& name : known.skipped)
      plan.remainders.push_back(unreadable_remainder("variable " + name));
  }
  requests.add_steps(plan);
  VarEntries all;
  for (const auto& [name, variable] : listed)
    for (const auto& [key, each] : variable.entries) all.push_back(each.entry);
  add_absent_var_machines(all, known.unreachable, input.future, plan);
  return {};
}

}  // namespace p2p
