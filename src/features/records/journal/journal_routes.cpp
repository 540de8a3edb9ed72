// GET /cluster/journal: the systemd journals of the selected machines, merged by time, as a list or as a stream.
#include "model/rights.hpp"
#include "records/journal/journal_query.hpp"
#include "records/logs/log_query.hpp"
#include "records/paging/cluster_follow.hpp"
#include "records/paging/cluster_page.hpp"
#include "records/records.hpp"

namespace p2p {
namespace {

constexpr std::string_view read_journal = "read_journal";
/// For one page of one node. A search may have to read gigabytes.
constexpr std::chrono::seconds journal_read_timeout{20};

/// The parameters of system.read_journal. Each node applies durations by its own clock.
Result<Value> journal_filters(const Query& query, bool follow, WallTime now) {
  const system_service::JournalFilter filter{.units = query.all("unit"),
                                             .priority = std::string(query.get("priority")),
                                             .grep = std::string(query.get("grep")),
                                             .since = std::string(query.get("since")),
                                             .until = std::string(query.get("until")),
                                             .follow = follow};
  if (const auto valid = JournalQuery::read(filter, now); !valid)
    return fail(Errc::invalid_request, valid.error().message());
  Value params{{"unit", Value(Array(filter.units.begin(), filter.units.end()))}};
  for (const char* name : {"priority", "grep", "since", "until"})
    if (!query.get(name).empty()) params.set(name, query.get(name));
  return params;
}

void cluster_journal(ApiContext& api, const Request& request, HttpExchange& exchange) {
  const auto query = parse_query(api, request, exchange);
  if (!query) return;
  const Result<LogQuery> paging = LogQuery::read(*query, api.clock.wall());
  if (!paging) return respond_error(api, request, exchange, paging.error());
  const Result<Value> filters = journal_filters(*query, paging->follow, api.clock.wall());
  if (!filters) return respond_error(api, request, exchange, filters.error());
  const Result<NodeFilter> nodes = NodeFilter::read(*query, query->all("status"));
  if (!nodes) return respond_error(api, request, exchange, nodes.error());
  const Result<CallerPtr> by = api.runner.rights().admit(request.caller, {.action = Action::logs},
                                                         nodes->choose(api.node.known_nodes()));
  if (!by) return respond_error(api, request, exchange, by.error());
  Request admitted = request;
  admitted.caller = *by;
  if (paging->follow)
    return follow_cluster_log(
        api, admitted, exchange,
        {.method = read_journal, .filters = *filters, .tail = paging->tail, .nodes = *nodes});
  ClusterPage page{
      .name = "entries", .method = read_journal, .order = RowOrder("-timestamp"), .params = *filters};
  page.limit = paging->limit;
  page.query_digest = paging->query_digest;
  page.position = paging->cursor;
  page.reversed = !paging->newest_first;
  page.limit_parameter = "tail";
  page.timeout = journal_read_timeout;
  respond_cluster_page(api, admitted, exchange, *nodes, std::move(page));
}

}  // namespace

std::vector<Route> journal_routes() {
  // clang-format off
  return {
      {.verb = "GET", .pattern = "/cluster/journal", .handler = &cluster_journal,
       .policy = {.min_role = Role::admin, .scope = "rpc:system/read_journal", .rules = actions_of(Action::logs)},
       .query = {"node", "role", "tag", "service", "status", "unit", "priority", "grep", "since", "until", "limit",
                 "cursor", "sort", "follow", "tail"},
       .doc = {.id = "listJournalEntries", .tag = "Observation",
               .summary = "Read the systemd journals of the selected machines, merged by time",
               .response = "JournalPage", .streams = true}},
  };
  // clang-format on
}

}  // namespace p2p
