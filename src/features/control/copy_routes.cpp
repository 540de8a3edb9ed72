// GET /cluster/services and /cluster/services/{name}: the copies of services on all nodes. GET /cluster/activity: their
// calls during the last hour.
#include <algorithm>
#include <map>

#include <fmt/format.h>

#include "control/call_history.hpp"
#include "control/control.hpp"
#include "control/copy_reading.hpp"
#include "control/copy_rows.hpp"
#include "model/rights.hpp"
#include "service_layer/lists/read_nodes.hpp"

namespace p2p {
namespace {

/// Each of these copies costs a second call, and its lines make the response longer.
constexpr std::size_t max_logged_copies = 20, lines_per_copy = 10;
/// Of all nodes together, for one request. In a larger cluster the steps are longer.
constexpr std::size_t max_activity_points = 20'000;
/// A longer name would be sent to every node, and cannot be that of a folder.
constexpr std::size_t max_asked_name = 255;

constexpr std::string_view copy_statuses[] = {"starting", "running", "stopping", "stopped",
                                              "error",    "failed",  "pending"};

/// The selectors, with the meaning that they have in GET /services.
struct CopyFilter {
  NodeFilter nodes;
  std::vector<std::string> services, statuses;

  static Result<CopyFilter> read(const Query& query) {
    std::vector<std::string> of_nodes, of_copies;
    for (std::string& status : query.all("status"))
      (std::ranges::count(copy_statuses, status) > 0 ? of_copies : of_nodes).push_back(std::move(status));
    Result<NodeFilter> chosen = NodeFilter::read(query, of_nodes, NodeFilter::ServiceParameter::filters_rows);
    if (!chosen) return fail(chosen.error());
    return CopyFilter{*std::move(chosen), query.all("service"), std::move(of_copies)};
  }

  [[nodiscard]] bool matches(const std::string& service, const Value& row) const {
    const auto fits = [&](const std::string& glob) { return matches_glob(glob, service); };
    return (services.empty() || std::ranges::any_of(services, fits)) &&
           (statuses.empty() || std::ranges::count(statuses, row["status"].as_string()) > 0);
  }
};

Error name_too_long() {
  return {Errc::invalid_request, fmt::format("service: a name has at most {} bytes", max_asked_name)};
}

void list_service_totals(ApiContext& api, const Request& request, HttpExchange& exchange) {
  const auto query = parse_query(api, request, exchange);
  if (!query) return;
  const Result<CopyFilter> filter = CopyFilter::read(*query);
  if (!filter) return respond_error(api, request, exchange, filter.error());
  const auto totals = std::make_shared<std::map<std::string, CopyTotals>>();
  read_copies(
      api, request, filter->nodes, {},
      [totals, wanted = *filter](const std::string& service, const Value& row) {
        if (wanted.matches(service, row)) (*totals)[service].add(row);
      },
      [totals, respond = responder(api, request, exchange)](Array accounts) {
        Value rows = Value::array();
        for (const auto& [name, sum] : *totals) rows.push_back(sum.row(name));
        respond(Value{{"services", std::move(rows)}, {"nodes", Value(std::move(accounts))}});
      });
}

/// The response about one service, while it is put together.
struct CopiesOfService {
  std::string name;
  Responder respond;
  Array copies{}, accounts{};
  Value logs_omitted{};

