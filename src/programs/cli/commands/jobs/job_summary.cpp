#include "cli/commands/jobs/job_summary.hpp"

#include <algorithm>
#include <array>
#include <map>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/log/log_line.hpp"
#include "base/time/units.hpp"
#include "cli/commands/jobs/job_text.hpp"
#include "cli/output/cells.hpp"
#include "cli/output/dry_run.hpp"

namespace p2p {
namespace {

constexpr std::size_t max_shown_line = 200;
/// Without their first letters, which some programs print in lower case. The last two are of sudo and of dpkg.
constexpr std::array<std::string_view, 6> sandbox_errors{
    "ead-only file system",   "ermission denied",
    "peration not permitted", "nteractive authentication required",
    "no new privileges",      "requires superuser privilege"};

std::string why_not_begun(const Value& job) {
  if (job["stopped_by"] == Value("max_failures")) return "not started: too many nodes had failed";
  if (job["stopped_by"] == Value("client")) return "not started: the job had lost its client";
  if (job["stopped_by"] != Value("write_failed")) return "not started";
  const Value& error = job["write_error"];
  return "not started: the job could not be saved" + (error.is_string() ? ": " + cell_text(error) : "");
}

std::string counted_as(const Value& node) {
  if (node["outcome"] == Value("unknown")) return "unknown";
  const bool was_refused = node["outcome"] == Value("not_run") && node["status"] == Value("failed");
  return was_refused ? "refused" : cell_text(node["status"]);
}

}  // namespace

std::string why_node_failed(const Value& node, const Value& job) {
  if (node["status"] == Value("skipped")) return why_not_begun(job);
  std::string text;
  if (const Value& error = node["error"]; error.is_string())
    text = job_line_text(first_line(error.as_string()));
  if (const Value& code = node["return_code"]; code.kind() == Value::Kind::integer) {
    const std::string how = code.as_int() < 0 ? fmt::format("killed by signal {}", -code.as_int())
                                              : fmt::format("exit code {}", code.as_int());
    text += (text.empty() ? "" : ", ") + how;
  }
  if (const Value& last = node["last_line"];
      last.is_string() && node["status"] == Value("failed") && node["outcome"] != Value("unknown"))
    text += ": " + cut_to(job_line_text(last.as_string()), max_shown_line);
  if (text.empty()) text = cell_text(node["status"]);
  return node["outcome"] == Value("not_run") && !text.starts_with("not run") ? "not run: " + text : text;
}

std::string job_failure_lines(const Value& job) {
  std::vector<std::pair<std::string, std::vector<std::string>>> reasons;  // in the order of the nodes
  const Value& nodes = job["nodes"];
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    const std::string status = cell_text(nodes[i]["status"]);
    if (status == "done" || status == "running" || status == "waiting") continue;
    const std::string reason = why_node_failed(nodes[i], job);
    auto same = std::ranges::find(reasons, reason, &decltype(reasons)::value_type::first);
    if (same == reasons.end()) same = reasons.insert(same, {reason, {}});
    same->second.push_back(cell_text(nodes[i]["node_id"]));
  }
  std::string text;
  for (const auto& [reason, names] : reasons)
    text += fmt::format("  {}: {}\n", names_text(names, all_names), reason);
  return text;
}

std::string awaited_machines_text(const Value& job) {
  std::vector<std::string> names;
  const Value& nodes = job["nodes"];
  for (std::size_t i = 0; i < nodes.size(); ++i)
    if (nodes[i]["offline"] == Value(true)) names.push_back(cell_text(nodes[i]["node_id"]));
  if (names.empty()) return {};
  const Value& until = job["wait_offline_until"];
  return fmt::format("  {}: off; the job waits {}\n", names_text(names, all_names),
                     until.is_string() ? "until " + cell_text(until)
                                       : "for up to " + rounded_text(std::chrono::milliseconds(
                                                            job["wait_offline_ms"].get<std::int64_t>())));
}

std::string job_warning_lines(const Value& job) {
  std::map<std::string, std::vector<std::string>> warned;  // the nodes for each text
  const Value& nodes = job["nodes"];
  for (std::size_t i = 0; i < nodes.size(); ++i)
    for (std::size_t at = 0; at < nodes[i]["warnings"].size(); ++at)
      warned[cell_text(nodes[i]["warnings"][at])].push_back(cell_text(nodes[i]["node_id"]));
  std::string text;
  for (const auto& [warning, names] : warned)
    text += fmt::format("  {}: warning: {}\n", names_text(names, all_names), warning);
  return text;
}

