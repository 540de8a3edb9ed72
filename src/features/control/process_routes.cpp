// GET /services/{name}/usage and /services/{name}/crashes: what the processes of a service have used, and how they have crashed.
// All nodes are asked, because a copy may have left a node since.
#include <algorithm>
#include <map>

#include <fmt/format.h>

#include "control/control.hpp"
#include "control/crash_log.hpp"
#include "control/usage_history.hpp"
#include "model/documents/fields.hpp"
#include "service_layer/lists/read_nodes.hpp"

namespace p2p {
namespace {

/// These bound a response: a copy's series take up to 6 KiB, and a crash up to 8 KiB.
constexpr std::size_t max_charted_copies = 100, max_listed_crashes = 100;
constexpr std::size_t max_process_service_name = 255;

struct ServiceCrashes {
  std::string service{};
  std::vector<ServiceCrash> crashes{};
  std::int64_t omitted = 0;
  Value nodes{};
  static const DocumentType document;
};

constexpr std::array service_crashes_fields{
    field<&ServiceCrashes::service>("service"), field<&ServiceCrashes::crashes>("crashes", "Newest first"),
    field<&ServiceCrashes::omitted>("omitted", "How many older crashes are not listed"),
    field<&ServiceCrashes::nodes>("nodes").schema("ReadNodes")};
constinit const DocumentType ServiceCrashes::document =
    document_type<ServiceCrashes>(service_crashes_fields, {.response_name = "ServiceCrashes"});

/// What is wrong with the response of a node, by its id.
using NodeWarnings = std::map<std::string, std::string>;

/// As read_nodes, for the nodes that the query selects.
void read_process_records(ApiContext& api, const Request& request, const NodeFilter& filter,
                          const std::string& method, Value params, std::function<std::string(FanOutRow&)> add,
                          std::function<void(Array)> done) {
  std::vector<std::string> nodes = filter.choose(api.node.known_nodes());
  const auto warnings = std::make_shared<NodeWarnings>();
  read_nodes(
      api, request, method, std::move(params), std::move(nodes),
      [warnings, add = std::move(add)](FanOutRow& row) {
        if (!row.ok()) return;
        if (std::string warning = add(row); !warning.empty()) (*warnings)[row.node] = std::move(warning);
      },
      [warnings, done = std::move(done)](Array accounts) {
        for (Value& account : accounts)
          if (const auto found = warnings->find(account["node_id"].as_string()); found != warnings->end())
            account.set("warning", found->second);
        done(std::move(accounts));
      });
}

Result<NodeFilter> read_process_selectors(const Request& request, const Query& query) {
  if (request.path_params[0].size() > max_process_service_name)
    return fail(Errc::invalid_request,
                fmt::format("service: a name has at most {} bytes", max_process_service_name));
  return NodeFilter::read(query, query.all("status"));
}

/// Exactly `steps` numbers or nulls, whatever the node has sent.
Value checked_usage_series(const Value& reported, std::int64_t steps) {
  Array series(static_cast<std::size_t>(steps));
  for (std::size_t at = 0; at < std::min(series.size(), reported.size()); ++at) {
    const Value::Kind kind = reported[at].kind();
    if (kind == Value::Kind::integer || kind == Value::Kind::real) series[at] = reported[at];
  }
  return series;
}

struct UsageOfCopies {
  std::int64_t steps = 0, omitted = 0;
  std::map<std::string, Value> by_node{};

