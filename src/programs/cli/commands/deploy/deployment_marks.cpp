#include "cli/commands/deploy/deployment_marks.hpp"

#include <algorithm>
#include <map>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "cli/commands/deploy/deployment_lines.hpp"
#include "cli/output/cells.hpp"

namespace p2p {
namespace {

Value short_version(const Value& package) {
  return package.is_string() ? Value(package.as_string().substr(0, 7)) : Value();
}

/// A rollout that has stopped is "failed" only as long as a node is: nodes retry by themselves.
std::string rollout_word(const Value& deployment, bool has_failed_nodes, bool is_everywhere) {
  const std::string status = cell_text(deployment["rollout"]["status"]);
  if (status == "failed" && !has_failed_nodes) return is_everywhere ? "recovered" : "stopped";
  if (status == "done" && deployment["package"].is_null()) return "removing";
  return status == "done" && deployment["canaries"].size() > 0 ? "canary" : status;
}

std::string uncovered_note(const Value& deployment) {
  if (deployment["uncovered"].size() == 0) return {};
  return fmt::format("{}: not deployed on {}, which {} --label {}; deploy it again with its selectors\n",
                     cell_text(deployment["service"]), fmt::join(listed_names(deployment["uncovered"]), ", "),
                     deployment["uncovered"].size() == 1 ? "now matches" : "now match",
                     fmt::join(listed_names(deployment["labels"]), " --label "));
}

/// The list's row has the version that runs now, beside the outcome of the one that has failed.
std::string failed_version_note(const Value& deployment) {
  const Value& rollout = deployment["rollout"];
  const bool is_undone = rollout["status"] == Value("rolled_back") || rollout["rolling_back"] == Value(true);
  if (!is_undone || !rollout["error"].is_string()) return {};
  return fmt::format("{}: the rollout of {} was undone: {}\n", cell_text(deployment["service"]),
                     cell_text(short_version(rollout["package"])), first_line(cell_text(rollout["error"])));
}

}  // namespace

std::string deployment_notes(const Value& deployment) {
  std::map<std::string, std::vector<std::string>> notes;  // the nodes for each text
  for (const Value& node : deployment["nodes"].as_array()) {
    const std::string id = cell_text(node["node_id"]);
    if (const Value& canary = deployment["canaries"][id]; canary.is_string())
      notes["canary " + cell_text(short_version(canary))].push_back(id);
    if (node["edits"].is_string()) notes[edits_note(node)].push_back(id);
    if (is_pending(node))
      notes["pending (off)"].push_back(id);
    else if (!node["error"].is_null())
      notes[cell_text(node["state"]) + ": " + first_line(cell_text(node["error"]))].push_back(id);
    else if (node["running"] != node["wanted"])
      notes[node["wanted"].is_null() ? "being removed" : cell_text(node["state"])].push_back(id);
    if (is_running_unready(node) && node["running"].is_string() &&
        (node["error"].is_null() || node["unready_reason"] != node["error"]))
      notes[unready_note(node)].push_back(id);
  }
  const std::string service = cell_text(deployment["service"]);
  std::string text = failed_version_note(deployment);
  if (const Value& stalled = deployment["rollout"]["stalled"]; stalled.is_string())
    text += fmt::format("{}: {}\n", service, cell_text(stalled));
  if (const Value& shortfall = deployment["copies"]["shortfall"]; shortfall.is_string())
    text += fmt::format("{}: {}\n", service, cell_text(shortfall));
  for (const std::string& problem : listed_names(deployment["proxy_problems"])) text += problem + '\n';
  for (const auto& [note, nodes] : notes)
    text += fmt::format("{} on {}: {}\n", service, fmt::join(nodes, ", "), note);
  return text + release_notes(deployment) + trial_line(deployment) + uncovered_note(deployment);
}

Value deployment_list_row(Value deployment) {
  std::size_t wanted = 0, running = 0;
  bool has_failed_nodes = false;
  const Value& page = deployment;
  for (const Value& node : page["nodes"].as_array()) {
    const bool has_failed = node["state"] == Value("failed");
    has_failed_nodes =
        has_failed_nodes || has_failed || (is_pending(node) && node["rollout_error"].is_string());
    if (node["wanted"].is_null() && node["step"].is_null()) continue;
    if (node["wanted"].is_null() && page["rollout"]["status"] == Value("rolled_back")) continue;
    ++wanted;
    const Value& canary = page["canaries"][cell_text(node["node_id"])];
    const bool is_up = node["running"].is_string() &&
                       (node["state"] == Value("running") || node["state"] == Value("rolled_back"));
    if (is_up && node["running"] == (canary.is_string() ? canary : page["package"]) &&
        node["edits"].is_null())
      ++running;
  }
  deployment.set("state", rollout_word(page, has_failed_nodes, running == wanted));
  deployment.set("version", short_version(page["package"])).set("before", short_version(page["previous"]));
  deployment.set("runs_on", fmt::format("{} of {}", running, quantity(wanted, "node")));
  if (const Value count = page["copies"]["wanted"]; count.kind() == Value::Kind::integer)
    deployment.set("runs_on", fmt::format("{} of {} {}", cell_text(page["copies"]["running"]), count.as_int(),
                                          count == Value(1) ? "copy" : "copies"));
  if (const auto unready = std::ranges::count_if(page["nodes"].as_array(), &is_running_unready); unready > 0)
    deployment.set("runs_on", fmt::format("{}, {} not ready", cell_text(page["runs_on"]), unready));
  return deployment;
}

std::string different_versions(const Value& deployment) {
  constexpr std::size_t most_nodes = 3;
  const auto shown = [](const Value& package) {
    return package.is_string() ? package.as_string().substr(0, 7) : std::string("no version");
  };
  std::string text;
  std::size_t count = 0;
  if (!deployment["nodes"].is_array()) return text;
  for (const Value& node : deployment["nodes"].as_array()) {
    if (node["running"] == node["wanted"] || ++count > most_nodes) continue;
    text += fmt::format("{}{} runs {} instead of {}", text.empty() ? "" : "; ", cell_text(node["node_id"]),
                        shown(node["running"]), shown(node["wanted"]));
  }
  if (count > most_nodes) text += fmt::format("; and {} more", count - most_nodes);
  return text;
}

void mark_deployments(P2PClient& client, Value& services) {
  const Result<Value> all = client.get("/deployments");
  if (!all || !(*all)["deployments"].is_array() || !services["services"].is_array()) return;
  Value rows = services["services"];
  for (Value& row : rows.make_array())
    for (const Value& deployment : (*all)["deployments"].as_array())
      if (deployment["service"] == row["name"])
        if (std::string text = different_versions(deployment); !text.empty())
          row.set("deployment", std::move(text));
  services.set("services", std::move(rows));
}

}  // namespace p2p