std::string job_summary_text(const Value& job) {
  std::map<std::string, std::size_t> counts;
  const Value& nodes = job["nodes"];
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    ++counts[counted_as(nodes[i])];
    if (nodes[i]["warnings"].size() > 0) ++counts["warned"];
  }
  std::string text = fmt::format("{} of {} ok", counts["done"], nodes.size());
  for (const auto& [status, word] : {std::pair{"failed", "failed"},
                                     {"unknown", "unknown"},
                                     {"refused", "could not start"},
                                     {"unreachable", "unreachable"},
                                     {"cancelled", "cancelled"},
                                     {"skipped", "not started"},
                                     {"running", "still running"},
                                     {"waiting", "waiting"},
                                     {"warned", "with warnings"}})
    if (const std::size_t count = counts[status]; count > 0) text += fmt::format(", {} {}", count, word);
  return text + '\n' + job_failure_lines(job) + job_warning_lines(job) + awaited_machines_text(job);
}

bool looks_like_sandbox_error(std::string_view output) {
  return std::ranges::any_of(sandbox_errors, [&](std::string_view text) { return output.contains(text); });
}

std::string batch_lines(const Value& plan) {
  std::map<std::string, std::string> alone;  // the lines of the nodes that have a batch of their own
  for (const Value& node : plan["nodes"].as_array()) {
    const std::string id = cell_text(node["node_id"]);
    if (node["alone"] == Value(true)) alone[id] = "alone    " + id;
    if (node["beside_job"] == Value(true))
      alone[id] = "alone    " + id +
                  ", in a batch of its own, because it shares a machine with the node that stores the job";
    if (node["node_id"] == plan["last"]) alone[id] = "last     " + id + ", which stores the job";
  }
  for (std::size_t i = 0; i < plan["first"].size(); ++i)
    alone[cell_text(plan["first"][i])] = "alone    " + cell_text(plan["first"][i]);
  std::string text;
  std::size_t number = 0;
  for (const Value& batch : plan["batches"].as_array()) {
    std::string names;
    for (const Value& id : batch.as_array()) names += (names.empty() ? "" : ", ") + cell_text(id);
    text += (alone.contains(names) ? alone[names] : fmt::format("batch {}  {}", ++number, names)) + '\n';
  }
  return text;
}

std::vector<std::string> obstacle_nodes(const Value& obstacles) {
  std::vector<std::string> nodes;
  for (std::size_t i = 0; i < obstacles.size(); ++i)
    for (const Value& id : obstacles[i]["nodes"].as_array()) nodes.push_back(cell_text(id));
  return nodes;
}

std::string obstacle_lines(const Value& plan) {
  std::string lines;
  for (const auto& [member, label] : {std::pair{"denied", "denied"}, {"unchecked", "unknown"}})
    if (const std::vector<std::string> nodes = obstacle_nodes(plan[member]); !nodes.empty())
      lines += fmt::format("{:9}{}\n", label, fmt::join(nodes, ", "));
  return lines;
}

std::string job_plan_text(const Value& plan) {
  std::vector<std::string> reachable;
  for (const Value& node : plan["nodes"].as_array())
    if (node["status"] == Value("waiting") && node["offline"].is_null())
      reachable.push_back(cell_text(node["node_id"]));
  std::string text =
      fmt::format("would run on {} of {}", reachable.size() - obstacle_nodes(plan["denied"]).size(),
                  quantity(plan["nodes"].size(), "node"));
  if (const Value& allowed = plan["max_failures"]; !allowed.is_null())
    text += allowed == Value(0) ? ", and stop at the first failure"
                                : fmt::format(", and stop after more than {}",
                                              quantity(allowed.get<std::size_t>(), "failure"));
  if (plan["as"].is_string()) text += ", as " + cell_text(plan["as"]);
  if (plan["in"].is_string()) text += ", in " + cell_text(plan["in"]);
  text += ": " +
          cut_to(job_line_text(first_line(
                     plan[plan["name"].is_null() && plan["runbook"].is_null() ? "command" : "title"]
                         .get<std::string>())),
                 max_shown_line) +
          '\n';
  return text + batch_lines(plan) + obstacle_lines(plan) + job_failure_lines(plan) +
         awaited_machines_text(plan) + differences_text(plan);
}

}  // namespace p2p
