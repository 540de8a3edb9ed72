#include "cli/output/lists.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "cli/output/csv.hpp"
#include "cli/output/errors.hpp"
#include "cli/output/watch.hpp"

namespace p2p {
namespace {

constexpr Column node_columns[] = {
    {.title = "NODE", .member = "node_id", .min_width = 20},
    {.title = "ROLE", .member = "role"},
    {.title = "STATUS", .member = "", .cell = Cell::node_condition},
    {.title = "STATE", .member = "state", .cell = Cell::state, .wide = true},
    {.title = "ADDRESS", .member = "", .cell = Cell::address},
    {.title = "CPU", .member = "cpu_percent", .cell = Cell::percent, .drop_order = 2},
    {.title = "MEM", .member = "memory_percent", .cell = Cell::percent, .drop_order = 3},
    {.title = "SERVICES", .member = "services", .cell = Cell::count, .drop_order = 1},
    {.title = "RTT", .member = "rtt_ms", .cell = Cell::milliseconds, .drop_order = 4},
    {.title = "SEEN", .member = "last_seen", .cell = Cell::ago},
    {.title = "LABELS", .member = "labels", .min_width = 20, .drop_order = 5, .hides_if_empty = true},
    {.title = "UPTIME", .member = "metadata.started_at", .cell = Cell::age, .wide = true},
    {.title = "VERSION", .member = "metadata.version", .wide = true},
    {.title = "TAGS", .member = "tags", .wide = true},
};

constexpr Column service_columns[] = {
    {.title = "SERVICE", .member = "name", .min_width = 20},
    {.title = "STATE", .member = "status", .cell = Cell::state},
    {.title = "VERSION", .member = "version", .drop_order = 1},
    {.title = "NODES", .member = "nodes", .cell = Cell::count},
    {.title = "METHODS", .member = "methods", .cell = Cell::count},
    {.title = "CALLS", .member = "calls", .cell = Cell::count, .drop_order = 2},
    {.title = "ON", .member = "nodes", .wide = true},
};

constexpr Column method_columns[] = {
    {.title = "METHOD", .member = "method", .cell = Cell::method},
    {.title = "DESCRIPTION", .member = "description", .min_width = 12},
    {.title = "PARAMETERS", .member = "parameters", .min_width = 12},
    {.title = "CACHE", .member = "cache_ttl_ms", .cell = Cell::duration, .drop_order = 2},
    {.title = "ROLE", .member = "role", .drop_order = 1},
    {.title = "TIMEOUT", .member = "timeout_ms", .cell = Cell::duration, .wide = true},
    {.title = "IDEMPOTENT", .member = "idempotent", .wide = true},
    {.title = "BROADCAST", .member = "broadcastable", .wide = true},
    {.title = "NODES", .member = "nodes", .wide = true},
};

constexpr Column user_columns[] = {
    {.title = "USER", .member = "name", .min_width = 20},
    {.title = "ROLE", .member = "role"},
    {.title = "KEYS", .member = "keys", .cell = Cell::count},
    {.title = "API KEYS", .member = "api_keys", .cell = Cell::count},
    {.title = "CREATED", .member = "created", .cell = Cell::ago},
};

constexpr Column token_columns[] = {
    {.title = "TOKEN", .member = "id"},
    {.title = "PURPOSE", .member = "purpose"},
    {.title = "USES LEFT", .member = "uses_left", .cell = Cell::count},
    {.title = "EXPIRES", .member = "expires"},
    {.title = "LABELS", .member = "labels", .hides_if_empty = true},
};

std::string count_summary(const Value& rows, std::string_view noun, std::string_view member,
                          Cell cell = Cell::text) {
  const std::string parts = tally(rows, member, cell);
  return quantity(rows.size(), noun) + (parts.empty() ? "" : ": " + parts);
}

std::string node_summary(const Value& document) {
  return count_summary(document["nodes"], "node", "", Cell::node_condition);
}
std::string service_summary(const Value& document) {
  std::string text = count_summary(document["services"], "service", "status");
  if (const Value& now = document["compiling"]; now.is_object())
    text += "\ncompiling on this node: " + cell_text(now["done"]) + " of " + cell_text(now["total"]) +
            " are done";
  const Value& of_folder = document["problems"];
  for (std::size_t i = 0; i < of_folder.size(); ++i) text += "\nproblem: " + text_of_reason(of_folder[i]);
  const Value& of_others = document["problems_of_others"];  // added by the command, not by the API
  for (std::size_t i = 0; i < of_others.size(); ++i) text += "\nproblem: " + of_others[i].as_string();
  return text;
}

std::string method_summary(const Value& document) {
  std::vector<std::string> services;
  for (const Value& row : document["methods"].as_array())
    if (const std::string name = cell_text(row["service"]);
        std::ranges::find(services, name) == services.end())
      services.push_back(name);
  return quantity(document["methods"].size(), "method") + " of " + quantity(services.size(), "service");
}

/// One line saying why a service does not run, why its update failed, or what is wrong in its folder.
std::string service_note(const Value& row) {
  if (!row["reason"].is_null()) return text_of_reason(row["reason"]);
  if (const Value& failures = row["failures"]; failures.is_object() && failures.size() > 0) {
    const auto& [node, reason] = failures.as_object().front();
    const std::string more = failures.size() == 1 ? "" : fmt::format(" and {} more", failures.size() - 1);
    return fmt::format("failed on {}{}: {}", cell_text(Value(node)), more, text_of_reason(reason));
  }
  if (row["waits_long"] == Value(true)) return "update has not started: " + cell_text(row["step"]);
  const std::string refused = text_of_reason(row["update"]["reason"]);
  if (refused.empty() && row["deployment"].is_string()) return row["deployment"].as_string();
  if (refused.empty()) return text_of_reason(row["problem"]);
  return "update failed: " + refused;
}

std::string user_summary(const Value& document) {
  Value users = Value::array(), groups = Value::array();
  const Value& rows = document["users"];
  for (std::size_t i = 0; i < rows.size(); ++i)
    (rows[i]["kind"] == Value("group") ? groups : users).push_back(rows[i]);
  std::string text = count_summary(users, "user", "role");
  if (groups.size() > 0) text += "; " + count_summary(groups, "group", "role");
  if (document["blocked"].size() > 0)
    text += "\nblocked from single sign-on: " + cell_text(document["blocked"]);
  return text;
}

std::string token_summary(const Value& document) {
  return count_summary(document["tokens"], "token", "purpose");
}

std::string token_note(const Value& row) {
  std::string note = row["replace"].is_string() ? "replaces " + cell_text(row["replace"]) : "";
  for (const auto& [term, text] :
       {std::pair{"ephemeral", "for ephemeral machines"}, {"dial_out", "dial-out"}, {"no_calls", "no calls"}})
    if (row[term] == Value(true)) note += (note.empty() ? "" : "; ") + std::string(text);
  return note;
}

/// The API keys one by one: their ids are needed to revoke them.
std::string api_key_note(const Value& row) {
  std::string text;
  for (std::size_t i = 0; i < row["api_keys"].size(); ++i) {
    const Value& key = row["api_keys"][i];
    text += (i == 0 ? "API key " : ", ") + cell_text(key["id"]);
    if (key["expires"].is_string()) text += " until " + key["expires"].as_string().substr(0, 10);
  }
  return text;
}

/// These are not columns, because in CSV a new one would move the note.
std::string user_note(const Value& row) {
  const bool is_group = row["kind"] == Value("group");
  if (!is_group && row["kind"] != Value("sso")) return api_key_note(row);
  std::string text = is_group ? quantity(row["members"].size(), "member") : "single sign-on";
  if (row["has_logged_in"] == Value(false)) text += "; has not logged in yet";
  if (row["groups"].size() > 0) text += "; in " + cell_text(row["groups"]);
  for (std::size_t i = 0; i < row["warnings"].size(); ++i) text += "; " + cell_text(row["warnings"][i]);
  return text;
}

}  // namespace

bool is_unwell(const Value& node) {
  return node["status"] != Value("alive") || (node["state"].is_string() && node["state"] != Value("ready"));
}

constinit const ListLayout node_list{"nodes", "nodes", node_columns, &node_summary,
                                     nullptr, false,   &is_unwell};
constinit const ListLayout service_list{"services", "services", service_columns, &service_summary,
                                        &service_note};
constinit const ListLayout method_list{"methods", "methods", method_columns, &method_summary};
constinit const ListLayout user_list{"users", "user ls", user_columns, &user_summary, &user_note, false};
constinit const ListLayout token_list{"tokens",       "token ls",  token_columns,
                                      &token_summary, &token_note, false};

std::span<const ListLayout* const> all_lists() noexcept {
  static constexpr const ListLayout* lists[] = {&node_list, &service_list, &method_list, &user_list,
                                                &token_list};
  return lists;
}

void print_list(CliContext& cli, const ListLayout& layout, const Value& document) {
  const Value& rows = document[layout.member];
  switch (cli.output) {
    case OutputFormat::json:
    case OutputFormat::yaml: return print_document(cli.terminal, cli.output, document);
    case OutputFormat::ndjson:
      for (std::size_t i = 0; i < rows.size(); ++i)
        print_document(cli.terminal, OutputFormat::ndjson, rows[i]);
      return;
    case OutputFormat::name:
      for (std::size_t i = 0; i < rows.size(); ++i) cli.terminal.out(row_name(layout, rows[i]) + '\n');
      return;
    case OutputFormat::csv: return cli.terminal.out(csv_heading(layout) + csv_rows(layout, rows));
    case OutputFormat::table:
    case OutputFormat::wide: cli.terminal.out(table_text(layout, document, table_style(cli))); return;
  }
}

TableStyle table_style(const CliContext& cli) {
  return {.wide = cli.output == OutputFormat::wide,
          .columns = cli.terminal.info().columns,
          .now = cli.clock.wall(),
          .terminal = &cli.terminal,
          .room = cli.terminal.info().out_is_terminal && cli.output != OutputFormat::wide
                      ? cli.terminal.info().lines
                      : 0};
}

Result<Value> fetch_list(P2PClient& client, const QueryBuilder& target, const ListLayout& layout) {
  constexpr int most_pages = 1000;
  Value combined;
  std::string cursor;
  for (int page = 0; page < most_pages; ++page) {
    QueryBuilder query = target;
    if (layout.paged) query.add("limit", "1000");
    if (!cursor.empty()) query.add("cursor", cursor);
    Result<Value> document = client.get(query.text());
    if (!document) return document;
    if (!(*document)[layout.member].is_array())
      return fail(
          Errc::node_unreachable,
          fmt::format("{}: the response contains no list of {}; check that this address is a p2p_admin node",
                      client.address(), layout.member));
    const Value next = (*document)["next_cursor"];
    const std::size_t before = combined[layout.member].size();
    if (combined.is_null()) {
      combined = *std::move(document);
    } else {
      Value& rows = std::ranges::find(combined.make_object(), layout.member, &Member::first)->second;
      for (const Value& row : (*document)[layout.member].as_array()) rows.push_back(row);
      combined.set("next_cursor", next);
    }
    if (!next.is_string() || next.as_string().empty() || combined[layout.member].size() == before) break;
    cursor = next.as_string();
  }
  return combined;
}

Result<int> show_or_watch(const Invocation& args, CliContext& cli, NodeSession& session,
                          const ListLayout& layout, const std::function<Result<Value>()>& fetch) {
  if (args.has("watch")) return watch_list(cli, session, layout, fetch);
  const Result<Value> document = fetch();
  if (!document) return fail(document.error());
  print_list(cli, layout, *document);
  QueryBuilder selectors("");
  const bool chosen = (args.command->option_sets & selector_options) != 0 && add_selectors(args, selectors);
  const bool none = (*document)[layout.member].size() == 0 && chosen;
  if (none && !args.has("allow-empty")) return exit_nothing_matched;
  return 0;
}

}  // namespace p2p
