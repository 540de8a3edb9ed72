#include "cli/commands/services/service_copies.hpp"

#include <algorithm>
#include <map>
#include <span>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "cli/connection/absent_nodes.hpp"
#include "cli/output/lists.hpp"
#include "cli/output/log_lines.hpp"

namespace p2p {
namespace {

constexpr Column service_totals_columns[] = {
    {.title = "SERVICE", .member = "name", .min_width = 20},
    {.title = "STATE", .member = "status", .cell = Cell::state},
    {.title = "HEALTH", .member = "health_text", .cell = Cell::state},
    {.title = "VERSION", .member = "version", .drop_order = 1},
    {.title = "NODES", .member = "total", .cell = Cell::count},
    {.title = "METHODS", .member = "methods", .cell = Cell::count, .drop_order = 4},
    {.title = "CALLS", .member = "calls", .cell = Cell::count, .drop_order = 3},
    {.title = "ERRORS", .member = "errors", .cell = Cell::count, .drop_order = 2},
    {.title = "ON", .member = "nodes", .wide = true},
    {.title = "KIND", .member = "kind", .hides_if_empty = true},
};

constexpr Column service_copy_columns[] = {
    {.title = "NODE", .member = "node_id", .min_width = 20},
    {.title = "STATE", .member = "status", .cell = Cell::state},
    {.title = "HEALTH", .member = "health_text", .cell = Cell::state},
    {.title = "VERSION", .member = "version"},
    {.title = "PROGRAM", .member = "program", .drop_order = 4, .hides_if_empty = true},
    {.title = "CALLS", .member = "calls", .cell = Cell::count},
    {.title = "ERRORS", .member = "errors", .cell = Cell::count},
    {.title = "P50", .member = "p50_ms", .cell = Cell::milliseconds, .wide = true},
    {.title = "P95", .member = "p95_ms", .cell = Cell::milliseconds},
    {.title = "MEMORY", .member = "memory_bytes", .cell = Cell::bytes},
    {.title = "RESTARTS", .member = "restarts", .cell = Cell::count},
    {.title = "ADDRESS", .member = "process.address", .hides_if_empty = true},
};

std::span<const Value> listed_items(const Value& list) {
  return list.is_array() ? std::span<const Value>(list.as_array()) : std::span<const Value>();
}

/// "7f3a91c", or "7f3a91c, 2b90d14" if the nodes of a row differ.
std::string deployed_versions(const Value& row) {
  std::vector<std::string> versions;
  for (const Value& package : listed_items(row["packages"]))
    versions.push_back(string_or_empty(package).substr(0, 7));
  if (versions.empty()) versions.push_back(string_or_empty(row["package"]).substr(0, 7));
  return fmt::format("{}", fmt::join(versions, ", "));
}

/// A deployed copy is named as `deploy` names it. Its declared version and the hash of its code would be two more names.
void name_copies_by_package(Array& copies) {
  const auto is_deployed = [](const Value& copy) { return copy["package"].is_string(); };
  if (std::ranges::none_of(copies, is_deployed)) return;
  for (Value& copy : copies) {
    if (is_deployed(copy))
      copy.set("version", deployed_versions(copy)).set("program", nullptr);
    else if (std::as_const(copy)["status"] == Value("unknown"))
      copy.set("version", nullptr);
  }
}

std::string health_word(const Value& health) {
  if (health["warming_up"] == Value(true)) return "warming up";
  return health["state"] == Value("unchecked") ? "not checked" : cell_text(health["state"]);
}

/// "healthy", "1 of 2 unhealthy"
std::string overall_health(const Value& totals) {
  const Value& health = totals["health"];
  if (health.is_null() || health["copies"] == totals["total"]) return health_word(health);
  return fmt::format("{} of {} {}", cell_text(health["copies"]), cell_text(totals["total"]),
                     health_word(health));
}

/// The lines below the row of a copy. Unlike the notes of a table, they are not cut to the terminal's width.
std::string copy_reasons(const Value& copy, WallTime now) {
  const Value& health = copy["health"];
  std::string text;
  if (!copy["reason"].is_null()) text += "  " + text_of_reason(copy["reason"]) + '\n';
  if (!health["reason"].is_null())
    text += fmt::format("  {} for {}: {}\n", health_word(health), cell_text(Cell::age, health["since"], now),
                        cell_text(health["reason"]));
  if (!health["warning"].is_null()) text += "  warning: " + cell_text(health["warning"]) + '\n';
  for (const std::string what : {"timers", "methods"})
    if (const Value& names = health["failing_" + what]; names.size() > 0)
      text += fmt::format("  failing {}: {}\n", what, cell_text(names));
  if (const Value& names = health["crashed_tasks"]; names.size() > 0)
    text += "  crashed tasks: " + cell_text(names) + '\n';
  return text;
}

std::string copy_logs_text(const Value& service, const Terminal& terminal) {
  if (service["logs_omitted"] == Value("role")) return "log lines require the operator role\n\n";
  std::string text;
  for (const Value& copy : listed_items(service["copies"])) {
    for (const Value& line : listed_items(copy["logs"])) text += log_line_text(line, terminal);
    if (!copy["log_error"].is_null())
      text += fmt::format("no log from {}: {}\n", cell_text(copy["node_id"]), cell_text(copy["log_error"]));
  }
  if (!service["logs_omitted"].is_null())
    text += "only the logs of the first copies were read; select others with --node\n";
  if (text.empty()) return text;
  return fmt::format("recent log lines   (p2p_admin logs --service {})\n{}\n", cell_text(service["name"]),
                     text);
}

std::string confinement_text(const Value& confinement) {
  if (confinement.is_null())
    return "  account: shared with the node\n  limits: not reported by this release\n";
  std::string text = "  account: shared with the node";
  if (!confinement["account"].is_null())
    text = fmt::format("  account: {}, in the unit {}", cell_text(confinement["account"]),
                       cell_text(confinement["unit"]));
  if (!confinement["why_shared"].is_null()) text += ": " + cell_text(confinement["why_shared"]);
  std::map<std::string, std::vector<std::string>> limits;
  for (const Value& limit : listed_items(confinement["limits"])) {
    const std::string by = cell_text(limit["enforced_by"]);
    std::string title = "enforced by " + (by == "kernel" ? "the kernel" : by);
    if (by == "nothing") title = "not enforced";
    std::string& shown =
        limits[title].emplace_back(cell_text(limit["name"]) + " = " + cell_text(limit["value"]));
    if (!limit["missing_controller"].is_null())
      shown += fmt::format(" (no {} controller)", cell_text(limit["missing_controller"]));
  }
  for (const auto& [title, shown] : limits) text += fmt::format("\n  {}: {}", title, fmt::join(shown, ", "));
  return text + (limits.empty() ? "\n  limits: none\n" : "\n");
}

/// Copies that are alike share a paragraph.
std::string copy_accounts_text(const Value& service) {
  if (service["sharing_account"].is_null()) return {};  // an earlier release does not pass accounts on
  if (service["name"] == Value("system")) return {};
  std::map<std::string, std::vector<std::string>> nodes_by_text;
  for (const Value& copy : listed_items(service["copies"]))
    if (copy["status"] == Value("running"))
      nodes_by_text[confinement_text(copy["confinement"])].push_back(cell_text(copy["node_id"]));
  std::string text;
  for (const auto& [lines, nodes] : nodes_by_text)
    text += fmt::format("account and limits on {}\n{}\n", names_text(nodes, nodes.size()), lines);
  return text;
}

std::string service_totals_summary(const Value& list) {
  return service_list.summary(list) + string_or_empty(list["unreported"]);
}

}  // namespace

const ListLayout& service_totals_list() {
  static const ListLayout layout{"services", "services", service_totals_columns, &service_totals_summary,
                                 service_list.row_note};
  return layout;
}

void add_service_totals(Value& list, const Result<Value>& totals, bool is_sorted) {
  Array rows = list["services"].as_array();
  std::map<std::string, std::size_t> places;
  for (std::size_t at = 0; at < rows.size(); ++at) {
    places[string_or_empty(rows[at]["name"])] = at;
    rows[at].set("total", rows[at]["nodes"].size());
    if (std::as_const(rows[at])["package"].is_string()) rows[at].set("version", deployed_versions(rows[at]));
  }
  if (totals) {
    for (const Value& sum : listed_items((*totals)["services"])) {
      // Scripts wait for a name in this list before they call it, so a new service appears once it is announced.
      const bool is_coming = sum["status"] == Value("starting") || sum["status"] == Value("running");
      if (is_coming && !places.contains(string_or_empty(sum["name"]))) continue;
      const auto [place, is_new] = places.try_emplace(string_or_empty(sum["name"]), rows.size());
      Value& row = is_new ? rows.emplace_back() : rows[place->second];
      for (const char* key : {"name", "total", "calls", "errors", "sharing_account", "kind"})
        row.set(key, sum[key]);
      if (is_new) row.set("status", sum["status"]);
      row.set("health_text", overall_health(sum));
    }
    if (!is_sorted)
      std::ranges::sort(rows, {}, [](const Value& row) { return string_or_empty(row["name"]); });
    list.set("unreported", unreported_nodes_text((*totals)["nodes"]));
  } else {
    const bool is_older = totals.error().code() == Errc::not_found;
    list.set("unreported",
             "\nhealth is not shown, and calls are those of the connected node: " +
                 (is_older ? "it runs an earlier release" : cell_text(totals.error().message())));
  }
  list.set("services", Value(std::move(rows)));
}

void name_details_by_package(Value& details) {
  const Value given = details;
  if (!given["package"].is_string()) return;
  std::erase_if(details.make_object(), [](const Member& member) {
    return member.first == "program" || member.first == "versions" || member.first.starts_with("package");
  });
  details.set("version", deployed_versions(given));
  if (!given["info"].is_object()) return;
  Value info = given["info"];
  for (Member& member : info.make_object())
    if (member.first == "version") member.first = "declared_version";
  // A program declares nothing, and has the default.
  if (given["kind"] == Value("program"))
    std::erase_if(info.make_object(),
                  [](const Member& member) { return member.first == "declared_version"; });
  details.set("info", std::move(info));
}

std::string service_copies_text(Value service, const TableStyle& style) {
  Value copies = Value::array();
  for (Value copy : listed_items(service["copies"]))
    if (copy.is_object()) copies.push_back(std::move(copy.set("health_text", health_word(copy["health"]))));
  name_copies_by_package(copies.make_array());
  service.set("copies", copies);
  std::string text = copy_accounts_text(service) + copy_logs_text(service, *style.terminal);
  const std::vector<std::string> lines =
      table_lines({"copies", "services", service_copy_columns}, service, style);
  for (std::size_t at = 0; at < copies.size(); ++at)
    text += (at == 0 ? lines[0] + '\n' : "") + lines[at + 1] + '\n' + copy_reasons(copies[at], style.now);
  text += fmt::format("{} {}", copies.size(), copies.size() == 1 ? "copy" : "copies");
  if (copies.size() > 0) text += ": " + tally(copies, "status");
  if (!service["calls"].is_null())
    text += fmt::format("; calls: {}, errors: {}", cell_text(service["calls"]), cell_text(service["errors"]));
  return text + unreported_nodes_text(service["nodes"]) + '\n';
}

std::string unreported_nodes_text(const Value& accounts) {
  std::map<std::string, std::vector<std::string>> silent, warned;
  for (const Value& account : listed_items(accounts)) {
    if (account["outcome"] != Value("ok"))
      silent[absence_word(account)].push_back(cell_text(account["node_id"]));
    if (!account["warning"].is_null())
      warned[cell_text(account["warning"])].push_back(cell_text(account["node_id"]));
  }
  std::string text;
  for (const auto& [why, nodes] : silent)
    text += fmt::format("\nno data from {}: {}", names_text(nodes, nodes.size()), why);
  for (const auto& [why, nodes] : warned)
    text += fmt::format("\n{}: {}", names_text(nodes, nodes.size()), why);
  return text;
}

}  // namespace p2p
