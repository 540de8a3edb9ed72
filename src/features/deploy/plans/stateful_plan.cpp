#include "deploy/plans/stateful_plan.hpp"

#include <algorithm>
#include <set>

#include <fmt/format.h>

#include "deploy/data/data_record.hpp"
#include "deploy/plans/inherited_copies.hpp"
#include "model/previous_release.hpp"
#include "model/value_text.hpp"

namespace p2p {
namespace {

bool lists_id(const std::vector<std::string>& ids, const std::string& id) {
  return std::ranges::count(ids, id) > 0;
}

/// Of a forgotten machine, only its id is known.
NodeRow row_or_id(const FleetNodes& fleet, const std::string& id) {
  const FleetNode* const node = find_node(fleet, id);
  return node != nullptr ? node->row : NodeRow{.id = id};
}

bool is_pinned_on(const Deployment& deployment, const FleetNodes& fleet, const std::string& id) {
  const FleetNode* const node = find_node(fleet, id);
  return node != nullptr ? node->pins(deployment) : deployment.is_pinned_on(id, deployment.had_data_on(id));
}

bool is_present(const FleetNodes& fleet, const std::string& id) {
  const FleetNode* const node = find_node(fleet, id);
  return node != nullptr && !node->is_off;
}

/// Sorted. Unlike `is_placed_on`, it leaves out the nodes that keep the service only until its rollout is done.
std::vector<std::string> selected_ids(const Deployment& deployment, const FleetNodes& fleet) {
  if (deployment.package.empty()) return {};
  std::set<std::string> ids;
  for (const std::string& id : deployment.select.exact_ids())
    if (find_node(fleet, id) == nullptr) ids.insert(id);
  for (const FleetNode& node : fleet)
    if (deployment.select.matches(node.row)) ids.insert(node.id);
  for (const auto& [id, package] : deployment.canaries) ids.insert(id);
  return {ids.begin(), ids.end()};
}

/// Sorted, with the nodes that have inherited a copy.
std::vector<std::string> present_holders(const Deployment& current, const FleetNodes& fleet) {
  return current.was_first_undone() ? inherited_holders(current, fleet) : selected_ids(current, fleet);
}

/// The nodes with data that no other copy has superseded. The table may not know of the newest yet, or of any:
///
///  1. A former cluster has moved the database from db-1 to db-2. Both machines join this one, and both have files.
///  2. db-2 has inherited the copy, so only its files count. So do those of a copy that has not looked in time.
///  3. Without any such copy, all files count that nobody has given up.
std::vector<std::string> nodes_with_live_data(const Deployment& current, const FleetNodes& fleet) {
  std::set<std::string> ids(current.data_nodes.begin(), current.data_nodes.end());
  std::erase_if(ids, [&](const std::string& id) {
    const FleetNode* const node = find_node(fleet, id);
    // Only a stateful copy waits for files that are gone.
    const bool is_emptied = !current.is_stateful() && node != nullptr && !node->has_data(current);
    return lists_id(current.data_left_on, id) || is_outdated_on(current, id) || is_emptied ||
           (current.is_stateless() && node == nullptr);
  });
  for (const FleetNode& node : fleet)
    if (current.is_placed_on(node.row) && node.responds() && node.has_data(current)) ids.insert(node.id);
  for (const std::string& id : inherited_holders(current, fleet))
    if (find_node(fleet, id)->has_files(current.service) != false) ids.insert(id);
  if (!ids.empty()) return {ids.begin(), ids.end()};
  for (const FleetNode& node : fleet)
    if (node.has_files(current.service) == true && !lists_id(current.data_given_up_on, node.id) &&
        !is_outdated_on(current, node.id))
      ids.insert(node.id);
  return {ids.begin(), ids.end()};
}

/// Where a plan puts the copies, compared with where their data is. The lists are sorted.
struct DataSpread {
  std::vector<std::string> before{}, after{};  ///< the holders
  std::vector<std::string> with_data{};
  std::vector<std::string> left{};   ///< they have data, and will have no copy
  std::vector<std::string> empty{};  ///< they will begin to serve without that data, or serve alone

