// GET /logs: the last lines of this node's log, as a list or as a stream. GET /cluster/logs: those of all nodes.
#include <p2p/detail/nearest.hpp>

#include "base/text/lower_case.hpp"
#include "base/time/units.hpp"
#include "records/logs/log_follow.hpp"
#include "records/logs/log_page.hpp"
#include "records/logs/log_query.hpp"
#include "records/paging/cluster_follow.hpp"
#include "records/paging/cluster_page.hpp"
#include "records/records.hpp"
#include "service_layer/api_context.hpp"
#include "service_layer/lists/list_query.hpp"
#include "service_layer/lists/node_filter.hpp"
#include "service_layer/lists/read_nodes.hpp"

namespace p2p {
namespace {

constexpr std::chrono::seconds service_log_timeout{8};  // a node may have to search its journal

struct Page {
  std::vector<LogRing::Line> lines;  // newest first
  std::size_t total = 0;
  std::uint64_t next = 0;  // the next page starts before this number; 0: there is none
};

/// The newest matching lines before number `before`.
Page find_lines(const LogRing& ring, const LogQuery& query, std::uint64_t before) {
  Page page;
  for (std::uint64_t at = ring.newest() + 1;;) {
    const auto lines = ring.read_before(at);
    if (lines.empty()) return page;
    at = lines.back()->sequence;
    for (const auto& line : lines) {
      if (!query.matches(*line)) continue;
      ++page.total;
      if (line->sequence >= before) continue;
      if (page.lines.size() < query.limit)
        page.lines.push_back(line);
      else
        page.next = page.lines.back()->sequence;
    }
  }
}

/// A cursor holds the line's number and the node's start time, because numbers start again with the node.
std::string cursor_position(const ApiContext& api, std::uint64_t number) {
  return api.run_id + '.' + std::to_string(number);
}

Result<std::uint64_t> parse_cursor_position(const ApiContext& api, const LogQuery& query) {
  if (query.cursor.empty()) return ~std::uint64_t{0};
  const auto dot = query.cursor.rfind('.');
  if (dot == std::string::npos || query.cursor.substr(0, dot) != api.run_id)
    return fail(bad_cursor("expired, because the node was restarted"));
  const std::uint64_t number = std::strtoull(query.cursor.c_str() + dot + 1, nullptr, 10);
  if (number < api.log.ring().oldest())
    return fail(bad_cursor("expired, because the node no longer keeps the log lines that it points to"));
  return number;
}

void append_row(const ApiContext& api, const LogLine& line, const LogQuery& query, std::string& body) {
  if (query.fields.empty()) return line.append_json(api.settings.self.node_id, body);
  std::string text;
  line.append_json(api.settings.self.node_id, text);
  const Result<Value> row = json::parse(text);
  Value chosen = Value::object();
  for (const std::string& field : query.fields)
    if (const Value* value = row ? row->find(field) : nullptr) chosen.set(field, *value);
  json::write(chosen, body);
}

constexpr std::string_view log_columns[] = {"timestamp", "level",    "logger", "message",
                                            "node",      "trace_id", "span_id"};

/// Lines may have further fields: a name is also known when some line has it.
Result<void> check_fields(const LogRing& ring, const LogQuery& query) {
  std::vector<std::string> unknown;
  for (const std::string& field : query.fields)
    if (std::ranges::find(log_columns, field) == std::end(log_columns)) unknown.push_back(field);
  for (std::uint64_t at = ring.newest() + 1; !unknown.empty();) {
    const auto lines = ring.read_before(at);
    if (lines.empty()) break;
    at = lines.back()->sequence;
    for (const auto& line : lines)
      std::erase_if(unknown, [&](std::string_view field) {
        if (!line->fields.is_object()) return false;
        if (line->fields.find(field) != nullptr) return true;
        return field.ends_with('_') && line->fields.find(field.substr(0, field.size() - 1)) != nullptr;
      });
  }
  if (unknown.empty()) return {};
  Error error(Errc::invalid_request, "fields: no line has the field " + unknown.front().substr(0, 64));
  if (const std::string close = nearest(unknown.front(), log_columns); !close.empty())
    error.with("hint", "did you mean " + close + "?");
  return fail(std::move(error));
}

void list_lines(ApiContext& api, const Request& request, HttpExchange& exchange, const LogQuery& query,
                bool includes_self) {
  const Result<std::uint64_t> before = parse_cursor_position(api, query);
  if (!before) return respond_error(api, request, exchange, before.error());
  if (auto known = check_fields(api.log.ring(), query); !known)
    return respond_error(api, request, exchange, known.error());
  Page page = includes_self ? find_lines(api.log.ring(), query, *before) : Page{};
  if (!query.newest_first) std::ranges::reverse(page.lines);
  std::string body = R"({"logs":[)";
  for (const auto& line : page.lines) {
    if (body.back() != '[') body += ',';
    append_row(api, *line, query, body);
  }
  body += "],\"total\":" + std::to_string(page.total) + ",\"next_cursor\":";
  body +=
      page.next == 0 ? "null" : '"' + make_cursor(query.query_digest, cursor_position(api, page.next)) + '"';
  body += '}';
  respond_with_etag(api, request, exchange, body, text_etag(body));
}

void follow(ApiContext& api, const Request& request, HttpExchange& exchange, LogQuery query,
            bool includes_self) {
  if (!includes_self)
    return respond_error(api, request, exchange,
                         Error(Errc::node_not_found,
                               "the filters exclude this node, and /logs streams only this node's log; use "
                               "/cluster/logs for other nodes"));
  const auto format = begin_log_stream(api, request, exchange, log_streams);
  if (!format) return;
  api.streams.feed<LogFeed>(log_streams, api.log.ring(), api.settings.self.node_id)
      .follow(exchange, std::move(query), *format, *request.caller);
}

void logs(ApiContext& api, const Request& request, HttpExchange& exchange) {
  const auto query = parse_query(api, request, exchange);
  if (!query) return;
  Result<LogQuery> log_query = LogQuery::read(*query, api.clock.wall());
  if (!log_query) return respond_error(api, request, exchange, log_query.error());
  Result<NodeFilter> nodes =
      NodeFilter::read(*query, query->all("status"), NodeFilter::ServiceParameter::filters_rows);
  if (!nodes) return respond_error(api, request, exchange, nodes.error());
  const bool includes_self = nodes->resolve(api.node).matches(api.node.self());
  if (log_query->follow) return follow(api, request, exchange, *std::move(log_query), includes_self);
  list_lines(api, request, exchange, *log_query, includes_self);
}

/// The filters for system.read_log. Each node applies a duration in `since` by its own clock. The level and the time are
/// written as nodes of every release read them.
Value filters_of(const Query& query, const LogQuery& read) {
  Value params = Value::object();
  for (const auto& [parameter, name] : {std::pair{"q", "text"}, {"grep", "grep"}})
    if (!query.get(parameter).empty()) params.set(name, query.get(parameter));
  if (query.has("level")) params.set("level", lower_case(log_level_name(read.min_level)));
  if (query.has("since")) {
    const auto ago = parse_duration(query.get("since"));
    params.set("since", ago ? duration_text(*ago) : rfc3339(read.since));
  }
  for (const char* name : {"logger", "service"}) {
    Value globs = Value::array();
    for (std::string& glob : query.all(name)) globs.push_back(std::move(glob));
    params.set(name, std::move(globs));
  }
  return params;
}

/// A node says where its log begins only if it is asked for older lines. A service's log continues in the journal.
void ask_how_far_logs_reach(ClusterPage& page) {
  page.params.set("since", rfc3339(WallTime(std::chrono::days(1))));
  page.note_of = [](const Value& row) -> std::string {
    if (!is_lost_lines_notice(row) || !row["timestamp"].is_string()) return {};
    return "its log was searched back to " + row["timestamp"].as_string() +
           "; older lines are no longer kept (see the setting log.ring)";
  };
}

void cluster_logs(ApiContext& api, const Request& request, HttpExchange& exchange) {
  const auto query = parse_query(api, request, exchange);
  if (!query) return;
  const Result<LogQuery> log_query = LogQuery::read(*query, api.clock.wall());
  if (!log_query) return respond_error(api, request, exchange, log_query.error());
  Result<NodeFilter> nodes =
      NodeFilter::read(*query, query->all("status"), NodeFilter::ServiceParameter::filters_rows);
  if (!nodes) return respond_error(api, request, exchange, nodes.error());
  const Result<CallerPtr> by = admit_reader(api, request, "read_log", filters_of(*query, *log_query), *nodes);
  if (!by) return respond_error(api, request, exchange, by.error());
  Request admitted = request;
  admitted.caller = *by;
  if (log_query->follow)
    return follow_cluster_log(
        api, admitted, exchange,
        {.filters = filters_of(*query, *log_query), .tail = log_query->tail, .nodes = *nodes});
  ClusterPage page{.name = "logs",
                   .method = "read_log",
                   .order = RowOrder("-timestamp"),
                   .params = filters_of(*query, *log_query)};
  page.limit = log_query->limit;
  page.query_digest = log_query->query_digest;
  page.position = log_query->cursor;
  page.limit_parameter = "tail";
  if (!log_query->services.empty()) page.timeout = service_log_timeout;
  if (log_query->services.empty() && !query->has("since")) ask_how_far_logs_reach(page);
  page.fields = log_query->fields;
  page.reversed = !log_query->newest_first;
  respond_cluster_page(api, admitted, exchange, *nodes, std::move(page));
}

}  // namespace

std::vector<Route> log_routes() {
  // clang-format off
  return {
      {.verb = "GET", .pattern = "/logs", .handler = &logs, .policy = policies::read_logs,
       .query = {LogQuery::parameters.begin(), LogQuery::parameters.end()},
       .doc = {.id = "listLogs", .tag = "Observation", .summary = "Read the log of this node",
               .parameters = {{"service", "logging_service"}}, .response = "LogPage", .streams = true}},
      {.verb = "GET", .pattern = "/cluster/logs", .handler = &cluster_logs, .policy = policies::for_owners(policies::read_logs),
       .query = {LogQuery::parameters.begin(), LogQuery::parameters.end()},
       .doc = {.id = "listClusterLogs", .tag = "Observation",
               .summary = "Read the logs of all nodes, merged by time",
               .parameters = {{"service", "logging_service"}}, .response = "ClusterLogPage",
               .streams = true}},
  };
  // clang-format on
}

}  // namespace p2p