  void send() {
    CopyTotals totals;
    for (const Value& copy : copies) totals.add(copy);
    respond(std::move(totals.row(name)
                          .set("copies", Value(std::move(copies)))
                          .set("logs_omitted", logs_omitted)
                          .set("nodes", Value(std::move(accounts)))));
  }
};

void add_log_lines(Value& copy, const FanOutRow& row) {
  Value lines = Value::array();
  for (std::size_t i = 0; i < std::min(row.result.size(), lines_per_copy); ++i) {
    Value line = row.result[i];
    const auto is_text = [&line](const char* key) { return line[key].is_string(); };
    if (std::ranges::all_of(std::array{"timestamp", "level", "logger", "message"}, is_text))
      lines.push_back(std::move(line.set("node", row.node)));
  }
  row.error ? copy.set("log_error", row.error->message()) : copy.set("logs", std::move(lines));
}

/// As in GET /cluster/logs, it takes the role, or ownership of the service on that machine. Each node checks it again.
void send_with_logs(ApiContext& api, const Request& request, const std::shared_ptr<CopiesOfService>& found) {
  const auto may_read = [&](const Rights::Nodes& ids) {
    return api.runner.rights()
        .admit_to_service(request.caller, policies::read_logs.min_role, found->name, ids)
        .has_value();
  };
  if (!request.caller->has_scope(policies::read_logs.scope) || !may_read({})) {
    found->logs_omitted = "role";
    return found->send();
  }
  std::vector<std::string> nodes;
  std::vector<Value*> copies;
  for (Value& copy : found->copies) {
    if (copy["status"] == Value("unknown")) continue;
    if (!may_read({copy["node_id"].as_string()})) {
      found->logs_omitted = "role";
      continue;
    }
    if (nodes.size() == max_logged_copies) {
      found->logs_omitted = "limit";
      break;
    }
    nodes.push_back(copy["node_id"].as_string());
    copies.push_back(&copy);
  }
  read_nodes(
      api, request, "read_log",
      Value{{"service", Value::array({found->name})}, {"level", "info"}, {"tail", lines_per_copy}},
      std::move(nodes), [copies](const FanOutRow& row) { add_log_lines(*copies[row.index], row); },
      [found](const Array&) { found->send(); });
}

void list_copies(ApiContext& api, const Request& request, HttpExchange& exchange) {
  const auto query = parse_query(api, request, exchange);
  if (!query) return;
  const Result<CopyFilter> filter = CopyFilter::read(*query);
  if (!filter) return respond_error(api, request, exchange, filter.error());
  const std::string name(request.path_params[0]);
  if (name.size() > max_asked_name) return respond_error(api, request, exchange, name_too_long());
  const auto found = std::make_shared<CopiesOfService>(name, responder(api, request, exchange));
  read_copies(
      api, request, filter->nodes, name,
      [found, wanted = *filter](const std::string& service, Value row) {
        if (wanted.matches(service, row)) found->copies.push_back(std::move(row));
      },
      [&api, found, copy = copy_request(request)](Array accounts) {
        found->accounts = std::move(accounts);
        sort_copies(found->copies);
        send_with_logs(api, **copy, found);
      });
}

std::size_t divide_up(std::size_t number, std::size_t by) { return (number + by - 1) / by; }

void show_activity(ApiContext& api, const Request& request, HttpExchange& exchange) {
  constexpr std::size_t interval = CallHistory::interval.count(),
                        hour = interval * CallHistory::max_intervals;
  const auto query = parse_query(api, request, exchange);
  if (!query) return;
  const Responder respond = responder(api, request, exchange);
  const auto filter =
      NodeFilter::read(*query, query->all("status"), NodeFilter::ServiceParameter::filters_rows);
  if (!filter) return respond(fail(filter.error()));
  const Result<std::size_t> period = query->count("seconds", hour, hour);
  if (!period) return respond(fail(period.error()));
  if (query->all("service").size() > 1)
    return respond(fail(Errc::invalid_request, "service: expected one name"));
  if (query->get("service").size() > max_asked_name) return respond(fail(name_too_long()));

  std::vector<std::string> nodes = filter->choose(api.node.known_nodes());
  const std::size_t intervals = divide_up(*period, interval);
  const auto width =
      std::clamp<std::size_t>(divide_up(intervals * nodes.size(), max_activity_points), 1, intervals);
  const std::size_t steps = divide_up(intervals, width);
  const WallTime now = api.clock.wall();
  const WallTime start = now - now.time_since_epoch() % CallHistory::interval -
                         static_cast<std::int64_t>(steps * width) * CallHistory::interval;
  const auto sum = std::make_shared<ActivitySum>(steps);
  read_nodes(
      api, request, "read_activity",
      Value{{"service", query->get("service")}, {"steps", steps}, {"width", width}}, std::move(nodes),
      [sum](const FanOutRow& row) { sum->add(row.result); },
      [=](Array accounts) {
        respond(Value{{"start", rfc3339(start)},
                      {"step_seconds", width * interval},
                      {"steps", steps},
                      {"series", sum->series()},
                      {"nodes", Value(std::move(accounts))}});
      });
}

}  // namespace

void add_copy_routes(NodeContext& node) {
  const std::vector<std::string_view> selectors{"node", "role", "tag", "service", "status"};
  // clang-format off
  node.add_routes({
      {.verb = "GET", .pattern = "/cluster/services", .handler = &list_service_totals,
       .policy = policies::read_cluster, .query = selectors,
       .doc = {.id = "listServiceTotals", .tag = "Services",
               .summary = "List the health, calls and errors of each service across all nodes",
               .parameters = {{"service", "listed_service"}, {"status", "listed_status"}},
               .response = R"({"type": "object", "required": ["services", "nodes"], "properties": {
                 "services": {"type": "array", "items": {"$ref": "#/components/schemas/ServiceTotals"}},
                 "nodes": {"$ref": "#/components/schemas/ReadNodes"}}})"}},
      {.verb = "GET", .pattern = "/cluster/services/{name}", .handler = &list_copies,
       .policy = policies::read_cluster, .query = selectors,
       .doc = {.id = "listServiceCopies", .tag = "Services",
               .summary = "List the copies of a service with their health, metrics and recent log lines",
               .description = "Log lines require the operator role.",
               .parameters = {{"name", "deployed_service"}, {"service", "listed_service"}, {"status", "listed_status"}},
               .response = "ServiceCopies"}},
      {.verb = "GET", .pattern = "/cluster/activity", .handler = &show_activity,
       .policy = policies::read_cluster, .query = {"node", "role", "tag", "service", "status", "seconds"},
       .doc = {.id = "getActivity", .tag = "Observation",
               .summary = "Get the calls, errors and latency of the last hour",
               .parameters = {{"service", "activity_service"}, {"seconds", "activity_seconds"}},
               .response = R"({"type": "object", "required": ["start", "step_seconds", "steps", "series", "nodes"],
                 "properties": {"start": {"type": "string", "format": "date-time"},
                 "step_seconds": {"type": "integer"}, "steps": {"type": "integer"},
                 "series": {"type": "object", "additionalProperties": {"type": "array", "items": {"type": ["number", "null"]}}},
                 "nodes": {"$ref": "#/components/schemas/ReadNodes"}}})"}}});
  // clang-format on
}

}  // namespace p2p