  [[nodiscard]] bool replaces_data() const { return !left.empty() && !empty.empty(); }
};

DataSpread data_spread(const Deployment& current, const Deployment& next, const FleetNodes& fleet) {
  if (next.is_stateless()) return {};
  DataSpread spread{present_holders(current, fleet), selected_ids(next, fleet),
                    nodes_with_live_data(current, fleet)};
  if (spread.with_data.empty()) return spread;
  std::ranges::set_difference(spread.with_data, spread.after, std::back_inserter(spread.left));
  std::ranges::set_difference(spread.after, spread.with_data, std::back_inserter(spread.empty));
  const bool drops_last_data = spread.empty.size() == spread.after.size() &&
                               std::ranges::find_first_of(spread.left, spread.before) != spread.left.end();
  if (!drops_last_data)
    std::erase_if(spread.empty, [&](const std::string& id) { return lists_id(spread.before, id); });
  return spread;
}

std::string replaced_data_text(const std::string& service, const DataSpread& spread) {
  return fmt::format("{}: its data on {} would stay behind while {} would serve without it", service,
                     names_text(spread.left), names_text(spread.empty));
}

std::string replaced_data_advice(const Deployment& current, const DataSpread& spread) {
  const std::string& holder = spread.left.front();
  if (current.package.empty() && !current.had_data_on(holder))
    return fmt::format("select {} to keep that data", holder);
  if (current.package.empty() || !lists_id(spread.before, holder))
    return fmt::format("select {1}, or give up that data: p2p_admin service accept-loss {0} --node {1}",
                       current.service, holder);
  return fmt::format(
      "omit the selectors to keep its machines; or move it with `p2p_admin service backup {0} FILE` and "
      "`p2p_admin service restore {0} FILE --node {1}`",
      current.service, spread.empty.front());
}

/// The machines that may have brought the data of a stateful service from a former cluster, and have not said so: they are off, or
/// have not looked in time. A machine that gets the only copy does not count, since that copy would find its files.
std::vector<std::string> unasked_nodes(const Deployment& current, const Deployment& next,
                                       const FleetNodes& fleet) {
  std::vector<std::string> ids;
  if (!next.is_stateful() || !current.was_first_undone()) return ids;
  const std::vector<std::string> selected = selected_ids(next, fleet);
  for (const FleetNode& node : fleet) {
    // Earlier releases do not look, and a roaming machine is expected to be away.
    const bool owes_answer =
        node.responds() ? !is_previous_release(node.row.level()) : node.is_expected() && !node.row.is_roaming;
    if (owes_answer && !node.has_files(next.service) && !lists_id(current.data_given_up_on, node.id) &&
        selected != std::vector{node.id})
      ids.push_back(node.id);
  }
  return ids;
}

/// Whether `next` asks for more copies than before, and has no machine for them yet. The writer would place them later, when no
/// request can accept anything.
bool adds_unplaced_copies(const Deployment& current, const Deployment& next, const DataSpread& spread) {
  const std::size_t before = !current.package.empty() && current.has_number() ? current.copies->count : 0;
  return next.has_number() && !spread.with_data.empty() &&
         next.copies->count > std::max(before, spread.after.size());
}

/// Says where `next` would start a copy beside those with data; empty if it would not.
std::string further_copy_text(const Deployment& current, const Deployment& next, const DataSpread& spread) {
  if (spread.empty.empty() && !adds_unplaced_copies(current, next, spread)) return {};
  return fmt::format("{} would start on {} without the data that it has on {}", next.service,
                     spread.empty.empty() ? "the next free machine" : names_text(spread.empty),
                     names_text(spread.with_data));
}

/// Says where `next` would remove a copy with data; empty if it would not.
std::string dropped_copy_text(const Deployment& next, const DataSpread& spread) {
  std::vector<std::string> dropped;
  std::ranges::set_intersection(spread.left, spread.before, std::back_inserter(dropped));
  if (dropped.empty()) return {};
  return fmt::format("{} would continue without the data that it has on {}", next.service,
                     names_text(dropped));
}

/// Why `next` would lack some of the service's data; empty if it would not.
std::string missing_data_text(const Deployment& current, const Deployment& next, const FleetNodes& fleet) {
  const DataSpread spread = data_spread(current, next, fleet);
  const std::string& service = next.service;
  if (spread.replaces_data())
    return fmt::format("{} ({})", replaced_data_text(service, spread), replaced_data_advice(current, spread));
  if (std::string further = further_copy_text(current, next, spread); !further.empty()) return further;
  if (std::string dropped = dropped_copy_text(next, spread); !dropped.empty()) return dropped;
  const std::vector<std::string> unasked = unasked_nodes(current, next, fleet);
  if (unasked.empty() || !spread.with_data.empty()) return {};
  return fmt::format("{} would start with an empty folder, and {} cannot be asked whether it has data there",
                     service, names_text(unasked));
}

Error refusal_for_data(std::string message, std::string hint) {
  return Error(Errc::conflict, std::move(message) + "; nothing was changed")
      .with("reason", "stateful")
      .with("hint", std::move(hint));
}

/// A version without `stateful = true` would start on the empty folder of a copy that waits for its data.
Result<void> check_no_copy_awaits_data(const Deployment& current, const Deployment& next,
                                       const FleetNodes& fleet) {
  if (!current.is_stateful() || lists_id(next.stateful_packages, next.rollout.package)) return {};
  for (const RolloutNode& part : next.rollout.nodes) {
    const FleetNode* const node = find_node(fleet, part.id);
    if (node == nullptr || !current.had_data_on(part.id) || node->has_data(current)) continue;
    return fail(refusal_for_data(
        fmt::format(
            "{}: its data on {} is missing, and this version lacks `stateful = true`, so it would start "
            "with an empty folder",
            next.service, part.id),
        fmt::format(
            "first restore the data with `p2p_admin service restore {0} FILE --node {1}`, or give it up "
            "with `p2p_admin service accept-loss {0} --node {1}`",
            next.service, part.id)));
  }
  return {};
}

/// Also in what a rollback returns to. An empty `to` only removes the node.
void replace_holder(Deployment& next, const std::string& from, const std::string& to) {
  const auto rename = [&](NodeSelector& select) {
    if (std::erase(select.nodes, from) == 0) return;
    if (!to.empty() && !lists_id(select.nodes, to)) select.nodes.push_back(to);
    if (select.nodes.empty()) select = selector_of_ids({});
  };
  const auto rename_in = [&](auto& placement) {
    rename(placement.select);
    if (placement.copies && !to.empty()) rename(placement.copies->among);
  };
  rename_in(next);
  std::ranges::sort(next.select.nodes);
  for (Deployment::Release& release : next.history) rename_in(release);
  if (next.before) {
    rename_in(*next.before);
    for (Deployment::Release& release : next.before->history) rename_in(release);
  }
  if (auto canary = next.canaries.extract(from); canary && !to.empty()) next.canaries[to] = canary.mapped();
  std::erase(next.replace_on, from);
  std::erase_if(next.rollout.nodes, [&](const RolloutNode& part) { return part.id == from; });
  std::erase(next.rollout.removes, to);
}

Result<void> check_no_rollout(const Deployment& current) {
  if (current.is_rolling())
    return fail(Error(Errc::conflict,
                      fmt::format("a rollout of {} is in progress; nothing was changed", current.service))
                    .with("hint", "wait for it: p2p_admin deploy watch " + current.service));
  if (current.rollout.status == RolloutStatus::failed)
    return fail(
        Error(Errc::conflict,
              fmt::format("the last rollout of {} stopped halfway; nothing was changed", current.service))
            .with("hint", "undo it first: p2p_admin deploy rollback " + current.service));
  return {};
}

/// The only copy, or else the only one whose machine is away.
Result<std::string> obvious_holder(const Deployment& current, const FleetNodes& fleet) {
  const std::vector<std::string> holders = selected_ids(current, fleet),
                                 absent = absent_holders(current, fleet);
  if (holders.size() == 1) return holders.front();
  if (absent.size() == 1) return absent.front();
  if (holders.empty()) return fail(Errc::conflict, current.service + " has no copy to move; deploy it again");
  return fail(Errc::invalid_params, fmt::format("from (--from): {} has copies on {}; name the one to move",
                                                current.service, names_text(holders)));
}

Result<void> check_destination(const Deployment& current, const std::string& from, const std::string& to,
                               const FleetNodes& fleet) {
  const FleetNode* const node = find_node(fleet, to);
  if (node == nullptr)
    return fail(Error(Errc::node_not_found, "no node " + to).with("hint", "p2p_admin nodes"));
  const auto refuse = [&](const std::string& why) {
    return fail(Errc::conflict, fmt::format("{}: {}; nothing was changed", current.service, why));
  };
  if (!node->responds()) return refuse(to + " is off, or does not respond");
  if (!can_take_copy(*node))
    return refuse(fmt::format("{0} is drained, so it would not serve; first run `p2p_admin resume {0}`", to));
  if (!node->problem.empty()) return refuse(to + " cannot store deployments: " + node->problem);
  if (std::ranges::count(node->neighbours, from, &NodeRow::id) > 0)
    return refuse(fmt::format("{} and {} share a services folder, so both run it", from, to));
  const ServiceReport* const report = node->report(current.service);
  if (report != nullptr && report->is_by_hand)
    return refuse(to + " has a manually installed copy, which you must remove first");
  if (report != nullptr && report->readiness() == Readiness::disabled)
    return refuse("it is still disabled on " + to +
                  "; try again when that machine has removed its former copy");
  return {};
}

std::vector<std::string> move_warnings(const Deployment& next, const std::string& from, const std::string& to,
                                       const FleetNodes& fleet, bool after_restore) {
  std::vector<std::string> warnings{fmt::format(
      "{}: no data is copied from {}; the copy on {} starts only when its data folder has files, or "
      "you accept the loss; any files that are already there count as its data",
      next.service, from, to)};
  if (after_restore)
    warnings = {
        fmt::format("{}: whatever its copy on {} has written since the backup is lost; if that copy still "
                    "runs, disable it "
                    "and make a new backup first",
                    next.service, from)};
  if (const FleetNode* const former = find_node(fleet, from); former == nullptr || !former->responds())
    warnings.push_back(
        fmt::format("{}: {} cannot be reached; if it is only cut off, its copy keeps running until it "
                    "reaches a coordinator",
                    next.service, from));
  const NodeSelector& asked = next.copies ? next.copies->among : next.by_labels;
  if (!asked.matches(row_or_id(fleet, to)))
    warnings.push_back(
        fmt::format("{}: {} does not match its selection; change that, or the machine's labels, "
                    "before you deploy it again with selectors",
                    next.service, to));
  return warnings;
}

/// A copy that is not stateful does not wait for its data, so that has to be there first.
Result<CopyChange> plan_move_to_files(const Deployment& current, const std::string& from,
                                      const std::string& to, const FleetNodes& fleet, bool after_restore) {
  const std::string& service = current.service;
  const bool is_empty = find_node(fleet, to)->has_files(service) != true;
  const bool is_outdated = is_pinned_on(current, fleet, from) && !lists_id(current.data_lost_on, from) &&
                           (current.had_data_on(to) || lists_id(current.data_given_up_on, to));
  if (!after_restore && (is_empty || is_outdated))
    return fail(refusal_for_data(
        is_empty
            ? fmt::format("{}: its data folder on {} is empty, so its copy would start there without data",
                          service, to)
            : fmt::format(
                  "{}: the files on {} are those of an earlier copy, and lack what it has written on {}",
                  service, to, from),
        fmt::format(
            "restore a backup there, which also moves the copy: p2p_admin service restore {} FILE --node {}",
            service, to)));
  Deployment next = current;
  pin_stateful_copies(next, fleet);
  replace_holder(next, from, to);
  give_up_data(next, from);
  forget_data(next, to);
  record_data(next, to, false);
  std::vector<std::string> warnings = move_warnings(next, from, to, fleet, after_restore);
  if (!after_restore)
    warnings.front() = fmt::format(
        "{}: no data is copied from {}; the files that are on {} count as its data", service, from, to);
  return CopyChange{std::move(next), std::move(warnings)};
}

}  // namespace

void keep_stateful_record(const Deployment& current, Deployment& next) {
  for (const auto list : {&Deployment::stateful_packages, &Deployment::stateless_packages})
    for (const std::string& package : current.*list)
      if (!lists_id(next.*list, package)) (next.*list).push_back(package);
  // Once the service is not stateful, its copies may have been placed there again.
  next.moved_from = current.moved_from;
  next.last_move = current.last_move;
  std::erase_if(next.moved_from, [&](const std::string& id) { return !is_outdated_on(current, id); });
}

void stamp_moves(const Deployment& current, Deployment& next, WallTime now) {
  if (next.moved_from == current.moved_from) return;
  const auto time = std::chrono::duration_cast<std::chrono::milliseconds>(now.time_since_epoch()).count();
  next.last_move = std::max(current.last_move + 1, static_cast<std::uint64_t>(time));
}

/// The later move counts, whichever row has won:
///
///  1. The cluster is backed up. Then the copy is moved from db-1 to db-2.
///  2. The writer is restored, and the service is deployed again before db-2 has been heard. That row wins the merge.
///  3. It names db-1, whose data is outdated. So db-2 takes that place again.
void merge_moves(const Deployment& other, Deployment& own) {
  if (other.last_move <= own.last_move) return;
  own.last_move = other.last_move;
  own.moved_from = other.moved_from;
  if (!own.is_stateful()) return;
  const std::vector<std::string> holders = own.select.exact_ids();
  std::vector<std::string> successors = other.select.exact_ids();
  std::erase_if(successors, [&](const std::string& id) { return lists_id(holders, id); });
  for (const std::string& from : holders) {
    if (!lists_id(own.moved_from, from) || successors.empty()) continue;
    const std::string to = successors.back();
    successors.pop_back();
    replace_holder(own, from, to);
    if (auto epoch = own.epochs.extract(from)) own.epochs[to] = epoch.mapped();
  }
}

bool is_outdated_on(const Deployment& current, const std::string& node) {
  return lists_id(current.moved_from, node) && (current.package.empty() || current.is_stateful());
}

void pin_stateful_copies(Deployment& next, const FleetNodes& fleet) {
  const auto is_kept = [&](const std::string& id) { return next.select.matches(row_or_id(fleet, id)); };
  std::set<std::string> ids;
  std::ranges::copy_if(next.select.exact_ids(), std::inserter(ids, ids.end()), is_kept);
  for (const FleetNode& node : fleet)
    if (node.is_expected() && next.select.matches(node.row)) ids.insert(node.id);
  next.select = selector_of_ids({ids.begin(), ids.end()});
}

std::vector<CopySite> sites_with_data(const Deployment& current, const Deployment& next,
                                      const FleetNodes& fleet) {
  using State = CopySite::State;
  const bool is_stateful = current.is_stateful() || next.is_stateful();
  if (!is_stateful && next.is_stateless()) return {};
  std::vector<std::string> holders = present_holders(current, fleet);
  const std::vector<std::string> with_data = nodes_with_live_data(current, fleet);
  if (!is_stateful) std::erase_if(holders, [&](const std::string& id) { return !lists_id(with_data, id); });
  // A copy stays on a machine that has lost its label, unless the selection itself is changed.
  const bool is_same_selection = !current.package.empty() && !current.is_stateless() &&
                                 selector_value(current.candidates()) == selector_value(next.candidates());
  std::vector<CopySite> sites;
  const auto add = [&](const std::string& id, State state) {
    const FleetNode* const node = find_node(fleet, id);
    sites.push_back(node != nullptr ? CopySite::of(*node, next.service, state)
                                    : CopySite{.id = id, .state = state});
    sites.back().is_pinned = state == State::running;
  };
  for (const std::string& id : holders)
    if (is_same_selection || next.candidates().matches(row_or_id(fleet, id)))
      add(id, lists_id(with_data, id) ? State::running : State::starting);
  for (const std::string& id : with_data)
    if (const FleetNode* const node = find_node(fleet, id);
        node != nullptr && !lists_id(holders, id) && next.candidates().matches(node->row))
      add(id, State::absent);
  return sites;
}

Result<void> check_copies_have_data(const Deployment& current, const Deployment& next,
                                    const FleetNodes& fleet) {
  if (auto checked = check_no_copy_awaits_data(current, next, fleet); !checked) return checked;
  if (!next.is_stateful()) return {};
  for (const std::string& id : selected_ids(next, fleet))
    if (lists_id(next.moved_from, id))
      return fail(refusal_for_data(
          fmt::format("{} is stateful, and its copy was moved away from {}, whose data is outdated",
                      next.service, id),
          fmt::format(
              "leave that machine out, for example by omitting the selectors; to let it hold a copy again: "
              "p2p_admin service accept-loss {} --node {}",
              next.service, id)));
  return {};
}

/// The data need not belong to a copy:
///
///  1. The database runs on db-1, and is removed with `deploy rm`. The table still knows that db-1 has data.
///  2. It is deployed to db-2, which would serve an empty database. That is refused.
///  3. An administrator accepts the loss on db-1, and the deployment succeeds.
std::optional<Risk> empty_copy_risk(const Deployment& current, const Deployment& next,
                                    const FleetNodes& fleet) {
  std::string text = missing_data_text(current, next, fleet);
  if (text.empty()) return std::nullopt;
  if (!next.is_stateful()) text += "; if its files are disposable, set `stateful = false` in service.toml";
  return Risk{Risk::Kind::data, next.service, std::move(text)};
}

Result<void> check_no_data_is_left(const Deployment& current, const Deployment& next,
                                   const FleetNodes& fleet) {
  const DataSpread spread = data_spread(current, next, fleet);
  if (spread.replaces_data())
    return fail(
        refusal_for_data(replaced_data_text(next.service, spread), replaced_data_advice(current, spread)));
  std::string text = further_copy_text(current, next, spread);
  // Whoever ends a canary has asked for its removal.
  if (text.empty() && current.canaries.empty()) text = dropped_copy_text(next, spread);
  if (text.empty()) return {};
  return fail(refusal_for_data(
      std::move(text),
      "deploy the files of that version instead; to change its machines too, pass --accept data:" +
          next.service));
}

void record_planned_data(const Deployment& current, Deployment& next, const FleetNodes& fleet) {
  const DataSpread spread = data_spread(current, next, fleet);
  for (const std::string& id : spread.with_data) {
    const FleetNode* const node = find_node(fleet, id);
    // A copy would wait for files that it was only assumed to have.
    if (!current.had_data_on(id) && node->has_files(next.service) != true) continue;
    const bool is_left = spread.replaces_data() && lists_id(spread.left, id);
    if (is_left || lists_id(spread.before, id) || lists_id(spread.after, id)) record_data(next, id, is_left);
  }
}

std::vector<std::string> stateful_warnings(const Deployment& next) {
  if (!next.is_stateful() || next.package.empty() || next.rollout.is_canary) return {};
  if (!lists_id(next.stateful_packages, next.package))
    return {next.service +
            ": this version lacks `stateful = true`, so its copies may start with an empty data folder"};
  if (next.copies && next.copies->replace_unhealthy.count() > 0)
    return {next.service +
            " is stateful, so --replace-unhealthy has no effect; to restart an unhealthy copy in place, set "
            "restart.if_unhealthy_for in service.toml"};
  return {};
}

Result<CopyChange> plan_accepted_loss(const Deployment& current, const std::string& node,
                                      const FleetNodes& fleet) {
  const std::string& service = current.service;
  const FleetNode* const known = find_node(fleet, node);
  const ServiceReport* const report =
      known != nullptr && known->responds() ? known->report(service) : nullptr;
  const bool is_pinned = is_pinned_on(current, fleet, node) && lists_id(selected_ids(current, fleet), node);
  const bool gives_up_place = is_pinned && current.copies && !is_present(fleet, node);
  // It may have lost its data, and written new files, before it became stateful.
  if (is_pinned && report != nullptr && report->has_data == true && !lists_id(current.data_lost_on, node))
    return fail(
        Errc::conflict,
        fmt::format("{}: its data folder on {} has files, so there is no loss to accept", service, node));
  if (!current.had_data_on(node) && !lists_id(current.moved_from, node) && !gives_up_place)
    return fail(Error(Errc::not_found, fmt::format("{}: no data is known on {}", service, node))
                    .with("hint", "to see which machines have data, run: p2p_admin deploy ls " + service));
  CopyChange change{current};
  give_up_data(change.next, node);
  if (std::erase(change.next.moved_from, node) > 0)
    change.warnings.push_back(fmt::format(
        "{}: {} may hold a copy again, which would start with the outdated files that are still there",
        service, node));
  if (gives_up_place) {
    if (auto checked = check_no_rollout(current); !checked) return fail(checked.error());
    replace_holder(change.next, node, {});
    if (current.has_number())
      change.warnings.push_back(fmt::format(
          "{}: another machine takes the place of {}, and starts without its data", service, node));
  } else if (is_pinned && current.is_stateful()) {
    change.warnings.push_back(
        fmt::format("{}: its copy on {} may now start with an empty data folder", service, node));
  }
  return change;
}

Result<CopyChange> plan_move(const Deployment& current, std::string from, const std::string& to,
                             const FleetNodes& fleet, bool after_restore) {
  const std::string& service = current.service;
  if (current.package.empty() || current.is_stateless())
    return fail(Error(Errc::conflict,
                      service + " is not deployed, or has `stateful = false`, so it has no data to move")
                    .with("reason", "not_stateful")
                    .with("hint", "choose its machines with p2p_admin deploy"));
  const std::vector<std::string> holders = selected_ids(current, fleet);
  if (lists_id(holders, to)) {
    if (from.empty() || from == to || lists_id(current.moved_from, from)) return CopyChange{current};
    return fail(Errc::conflict,
                fmt::format("{}: {} already holds a copy; choose another machine", service, to));
  }
  if (from.empty()) {
    const Result<std::string> obvious = obvious_holder(current, fleet);
    if (!obvious) return fail(obvious.error());
    from = *obvious;
  }
  if (!lists_id(holders, from))
    return fail(Errc::not_found,
                fmt::format("{} has no copy on {}, only on {}", service, from, names_text(holders)));
  if (auto checked = check_no_rollout(current); !checked) return fail(checked.error());
  if (auto checked = check_destination(current, from, to, fleet); !checked) return fail(checked.error());
  if (!current.is_stateful()) return plan_move_to_files(current, from, to, fleet, after_restore);
  Deployment next = current;
  pin_stateful_copies(next, fleet);
  replace_holder(next, from, to);
  next.moved_from.push_back(from);
  const bool has_earlier_files = std::erase(next.moved_from, to) > 0 || current.had_data_on(to) ||
                                 find_node(fleet, to)->has_data(current);
  forget_data(next, from);
  forget_data(next, to);
  record_data(next, to, false);
  std::vector<std::string> warnings = move_warnings(next, from, to, fleet, after_restore);
  const FleetNode* const former = find_node(fleet, from);
  const bool leaves_no_data = former != nullptr && former->responds() && !former->has_data(current);
  if (has_earlier_files && !after_restore && leaves_no_data)
    warnings.push_back(
        fmt::format("{}: its data folder on {} is empty, so it returns to the files that it has left on {}",
                    service, from, to));
  else if (has_earlier_files && !after_restore)
    warnings.push_back(
        fmt::format("{}: {} has held a copy before, and starts with those outdated files unless a backup is "
                    "restored there first",
                    service, to));
  return CopyChange{std::move(next), std::move(warnings)};
}

/// With `--copies all`, a machine that begins to match gets a copy. It must not take over from the only ones that have data:
///
///  1. The database runs on all machines with the label db, which is only db-1. That machine fails.
///  2. db-2 joins with the same label. Its copy would serve an empty database.
///  3. So it gets none, until db-1 returns, or an administrator restores a backup or accepts the loss.
bool awaits_data_holders(const Deployment& deployment, const FleetNodes& fleet) {
  if (deployment.has_number() || deployment.is_stateless()) return false;
  bool is_away = false;
  for (const std::string& id : deployment.select.exact_ids()) {
    const FleetNode* const node = find_node(fleet, id);
    if (node != nullptr ? !node->has_data(deployment) : !deployment.had_data_on(id)) continue;
    if (node != nullptr && node->responds()) return false;
    is_away = true;
  }
  return is_away;
}

std::vector<std::string> absent_holders(const Deployment& deployment, const FleetNodes& fleet) {
  if (!deployment.is_stateful() && (!deployment.copies || deployment.data_nodes.empty())) return {};
  std::vector<std::string> ids = selected_ids(deployment, fleet);
  // With a copy on every machine, none takes the place of another.
  if (!deployment.is_stateful() && !deployment.has_number() && !awaits_data_holders(deployment, fleet))
    return {};
  // Nothing waits for a forgotten machine that had no data and takes no other machine's place.
  std::erase_if(ids, [&](const std::string& id) {
    return is_present(fleet, id) || !is_pinned_on(deployment, fleet, id) ||
           (find_node(fleet, id) == nullptr && !deployment.had_data_on(id) && !deployment.has_number());
  });
  return ids;
}

}  // namespace p2p
