#include "deploy/deployment.hpp"

#include <algorithm>
#include <array>

#include <p2p/convert.hpp>

#include "base/json.hpp"

namespace p2p {
namespace {

using Outcome = RolloutNode::Outcome;

constexpr std::array<std::string_view, 4> status_names{"running", "done", "failed", "rolled_back"};
constexpr std::array<std::string_view, 4> outcome_names{"open", "good", "failed", "skipped"};
constexpr std::array<std::string_view, 4> move_names{"moving", "replaced", "stuck", "stopping"};

Value list_of(const std::vector<std::string>& words) {
  Value list = Value::array();
  for (const std::string& word : words) list.push_back(word);
  return list;
}

std::vector<std::string> words_of(const Value& list) {
  std::vector<std::string> words;
  for (const Value& word : list.is_null() ? Array() : list.as_array()) words.push_back(word.as_string());
  return words;
}

NodeSelector selector_of(const Value& value) {
  return {words_of(value["nodes"]),   words_of(value["role"]),   words_of(value["tags"]),
          words_of(value["service"]), words_of(value["status"]), words_of(value["labels"])};
}

/// Names are what other versions of the program read, so they stay.
template <class Enum, std::size_t Size>
Enum named(const std::array<std::string_view, Size>& names, const Value& name) {
  const auto found = std::ranges::find(names, std::string_view(name.as_string()));
  if (found == names.end())
    throw Error(Errc::invalid_params, "unknown word " + name.as_string().substr(0, 64));
  return static_cast<Enum>(found - names.begin());
}

std::size_t size_of(const Value& number) {
  return static_cast<std::size_t>(std::max<std::int64_t>(number.is_null() ? 0 : number.as_int(), 0));
}

Value node_value(const RolloutNode& node) {
  Value value{{"id", node.id},
              {"step", node.step},
              {"outcome", outcome_names[static_cast<std::size_t>(node.outcome)]}};
  if (!node.before.empty()) value.set("before", node.before);
  if (!node.error.empty()) value.set("error", node.error);
  return value;
}

Value rollout_value(const Rollout& rollout) {
  Value nodes = Value::array();
  for (const RolloutNode& node : rollout.nodes) nodes.push_back(node_value(node));
  return Value{{"status", rollout_status_name(rollout.status)},
               {"package", rollout.package},
               {"step", rollout.step},
               {"steps", rollout.steps},
               {"max_failures", rollout.max_failures},
               {"healthy_for_ms", rollout.healthy_for.count()},
               {"rollback", rollout.may_roll_back},
               {"rolling_back", rollout.is_rolling_back},
               {"error", rollout.error},
               {"nodes", std::move(nodes)},
               {"canary", rollout.is_canary},
               {"removes", list_of(rollout.removes)}};
}

Rollout rollout_of(const Value& value) {
  Rollout rollout{.status = named<RolloutStatus>(status_names, value["status"]),
                  .package = value["package"].get<std::string>(),
                  .step = size_of(value["step"]),
                  .steps = size_of(value["steps"]),
                  .max_failures = size_of(value["max_failures"]),
                  .healthy_for = std::chrono::milliseconds(size_of(value["healthy_for_ms"])),
                  .may_roll_back = value["rollback"].get<bool>(),
                  .is_rolling_back = value["rolling_back"].get<bool>(),
                  .error = value["error"].get<std::string>(),
                  .is_canary = value["canary"].get<bool>(),
                  .removes = words_of(value["removes"])};
  for (const Value& node : value["nodes"].as_array())
    rollout.nodes.push_back({.id = node["id"].as_string(),
                             .step = size_of(node["step"]),
                             .before = node["before"].get<std::string>(),
                             .outcome = named<Outcome>(outcome_names, node["outcome"]),
                             .error = node["error"].get<std::string>()});
  return rollout;
}

std::vector<std::string> other_packages(const std::vector<Deployment::Release>& history,
                                        const std::string& package) {
  std::vector<std::string> others;
  for (const Deployment::Release& release : history)
    if (release.package != package && std::ranges::count(others, release.package) == 0)
      others.push_back(release.package);
  return others;
}

std::optional<Copies> copies_of(const Value& value) {
  if (value.is_null()) return std::nullopt;
  return Copies{size_of(value["count"]),
                selector_of(value["among"]),
                std::chrono::milliseconds(size_of(value["replace_after_ms"])),
                value["exclusive"].get<bool>(),
                value["credential"].is_null()
                    ? std::nullopt
                    : std::optional(TokenOrigin::read(value["credential"]).value_or(TokenOrigin())),
                std::chrono::milliseconds(size_of(value["replace_unhealthy_ms"]))};
}

Value with_origin(Value value, const NodeSelector& by_labels, const std::optional<Copies>& copies) {
  if (copies)
    value.set("copies", Value{{"count", copies->count},
                              {"among", selector_value(copies->among)},
                              {"replace_after_ms", copies->replace_after.count()},
                              {"replace_unhealthy_ms", copies->replace_unhealthy.count()},
                              {"exclusive", copies->is_exclusive},
                              {"credential", copies->credential ? copies->credential->to_value() : Value()}});
  if (!by_labels.empty()) value.set("by_labels", selector_value(by_labels));
  return value;
}

/// `previous` is for nodes of protocol level 1, which know neither `history` nor `canaries`.
Value placement_value(const Deployment::Before& placement) {
  Value history = Value::array(), canaries = Value::object();
  for (const Deployment::Release& release : placement.history)
    history.push_back(
        with_origin(Value{{"package", release.package}, {"select", selector_value(release.select)}},
                    release.by_labels, release.copies));
  for (const auto& [node, package] : placement.canaries) canaries.set(node, package);
  Value value{{"package", placement.package},
              {"select", selector_value(placement.select)},
              {"previous", list_of(other_packages(placement.history, placement.package))},
              {"history", std::move(history)},
              {"canaries", std::move(canaries)},
              {"replace", placement.replace}};
  return with_origin(std::move(value), placement.by_labels, placement.copies);
}

/// A table of protocol level 1 does not say where earlier versions ran, so they get today's selection.
Deployment::Before placement_of(const Value& value) {
  Deployment::Before placement{value["package"].as_string(), selector_of(value["select"]), {}};
  placement.replace = value["replace"].get<bool>();
  placement.by_labels = selector_of(value["by_labels"]);
  placement.copies = copies_of(value["copies"]);
  if (value["history"].is_null())
    for (std::string& package : words_of(value["previous"]))
      placement.history.push_back({std::move(package), placement.select});
  else
    for (const Value& release : value["history"].as_array())
      placement.history.push_back({release["package"].as_string(), selector_of(release["select"]),
                                   selector_of(release["by_labels"]), copies_of(release["copies"])});
  if (!value["canaries"].is_null())
    for (const auto& [node, package] : value["canaries"].as_object())
      placement.canaries[node] = package.as_string();
  return placement;
}

Value deployment_value(const Deployment& deployment) {
  Value value =
      placement_value({deployment.package, deployment.select, deployment.history, deployment.canaries,
                       deployment.replace, deployment.by_labels, deployment.copies});
  Value epochs = Value::object(), moves = Value::object();
  for (const auto& [node, epoch] : deployment.epochs) epochs.set(node, epoch);
  for (const auto& [node, move] : deployment.moves)
    moves.set(node, move_names[static_cast<std::size_t>(move)]);
  if (deployment.copies) value.set("epochs", std::move(epochs)).set("moves", std::move(moves));
  value.set("service", deployment.service).set("replace_on", list_of(deployment.replace_on));
  value.set("by", deployment.by).set("at", deployment.at).set("rollout", rollout_value(deployment.rollout));
  if (deployment.credential && deployment.is_rolling())
    value.set("credential", deployment.credential->to_value());
  if (deployment.before) value.set("before", placement_value(*deployment.before));
  return value;
}

Deployment deployment_of(const Value& value) {
  Deployment::Before placement = placement_of(value);
  Deployment deployment{.service = value["service"].as_string(),
                        .package = std::move(placement.package),
                        .select = std::move(placement.select),
                        .canaries = std::move(placement.canaries),
                        .history = std::move(placement.history),
                        .replace = placement.replace,
                        .replace_on = words_of(value["replace_on"]),
                        .by = value["by"].get<std::string>(),
                        .at = value["at"].get<std::string>(),
                        .before = {},
                        .rollout = rollout_of(value["rollout"]),
                        .credential = TokenOrigin::read(value["credential"]),
                        .by_labels = std::move(placement.by_labels),
                        .copies = std::move(placement.copies)};
  if (deployment.copies) {
    for (const auto& [node, epoch] : value["epochs"].as_object()) deployment.epochs[node] = size_of(epoch);
    for (const auto& [node, move] : value["moves"].as_object())
      deployment.moves[node] = named<CopyMove>(move_names, move);
  }
  if (const Value& before = value["before"]; !before.is_null()) deployment.before = placement_of(before);
  return deployment;
}

}  // namespace

std::string_view rollout_status_name(RolloutStatus status) noexcept {
  return status_names[static_cast<std::size_t>(status)];
}

const RolloutNode* Rollout::find(std::string_view node) const noexcept {
  const auto found = std::ranges::find(nodes, node, &RolloutNode::id);
  return found == nodes.end() ? nullptr : &*found;
}

bool Rollout::has_reached(std::string_view node) const noexcept {
  const RolloutNode* const found = find(node);
  return found != nullptr && found->step <= step;
}

std::size_t Rollout::count(Outcome outcome) const noexcept {
  return static_cast<std::size_t>(std::ranges::count(nodes, outcome, &RolloutNode::outcome));
}

bool Deployment::may_replace(std::string_view node) const {
  return canaries.contains(node) ? std::ranges::count(replace_on, node) > 0 : replace;
}

std::vector<std::string> Deployment::previous() const { return other_packages(history, package); }

bool Deployment::is_placed_on(const NodeRow& node) const {
  const auto is_in = [&](const auto& placement) {
    return placement.canaries.contains(node.id) ||
           (!placement.package.empty() && placement.select.matches(node));
  };
  return is_in(*this) || (before && !is_exclusive() && is_in(*before));
}

void DeploymentTable::assign_epochs(std::uint64_t highest, WallTime now) {
  const auto time = std::chrono::duration_cast<std::chrono::milliseconds>(now.time_since_epoch()).count();
  const std::uint64_t next = std::max({last_epoch + 1, highest + 1, static_cast<std::uint64_t>(time)});
  const bool is_behind = last_epoch < highest;
  for (Deployment& each : deployments) {
    std::erase_if(each.epochs, [&](const auto& held) {
      return is_behind || !each.has_number() || !each.is_placed_on({.id = held.first});
    });
    if (is_behind || (each.copies && last_epoch == 0)) last_epoch = next;
    if (!each.has_number()) continue;
    for (const std::string& id : each.select.exact_ids())
      if (each.epochs.try_emplace(id, next).second) last_epoch = next;
  }
}

const Deployment* DeploymentTable::find(std::string_view service) const noexcept {
  const auto found = std::ranges::find(deployments, service, &Deployment::service);
  return found == deployments.end() ? nullptr : &*found;
}

Deployment* DeploymentTable::find(std::string_view service) noexcept {
  const auto found = std::ranges::find(deployments, service, &Deployment::service);
  return found == deployments.end() ? nullptr : &*found;
}

Result<void> DeploymentTable::add(Deployment deployment) {
  if (deployments.size() >= max_deployments) {
    auto oldest = deployments.end();
    for (auto each = deployments.begin(); each != deployments.end(); ++each)
      if (each->package.empty() && !each->is_rolling() &&
          (oldest == deployments.end() || each->at < oldest->at))
        oldest = each;
    if (oldest == deployments.end())
      return fail(
          Errc::conflict,
          std::to_string(max_deployments) +
              " services are already deployed, which is the limit; remove one: p2p_admin deploy rm NAME");
    deployments.erase(oldest);
  }
  deployments.push_back(std::move(deployment));
  return {};
}

/// New epochs alone must not win over a move that the other copy knows of.
std::vector<TableRows> DeploymentTable::rows() {
  return {{.member = "deployments",
           .noun = "deployment",
           .name = [](const Value& row) { return row["service"].as_string(); },
           .intent = [](const Value& row) { return row["at"].as_string() + ' ' + row["by"].as_string(); },
           .content = [](const Value& row) { return json::dump(Value(row).set("epochs", nullptr)); }}};
}

void DeploymentTable::reconcile(const DeploymentTable& copy) {
  last_epoch = std::max(last_epoch, copy.last_epoch);
  for (Deployment& deployment : deployments) {
    const Deployment* const other = copy.find(deployment.service);
    if (other == nullptr || other->epochs == deployment.epochs) continue;
    std::uint64_t highest = 0;
    for (const auto& [node, epoch] : other->epochs) highest = std::max(highest, epoch);
    for (auto& [node, epoch] : deployment.epochs)
      if (epoch <= highest) epoch = ++last_epoch;
  }
}

std::string DeploymentTable::serialise() const {
  Value all = Value::array();
  for (const Deployment& deployment : deployments) all.push_back(deployment_value(deployment));
  return json::dump(Value{{"version", version},
                          {"deployments", std::move(all)},
                          {"last_epoch", last_epoch},
                          {"has_options", !may_lack_options}});
}

Result<DeploymentTable> DeploymentTable::parse(std::string_view text) {
  const Result<Value> document = json::parse(text, {.values = max_bytes / 4});
  if (!document) return fail(Errc::invalid_params, "deployments: " + document.error().message());
  try {
    DeploymentTable table{.version = static_cast<std::uint64_t>((*document)["version"].as_int())};
    table.last_epoch = size_of((*document)["last_epoch"]);
    table.may_lack_options = (*document)["has_options"] != Value(true);
    for (const Value& deployment : (*document)["deployments"].as_array())
      table.deployments.push_back(deployment_of(deployment));
    return table;
  } catch (const Error& error) {  // of Value, for a member of another type
    return fail(Errc::invalid_params, "deployments: " + error.message());
  }
}

Wanted wanted_on(const Deployment& deployment, const NodeRow& node, const NodeRows& neighbours) {
  const Rollout& rollout = deployment.rollout;
  const bool is_partial =
      (deployment.is_rolling() && !rollout.is_rolling_back) || rollout.status == RolloutStatus::failed;
  if (deployment.copies) {
    const auto is_placed = [&](const NodeRow& row) { return deployment.is_placed_on(row); };
    if (!is_placed(node) && std::ranges::none_of(neighbours, is_placed)) return {Wanted::Kind::nothing, {}};
    // A replacement does not get the version of a canary, or of a rollout that has failed.
    if (is_partial && rollout.find(node.id) == nullptr && deployment.select.matches(node) &&
        !deployment.canaries.contains(node.id))
      return {Wanted::Kind::package, deployment.before ? deployment.before->package : deployment.package};
  }
  if (is_partial)
    return rollout.has_reached(node.id) ? Wanted{Wanted::Kind::package, rollout.package} : Wanted{};
  if (const auto canary = deployment.canaries.find(node.id); canary != deployment.canaries.end())
    return {Wanted::Kind::package, canary->second};
  if (std::ranges::any_of(neighbours,
                          [&](const NodeRow& row) { return deployment.canaries.contains(row.id); }))
    return {};
  const auto is_selected = [&](const NodeRow& row) { return deployment.select.matches(row); };
  if (!deployment.package.empty() && is_selected(node)) return {Wanted::Kind::package, deployment.package};
  if (!deployment.package.empty() && std::ranges::any_of(neighbours, is_selected)) return {};
  const bool was_rolled_back = rollout.is_rolling_back || rollout.status == RolloutStatus::rolled_back;
  if (was_rolled_back) return {Wanted::Kind::own_before, rollout.package};
  return {Wanted::Kind::nothing, {}};
}

bool is_deployed_to(const Deployment& deployment, const NodeRow& node, std::string_view package) {
  if (package.empty()) return false;
  const Wanted wanted = wanted_on(deployment, node);
  if (wanted.kind == Wanted::Kind::package && wanted.package == package) return true;
  const std::string& id = node.id;
  const RolloutNode* const part = deployment.rollout.find(id);
  if (deployment.is_rolling() && part != nullptr && deployment.rollout.package == package) return true;
  if (const std::optional<Deployment::Before>& before = deployment.before) {
    const auto canary = before->canaries.find(id);
    if (canary != before->canaries.end() ? canary->second == package
                                         : before->package == package && before->select.matches(node))
      return true;
  }
  // The node itself has reported what it had before, so that counts only if it is a version of this service.
  const bool may_return = deployment.is_rolling() || wanted.kind == Wanted::Kind::own_before;
  return may_return && part != nullptr && part->before == package &&
         (deployment.package == package || std::ranges::any_of(deployment.history, [&](const auto& release) {
            return release.package == package;
          }));
}

NodeSelector selector_of_ids(std::vector<std::string> ids) {
  if (ids.empty()) ids = {"!*"};  // an empty selector would mean all
  return {.nodes = std::move(ids)};
}

Value selector_value(const NodeSelector& select) {
  Value value = Value::object();
  const auto add = [&](const char* key, const std::vector<std::string>& words) {
    if (!words.empty()) value.set(key, list_of(words));
  };
  add("nodes", select.nodes);
  add("role", select.roles);
  add("tags", select.tags);
  add("service", select.services);
  add("status", select.status);
  add("labels", select.labels);
  return value;
}

}  // namespace p2p
