#include "cli/commands/apply/var_order.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "cli/commands/apply/named_entries.hpp"
#include "cli/output/toml_files.hpp"
#include "model/value_text.hpp"

namespace p2p {
namespace {

enum class VarReading { value, none, ambiguous };

VarReading var_reading(const VarEntries& own, const std::string& machine, const std::string& service) {
  if (own.empty()) return VarReading::none;
  const auto chosen = choose_var(own, machine, own.front().name, service);
  if (chosen) return VarReading::value;
  return chosen.error().code() == Errc::conflict ? VarReading::ambiguous : VarReading::none;
}

VarEntries vars_selecting(const VarEntries& entries, const RuleMachine& machine) {
  VarEntries own;
  for (const VarEntry& entry : entries)
    if (entry.selection.selects(machine)) own.push_back(entry);
  return own;
}

/// Jobs, whose name is empty, count only for entries without services, since two services may well have different values.
std::set<std::string> ambiguous_var_readers(const VarEntries& own, const std::string& machine) {
  std::set<std::string> readers;
  if (own.size() < 2) return readers;
  for (const VarEntry& entry : own) {
    readers.insert(entry.services.begin(), entry.services.end());
    if (entry.services.empty()) readers.emplace();
  }
  std::erase_if(readers, [&](const std::string& each) {
    return var_reading(own, machine, each) != VarReading::ambiguous;
  });
  return readers;
}

const TomlNode& line_of_var(const ListedVariable& listed, const VarEntry& entry) {
  const auto found = listed.entries.find(entry.key());
  return found == listed.entries.end() ? *listed.node : *found->second.node;
}

std::unexpected<Error> equal_rank_error(const ListedVariable& listed, VarEntries rivals,
                                        const std::string& machine, const std::string& service) {
  std::erase_if(rivals, [&](const VarEntry& entry) { return !entry.is_for(service); });
  std::ranges::sort(rivals, std::greater(), [&](const VarEntry& entry) {
    return std::pair(entry.rank_on(machine), line_of_var(listed, entry).key_position.line);
  });
  const VarEntry &first = rivals.at(0), &second = rivals.at(1);
  std::string hint =
      "narrow one of them, or add an entry with the machine's exact name, which outranks labels and globs";
  for (const VarEntry* entry : {&first, &second})
    if (!listed.entries.contains(entry->key()))
      hint =
          "apply never removes a secret; if a service reads it, first set a temporary entry with exact "
          "names; then run: " +
          var_command_text("rm", *entry);
  return invalid_with_hint(
      line_of_var(listed, first),
      fmt::format("variable {}: it would be ambiguous on {}, where {} and {} have equal rank", first.name,
                  machine, first.selection.text(), second.selection.text()),
      hint);
}

/// What is ambiguous already stops nothing, so that an export can always be applied.
Result<void> check_var_ranks(const VarTransition& change, const PlanInput& input,
                             std::vector<std::string>& warnings) {
  if (change.after.size() < 2) return {};
  std::vector<std::string> already;
  std::map<const NodeRow*, VarEntries> selecting;
  for (const VarEntry& entry : change.after)
    for (const NodeRow* row : machines_of_var(entry, input.future)) selecting[row].push_back(entry);
  for (const auto& [row, own] : selecting) {
    const NodeRow& machine = *row;
    const std::set<std::string> readers = ambiguous_var_readers(own, machine.id);
    if (readers.empty()) continue;
    const VarEntries old =
        vars_selecting(change.before, {machine.id, input.now.find_machine(machine.id)->labels});
    for (const std::string& service : readers)
      if (var_reading(old, machine.id, service) != VarReading::ambiguous)
        return equal_rank_error(change.listed, own, machine.id, service);
    already.push_back(machine.id);
  }
  if (!already.empty())
    warnings.push_back(
        fmt::format("variable {} is ambiguous on {}", change.after.front().name, names_text(already)));
  return {};
}

const VarEntry& moved_var(const VarMove& move) { return move.after ? *move.after : *move.before; }

bool is_touched_by(const VarMove& move, const RuleMachine& machine) {
  return (move.before && move.before->selection.selects(machine)) ||
         (move.after && move.after->selection.selects(machine));
}

/// Additions and changes come first.
std::vector<VarMove> needed_var_moves(const VarTransition& change) {
  std::vector<VarMove> moves;
  std::set<std::string> moved;
  for (const VarEntry& entry : change.after) {
    const VarEntry* const old = find_var(change.before, entry);
    if (const auto source = change.sources.find(entry.key()); source != change.sources.end()) {
      moves.push_back({source->second, entry});
      moved.insert(source->second.key());
    } else if (old == nullptr)
      moves.push_back({std::nullopt, entry});
    else if (old->services != entry.services || old->value != entry.value ||
             old->is_secret != entry.is_secret)
      moves.push_back({*old, entry});
  }
  for (const VarEntry& entry : change.before)
    if (find_var(change.after, entry) == nullptr && !moved.contains(entry.key()))
      moves.push_back({entry, std::nullopt});
  return moves;
}

/// Follows what each machine has of the variable, move by move. The machines have their future labels by then.
class VarOrdering {
 public:
  VarOrdering(const VarTransition& change, const ClusterModel& future, std::vector<VarMove> moves)
      : change_(change), pending_(std::move(moves)) {
    for (const NodeRow& row : future.machines) {
      Site site{{row.id, row.labels}};
      site.own = vars_selecting(change.before, site.machine);
      if (const auto used = change.uses.find(row.id); used != change.uses.end()) site.running = used->second;
      sites_.push_back(std::move(site));
    }
  }