  void add(const FanOutRow& row) {
    if (!row.result.is_object()) return;
    Value& copy = by_node[row.node].set("node_id", row.node);
    for (const char* key : {"cpu_percent", "memory_bytes"})
      copy.set(key, checked_usage_series(row.result[key], steps));
    if (by_node.size() <= max_charted_copies) return;
    by_node.erase(std::prev(by_node.end()));
    ++omitted;
  }
};

void show_service_usage(ApiContext& api, const Request& request, HttpExchange& exchange) {
  constexpr auto fine = UsageHistory::step_lengths.front(), coarse = UsageHistory::step_lengths.back();
  constexpr auto hour = static_cast<std::size_t>(fine.count() * UsageHistory::max_steps),
                 day = static_cast<std::size_t>(coarse.count() * UsageHistory::max_steps);
  const auto query = parse_query(api, request, exchange);
  if (!query) return;
  const Responder respond = responder(api, request, exchange);
  const Result<NodeFilter> filter = read_process_selectors(request, *query);
  if (!filter) return respond(fail(filter.error()));
  const Result<std::size_t> period = query->count("seconds", hour, day);
  if (!period) return respond(fail(period.error()));

  const std::string name(request.path_params[0]);
  const std::chrono::seconds step = *period <= hour ? fine : coarse;
  const std::int64_t steps = (static_cast<std::int64_t>(*period) + step.count() - 1) / step.count();
  const std::int64_t first = api.clock.wall().time_since_epoch() / step - steps + 1;
  const auto usage = std::make_shared<UsageOfCopies>(steps);
  read_process_records(
      api, request, *filter, "read_usage",
      Value{{"service", name}, {"step_seconds", step.count()}, {"first", first}, {"steps", steps}},
      [usage](const FanOutRow& row) {
        usage->add(row);
        return std::string();
      },
      [=](Array accounts) {
        Value copies = Value::array();
        for (auto& [node, copy] : usage->by_node) copies.push_back(std::move(copy));
        respond(Value{{"service", name},
                      {"start", rfc3339(WallTime(first * step))},
                      {"step_seconds", step.count()},
                      {"steps", steps},
                      {"copies", std::move(copies)},
                      {"omitted", usage->omitted},
                      {"nodes", Value(std::move(accounts))}});
      });
}

/// Returns the node's warning.
std::string add_crashes_of_node(ServiceCrashes& all, const FanOutRow& row) {
  Result<CrashList> list = from_stored<CrashList>(row.result);
  if (!list) return "its crashes are not listed, because its response is invalid: " + list.error().message();
  if (!list->crashes.empty()) all.omitted += list->crashes.front().number - 1;
  for (ServiceCrash& crash : list->crashes) {
    crash.node_id = row.node;
    all.crashes.push_back(std::move(crash));
  }
  std::ranges::sort(all.crashes, std::greater(), [](const ServiceCrash& crash) {
    return std::tie(crash.at, crash.node_id, crash.number);
  });
  for (; all.crashes.size() > max_listed_crashes; ++all.omitted) all.crashes.pop_back();
  return list->warning;
}

/// Rows for the machines that have the service, but that an owner's rules do not select.
Array copies_beyond_rules(const NodeRows& rows, const NodeFilter& allowed, const std::string& service) {
  Array accounts;
  for (const NodeRow& row : rows)
    if (!allowed.matches(row) && std::ranges::count(row.services, service) > 0)
      accounts.push_back(Value{{"node_id", row.id}, {"outcome", "denied"}});
  return accounts;
}

void list_service_crashes(ApiContext& api, const Request& request, HttpExchange& exchange) {
  const auto query = parse_query(api, request, exchange);
  if (!query) return;
  const Responder respond = responder(api, request, exchange);
  Result<NodeFilter> filter = read_process_selectors(request, *query);
  if (!filter) return respond(fail(filter.error()));
  const auto all = std::make_shared<ServiceCrashes>(std::string(request.path_params[0]));
  const Value params{{"service", all->service}};
  const bool wants_all = filter->selector().empty();
  if (auto admitted = admit_reader(api, request, "read_crashes", params, *filter); !admitted)
    return respond(fail(admitted.error()));
  const bool is_narrowed = wants_all && !filter->selector().empty();
  const Array denied =
      is_narrowed ? copies_beyond_rules(api.node.known_nodes(), *filter, all->service) : Array();
  read_process_records(
      api, request, *filter, "read_crashes", params,
      [all](const FanOutRow& row) { return add_crashes_of_node(*all, row); },
      [all, respond, denied](Array accounts) {
        accounts.insert(accounts.end(), denied.begin(), denied.end());
        all->nodes = std::move(accounts);
        respond(to_response(*all));
      });
}

}  // namespace

void add_process_routes(NodeContext& node) {
  // clang-format off
  node.add_routes({
      {.verb = "GET", .pattern = "/services/{name}/usage", .handler = &show_service_usage,
       .policy = policies::read_cluster, .query = {"node", "role", "tag", "service", "status", "seconds"},
       .doc = {.id = "getServiceUsage", .tag = "Services",
               .summary = "Get the CPU and memory of each copy of a service over time",
               .description = "Only copies that have had a process of their own in that period are listed.",
               .parameters = {{"name", "deployed_service"}, {"seconds", "usage_seconds"}},
               .response = R"({"type": "object",
                 "required": ["service", "start", "step_seconds", "steps", "copies", "omitted", "nodes"],
                 "properties": {"service": {"type": "string"}, "start": {"type": "string", "format": "date-time"},
                 "step_seconds": {"type": "integer"}, "steps": {"type": "integer"},
                 "copies": {"type": "array", "items": {"type": "object", "required": ["node_id", "cpu_percent", "memory_bytes"],
                   "properties": {"node_id": {"type": "string"},
                   "cpu_percent": {"type": "array", "items": {"type": ["number", "null"]},
                                   "description": "The average of each step, oldest first; 100 is one core"},
                   "memory_bytes": {"type": "array", "items": {"type": ["number", "null"]},
                                    "description": "The peak of each step"}}}},
                 "omitted": {"type": "integer", "description": "How many further copies are not listed; select them with `node`"},
                 "nodes": {"$ref": "#/components/schemas/ReadNodes"}}})"}},
      {.verb = "GET", .pattern = "/services/{name}/crashes", .handler = &list_service_crashes,
       .policy = policies::for_owners(policies::read_logs), .query = {"node", "role", "tag", "service", "status"},
       .doc = {.id = "listServiceCrashes", .tag = "Services",
               .summary = "List the recent crashes and failed starts of a service, with their last lines",
               .parameters = {{"name", "deployed_service"}},
               .response_type = &ServiceCrashes::document}}});
  // clang-format on
}

}  // namespace p2p
