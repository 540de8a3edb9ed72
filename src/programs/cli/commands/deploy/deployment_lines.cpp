#include "cli/commands/deploy/deployment_lines.hpp"

#include <algorithm>
#include <functional>
#include <map>
#include <ranges>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "cli/output/cells.hpp"
#include "cli/output/errors.hpp"
#include "deploy/reports/service_report.hpp"
#include "deploy/rollouts/rollout.hpp"
#include "model/failover.hpp"

namespace p2p {
namespace {

std::string short_hash(const Value& package) {
  return package.is_string() ? package.as_string().substr(0, 7) : "none";
}

std::int64_t number_at(const Value& value, const char* member) {
  const Value& number = value[member];
  return number.kind() == Value::Kind::integer ? number.as_int() : 0;
}

const Array& nodes_in(const Value& deployment) {
  static const Array none;
  return deployment["nodes"].is_array() ? deployment["nodes"].as_array() : none;
}

std::vector<std::string> nodes_where(const Value& deployment,
                                     const std::function<bool(const Value&)>& holds) {
  std::vector<std::string> names;
  for (const Value& node : nodes_in(deployment))
    if (holds(node)) names.push_back(cell_text(node["node_id"]));
  return names;
}

/// A canary does not concern the other nodes of the deployment.
std::vector<std::string> pending_nodes(const Value& deployment) {
  const std::vector<std::string> removed = removed_nodes(deployment);
  const bool is_canary = deployment["rollout"]["canary"] == Value(true);
  return nodes_where(deployment, [&](const Value& node) {
    return is_pending(node) &&
           (number_at(node, "step") > 0 || (!is_canary && node["running"] != node["wanted"]) ||
            std::ranges::count(removed, cell_text(node["node_id"])) > 0);
  });
}

bool is_left_out(const Value& node) {
  return node["state"] == Value("waiting") && !is_pending(node) && !node["error"].is_null();
}

/// Its row is from its last report, since it has stopped responding but does not count as off yet.
bool is_silent_copy(const Value& node) {
  // Earlier nodes have no member `unresponsive`, and give no reason for such a copy.
  return is_running_unready(node) && node["running"].is_string() &&
         (node["unresponsive"] == Value(true) || node["unready_reason"].is_null());
}

/// Live nodes that still have the version that was rolled back, or could not start the previous one.
std::vector<std::string> not_rolled_back(const Value& deployment) {
  if (deployment["rollout"]["status"] != Value("rolled_back")) return {};
  const std::vector<std::string> kept = listed_names(deployment["rollout"]["kept_nodes"]);
  return nodes_where(deployment, [&](const Value& node) {
    if (is_pending(node) || node["running"].is_null()) return false;
    if (std::ranges::count(kept, cell_text(node["node_id"])) > 0) return true;
    if (node["running"] != node["wanted"]) return node["running"] == deployment["rollout"]["package"];
    // `running` names the installed files. If they fail to start, the rejected version may keep running.
    const std::int64_t step = number_at(node, "step");
    return node["state"] == Value("failed") && step > 0 && step <= number_at(deployment["rollout"], "step");
  });
}

/// "2b90d14 on 38, none on 2"
std::string before_text(const Value& deployment) {
  std::map<std::string, std::size_t> counts;
  for (const Value& node : nodes_in(deployment))
    if (number_at(node, "step") > 0) ++counts[short_hash(node["before"])];
  std::string text;
  for (const auto& [package, count] : counts)
    if (package != "none") text += fmt::format("{}{} on {}", text.empty() ? "" : ", ", package, count);
  if (const auto none = counts.find("none"); none != counts.end() && !text.empty())
    text += fmt::format(", none on {}", none->second);
  return text.empty() ? "none" : text;
}

std::string batches_text(const Value& deployment) {
  std::map<std::int64_t, std::vector<std::string>> batches;
  for (const Value& node : nodes_in(deployment))
    if (const std::int64_t step = number_at(node, "step"); step > 0 && !is_pending(node))
      batches[step].push_back(cell_text(node["node_id"]));
  std::string text;
  for (const auto& [step, names] : batches)
    text += fmt::format("batch {}  {}\n", step, names_text(names, all_names));
  return text;
}

/// The steps of a rollout that is undone return in reverse order. Empty if there is only one.
std::string return_batches_text(const Value& deployment) {
  std::map<std::int64_t, std::vector<std::string>, std::greater<>> batches;
  for (const Value& node : nodes_in(deployment))
    if (const std::int64_t step = number_at(node, "step");
        step > 0 && step <= number_at(deployment["rollout"], "step") && !is_pending(node))
      batches[step].push_back(cell_text(node["node_id"]));
  std::string text;
  if (batches.size() < 2 || deployment["package"].is_null()) return text;
  std::size_t number = 0;
  for (const auto& [step, names] : batches)
    text += fmt::format("batch {}  {}\n", ++number, names_text(names, all_names));
  return text;
}

/// A rollback may put nodes that the rollout has never reached into its first steps.
bool is_step_of_rollout(const Value& deployment, std::int64_t step) {
  const Value& rollout = deployment["rollout"];
  return rollout["rolling_back"] != Value(true) ||
         std::ranges::any_of(nodes_in(deployment), [&](const Value& node) {
           return number_at(node, "step") == step && node["running"] == rollout["package"];
         });
}

std::string plan_text(const Value& deployment) {
  const Value& rollout = deployment["rollout"];
  const auto steps = static_cast<std::size_t>(number_at(rollout, "steps"));
  std::string text;
  if (steps > 0)
    text = fmt::format("{} {} → {} in {}{}; before: {}\n", cell_text(deployment["service"]),
                       short_hash(rollout["package"]),
                       quantity(static_cast<std::size_t>(number_at(rollout, "total_count")), "node"),
                       quantity(steps, "step"), rollout["canary"] == Value(true) ? ", as a canary" : "",
                       before_text(deployment));
  if (const Value& copies = deployment["copies"]; copies.is_object())
    text += "copies: " + cell_text(copies["wanted"]) + '\n';
  if (const std::int64_t after = number_at(deployment["copies"], "replace_unhealthy_ms"); after > 0)
    text +=
        "unhealthy copies are replaced after " + text_of_duration(std::chrono::milliseconds(after)) + '\n';
  if (const std::chrono::milliseconds time(number_at(deployment["copies"], "failover_ms"));
      time.count() > 0 && time < default_failover)
    text += "failover: " + text_of_duration(time) + '\n';
  if (const std::string release = release_plan_text(deployment); !release.empty())
    text += "release  " + release + '\n';
  text += batches_text(deployment);
  const auto edited = nodes_where(
      deployment, [](const Value& node) { return number_at(node, "step") > 0 && node["edits"].is_string(); });
  if (!edited.empty())
    text += fmt::format(
        "the rollout replaces files that were edited by hand (and saves them in services/.deploy/kept) on "
        "{}\n",
        counted_nodes(edited));
  return text + removal_line(deployment) + pending_line(deployment);
}

struct Step {
  std::size_t total = 0, running = 0;
  std::vector<std::string> failed, left_out;
};

/// The first node of the step that reports why its service is not ready; empty when none does.
std::string not_ready_line(const Value& deployment, std::int64_t step) {
  for (const Value& node : nodes_in(deployment))
    if (number_at(node, "step") == step && node["state"] == Value("starting") && node["error"].is_string())
      return fmt::format("{} is not ready: {}\n", cell_text(node["node_id"]),
                         first_line(cell_text(node["error"])));
  return {};
}

Step read_step(const Value& deployment, std::int64_t number) {
  Step step;
  for (const Value& node : nodes_in(deployment)) {
    const Value& error = node["rollout_error"].is_string() ? node["rollout_error"] : node["error"];
    const bool has_failed =
        (node["state"] == Value("failed") && !is_disabled_copy(node)) || node["rollout_error"].is_string();
    if (number_at(node, "step") != number || (is_pending(node) && !has_failed)) continue;
    ++step.total;
    const std::string name = cell_text(node["node_id"]);
    if (has_failed)
      step.failed.push_back(name + " failed: " + first_line(cell_text(error)));
    else if (node["state"] == Value("running") && node["running"] == node["wanted"])
      ++step.running;
    else if (is_left_out(node) || is_disabled_copy(node))
      step.left_out.push_back(name);
  }
  return step;
}

std::string program_output_text(const Value& deployment, std::int64_t step) {
  std::string text;
  for (const Value& node : nodes_in(deployment))
    if (number_at(node, "step") == step && node["output"].is_string())
      for (const auto line : std::views::split(node["output"].as_string(), '\n'))
        if (!line.empty())
          text += fmt::format("  {}\n", cell_text(Value(std::string(line.begin(), line.end()))));
  return text;
}

std::string step_text(const Value& deployment, std::int64_t number, bool is_stopped) {
  const Step step = read_step(deployment, number);
  std::vector<std::string> parts;
  if (!is_stopped) {
    const std::int64_t healthy = number_at(deployment["rollout"], "healthy_for_ms");
    parts.push_back(fmt::format("{} of {} running", step.running, step.total));
    // The batches of a rollback pass with a single check, for which 1 ms stands, and only the last one is watched.
    const bool is_watched = deployment["rollout"]["is_rollback"] != Value(true) ||
                            number == number_at(deployment["rollout"], "steps");
    if (is_watched && healthy > 1 && step.running > 0)
      parts.back() += ", healthy for " + text_of_duration(std::chrono::milliseconds(healthy));
  }
  parts.insert(parts.end(), step.failed.begin(), step.failed.end());
  if (!step.left_out.empty()) parts.push_back("left out: " + names_text(step.left_out, all_names));
  return fmt::format("step {}  {}\n", number, fmt::join(parts, "; ")) +
         program_output_text(deployment, number);
}

/// For a rollback after which no node runs anything else than before it.
std::string no_return_text(const Value& deployment) {
  const std::string service = cell_text(deployment["service"]), version = short_hash(deployment["package"]);
  if (deployment["package"].is_null())
    return fmt::format("the deployment is rolled back: {} is no longer deployed\n", service);
  if (deployment["package"] == deployment["rollout"]["package"])
    return fmt::format("no version to roll back: {} {} was already deployed\n", service, version);
  return fmt::format("the deployment is rolled back to {}, but no node has returned to that version\n",
                     version);
}

/// A node that has failed with the version that it already had has nothing to return to.
std::string not_returned_text(const Value& deployment) {
  const Value& tried = deployment["rollout"]["package"];
  const auto unchanged = nodes_where(deployment, [&](const Value& node) {
    return node["state"] == Value("failed") && node["before"] == tried && node["wanted"] == tried;
  });
  std::vector<std::string> behind, failing;
  for (std::string& name : not_rolled_back(deployment)) {
    std::vector<std::string>& names = std::ranges::count(unchanged, name) > 0 ? failing : behind;
    names.push_back(std::move(name));
  }
  std::string text;
  if (!behind.empty())
    text += fmt::format("not rolled back on {}; to see which version runs there: p2p_admin deploy ls\n",
                        counted_nodes(behind));
  if (!failing.empty())
    text += fmt::format("it has failed on {}; to see its state there: p2p_admin deploy ls\n",
                        counted_nodes(failing));
  return text;
}

std::string rolled_back_text(const Value& deployment) {
  if (deployment["release"].is_object() && number_at(deployment["rollout"], "step") == 0)
    return "the deployment is undone; no copy has changed\n";
  const auto returned =
      nodes_where(deployment, [](const Value& node) { return node["state"] == Value("rolled_back"); });
  const auto on_package = nodes_where(deployment, [&](const Value& node) {
    return node["state"] == Value("rolled_back") && node["running"].is_string() &&
           node["running"] == deployment["package"];
  });
  const auto edited = nodes_where(deployment, [](const Value& node) {
    return node["state"] == Value("rolled_back") && node["edits"].is_string();
  });
  const bool is_one = returned.size() == 1;
  std::string text =
      returned.empty()
          ? no_return_text(deployment)
          : fmt::format(
                "rolled back on {}: {}\n", quantity(returned.size(), "node"),
                returned != on_package || !edited.empty() || deployment["package"].is_null()
                    ? std::string("the previous state is restored")
                    : (is_one ? "it runs " : "they run ") + short_hash(deployment["package"]) + " again");
  text += not_returned_text(deployment);
  if (const auto kept = listed_names(deployment["rollout"]["kept_nodes"]); !kept.empty())
    text += fmt::format("the previous version has failed, so the working copies on {} stay{}\n",
                        names_text(kept, all_names),
                        deployment["canaries"].size() == 0
                            ? ""
                            : ", as canaries; to roll them back too: p2p_admin deploy rollback " +
                                  cell_text(deployment["service"]));
  return text;
}

std::string done_text(const Value& deployment) {
  const Value& rollout = deployment["rollout"];
  const std::string service = cell_text(deployment["service"]);
  if (deployment["package"].is_null()) return service + " is no longer deployed on any node\n";
  const auto running = nodes_where(deployment, [&](const Value& node) {
    return node["state"] == Value("running") && node["running"] == rollout["package"] &&
           node["wanted"] == node["running"] && node["edits"].is_null() && !is_silent_copy(node);
  });
  std::string text = fmt::format("{} {} runs on {}", service, short_hash(rollout["package"]),
                                 quantity(running.size(), "node"));
  if (rollout["canary"] == Value(true))
    text += fmt::format(" as a canary; {}: p2p_admin deploy rollback {}",
                        running.empty() || number_at(rollout, "failed_count") > 0
                            ? "it did not succeed on all selected nodes; to undo it"
                            : "deploy it without --canary to update the others, or undo it with",
                        service);
  if (const auto removed = removed_nodes(deployment); !removed.empty())
    text += ", and is being removed from " + counted_nodes(removed);
  return text + '\n';
}

std::string end_text(const Value& deployment) {
  const Value& status = deployment["rollout"]["status"];
  std::string text = status == Value("rolled_back") ? rolled_back_text(deployment)
                     : status == Value("done")      ? done_text(deployment)
                                                    : "";
  if (status == Value("failed") && deployment["rollout"]["is_rollback"] == Value(true))
    text += fmt::format(
        "the rollback has stopped; to resume it: p2p_admin deploy rollback {0}   to pass over the failed "
        "nodes, add --max-failures {1}\n",
        cell_text(deployment["service"]), number_at(deployment["rollout"], "failed_count"));
  text += pending_line(deployment) + trial_line(deployment);
  std::map<std::string, std::vector<std::string>> left_out;  // by the reason
  for (const Value& node : nodes_in(deployment))
    if (is_left_out(node))
      left_out[first_line(cell_text(node["error"]))].push_back(cell_text(node["node_id"]));
  for (const auto& [reason, names] : left_out)
    text += fmt::format("left out: {}: {}\n", names_text(names, all_names), reason);
  return text;
}

}  // namespace

bool is_pending(const Value& node) {
  // Nodes of protocol level 1 have no member `pending`.
  return node["pending"].is_null() ? node["error"] == Value(not_reachable) : node["pending"] == Value(true);
}

bool is_disabled_copy(const Value& node) {
  const ServiceReport disabled{.service = {}, .stated_readiness = Readiness::disabled};
  return string_or_empty(node["unready_reason"]).starts_with(disabled.unready_reason());
}

bool is_running_unready(const Value& node) {
  return node["ready"] == Value(false) && node["wanted"].is_string() && !is_pending(node) &&
         (node["state"] == Value("running") || node["state"] == Value("rolled_back"));
}

std::string unready_note(const Value& node) {
  const Value& reason = node["unready_reason"];
  return "not ready: " + (reason.is_null() ? "the node does not respond" : first_line(cell_text(reason)));
}

std::string edits_note(const Value& node) {
  return "files differ from the deployed version: " + cell_text(node["edits"]);
}

std::string copy_warnings(const Value& deployment) {
  std::map<std::string, std::vector<std::string>> notes;  // the nodes for each text
  for (const Value& node : nodes_in(deployment)) {
    if (number_at(node, "step") == 0 || is_pending(node) || node["wanted"].is_null()) continue;
    const std::string name = cell_text(node["node_id"]);
    if (node["edits"].is_string()) notes[edits_note(node)].push_back(name);
    if (node["late_traffic"].is_string()) notes[cell_text(node["late_traffic"])].push_back(name);
  }
  std::string text;
  for (const auto& [note, names] : notes)
    text += fmt::format("warning: {} on {}: {}\n", cell_text(deployment["service"]),
                        names_text(names, all_names), note);
  return text;
}

std::string counted_nodes(const std::vector<std::string>& names) {
  return quantity(names.size(), "node") + (names.empty() ? "" : ": ") + names_text(names, all_names);
}

std::vector<std::string> listed_names(const Value& list) {
  std::vector<std::string> names;
  if (list.is_array())
    for (const Value& name : list.as_array()) names.push_back(cell_text(name));
  return names;
}

std::vector<std::string> removed_nodes(const Value& deployment) {
  return listed_names(deployment["rollout"]["removes"]);
}

std::string removal_line(const Value& deployment) {
  const std::vector<std::string> names = removed_nodes(deployment);
  return names.empty()
             ? ""
             : fmt::format("remove {} from {}\n", cell_text(deployment["service"]), counted_nodes(names));
}

std::string pending_line(const Value& deployment) {
  const auto line = [](const std::vector<std::string>& names, const char* one, const char* several) {
    return names.empty() ? ""
                         : fmt::format("pending: {} (off; {})\n", names_text(names, all_names),
                                       names.size() == 1 ? one : several);
  };
  const std::vector<std::string> losing = pending_removals(deployment);
  std::vector<std::string> following = pending_nodes(deployment);
  std::erase_if(following, [&](const std::string& name) { return std::ranges::count(losing, name) > 0; });
  return line(following, "it is updated when it reconnects", "they are updated when they reconnect") +
         line(losing, "the service is removed when the node reconnects",
              "the service is removed when the nodes reconnect");
}

std::string trial_line(const Value& deployment) {
  if (deployment["rollout"]["on_trial"] != Value(true)) return {};
  return fmt::format("{} {} is on trial until one copy has passed\n", cell_text(deployment["service"]),
                     short_hash(deployment["package"]));
}

std::string same_version_line(const Value& plan) {
  if (!plan["changes"].is_array() || plan["rollout"]["rolling_back"] == Value(true)) return {};
  const auto copies = [](const Value& count) { return count.is_null() ? "not set" : cell_text(count); };
  std::string text;
  bool changes_selection = false;
  for (const Value& row : plan["changes"].as_array()) {
    const std::string member(string_or_empty(row["member"]));
    if (member == "package" || member.starts_with("canaries.")) return {};
    if (member == "copies") text = fmt::format("copies {} -> {}; ", copies(row["old"]), copies(row["new"]));
    if (member.starts_with("select")) changes_selection = true;
  }
  if (changes_selection) text += "the selection of nodes changes; ";
  return text.empty() ? text : text + "the version stays\n";
}

std::vector<std::string> pending_removals(const Value& deployment) {
  const std::vector<std::string> removed = removed_nodes(deployment);
  return nodes_where(deployment, [&](const Value& node) {
    return is_pending(node) && std::ranges::count(removed, cell_text(node["node_id"])) > 0;
  });
}

std::vector<std::string> unmet_of(const Value& deployment) {
  std::vector<std::string> unmet = listed_names(deployment["harm"]);
  const bool has_verdict = deployment["unmet"].is_array();  // a node of release 1.5.0 gives none
  std::ranges::move(listed_names(deployment[has_verdict ? "unmet" : "proxy_problems"]),
                    std::back_inserter(unmet));
  if (has_verdict) return unmet;
  if (const Value& shortfall = deployment["copies"]["shortfall"]; shortfall.is_string())
    unmet.push_back(cell_text(shortfall));
  const auto is_behind = [](const Value& node) { return is_left_out(node) || is_silent_copy(node); };
  for (const auto& names :
       {pending_nodes(deployment), nodes_where(deployment, is_behind), not_rolled_back(deployment)})
    if (!names.empty()) unmet.push_back("the change is incomplete on " + counted_nodes(names));
  return unmet;
}

bool is_incomplete(const Value& deployment) { return !unmet_of(deployment).empty(); }

bool is_rolling(const Value& deployment) { return deployment["rollout"]["status"] == Value("running"); }

std::string DeploymentLines::plan(const Value& deployment) {
  const Value& rollout = deployment["rollout"];
  if (rollout["rolling_back"] != Value(true)) return plan_ = plan_text(deployment);
  has_begun_ = is_undo_ = true;
  shown_steps_ = number_at(rollout, "step") - 1;
  const auto reached = nodes_where(deployment, [&](const Value& node) {
    return number_at(node, "step") > 0 && number_at(node, "step") <= number_at(rollout, "step");
  });
  return fmt::format("undo {} {} on {}\n", cell_text(deployment["service"]), short_hash(rollout["package"]),
                     counted_nodes(reached)) +
         return_batches_text(deployment) + removal_line(deployment) + pending_line(deployment);
}

std::string DeploymentLines::update(const Value& deployment) {
  const Value& rollout = deployment["rollout"];
  const std::int64_t step = number_at(rollout, "step"), steps = number_at(rollout, "steps");
  const bool is_stopped = !rollout["error"].is_null();
  const bool has_ended = !is_rolling(deployment);
  std::string text;
  if (!std::exchange(has_begun_, true) && plan_text(deployment) != plan_) text += plan_text(deployment);
  text += release_.update(deployment);
  const std::int64_t complete = has_ended && !is_stopped ? steps : step - 1;
  for (; shown_steps_ < complete; ++shown_steps_)
    if (is_step_of_rollout(deployment, shown_steps_ + 1))
      text += step_text(deployment, shown_steps_ + 1, false);
  if (!is_stopped && !has_ended && step > 0 && explained_step_ != step) {
    const std::string line = not_ready_line(deployment, step);
    if (!line.empty()) explained_step_ = step;
    text += line;
  }
  const std::int64_t failed = number_at(rollout, "failed_count");
  // The rollout may have ended between the plan and the request, which then has started a rollback that can fail too.
  const bool is_undone = rollout["rolling_back"] == Value(true) || rollout["status"] == Value("rolled_back");
  if (is_undo_ && is_undone && failed > 0) has_stopped_ = true;
  if (is_stopped && !std::exchange(has_stopped_, true)) {
    // The copy that has failed may be one of an earlier step.
    for (std::int64_t each = 1; failed > 0 && each <= step; ++each)
      if (!read_step(deployment, each).failed.empty()) text += step_text(deployment, each, true);
    if (failed > number_at(rollout, "max_failures"))
      text += fmt::format("rollout stopped: {} of {} nodes failed (--max-failures {})\n", failed,
                          number_at(rollout, "total_count"), number_at(rollout, "max_failures"));
    else
      text += fmt::format("{} {}\n", rollout["status"] == Value("failed") ? "stopped:" : "rolling back,",
                          cell_text(rollout["error"]));
  }
  if (has_ended && !std::exchange(has_ended_, true)) text += end_text(deployment);
  return text;
}

std::string DeploymentLines::progress(const Value& deployment) {
  if (!is_rolling(deployment)) return {};
  const Value& rollout = deployment["rollout"];
  if (rollout["rolling_back"] == Value(true)) return "rolling back";
  if (number_at(rollout, "step") == 0) return "release on " + cell_text(deployment["release"]["node_id"]);
  const Step step = read_step(deployment, number_at(rollout, "step"));
  return fmt::format("step {} of {}  {} of {} running", number_at(rollout, "step"),
                     number_at(rollout, "steps"), step.running, step.total);
}

int rollout_exit_code(const Value& deployment) {
  if (is_incomplete(deployment)) return exit_partial;
  const Value& rollout = deployment["rollout"];
  return rollout["status"] == Value("done") && number_at(rollout, "failed_count") == 0 ? 0 : exit_partial;
}

}  // namespace p2p