  Result<std::vector<VarMove>> run() {
    while (take_next() || join_rivals() || take_widened() || take_bridge()) {
    }
    is_late_ = true;
    forget_services_without_value();
    while (take_next() || join_rivals() || take_widened()) {
    }
    if (!pending_.empty()) return no_order_error();
    return std::move(ordered_);
  }

 private:
  struct Site {
    RuleMachine machine{};
    VarEntries own{};
    std::set<std::string> running{};
  };
  struct Harm {
    std::vector<std::string> machines{};  ///< where a running service loses its value
    bool is_ambiguous = false;            ///< for a reader that may start meanwhile
  };

  static VarEntries after_move(const Site& site, const VarMove& move) {
    VarEntries own = site.own;
    if (move.before)
      std::erase_if(own, [&](const VarEntry& entry) { return entry.selection == move.before->selection; });
    if (move.after && move.after->selection.selects(site.machine)) own.push_back(*move.after);
    return own;
  }

  [[nodiscard]] Harm harm_of(const VarMove& move) const {
    Harm harm;
    for (const Site& site : sites_) {
      if (!is_touched_by(move, site.machine)) continue;
      const std::string& id = site.machine.id;
      const VarEntries next = after_move(site, move);
      const auto loses_value = [&](const std::string& service) {
        return var_reading(site.own, id, service) == VarReading::value &&
               var_reading(next, id, service) != VarReading::value;
      };
      if (std::ranges::any_of(site.running, loses_value)) harm.machines.push_back(id);
      if (!std::ranges::includes(ambiguous_var_readers(site.own, id), ambiguous_var_readers(next, id)))
        harm.is_ambiguous = true;
    }
    return harm;
  }

  void take(VarMove move) {
    for (Site& site : sites_)
      if (is_touched_by(move, site.machine)) site.own = after_move(site, move);
    move.is_late = is_late_;
    ordered_.push_back(std::move(move));
  }

  bool take_next() {
    for (const bool allows_ambiguity : {false, true}) {
      const auto next = std::ranges::find_if(pending_, [&](const VarMove& move) {
        const Harm harm = harm_of(move);
        return harm.machines.empty() && (allows_ambiguity || !harm.is_ambiguous);
      });
      if (next == pending_.end()) continue;
      take(*next);
      pending_.erase(next);
      return true;
    }
    return false;
  }

  /// A plain entry that cannot be added beside one of equal rank takes its place in one change.
  bool join_rivals() {
    for (VarMove& addition : pending_) {
      if (addition.before) continue;
      const std::vector<std::string> blocked = harm_of(addition).machines;
      const auto rival = std::ranges::find_if(pending_, [&](const VarMove& removal) {
        if (removal.after || addition.after->is_secret) return false;
        return !std::ranges::includes(harm_of({removal.before, addition.after}).machines, blocked);
      });
      if (rival == pending_.end()) continue;
      addition.before = rival->before;
      pending_.erase(rival);
      return true;
    }
    return false;
  }

  static VarEntry with_all_services(const VarMove& move) {
    VarEntry wide = *move.after;
    wide.services.clear();
    std::ranges::set_union(move.before->services, move.after->services, std::back_inserter(wide.services));
    return wide;
  }

