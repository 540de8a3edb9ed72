// GET /cluster/facts, GET /cluster/facts/keys, POST /cluster/facts/refresh.
#include <utility>

#include "facts/facts.hpp"
#include "fleet/completion.hpp"
#include "service_layer/api_context.hpp"
#include "service_layer/lists/node_filter.hpp"

namespace p2p {
namespace {

constexpr std::string_view keys_without_packages = "*,!packages.*";
/// It changes nothing, but it makes every selected machine work.
constexpr RoutePolicy refresh_facts_policy{.min_role = Role::operator_, .scope = "read:cluster"};

/// The ids of the machines that the selectors other than `where` choose.
Result<std::vector<std::string>> selected_machines(const ApiContext& api, const Query& query) {
  Result<NodeFilter> filter = NodeFilter::read(query, query.all("status"));
  if (!filter) return fail(std::move(filter.error()));
  std::vector<std::string> ids;
  if (const ClusterViewPtr machines = api.node.peers().machines();
      filter->selector().empty() &&
      machines->members().size() > FactQuery::max_rows) {  // each page comes here
    for (const ClusterMember& member : machines->members()) ids.push_back(member.id);
    return ids;
  }
  filter->resolve(api.node);
  for (const NodeRow& row : api.node.known_nodes())
    if (filter->matches(row)) ids.push_back(row.id);
  return ids;
}

Result<Value> question_of(const ApiContext& api, const Query& query, std::string_view kind,
                          std::string_view usual_keys) {
  const Result<std::vector<std::string>> ids = selected_machines(api, query);
  if (!ids) return fail(ids.error());
  const Result<std::size_t> limit = query.count("limit", FactQuery::max_rows, FactQuery::max_rows);
  if (!limit) return fail(limit.error());
  const Result<std::string> after =
      query.has("cursor") ? read_cursor(digest_of_query(query, "facts"), query.get("cursor")) : std::string();
  if (!after) return fail(after.error());
  const std::vector<std::string> where = query.all("where");
  return Value{{"kind", kind},
               {"keys", query.has("keys") ? query.get("keys") : usual_keys},
               {"where", Array(where.begin(), where.end())},
               {"nodes", Array(ids->begin(), ids->end())},
               {"after", *after},
               {"limit", *limit}};
}

void list_facts(Facts& facts, ApiContext& api, const Request& request, HttpExchange& exchange) {
  const auto query = parse_query(api, request, exchange);
  if (!query) return;
  Result<Value> question = question_of(api, *query, "rows", FactQuery::usual_keys);
  if (!question) return respond_error(api, request, exchange, question.error());
  facts.ask(*std::move(question), [digest = digest_of_query(*query, "facts"),
                                   respond = responder(api, request, exchange)](Result<Value> page) {
    if (page && (*page)["next_cursor"].is_string())
      page->set("next_cursor", make_cursor(digest, (*page)["next_cursor"].as_string()));
    respond(page);
  });
}

void list_fact_keys(Facts& facts, ApiContext& api, const Request& request, HttpExchange& exchange) {
  const auto query = parse_query(api, request, exchange);
  if (!query) return;
  Result<Value> question = question_of(api, *query, "keys", keys_without_packages);
  if (!question) return respond_error(api, request, exchange, question.error());
  facts.ask(*std::move(question), responder(api, request, exchange));
}

void refresh_facts(Facts& facts, ApiContext& api, const Request& request, HttpExchange& exchange) {
  const auto query = parse_query(api, request, exchange);
  if (!query) return;
  if (auto empty = check_no_body(request, api.settings.json); !empty)
    return respond_error(api, request, exchange, empty.error());
  Result<std::vector<std::string>> ids = selected_machines(api, *query);
  if (!ids) return respond_error(api, request, exchange, ids.error());
  facts.refresh(*std::move(ids),
                [completion = Completion(api.node.known_nodes()),
                 respond = responder(api, request, exchange)](Result<Value> response) mutable {
                  if (!response) return respond(response);
                  for (const Value& row : std::as_const(*response)["nodes"].as_array())
                    completion.add(row["node_id"].as_string(), row["outcome"].as_string());
                  completion.report_in(*response);
                  respond(response);
                });
}

}  // namespace

std::vector<Route> fact_routes(Facts& facts) {
  // clang-format off
  return {
      {.verb = "GET", .pattern = "/cluster/facts", .handler = bound(&list_facts, facts),
       .policy = policies::read_cluster,
       .query = {"keys", "limit", "cursor", "node", "role", "tag", "service", "status", "where"},
       .doc = {.id = "listFacts", .tag = "Cluster",
               .summary = "List the last known facts of machines",
               .response = R"({"type": "object", "required": ["machines", "keys", "lacking", "total", "next_cursor"],
                 "properties": {
                   "machines": {"type": "array", "items": {"type": "object",
                     "required": ["node_id", "status", "as_of", "age_seconds", "facts"],
                     "properties": {"node_id": {"type": "string"}, "status": {"type": "string"},
                       "as_of": {"type": ["string", "null"]}, "age_seconds": {"type": ["integer", "null"]},
                       "facts": {"type": "object", "additionalProperties": {"$ref": "#/components/schemas/Fact"}},
                       "stale": {"type": "object", "additionalProperties": {"type": "string"}},
                       "errors": {"type": "object", "additionalProperties": {"type": "string"}},
                       "error": {"type": "string"}}}},
                   "keys": {"type": "array", "items": {"type": "string"}},
                   "lacking": {"$ref": "#/components/schemas/Lacking"},
                   "total": {"type": "integer"}, "next_cursor": {"type": ["string", "null"]}}})",
               .errors = {Errc::node_unreachable}}},
      {.verb = "GET", .pattern = "/cluster/facts/keys", .handler = bound(&list_fact_keys, facts),
       .policy = policies::read_cluster,
       .query = {"keys", "node", "role", "tag", "service", "status"},
       .doc = {.id = "listFactKeys", .tag = "Cluster",
               .summary = "List the keys of facts, with the number of machines that have each",
               .response = R"({"type": "object", "required": ["keys", "total"], "properties": {
                 "keys": {"type": "array", "items": {"type": "object", "required": ["key", "machines"],
                   "properties": {"key": {"type": "string"}, "machines": {"type": "integer"}}}},
                 "total": {"type": "integer"}}})",
               .errors = {Errc::node_unreachable}}},
      {.verb = "POST", .pattern = "/cluster/facts/refresh", .handler = bound(&refresh_facts, facts),
       .policy = refresh_facts_policy,
       .query = {"node", "role", "tag", "service", "status"},
       .doc = {.id = "refreshFacts", .tag = "Cluster",
               .summary = "Collect the facts of the selected machines now",
               .response = R"({"type": "object", "required": ["nodes"],
                 "properties": {"nodes": {"$ref": "#/components/schemas/ReadNodes"},
                 "complete": {"type": "boolean", "description": "Whether every selected machine that is not roaming has responded"},
                 "away": {"type": "array", "items": {"type": "string"}, "description": "The roaming machines that were not reached"}}})"}},
  };
  // clang-format on
}

}  // namespace p2p
