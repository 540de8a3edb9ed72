// GET /audit: the records of this node's audit log. GET /cluster/audit: those of all nodes. GET /admin/tokens: those
// of the access tokens that are still valid.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/text/lower_case.hpp"
#include "model/rights.hpp"
#include "records/audit/audit_match.hpp"
#include "records/audit/issued_tokens.hpp"
#include "records/logs/log_query.hpp"
#include "records/paging/cluster_page.hpp"
#include "records/records.hpp"
#include "service_layer/api_context.hpp"
#include "service_layer/lists/list_query.hpp"
#include "service_layer/lists/node_filter.hpp"
#include "service_layer/problem.hpp"

namespace p2p {
namespace {

/// Whether the node filters match this node. On a mistake it sends the error and returns none.
std::optional<bool> includes_this_node(ApiContext& api, const Request& request, HttpExchange& exchange,
                                       const Query& query) {
  Result<NodeFilter> nodes = NodeFilter::read(query, query.all("status"));
  if (nodes) return nodes->resolve(api.node).matches(api.node.self());
  respond_error(api, request, exchange, nodes.error());
  return std::nullopt;
}

/// As absolute times, so that all nodes have the same. Empty: no limit.
struct AuditPeriod {
  std::string since{}, until{};
};

Result<AuditPeriod> audit_period_of(const ApiContext& api, const Query& query) {
  AuditPeriod period;
  for (const auto& [name, time] : {std::pair{"since", &period.since}, {"until", &period.until}}) {
    if (!query.has(name)) continue;
    Result<std::string> read = read_audit_time(name, query.get(name), api.clock.wall());
    if (!read) return fail(read.error());
    *time = *std::move(read);
  }
  if (!period.until.empty() && period.until < period.since)
    return fail(Errc::invalid_request,
                "until: it is earlier than since; a duration such as 2h means so long ago");
  return period;
}

/// The member `warnings` of a page without records. A service that has been removed may still have records.
Array unknown_action_warnings(const ApiContext& api, const Query& query) {
  if (!query.has("action")) return {};
  const CatalogueViewPtr catalogue = api.node.catalogue();
  std::vector<std::string> methods;
  for (const auto& [path, offers] : catalogue->methods())
    std::ranges::replace(methods.emplace_back(path), '/', '.');
  if (AuditMatch({}, std::string(query.get("action"))).knows_action(methods)) return {};
  return {Value(unknown_action_warning(query.get("action"), methods))};
}

/// Runs `read` once the reading is on record. Further pages, and looks within ten minutes, get no record of their own.
void record_audit_read(ApiContext& api, const Request& admitted, HttpExchange& exchange, bool is_first_page,
                       std::function<void(const Request&)> read) {
  const Caller& reader = *admitted.caller;
  const std::string login = fmt::format("{} {} {}", reader.subject, reader.jti, fmt::join(reader.rules, ","));
  if (!reader.rules.empty() && !api.node.audit().writable())
    return respond_error(api, admitted, exchange, api.node.audit().cannot_record("nothing was read"));
  // Anybody can make up a cursor, so it spares only an administrator the record.
  if ((!is_first_page && reader.rules.empty()) || !api.audit_readers.begins_to_read(login, api.clock.now()))
    return read(admitted);
  AuditEvent event = make_audit_event(admitted, "audit.read", std::string(admitted.route->pattern));
  event.outcome = "ok";
  api.node.audit().record(
      event, [&api, &exchange, copy = copy_request(admitted), read = std::move(read)](bool written) {
        if (written) return read(**copy);
        respond_error(api, **copy, exchange, api.node.audit().cannot_record("nothing was read"));
      });
}

Result<Request> admit_to_audit(const ApiContext& api, const Request& request, const Rights::Nodes& nodes) {
  const Result<CallerPtr> by = api.runner.rights().admit(request.caller, {.action = Action::audit}, nodes);
  if (!by) return fail(by.error());
  Request admitted = request;
  admitted.caller = *by;
  return admitted;
}

constexpr std::string_view audit_columns[] = {
    "seq",      "ts",     "node",          "actor",  "role",     "amr",     "jti",        "peer",
    "action",   "object", "params_sha256", "params", "decision", "outcome", "ms",         "count",
    "trace_id", "prev",   "hash",          "call",   "starts",   "state",   "params_cut", "rule"};
constexpr ListShape audit_shape{"records of the audit log", "seq", audit_columns, {}};

Value audit_row(const std::string& line, const std::vector<std::string>& fields) {
  Result<Value> record = json::parse(line);
  if (!record || fields.empty()) return record ? *std::move(record) : Value(line);
  Value row = Value::object();
  for (const std::string& field : fields)
    if (const Value* value = record->find(field)) row.set(field, *value);
  return row;
}

void respond_audit_page(ApiContext& api, const Request& request, HttpExchange& exchange,
                        const AuditRows& rows, const std::string& query_digest,
                        const std::vector<std::string>& fields, const Array& warnings) {
  Value records = Value::array();
  for (const std::string& line : rows.lines) records.push_back(audit_row(line, fields));
  Value next;
  if (rows.next != 0) next = make_cursor(query_digest, std::to_string(rows.next));
  Value page{{"audit", std::move(records)}, {"total", rows.total}, {"next_cursor", std::move(next)}};
  if (rows.lines.empty() && !warnings.empty()) page.set("warnings", warnings);
  respond_json(api, request, exchange, page);
}

void audit(ApiContext& api, const Request& request, HttpExchange& exchange) {
  const auto query = parse_query(api, request, exchange);
  if (!query) return;
  const auto includes_self = includes_this_node(api, request, exchange, *query);
  if (!includes_self) return;
  const Result<Request> admitted = admit_to_audit(api, request, {api.settings.self.node_id});
  if (!admitted) return respond_error(api, request, exchange, admitted.error());
  AuditQuery page_query;
  const Result<std::size_t> limit = query->count("limit", 100, ListQuery::max_limit);
  if (!limit) return respond_error(api, request, exchange, limit.error());
  page_query.limit = *limit;
  page_query.text = lower_case(query->get("q"));
  const Result<AuditPeriod> period = audit_period_of(api, *query);
  if (!period) return respond_error(api, request, exchange, period.error());
  page_query.since = period->since;
  if (query->has("user") || query->has("action") || query->has("about") || query->has("until"))
    page_query.filter = [until = period->until,
                         matches =
                             AuditMatch(std::string(query->get("user")), std::string(query->get("action")),
                                        false, std::string(query->get("about")))](std::string_view line) {
      return (until.empty() || time_of_audit_line(line) <= until) && matches(line);
    };
  Result<std::vector<std::string>> fields = read_fields(*query, audit_shape);
  if (!fields) return respond_error(api, request, exchange, fields.error());
  std::string query_digest = digest_of_query(*query, "audit");
  if (query->has("cursor")) {
    const Result<std::string> position = read_cursor(query_digest, query->get("cursor"));
    if (!position) return respond_error(api, request, exchange, position.error());
    page_query.before = std::strtoull(position->c_str(), nullptr, 10);
  }
  if (!*includes_self) return respond_audit_page(api, request, exchange, {}, query_digest, *fields, {});
  const auto read = [&api, &exchange, page_query, query_digest, fields = *std::move(fields),
                     warnings = unknown_action_warnings(api, *query)](const Request& reader) {
    api.node.audit().read(page_query, [&api, &exchange, query_digest, fields, warnings,
                                       request_copy = copy_request(reader)](Result<AuditRows> rows) {
      if (!rows) return respond_error(api, **request_copy, exchange, rows.error());
      respond_audit_page(api, **request_copy, exchange, *rows, query_digest, fields, warnings);
    });
  };
  // An administrator must be able to read this log when it cannot be written.
  if (request.caller->role == Role::admin) return read(request);
  record_audit_read(api, *admitted, exchange, !query->has("cursor"), read);
}

/// The retired machines that may have matching records. Only their names are known, so other filters exclude none.
Value retired_members(Array rows, const NodeFilter& nodes, const std::string& since) {
  constexpr std::size_t max_listed = 100;
  const NodeSelector names = NodeSelector{.nodes = nodes.selector().nodes}.resolved(read_node_rows(rows));
  std::erase_if(rows, [&](const Value& row) {
    return !names.matches(readable_part<NodeRow>(row)) ||
           (row["retired_at"].is_string() && row["retired_at"].as_string() < since);
  });
  const std::size_t total = rows.size();
  if (total == 0) return Value::object();
  if (total > max_listed) rows.resize(max_listed);
  return {{"retired", std::move(rows)}, {"retired_total", total}};
}

/// The parameters of system.read_audit.
Value audit_filters(const Query& query, const AuditPeriod& period) {
  Value params{{"text", query.get("q")}};
  for (const char* name : {"user", "about"})
    if (query.has(name)) params.set(name, query.get(name));
  if (!period.since.empty()) params.set("since", period.since);
  if (!period.until.empty()) params.set("until", period.until);
  if (!query.has("action")) return params;
  // As `action`, the name of a command would silently match nothing there.
  const std::vector<AuditedCommand> records = records_of_command(query.get("action"));
  if (records.size() == 1 && records[0].is_of_command == nullptr)
    return params.set("action", records[0].action);
  return params.set(records.empty() ? "action" : "command", query.get("action"));
}

/// Recorded once, here, and not on each node that is read, nor for each further page or look.
void cluster_audit(const RetiredMachines& retired, ApiContext& api, const Request& request,
                   HttpExchange& exchange) {
  const auto query = parse_query(api, request, exchange);
  if (!query) return;
  const Result<NodeFilter> nodes = NodeFilter::read(*query, query->all("status"));
  if (!nodes) return respond_error(api, request, exchange, nodes.error());
  const Result<Request> admitted = admit_to_audit(api, request, nodes->choose(api.node.known_nodes()));
  if (!admitted) return respond_error(api, request, exchange, admitted.error());
  Result<ClusterPage> page = ClusterPage::read(*query, audit_shape, "cluster/audit");
  if (!page) return respond_error(api, request, exchange, page.error());
  page->name = "audit";
  page->method = "read_audit";
  page->order = RowOrder("-ts");
  const Result<AuditPeriod> period = audit_period_of(api, *query);
  if (!period) return respond_error(api, request, exchange, period.error());
  page->params = audit_filters(*query, *period);
  page->further_members = retired_members(retired(), *nodes, period->since);
  page->amend = [warnings = unknown_action_warnings(api, *query)](Value& response) {
    response.set("warnings", std::as_const(response)["audit"].size() == 0 ? warnings : Array());
  };
  const bool is_first_page = page->position.empty();
  record_audit_read(api, *admitted, exchange, is_first_page,
                    [&api, &exchange, nodes = *nodes, page = *std::move(page)](const Request& reader) {
                      respond_cluster_page(api, reader, exchange, nodes, page);
                    });
}

void list_access_tokens(ApiContext& api, const Request& request, HttpExchange& exchange) {
  constexpr std::chrono::hours longest_life{24};
  constexpr std::size_t recorded_digits = 8;
  const auto query = parse_query(api, request, exchange);
  if (!query) return;
  Result<ClusterPage> page = ClusterPage::read(*query, audit_shape, "admin/tokens");
  if (!page) return respond_error(api, request, exchange, page.error());
  const std::string id(query->get("id").substr(0, recorded_digits)), subject(query->get("subject"));
  page->name = "tokens";
  page->method = "read_audit";
  page->order = RowOrder("-ts");
  page->params = Value{{"action", "token.issue"},
                       {"text", id.empty() ? subject : id},
                       {"since", rfc3339(api.clock.wall() - longest_life)}};
  page->amend = [&api, id, subject, has_all = query->has("all")](Value& response) {
    Array tokens;
    for (const Value& record : std::as_const(response)["tokens"].as_array()) {
      const std::optional<Value> row = issued_token_row(api, record);
      if (!row || (!id.empty() && (*row)["id"] != Value(id)) ||
          (!subject.empty() && (*row)["subject"] != Value(subject)))
        continue;
      if (has_all || ((*row)["revoked"] == Value(false) && (*row)["in_browser"] == Value(false)))
        tokens.push_back(*row);
    }
    response.set("tokens", std::move(tokens));
  };
  respond_cluster_page(api, request, exchange, NodeFilter(), *std::move(page));
}

}  // namespace

std::vector<Route> audit_routes(RetiredMachines retired) {
  const std::vector<std::string_view> audit_query{"limit",   "cursor", "fields", "q",    "user",
                                                  "action",  "since",  "node",   "role", "tag",
                                                  "service", "status", "until",  "about"};
  constexpr RoutePolicy read_audit{
      .min_role = Role::admin, .scope = "read:audit", .rules = actions_of(Action::audit)};
  // clang-format off
  return {
      {.verb = "GET", .pattern = "/audit", .handler = &audit,
       .policy = read_audit, .query = audit_query,
       .doc = {.id = "listAudit", .tag = "Observation",
               .summary = "List the audit records of operator and admin actions",
               .response = R"({"type": "object", "required": ["audit", "next_cursor"], "properties": {
                 "audit": {"type": "array", "items": {"$ref": "#/components/schemas/AuditRecord"}},
                 "warnings": {"type": "array", "items": {"type": "string"}, "description": "Why `action` matches nothing"},
                 "total": {"type": ["integer", "null"]}, "next_cursor": {"type": ["string", "null"]}}})"}},
      {.verb = "GET", .pattern = "/cluster/audit", .handler = std::bind_front(&cluster_audit, std::move(retired)),
       .policy = read_audit, .query = audit_query,
       .doc = {.id = "listClusterAudit", .tag = "Observation",
               .summary = "List the audit records of all nodes",
               .response = R"({"type": "object", "required": ["audit", "nodes", "next_cursor"],
                 "properties": {"audit": {"type": "array", "items": {"$ref": "#/components/schemas/AuditRecord"}},
                 "warnings": {"type": "array", "items": {"type": "string"}, "description": "Why `action` matches nothing"},
                 "nodes": {"$ref": "#/components/schemas/ReadNodes"},
                 "retired": {"type": "array", "description": "The last 100 machines whose records have left the cluster.",
                 "items": {"type": "object", "required": ["node_id"], "properties": {"node_id": {"type": "string"},
                 "reason": {"type": "string", "enum": ["forgotten", "removed", "replaced"]},
                 "retired_at": {"type": ["string", "null"]}}}}, "retired_total": {"type": "integer"},
                 "next_cursor": {"type": ["string", "null"]}}})"}},
      {.verb = "GET", .pattern = "/admin/tokens", .handler = &list_access_tokens,
       .policy = {.min_role = Role::admin, .scope = "read:audit"}, .query = {"limit", "cursor", "id", "subject", "all"},
       .doc = {.id = "listAccessTokens", .tag = "Access", .summary = "List the access tokens that are valid",
               .description = "They are found in the audit logs of all nodes. A page can be empty although another one follows.",
               .parameters = {{"id", "access_token_id"}, {"subject", "access_token_subject"}, {"all", "all_access_tokens"}},
               .response = R"({"type": "object", "required": ["tokens", "nodes", "next_cursor"],
                 "properties": {"tokens": {"type": "array", "items": {"$ref": "#/components/schemas/AccessToken"}},
                 "nodes": {"$ref": "#/components/schemas/ReadNodes"}, "next_cursor": {"type": ["string", "null"]}}})"}},
  };
  // clang-format on
}

}  // namespace p2p