  /// An entry that follows its service to other machines has to be on both for a while:
  ///  1. It gets the exact names of its new machines, and of the old ones that still need it.
  ///  2. The deployment moves.
  ///  3. It gets the selectors of the file.
  bool take_bridge() {
    for (VarMove& move : pending_) {
      if (!move.before || !move.after || move.before->selection == move.after->selection) continue;
      VarEntry bridge = with_all_services(move);
      bridge.selection = {.nodes = harm_of(move).machines};
      bool is_needed = false;
      for (const Site& site : sites_) {
        if (!is_chosen(after_move(site, move), *move.after, site.machine.id)) continue;
        is_needed = is_needed || !move.before->selection.selects(site.machine);
        if (std::ranges::count(bridge.selection.nodes, site.machine.id) == 0)
          bridge.selection.nodes.push_back(site.machine.id);
      }
      bridge.selection.sort();
      if (!is_needed || !bridge.selection.check() || find_var(change_.before, bridge) != nullptr ||
          find_var(change_.after, bridge) != nullptr || !harm_of({move.before, bridge}).machines.empty())
        continue;
      take({move.before, bridge});
      move.before = std::move(bridge);
      return true;
    }
    return false;
  }

  static bool is_chosen(const VarEntries& own, const VarEntry& entry, const std::string& machine) {
    return std::ranges::any_of(entry.services, [&](const std::string& service) {
      const auto chosen = choose_var(own, machine, entry.name, service);
      return chosen && (*chosen)->selection == entry.selection;
    });
  }

  /// An entry that cannot lose a service yet gets its new services and its new value first.
  bool take_widened() {
    for (VarMove& move : pending_) {
      if (!move.before || !move.after) continue;
      VarEntry wide = with_all_services(move);
      const bool is_new = wide.services != move.before->services || wide.value != move.before->value ||
                          wide.selection != move.before->selection;
      if (!is_new || !harm_of({move.before, wide}).machines.empty()) continue;
      take({move.before, wide});
      move.before = std::move(wide);
      return true;
    }
    return false;
  }

  void forget_services_without_value() {
    for (Site& site : sites_) {
      const VarEntries last = vars_selecting(change_.after, site.machine);
      std::erase_if(site.running, [&](const std::string& service) {
        return var_reading(last, site.machine.id, service) != VarReading::value;
      });
    }
  }

  [[nodiscard]] std::unexpected<Error> no_order_error() const {
    const VarEntry& entry = moved_var(pending_.front());
    const std::vector<std::string> ids = harm_of(pending_.front()).machines;
    constexpr int exact_rank = 3;
    // Nothing outranks an exact name, so the temporary entry then has to fill the gap from below.
    const std::string temporary =
        entry.rank_on(ids.at(0)) == exact_rank
            ? R"(of lower rank, such as nodes = ["*"])"
            : "with exact names, nodes = " + toml_line(Value(Array(ids.begin(), ids.end())));
    return invalid_with_hint(
        line_of_var(change_.listed, entry),
        fmt::format("variable {}: it is in use on {}, and gets another selector of equal rank; adding first "
                    "would make it ambiguous, and removing first would leave no value",
                    entry.name, names_text(ids)),
        "add a temporary entry " + temporary + "; apply the file, then remove that entry and apply it again");
  }

  const VarTransition& change_;
  std::vector<Site> sites_;
  std::vector<VarMove> pending_, ordered_;
  bool is_late_ = false;
};

}  // namespace

Result<std::vector<VarMove>> order_var_moves(const VarTransition& change, const PlanInput& input,
                                             std::vector<std::string>& warnings) {
  if (auto valid = check_var_ranks(change, input, warnings); !valid) return fail(valid.error());
  std::vector<VarMove> moves = needed_var_moves(change);
  if (moves.empty()) return moves;
  return VarOrdering(change, input.future, std::move(moves)).run();
}

void warn_of_lost_var(const VarTransition& change, const PlanInput& input,
                      std::vector<std::string>& warnings) {
  std::map<std::string, std::vector<std::string>> machines;  // by service
  for (const auto& [id, services] : change.uses) {
    const NodeRow* const row = input.future.find_machine(id);
    if (row == nullptr) continue;
    const VarEntries first = vars_selecting(change.before, {id, row->labels}),
                     last = vars_selecting(change.after, {id, row->labels});
    for (const std::string& service : services)
      if (var_reading(first, id, service) == VarReading::value &&
          var_reading(last, id, service) != VarReading::value &&
          (!input.now.services.contains(service) || input.future.services.contains(service)))
        machines[service].push_back(id);
  }
  for (const auto& [service, ids] : machines)
    warnings.push_back(
        fmt::format("{} reads {} on {}, and loses it in the last steps; that fails if it still needs it then",
                    service, change.before.front().name, names_text(ids)));
}

}  // namespace p2p
