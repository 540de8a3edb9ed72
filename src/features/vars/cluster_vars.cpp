#include "vars/cluster_vars.hpp"

#include <algorithm>

#include "fleet/table_preview.hpp"
#include "model/definition_digest.hpp"
#include "model/node_row.hpp"
#include "model/rights.hpp"
#include "model/selection_arguments.hpp"
#include "model/value_text.hpp"
#include "model/var_name.hpp"
#include "vars/cluster_files.hpp"
#include "vars/var_commands.hpp"
#include "vars/var_differences.hpp"
#include "vars/var_losses.hpp"
#include "vars/var_owners.hpp"

namespace p2p {
namespace {

constexpr TableSpec var_table_spec{
    .format = {.name = "variables", .prefix = "variables\n", .max_bytes = VarTable::max_bytes},
    .path = "/peer/vars",
    .logger = "Vars"};

std::set<std::string> roaming_machines_in(const ClusterView& view) {
  std::set<std::string> ids;
  for (const ClusterMember& member : view.members())
    if (member.is_roaming()) ids.insert(member.id);
  return ids;
}

}  // namespace

ClusterVars::ClusterVars(VarsContext& node, MachineVars& own)
    : node_(node),
      own_(own),
      table_(node.peers, node.leadership, node.log, node.state, var_table_spec, vars_file) {
  node.peers.handle(own_vars_route, [this](const PeerCall& call, NodeDone reply) {
    // In local mode no certificate proves a node's name, and every node reads the file.
    reply(node_.leadership.is_networked() ? serve(call.from.subject, call.body)
                                          : fail(Errc::not_found, "not in local mode"));
  });
}

void ClusterVars::tick() {
  table_.tick();
  drive();
}

std::vector<FeatureProblem> ClusterVars::problems() const {
  std::vector<FeatureProblem> all = table_.problems("variable");
  if (!stalled_.empty()) all.push_back(make_problem(ProblemCode::variable_change_waiting, {stalled_}));
  if (!node_.leadership.is_networked() || !node_.leadership.is_leader()) return all;
  const ClusterViewPtr view = node_.peers.machines();
  for (const VarEntry& entry : table_.snapshot().entries)
    for (const std::string& id : entry.selection.nodes)
      if (entry.is_secret && id != "*" && !id.starts_with('!') &&
          (view->find(id) == nullptr || view->find(id)->is_dropped))
        all.push_back(make_problem(ProblemCode::secret_for_unknown_machine,
                                   {id, var_withdrawal_command(table_.snapshot().entries, entry,
                                                               unknown_secret_names(entry, machines()))}));
  return all;
}

std::vector<LeftBehind> ClusterVars::left_by(const std::string& user) const {
  VarEntries entries(table_.snapshot().entries.begin(), table_.snapshot().entries.end());
  if (const VarChange* const change = table_.snapshot().running();
      change != nullptr && change->phase == VarChange::Phase::trying)
    for (const VarEntry& tried : change->entries)
      if (!tried.is_removed && is_actor(tried.set_by, user)) put_var(entries, tried);
  std::vector<LeftBehind> all;
  for (const VarEntry& entry : entries)
    if (!entry.is_removed && is_actor(entry.set_by, user))
      all.push_back({entry.is_secret ? "secret" : "variable", entry.key(),
                     "p2p_admin var rm " + entry.name + ' ' + selection_arguments(entry.selection)});
  return all;
}

std::vector<RuleMachine> ClusterVars::machines() const {
  const ClusterViewPtr view = node_.peers.machines();
  std::vector<RuleMachine> all;
  for (const ClusterMember& member : view->members())
    if (member.is_node() && !member.is_dropped && (member.is_living() || member.is_missing()))
      all.push_back({member.id, member.labels});
  return all;
}

// ---------------------------------------------------------------- values

/// The labels in the request grant nothing. They keep a restored writer from taking values away before it has learnt them.
Result<Value> ClusterVars::serve(const std::string& machine, const Value& request) {
  if (auto writes = node_.leadership.check_may_write(); !writes) return fail(writes.error());
  if (auto readable = table_.read(); !readable) return fail(readable.error());
  const ClusterViewPtr view = node_.peers.machines();
  const ClusterMember* const member = view->find(machine);
  if (member == nullptr || request["labels"] != var_labels_of(*member))
    return fail(Errc::conflict, "the machine and the coordinator do not agree on its labels yet");
  note_lost(machine, request["stamps"]);
  const VarTable& table = table_.snapshot();
  const VarChange* const change = table.running();
  if (change != nullptr && change->is_undone_later_on(machine))
    return fail(Errc::conflict, "the change is being undone on other machines first");
  const bool is_trial = change != nullptr && change->is_tried_on(machine);
  if (is_trial && request["instance"] !=
                      Value(std::ranges::find(change->machines, machine, &VarChange::Machine::id)->instance))
    return fail(Errc::conflict, "the value that is being tried may have crashed the machine's node");
  return to_stored(
      OwnVars{.table_version = static_cast<std::int64_t>(table.version),
              .change = table.changes.empty() ? 0 : table.changes.back().id,
              .is_trial = is_trial,
              .is_changing = change != nullptr && change->phase == VarChange::Phase::trying,
              .entries = {vars_for_services(table.entries_on({machine, member->labels}), machine)},
              .skipped = table.skipped_on(machine)});
}

void ClusterVars::note_lost(const std::string& machine, const Value& stamps) {
  auto& lost = lost_[machine] = {};
  if (!stamps.is_object()) return;
  for (const auto& [key, stamp] : stamps.as_object())
    if (stamp.kind() == Value::Kind::integer) lost[key] = stamp.as_int();
  for (const VarEntry& entry : table_.snapshot().entries)
    if (const auto held = lost.find(entry.key()); held != lost.end() && held->second <= entry.stamp)
      lost.erase(held);
}

/// Whether a restore has taken a newer value from the table. Another machine counts only for entries that select it too.
bool ClusterVars::is_lost(const std::string& name, const std::string& machine, const VarEntries& own) const {
  const ClusterViewPtr view = node_.peers.machines();
  for (const auto& [id, stamps] : lost_)
    for (const auto& [key, stamp] : stamps) {
      const ClusterMember* const holder = view->find(id);
      if (!key.starts_with(name + ' ') || holder == nullptr || holder->is_dropped) continue;
      const auto entry = std::ranges::find(own, key, &VarEntry::key);
      if (entry == own.end() ? id == machine
                             : entry->stamp < stamp && entry->selection.selects({id, holder->labels}))
        return true;
    }
  return false;
}

Result<ResolvedVar> ClusterVars::resolve(const std::string& machine, const std::string& name) {
  const Result<const VarTable*> table = table_.read();
  if (!table)
    return fail(table.error().code(), "the variable " + name + " cannot be read: " + table.error().message());
  if (is_var_skipped(skipped_var_names((*table)->entries), name)) return fail(skipped_var_error(name));
  const ClusterViewPtr view = node_.peers.machines();
  const ClusterMember* const member = view->find(machine);
  VarEntries own;  // without those on trial, since a job cannot be undone
  for (const VarEntry& entry : (*table)->entries)
    if (member != nullptr && entry.name == name && entry.selection.selects({machine, member->labels}))
      own.push_back(entry);
  if (is_lost(name, machine, own))
    return fail(Errc::conflict, "the coordinator has lost a change of the variable " + name +
                                    ", as after a restore; set or remove it again");
  const auto chosen = choose_var(own, machine, name, {});
  if (!chosen) return fail(chosen.error());
  return ResolvedVar{name, (*chosen)->value, (*chosen)->is_secret};
}

std::size_t ClusterVars::count_missing(const std::string& machine, const std::string& service) const {
  const ClusterViewPtr view = node_.peers.machines();
  const ClusterMember* const member = view->find(machine);
  std::set<std::string_view> all, present;
  for (const VarEntry& entry : table_.snapshot().entries) {
    if (entry.is_removed || !entry.is_for(service)) continue;
    all.insert(entry.name);
    if (member != nullptr && entry.selection.selects({machine, member->labels})) present.insert(entry.name);
  }
  return all.size() - present.size();
}

bool ClusterVars::has_value(const RuleMachine& machine, const std::string& service,
                            const std::string& name) const {
  if (is_var_skipped(skipped_var_names(table_.snapshot().entries), name))
    return true;  // machines keep theirs
  VarEntries own;
  for (const VarEntry& entry : table_.snapshot().entries)
    if (entry.name == name && entry.selection.selects(machine)) own.push_back(entry);
  return choose_var(own, machine.id, name, service).has_value();
}

/// It asks no machine, because a label that is being revoked must not wait for one.
std::vector<std::string> ClusterVars::warn_of_labels(const std::vector<NodeRow>& relabelled) const {
  const ClusterViewPtr view = node_.peers.machines();
  const VarTable& table = table_.snapshot();
  VarLosses losses;
  for (const NodeRow& row : relabelled)
    if (const ClusterMember* const member = view->find(row.id))
      losses.add_services(row.id, table.entries_on({row.id, member->labels}),
                          table.entries_on({row.id, row.labels}), row.services);
  return losses.warnings();
}

/// A coordinator holds all variables. A new machine can take the name of one that has been removed.
std::vector<std::string> ClusterVars::secrets_of(const RuleMachine& machine) const {
  const ClusterViewPtr view = node_.peers.machines();
  const bool has_all = machine.id == node_.facts.node_id ||
                       std::ranges::count(node_.leadership.coordinators(), machine.id) > 0;
  std::set<std::string> names;
  VarEntries entries = table_.snapshot().skipped_vars();
  std::ranges::copy(table_.snapshot().entries, std::back_inserter(entries));
  if (const VarChange* const change = table_.snapshot().running())
    entries.insert(entries.end(), change->entries.begin(), change->entries.end());
  for (const VarEntry& entry : entries) {
    const auto can_be_chosen = [&](const std::string& id) {
      const ClusterMember* const known = view->find(id);
      return machine.id.empty() && (known == nullptr || known->is_dropped) && !id.starts_with('!') &&
             entry.selection.selects({id, machine.labels});
    };
    if (entry.is_secret && (has_all || entry.selection.selects(machine) ||
                            std::ranges::any_of(entry.selection.nodes, can_be_chosen)))
      names.insert(entry.key());  // with its selectors: two labels may give one name different values
  }
  return {names.begin(), names.end()};
}

// ---------------------------------------------------------------- requests of administrators

void ClusterVars::ask(std::vector<std::string> ids, const Value& request, Reported done) {
  constexpr std::chrono::seconds time_for_checks{40};
  const ClusterViewPtr view = node_.peers.members();
  std::erase_if(
      ids, [&](const std::string& id) { return view->find(id) == nullptr || !view->find(id)->is_living(); });
  fan_out(
      node_.loop, std::move(ids), Peers::request_rules,
      [this, request, limit = request.size() == 0 ? var_report_route.timeout : time_for_checks](
          std::size_t, const std::string& id, NodeDone reply) {
        if (id == node_.facts.node_id) return own_.report(request, std::move(reply));
        node_.peers.request(var_report_route, {.node = id, .body = request, .timeout = limit},
                            std::move(reply));
      },
      [done = std::move(done)](const std::vector<FanOutRow>& rows) mutable {
        VarReports reports;
        for (const FanOutRow& row : rows)
          reports.emplace(row.node, row.error ? fail(*row.error) : VarReport::read(row.result));
        done(std::move(reports));
      });
}

void ClusterVars::list(const CallerPtr& by, const std::string& machine, const std::string& service,
                       Listed done) {
  if (auto readable = table_.read(); !readable) return done(fail(readable.error()));
  std::vector<RuleMachine> chosen = machines();
  std::erase_if(chosen, [&](const RuleMachine& other) { return !machine.empty() && other.id != machine; });
  if (chosen.empty()) return done(fail(Errc::node_not_found, "no machine is named " + machine.substr(0, 64)));
  std::vector<std::string> ids;
  for (const RuleMachine& each : chosen) ids.push_back(each.id);
  ask(std::move(ids), Value::object(),
      [this, by, chosen, service, explains = !machine.empty(),
       done = std::move(done)](const VarReports& reports) mutable {
        VarListing listing = var_listing(table_.snapshot(), chosen, reports, service, explains);
        const Rights& rights = node_.peers.rights();
        const std::vector<RuleMachine> known = machines();
        if (!rights.may_review(*by)) VarOwner(rights.rules_of(*by), known).narrow(listing);
        done(listing);
      });
}

void ClusterVars::change(const VarRequest& request, const CallerPtr& by,
                         const std::shared_ptr<Differences>& differences, Shown done) {
  if (auto writes = node_.leadership.check_may_write(); !writes) return done(fail(writes.error()));
  const std::vector<Selection> selections = request.selections_in(table_.snapshot().entries);
  const auto all = machines();
  const auto is_selected = [&](const RuleMachine& machine) { return any_selects(selections, machine); };
  // Selectors that match nothing are a mistake if a service on any machine reads the variable.
  const bool asks_all = std::ranges::none_of(all, is_selected);
  std::vector<std::string> ids;
  for (const RuleMachine& machine : all)
    if (asks_all || is_selected(machine)) ids.push_back(machine.id);
  ask(std::move(ids), Value::object(),
      [this, request, by, differences, done = std::move(done)](VarReports reports) mutable {
        if (node_.peers.revocations().is_revoked(*by)) return done(fail(Errc::unauthenticated, "revoked"));
        // The entries may have changed while the machines were asked.
        if (auto admitted = admit(request, by); !admitted) return done(fail(admitted.error()));
        const auto now = std::chrono::floor<std::chrono::milliseconds>(node_.clock.wall()).time_since_epoch();
        start(request,
              {machines(), std::move(reports), now.count(), by->subject,
               by->credential ? by->credential->to_value() : Value(), by->role != Role::admin,
               roaming_machines_in(*node_.peers.machines())},
              *differences, std::move(done));
      });
}

void ClusterVars::start(const VarRequest& request, const VarRequest::Cluster& cluster,
                        Differences& differences, Shown done) {
  if (auto readable = table_.read(); !readable) return done(fail(readable.error()));
  const auto page = std::make_shared<VarChangePage>();
  const auto edit = [&](VarTable& table) -> Result<void> {
    const VarEntries before(table.entries.begin(), table.entries.end());
    const Result<VarRemarks> remarks = request.plan(table, cluster);
    if (!remarks) return fail(remarks.error());
    if (auto fits = cluster.is_by_owner ? check_owners_room(table, cluster.user) : Result<void>(); !fits)
      return fits;
    *page = {.change = table.changes.back(), .warnings = remarks->warnings, .notes = remarks->notes};
    std::ranges::move(warn_of_owners(page->change.entries), std::back_inserter(*page->warnings));
    page->change.is_only_planned = request.is_dry_run;
    VarTable after = table;
    if (after.running() != nullptr && after.running()->phase == VarChange::Phase::trying) after.decide({});
    if (const std::string digests = request.digests_in(after);
        digests != absent_digest && !cluster.is_by_owner)
      page->digest = digests;
    differences = {};
    for (const VarEntry& entry : request.entries) {
      const VarEntry* const source = request.source_of(entry, before).value_or(nullptr);
      add_var_differences(differences, source != nullptr ? source : find_var(before, entry),
                          find_var(after.entries, entry), request.keeps(entry.name));
    }
    return {};
  };
  if (request.is_dry_run) {
    VarTable draft = table_.snapshot();
    if (const Result<void> planned = edit(draft); !planned) return done(fail(planned.error()));
    return done(*page);
  }
  const std::uint64_t before = table_.snapshot().version;
  table_.propose(edit, [this, page, done = std::move(done)](const Result<Confirmations>& replicas) mutable {
    if (!replicas) return done(fail(replicas.error()));
    if (!replicas->unreachable.empty() && !node_.leadership.store().is_shared())
      page->warnings->push_back("the standby " + names_text(replicas->unreachable) +
                                " does not have this change yet");
    done(*page);
  });
  if (table_.snapshot().version != before) record_end(table_.snapshot().changes.back());
  drive();
}

void ClusterVars::show(const std::string& id, const CallerPtr& by, Shown done) {
  node_.leadership.store().catch_up([this, id, by, done = std::move(done)](bool is_current) mutable {
    if (auto readable = table_.read(); !readable) return done(fail(readable.error()));
    const std::string waits = is_current ? stalled_ : "this node reaches no majority of the coordinators";
    for (const VarChange& change : table_.snapshot().changes)
      if (std::to_string(change.id) == id && may_see(*by, change))
        return done(
            VarChangePage{.change = change,
                          .stalled = waits,
                          .waits_for = &change == table_.snapshot().running() ? rollout_.waits_for() : ""});
    done(fail(Errc::not_found, "the change " + id + " is unknown or no longer kept; see `p2p_admin var ls`"));
  });
}

void ClusterVars::cancel(const std::string& id, const CallerPtr& by, const Preview& preview, Shown done) {
  const auto edit = [&](VarTable& table) -> Result<void> {
    const VarChange* const change = table.running();
    if (change == nullptr || std::to_string(change->id) != id || change->phase != VarChange::Phase::trying)
      return fail(Errc::conflict,
                  "the change " + id +
                      " is not being tried, so it cannot be cancelled; set the earlier value instead");
    if (!may_see(*by, *change))
      return fail(Errc::forbidden, "the change " + id + " concerns variables that you do not own",
                  Value{{"reason", "rule"}});
    table.decide("cancelled by " + by->subject);
    return {};
  };
  if (preview) {
    Result<VarTable> next = preview_edit(table_, var_table_spec, edit);
    if (!next) return done(fail(next.error()));
    for (const VarEntry& tried : table_.snapshot().changes.back().entries)
      add_var_differences(*preview, &tried, find_var(next->entries, tried));
    next->changes.back().is_only_planned = true;
    VarLosses losses;
    for (const RuleMachine& machine : machines())
      losses.add(machine.id, table_.snapshot().entries_on(machine), next->entries_on(machine), {});
    return done(VarChangePage{.change = next->changes.back(), .warnings = losses.warnings()});
  }
  const Result<void> saved = table_.commit(edit);
  saved ? show(id, by, std::move(done)) : done(fail(saved.error()));
}

}  // namespace p2p
