#include "cli/status_page.hpp"

#include <algorithm>
#include <iterator>
#include <span>

#include <fmt/format.h>

#include "cli/cells.hpp"
#include "cli/table.hpp"
#include "net/host_port.hpp"

namespace p2p {
namespace {

double number(const Value& value) {
  return value.kind() == Value::Kind::integer || value.kind() == Value::Kind::real ? value.as_double() : 0;
}

std::string own_address(const Value& status) {
  for (const Value& node : status["nodes"].as_array())
    if (node["self"] == Value(true)) return cell_text(Cell::address, node, {});
  return "-";
}

std::string uptime_text(const Value& health) {
  return text_of_duration(
      std::chrono::milliseconds(static_cast<std::int64_t>(1000 * number(health["uptime_seconds"]))));
}

std::string traffic_text(const Value& status) {
  const Value &requests = status["cluster"]["request_stats"], &figures = status["figures"];
  const double total = number(requests["total_requests"]);
  if (total == 0) return "no calls yet";
  const double rate = figures["calls_per_second"].is_null()
                          ? total / std::max(1.0, number(status["health"]["uptime_seconds"]))
                          : number(figures["calls_per_second"]);
  std::string text =
      fmt::format("{:.0f} calls, {:.4g}% ok, {:.3g}/s{}", total, 100 * number(requests["success_rate"]), rate,
                  figures["calls_per_second"].is_null() ? " on average" : "");
  if (!figures["p95_ms"].is_null()) text += ", p95 " + cell_text(Cell::milliseconds, figures["p95_ms"], {});
  const std::size_t running = requests["active_request_counts"].size();
  if (running > 0) text += fmt::format(", running: {}", cell_text(requests["active_request_counts"]));
  return text;
}

std::string cache_text(const Value& figures) {
  const double memory = number(figures["hits"]), shared = number(figures["redis"]["hits"]);
  const double total = memory + number(figures["misses"]);
  if (total == 0) return "not used yet";
  std::string text = fmt::format("{:.0f}% of {:.0f} from memory", 100 * memory / total, total);
  if (shared > 0) text += fmt::format(", {:.0f}% from Redis", 100 * shared / total);
  if (number(figures["evicted"]) > 0) text += fmt::format(", {:.0f} evicted", number(figures["evicted"]));
  const Value& redis = figures["redis"];
  if (redis.is_object())
    text += redis["up"] == Value(true) ? "; Redis connected" : "; memory only, Redis not connected";
  if (redis["trouble"].is_string()) text += ": " + cell_text(redis["trouble"]);
  return text;
}

/// ": REASON" for a node that is degraded or starting; empty when unknown.
std::string state_reason(const Value& status, const Value& node) {
  if (node["state"] == Value("degraded") && node["degraded"].is_string())
    return ": " + cell_text(node["degraded"]);
  if (node["state"] != Value("starting") || node["self"] != Value(true)) return {};
  if (status["ready_checks"].is_array())
    for (const Value& check : status["ready_checks"].as_array())
      if (check["ok"] == Value(false) && check["text"].is_string()) return ": " + cell_text(check["text"]);
  return {};
}

/// The command that starts a coordinator at the first address the node tries to join.
std::string coordinator_line(const Value& status) {
  constexpr std::uint16_t usual = 8001;
  const Value& seed = status["seeds"].size() > 0 ? status["seeds"][0] : status["seeds"];
  const auto at = split_host_port(seed.is_string() ? seed.as_string() : "", usual);
  if (!at) return "p2p_admin coordinator";
  const auto address = Endpoint::parse(at->host, at->port);
  const bool is_local = at->host == "localhost" || (address && address->is_loopback());
  return (is_local ? "" : "on " + cell_text(Value(at->host)) + ": ") + "p2p_admin coordinator" +
         (at->port == usual ? "" : fmt::format(" --port {}", at->port));
}

/// Of the connected node, from its list of services: for one that does not know those of the others.
void add_service_problems(const Value& status, const std::vector<std::string>& names,
                          std::vector<Problem>& problems) {
  for (const Value& service : status["services"].as_array()) {
    const std::string name = cell_text(service["name"]), problem = service_problem(service, names);
    if (!problem.empty()) problems.push_back({"service " + name + problem, "p2p_admin services " + name});
  }
  const Value& of_folder = status["folder_problems"];
  for (std::size_t i = 0; i < of_folder.size(); ++i)
    problems.push_back({text_of_reason(of_folder[i]), "p2p_admin services"});
}

/// As many problems as leave room for the rest of the page on a terminal.
std::string problems_text(const std::vector<Problem>& problems, const Terminal& terminal) {
  constexpr std::size_t lines_of_rest = 7, lines_of_problem = 2;
  std::size_t shown = problems.size();
  if (terminal.info().out_is_terminal)
    shown = std::min(shown, std::max<std::size_t>(
                                3, (terminal.info().lines - std::min(terminal.info().lines, lines_of_rest)) /
                                       lines_of_problem));
  std::string text;
  for (const Problem& problem : std::span(problems).first(shown))
    text += fmt::format("{} {}\n         {}\n", terminal.paint_out(Colour::red, "problem:"), problem.what,
                        problem.hint);
  if (shown < problems.size())
    text += fmt::format("and {} more; all of them: p2p_admin status | less\n", problems.size() - shown);
  return text;
}

}  // namespace

std::vector<Problem> problems_of(const Value& status, WallTime now, std::size_t max_names) {
  ProblemTexts texts{.nodes = status["nodes"], .max_names = max_names};
  for (const Value& service : status["services"].as_array())
    texts.services.push_back(cell_text(service["name"]));
  std::vector<Problem> problems =
      texts.of_nodes(now, [&](const Value& node) { return state_reason(status, node); });
  if (const Value& of_all = status["cluster_problems"]; of_all.is_object())
    std::ranges::move(texts.of_cluster(of_all), std::back_inserter(problems));
  else
    add_service_problems(status, texts.services, problems);
  if (status["cluster"]["network_health"]["coordinator_available"] == Value(false))
    problems.push_back({"no coordinator is reachable", coordinator_line(status)});
  if (status["cluster"]["network_health"]["detached"] == Value(true))
    problems.push_back(
        {"this node has lost contact with many nodes: they are off, or the network is partitioned",
         "p2p_admin nodes"});
  return problems;
}

std::string status_page(const Value& status, WallTime now, const Terminal& terminal) {
  const Value& health = status["health"];
  const bool is_on_screen = terminal.info().out_is_terminal;
  std::string text =
      problems_text(problems_of(status, now, is_on_screen ? names_on_screen : all_names), terminal);
  text +=
      fmt::format("node      {} on {}: {}, {}, version {}, up {}\n", cell_text(health["node_id"]),
                  own_address(status), cell_text(health["role"]),
                  terminal.paint_out(colour_of_state(cell_text(health["state"])), cell_text(health["state"])),
                  cell_text(health["version"]), uptime_text(health));
  text += fmt::format("nodes     {}: {}\n", status["nodes"].size(),
                      tally(status["nodes"], "", Cell::node_condition));
  const std::string services = tally(status["services"], "status");
  text +=
      fmt::format("services  {}{}{}\n", status["services"].size(), services.empty() ? "" : ": ", services);
  text += "traffic   " + traffic_text(status) + '\n';
  if (status["cluster"]["cache"].is_object())
    text += "cache     " + cache_text(status["cluster"]["cache"]) + '\n';
  return text;
}

}  // namespace p2p
