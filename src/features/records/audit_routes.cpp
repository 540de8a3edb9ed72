// GET /audit: the records of this node's audit log. GET /cluster/audit: those of all nodes.
#include "base/lower_case.hpp"
#include "records/audit_match.hpp"
#include "records/cluster_page.hpp"
#include "records/log_query.hpp"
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

/// The parameter since= as an absolute time, so that all nodes and pages have the same; empty without it.
Result<std::string> since_of(const ApiContext& api, const Query& query) {
  if (!query.has("since")) return std::string();
  const Result<WallTime> since = read_since(query.get("since"), api.clock.wall());
  return since ? Result<std::string>(rfc3339(*since)) : fail(since.error());
}

constexpr std::string_view audit_columns[] = {
    "seq",      "ts",     "node",          "actor",  "role",     "amr",     "jti",       "peer",
    "action",   "object", "params_sha256", "params", "decision", "outcome", "ms",        "count",
    "trace_id", "prev",   "hash",          "call",   "starts",   "state",   "params_cut"};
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
                        const std::vector<std::string>& fields) {
  Value records = Value::array();
  for (const std::string& line : rows.lines) records.push_back(audit_row(line, fields));
  Value next;
  if (rows.next != 0) next = make_cursor(query_digest, std::to_string(rows.next));
  respond_json(api, request, exchange,
               Value{{"audit", std::move(records)}, {"total", rows.total}, {"next_cursor", std::move(next)}});
}

void audit(ApiContext& api, const Request& request, HttpExchange& exchange) {
  const auto query = parse_query(api, request, exchange);
  if (!query) return;
  const auto includes_self = includes_this_node(api, request, exchange, *query);
  if (!includes_self) return;
  AuditQuery page_query;
  const Result<std::size_t> limit = query->count("limit", 100, ListQuery::max_limit);
  if (!limit) return respond_error(api, request, exchange, limit.error());
  page_query.limit = *limit;
  page_query.text = lower_case(query->get("q"));
  if (query->has("user") || query->has("action"))
    page_query.filter = AuditMatch(std::string(query->get("user")), std::string(query->get("action")));
  const Result<std::string> since = since_of(api, *query);
  if (!since) return respond_error(api, request, exchange, since.error());
  page_query.since = *since;
  Result<std::vector<std::string>> fields = read_fields(*query, audit_shape);
  if (!fields) return respond_error(api, request, exchange, fields.error());
  std::string query_digest = digest_of_query(*query, "audit");
  if (query->has("cursor")) {
    const Result<std::string> position = read_cursor(query_digest, query->get("cursor"));
    if (!position) return respond_error(api, request, exchange, position.error());
    page_query.before = std::strtoull(position->c_str(), nullptr, 10);
  }
  if (!*includes_self) return respond_audit_page(api, request, exchange, {}, query_digest, *fields);
  api.node.audit().read(page_query, [&api, &exchange, query_digest, fields = *std::move(fields),
                                     request_copy = copy_request(request)](Result<AuditRows> rows) {
    if (!rows) return respond_error(api, **request_copy, exchange, rows.error());
    respond_audit_page(api, **request_copy, exchange, *rows, query_digest, fields);
  });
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

/// Recorded once, here, and not on each node that is read, nor for each further page or look.
void cluster_audit(const RetiredMachines& retired, ApiContext& api, const Request& request,
                   HttpExchange& exchange) {
  const auto query = parse_query(api, request, exchange);
  if (!query) return;
  const Result<NodeFilter> nodes = NodeFilter::read(*query, query->all("status"));
  if (!nodes) return respond_error(api, request, exchange, nodes.error());
  Result<ClusterPage> page = ClusterPage::read(*query, audit_shape, "cluster/audit");
  if (!page) return respond_error(api, request, exchange, page.error());
  page->name = "audit";
  page->method = "read_audit";
  page->order = RowOrder("-ts");
  page->params = Value{{"text", query->get("q")}};
  for (const char* name : {"user", "action"})  // only when given: nodes of an older version do not know them
    if (query->has(name)) page->params.set(name, query->get(name));
  const Result<std::string> since = since_of(api, *query);
  if (!since) return respond_error(api, request, exchange, since.error());
  if (!since->empty()) page->params.set("since", *since);
  page->further_members = retired_members(retired(), *nodes, *since);
  const std::string login = request.caller->subject + ' ' + request.caller->jti;
  if (!page->position.empty() || !api.audit_readers.begins_to_read(login, api.clock.now()))
    return respond_cluster_page(api, request, exchange, *nodes, *std::move(page));
  AuditEvent event = make_audit_event(request, "audit.read", "/cluster/audit");
  event.outcome = "ok";
  api.node.audit().record(event, [&api, &exchange, request_copy = copy_request(request), nodes = *nodes,
                                  page = *std::move(page)](bool written) {
    if (!written)
      return respond_error(api, **request_copy, exchange, api.node.audit().cannot_record("nothing was read"));
    respond_cluster_page(api, **request_copy, exchange, nodes, page);
  });
}

}  // namespace

std::vector<Route> audit_routes(RetiredMachines retired) {
  const std::vector<std::string_view> audit_query{"limit", "cursor", "fields", "q",   "user",    "action",
                                                  "since", "node",   "role",   "tag", "service", "status"};
  // clang-format off
  return {
      {.verb = "GET", .pattern = "/audit", .handler = &audit,
       .policy = {.min_role = Role::admin, .scope = "read:audit"}, .query = audit_query,
       .doc = {.id = "listAudit", .tag = "Observation",
               .summary = "List the audit records of operator and admin actions",
               .response = R"({"type": "object", "required": ["audit", "next_cursor"], "properties": {
                 "audit": {"type": "array", "items": {"$ref": "#/components/schemas/AuditRecord"}},
                 "total": {"type": ["integer", "null"]}, "next_cursor": {"type": ["string", "null"]}}})"}},
      {.verb = "GET", .pattern = "/cluster/audit", .handler = std::bind_front(&cluster_audit, std::move(retired)),
       .policy = {.min_role = Role::admin, .scope = "read:audit"}, .query = audit_query,
       .doc = {.id = "listClusterAudit", .tag = "Observation",
               .summary = "List the audit records of all nodes",
               .response = R"({"type": "object", "required": ["audit", "nodes", "next_cursor"],
                 "properties": {"audit": {"type": "array", "items": {"$ref": "#/components/schemas/AuditRecord"}},
                 "nodes": {"$ref": "#/components/schemas/ReadNodes"},
                 "retired": {"type": "array", "description": "The last 100 machines whose records have left the cluster.",
                 "items": {"type": "object", "required": ["node_id"], "properties": {"node_id": {"type": "string"},
                 "reason": {"type": "string", "enum": ["forgotten", "removed", "replaced"]},
                 "retired_at": {"type": ["string", "null"]}}}}, "retired_total": {"type": "integer"},
                 "next_cursor": {"type": ["string", "null"]}}})"}},
  };
  // clang-format on
}

}  // namespace p2p
