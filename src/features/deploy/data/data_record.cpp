#include "deploy/data/data_record.hpp"

#include <algorithm>

namespace p2p {
namespace {

bool add_sorted_id(std::vector<std::string>& ids, const std::string& id) {
  const auto at = std::ranges::lower_bound(ids, id);
  if (at != ids.end() && *at == id) return false;
  ids.insert(at, id);
  return true;
}

/// `ids` is one of the deployment's lists.
void note_loss(Deployment& deployment, std::vector<std::string>& ids, const std::string& id) {
  if (!deployment.is_stateless() && add_sorted_id(ids, id)) deployment.is_renewed = true;
}

/// Whether no plan has known that the node has the service:
///
///  1. A new cluster is built, and the database is deployed before db-1 has joined. It starts empty on db-2.
///  2. db-1 joins with its inherited copy, which the table does not place there.
///  3. While db-1 removes that copy, it reports the files. They count as left behind, so that `status` reports them.
bool was_overlooked(const Deployment& deployment, const std::string& node) {
  return !deployment.is_stateless() && !deployment.was_moved_from(node) &&
         deployment.rollout.find(node) == nullptr &&
         std::ranges::count(deployment.rollout.removes, node) == 0 &&
         std::ranges::count(deployment.data_given_up_on, node) == 0;
}

bool is_data_news(const Deployment& deployment, const NodeRow& node, DataNews news) {
  if (news == DataNews::restored) return std::ranges::count(deployment.data_lost_on, node.id) > 0;
  const bool is_placed = deployment.is_placed_on(node);
  if (news == DataNews::found)
    return !deployment.had_data_on(node.id) && (is_placed || was_overlooked(deployment, node.id));
  if (!deployment.had_data_on(node.id) || std::ranges::count(deployment.data_lost_on, node.id) > 0)
    return false;
  // A stateful copy does not start on an empty folder, for as long as its entry stays. But a version without that
  // setting may have, and only its node knows that.
  if (is_placed && deployment.is_stateful()) return news == DataNews::lost;
  return news == DataNews::emptied || (is_placed && !deployment.is_stateless());
}

/// Whether the writer has dropped the copy on `node` in favour of another one. A replacement that fails is dropped too, but
/// then all other copies are older, and none is missing.
bool has_moved_copy(const Deployment& before, const Deployment& after, const std::string& node) {
  const auto held = before.epochs.find(node);
  if (!after.has_number() || held == before.epochs.end() || after.epochs.contains(node)) return false;
  return after.epochs.size() < after.copies->count ||
         std::ranges::any_of(after.epochs, [&](const auto& other) { return other.second > held->second; });
}

/// Whether a new deployment takes the service from `node`, and starts it on a machine that does not have it.
bool is_deployed_elsewhere(const Deployment& before, const Deployment& after, const std::string& node) {
  const Rollout& rollout = after.rollout;
  if (!after.is_rolling() || rollout.is_canary || rollout.find(node) != nullptr) return false;
  // A machine that was forgotten is not among `removes`.
  const auto is_named = [&](const std::string& id) {
    return std::ranges::count(before.select.nodes, id) > 0;
  };
  if (std::ranges::count(rollout.removes, node) == 0 && !is_named(node) && !before.package.empty())
    return false;
  // A machine keeps the package for some seconds after its copy has left.
  const auto is_added = [&](const RolloutNode& part) {
    return !is_named(part.id) &&
           (part.before.empty() || before.copies || std::ranges::count(before.rollout.removes, part.id) > 0);
  };
  return before.package.empty() || std::ranges::any_of(rollout.nodes, is_added);
}

}  // namespace

bool is_stateful_on(const Deployment& deployment, const std::string& node) {
  const auto is_stateful = [&](const auto& placed) {
    const auto canary = placed.canaries.find(node);
    const std::string& package = canary != placed.canaries.end() ? canary->second : placed.package;
    return std::ranges::count(deployment.stateful_packages, package) > 0;
  };
  const bool is_unchanged = deployment.before && !deployment.rollout.has_reached(node);
  return is_unchanged ? is_stateful(*deployment.before) : is_stateful(deployment);
}

std::optional<DataNews> data_news(const Deployment& deployment, const NodeRow& node, const DataSight& sight) {
  if (sight.is_restored && is_data_news(deployment, node, DataNews::restored)) return DataNews::restored;
  const bool may_start_empty = !deployment.is_stateful() || sight.was_unprotected;
  if (sight.began_empty && !sight.is_restored && may_start_empty && sight.is_running &&
      is_data_news(deployment, node, DataNews::lost))
    return DataNews::lost;
  if (sight.has_files == true && (sight.is_being_removed || deployment.is_placed_on(node)) &&
      is_data_news(deployment, node, DataNews::found))
    return DataNews::found;
  if (sight.was_emptied && is_data_news(deployment, node, DataNews::emptied)) return DataNews::emptied;
  return std::nullopt;
}

bool record_data_news(Deployment& deployment, const NodeRow& node, DataNews news) {
  if (!is_data_news(deployment, node, news)) return false;
  if (news == DataNews::emptied)
    forget_data(deployment, node.id);
  else if (news == DataNews::restored)
    std::erase(deployment.data_lost_on, node.id);
  else if (news == DataNews::found)
    record_data(deployment, node.id, !deployment.is_placed_on(node));
  else
    note_loss(deployment, deployment.data_lost_on, node.id);
  return true;
}

void forget_data(Deployment& deployment, const std::string& node) {
  for (auto* const ids : {&deployment.data_nodes, &deployment.data_lost_on, &deployment.data_left_on})
    std::erase(*ids, node);
}

void give_up_data(Deployment& deployment, const std::string& node) {
  forget_data(deployment, node);
  add_sorted_id(deployment.data_given_up_on, node);
}

void record_data(Deployment& deployment, const std::string& node, bool is_left) {
  add_sorted_id(deployment.data_nodes, node);
  std::erase(deployment.data_given_up_on, node);
  if (is_left) note_loss(deployment, deployment.data_left_on, node);
}

void keep_data_record(const Deployment& current, Deployment& next) {
  next.is_renewed = next.is_renewed || current.is_renewed;
  next.data_given_up_on = current.data_given_up_on;
  next.data_nodes = current.data_nodes;
  next.data_lost_on = current.data_lost_on;
  next.data_left_on = current.data_left_on;
}

void merge_data_record(const Deployment& other, Deployment& own) {
  own.is_renewed = own.is_renewed || other.is_renewed;
  for (const auto list : {&Deployment::data_nodes, &Deployment::data_lost_on, &Deployment::data_left_on})
    for (const std::string& id : other.*list) add_sorted_id(own.*list, id);
}

void record_reported_data(const Deployment& current, const FleetNodes& fleet, Deployment& next) {
  for (const FleetNode& node : fleet)
    if (const ServiceReport* const report = node.report(current.service);
        report != nullptr && report->has_data == true && node.responds() && current.is_placed_on(node.row))
      record_data(next, node.id, false);
}

void note_data_left(const Deployment& before, Deployment& after) {
  const bool is_new = before.at != after.at;
  const bool is_undone = !is_new && after.rollout.is_rolling_back && !before.rollout.is_rolling_back;
  const bool is_placed_anew = !is_new && !is_undone && before.select.nodes != after.select.nodes;
  for (const std::string& node : after.data_nodes) {
    // A stateful copy that was moved does not start without data.
    if (std::ranges::count(after.moved_from, node) > 0) continue;
    const bool has_returned = (after.epochs.contains(node) && !before.epochs.contains(node)) ||
                              (is_new && after.rollout.find(node) != nullptr) ||
                              (is_undone && std::ranges::count(before.rollout.removes, node) > 0);
    if (has_returned)
      std::erase(after.data_left_on, node);
    else if ((is_new && is_deployed_elsewhere(before, after, node)) ||
             (is_placed_anew && has_moved_copy(before, after, node)))
      note_loss(after, after.data_left_on, node);
  }
}

}  // namespace p2p
