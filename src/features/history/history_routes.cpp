#include "history/history_routes.hpp"

#include <functional>
#include <string>
#include <utility>

namespace p2p::history {
namespace {

constexpr std::size_t max_shown_id = 64;

/// The limits leave room for a week in steps of a minute.
constexpr PeerRoute history_route{.verb = "POST",
                                  .pattern = "/peer/history",
                                  .scope = "read:cluster",
                                  .max_response = std::size_t{4} << 20,
                                  .response_limits = {.values = 200'000}};

/// The node that has the history interprets the range, because its records follow its own clock.
void read_range(const NodeContext& node, const ReadOwnHistory& read_own, const Value& parameters,
                NodeDone done) {
  const auto text = [&parameters](const char* name) {
    return parameters[name].is_string() ? std::string_view(parameters[name].as_string()) : std::string_view();
  };
  const Result<Range> range = Range::read({text("since"), text("until"), text("step")}, node.clock.wall());
  range ? read_own(*range, std::move(done)) : done(fail(range.error()));
}

Result<Value> history_of_peer(const std::string& id, Result<Value> response) {
  if (response && !(*response)["series"].is_object())
    return fail(Errc::unavailable, id + " sent an invalid history; check that it is a p2p_admin node");
  if (response) response->set("node_id", id);
  return response;
}

void show_history(NodeContext& node, const ReadOwnHistory& read_own, ApiContext& api, const Request& request,
                  HttpExchange& exchange) {
  const auto query = parse_query(api, request, exchange);
  if (!query) return;
  const Responder respond = responder(api, request, exchange);
  const std::string id(request.path_params[0]);
  Value parameters{
      {"since", query->get("since")}, {"until", query->get("until")}, {"step", query->get("step")}};
  if (id == node.peers.self()) return read_range(node, read_own, parameters, respond);
  const ClusterViewPtr machines = node.peers.machines();
  const ClusterMember* machine = machines->find(id);
  if (machine == nullptr) return respond(fail(Errc::node_not_found, "no node " + id.substr(0, max_shown_id)));
  if (!machine->is_living())
    return respond(
        fail(Errc::node_unreachable,
             id + " is off or unreachable, and its history is stored on it; try again when it is back"));
  node.peers.request(
      history_route, {.node = id, .body = std::move(parameters)},
      [id, respond](Result<Value> response) { respond(history_of_peer(id, std::move(response))); });
}

}  // namespace

void add_history_routes(NodeContext& node, const ReadOwnHistory& read_own) {
  node.peers.handle(history_route, [&node, read_own](const PeerCall& call, NodeDone reply) {
    read_range(node, read_own, call.body, std::move(reply));
  });
  // clang-format off
  node.add_routes({
      {.verb = "GET", .pattern = "/cluster/nodes/{id}/history",
       .handler = std::bind_front(&show_history, std::ref(node), read_own),
       .policy = policies::read_cluster, .query = {"since", "until", "step"},
       .doc = {.id = "getNodeHistory", .tag = "Observation",
               .summary = "Get a node's use of CPU, memory, disks and network over the last week",
               .description = "Each series has the average and the peak of each step, or null where nothing was measured. The default range is the last hour.",
               .parameters = {{"until", "history_until"}},
               .response = R"({"type": "object",
                 "required": ["node_id", "start", "step_seconds", "steps", "series", "clamped", "damaged_records", "problem"],
                 "properties": {"node_id": {"type": "string"}, "start": {"type": "string", "format": "date-time"},
                 "step_seconds": {"type": "integer"}, "steps": {"type": "integer"},
                 "series": {"type": "object", "additionalProperties": {"type": "object", "required": ["avg", "max"], "properties": {
                   "avg": {"type": "array", "items": {"type": ["number", "null"]}},
                   "max": {"type": "array", "items": {"type": ["number", "null"]}}}}},
                 "clamped": {"type": "boolean"}, "damaged_records": {"type": "integer"},
                 "problem": {"type": ["string", "null"]}}})",
               .errors = {Errc::node_not_found, Errc::not_found, Errc::node_unreachable, Errc::unavailable,
                          Errc::overloaded, Errc::timeout}}}});
  // clang-format on
}

}  // namespace p2p::history
