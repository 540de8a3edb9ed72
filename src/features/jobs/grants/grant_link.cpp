#include "jobs/grants/grant_link.hpp"

#include "fleet/writer_relay.hpp"

namespace p2p {
namespace {

constexpr PeerRoute grant_route{.verb = "POST",
                                .pattern = "/peer/service-jobs",
                                .max_response = std::size_t{32} << 20,  // a row for each machine of a job
                                .response_limits = {.values = 1'000'000},
                                .timeout = GrantWriter::ticket_lifetime};
constexpr PeerRoute relayed_grant_route = relayed_route(grant_route, "/peer/service-jobs/relayed");

/// On a kept connection a request may be repeated unnoticed, and the refusal of the second start would hide the first.
PeerRoute route_for_grant(PeerRoute route, const Value& body) {
  route.keeps_connection = body["verb"] != Value("start");
  return route;
}

Result<Value> read_grant_response(const std::string& from, const Result<Value>& response) {
  if (response)
    return read_result_row(*response).value_or(
        fail(Errc::node_unreachable, from + " has sent an invalid response"));
  return fail(Errc::node_unreachable, "no writer responds (" + response.error().message() + ')');
}

}  // namespace

GrantLink::GrantLink(JobsContext& node, GrantWriter& writer) : node_(node), writer_(writer) {
  node.peers.handle(grant_route, std::bind_front(&GrantLink::receive, this));
  handle_relayed(node.peers, node.leadership, relayed_grant_route, std::bind_front(&GrantLink::serve, this));
}

void GrantLink::send(const GrantRequest& request, std::chrono::milliseconds timeout, NodeDone done) {
  if (node_.leadership.check_may_write()) return writer_.serve(request, std::move(done));
  if (auto paths = paths_to_writer(node_.peers, node_.leadership); paths != paths_) {
    paths_ = std::move(paths);
    candidate_ = 0;
  }
  if (paths_.empty()) return done(fail(Errc::unavailable, "the coordinator is off or unreachable"));
  const Value body = to_request(request);
  const std::string to = paths_[candidate_ % paths_.size()];
  node_.peers.request(
      route_for_grant(grant_route, body), {.node = to, .body = body, .timeout = timeout},
      [this, to, tried = candidate_, done = std::move(done)](const Result<Value>& response) mutable {
        Result<Value> result = read_grant_response(to, response);
        if (!response || (!result && result.error().code() == Errc::unavailable)) candidate_ = tried + 1;
        done(std::move(result));
      });
}

/// It does not use `relay_request`, because a node may have several of these requests in flight.
void GrantLink::receive(const PeerCall& call, NodeDone reply) {
  const std::optional<std::string> writer = writer_to_relay_to(node_.peers, node_.leadership);
  if (!writer) return serve(call.from.subject, call.body, std::move(reply));
  node_.peers.request(route_for_grant(relayed_grant_route, call.body),
                      {.node = *writer, .body = Value(call.body).set("node", call.from.subject)},
                      std::move(reply));
}

void GrantLink::serve(const std::string& from, const Value& body, NodeDone reply) {
  Result<GrantRequest> request = from_request<GrantRequest>(body);
  if (!request) return reply(fail(request.error()));
  if (!node_.leadership.is_networked())
    return reply(fail(Errc::conflict, "in local mode, each node starts the jobs of its own services"));
  request->node = from;
  writer_.serve(*request, [reply = std::move(reply)](Result<Value> result) mutable {
    reply(result_row(std::move(result)));
  });
}

}  // namespace p2p
