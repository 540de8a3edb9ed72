#include "deploy/maintenance/reservation_link.hpp"

#include "fleet/availability.hpp"
#include "fleet/writer_relay.hpp"

namespace p2p {
namespace {

constexpr std::size_t max_reservation_bytes = std::size_t{16} << 20;  // one batch may have all machines
constexpr PeerRoute reservation_route{.verb = "POST",
                                      .pattern = "/peer/reservations",
                                      .max_request = max_reservation_bytes / 8,
                                      .max_response = max_reservation_bytes,
                                      .keeps_connection = true};
constexpr PeerRoute relayed_reservation_route =
    relayed_route(reservation_route, "/peer/reservations/relayed");
constexpr std::chrono::seconds time_for_election{15}, reservation_retry_pause{1};

bool claims_only_itself(const std::string& node, const ReservationRequest& request) {
  return request.claims.empty() || (request.claims.size() == 1 && request.claims[0].node == node);
}

}  // namespace

ReservationLink::ReservationLink(ClusterContext& node, Decide decide)
    : node_(node), decide_(std::move(decide)) {
  node.peers.handle(reservation_route, [this](const PeerCall& call, NodeDone reply) {
    if (const auto writer = writer_to_relay_to(node_.peers, node_.leadership))
      return relay_request(node_.peers, relayed_reservation_route, call.from.subject,
                           {.node = *writer, .body = call.body}, std::move(reply));
    serve(call.from.subject, call.body, std::move(reply));
  });
  handle_relayed(node.peers, node.leadership, relayed_reservation_route,
                 std::bind_front(&ReservationLink::serve, this));
}

void ReservationLink::serve(const std::string& from, const Value& body, NodeDone reply) {
  Result<ReservationRequest> request = ReservationRequest::read(body);
  if (!request) return reply(fail(request.error()));
  if (!node_.leadership.is_leader())
    return reply(fail(Errc::unavailable, "reservation: this node is not the writer"));
  if (node_.leadership.is_networked() && std::ranges::count(node_.leadership.coordinators(), from) == 0) {
    // A worker's jobs share one name, so that it can neither release the claims of others nor pile up its own.
    if (!request->job.empty()) request->job = "of " + from;
    for (MachineClaim& claim : request->claims) claim.dependants.clear();
    if (!claims_only_itself(from, *request))
      return reply(fail(Errc::forbidden, "reservation: a worker may claim only itself"));
  }
  decide_(from, *request,
          [respond = std::make_shared<NodeDone>(std::move(reply))](const Clearances& clearances) {
            (*respond)(clearances_value(clearances));
          });
}

std::vector<std::string> ReservationLink::paths() const {
  const ClusterViewPtr view = node_.peers.members();
  std::vector<std::string> ids = paths_to_writer(node_.peers, node_.leadership);
  if (!node_.leadership.is_networked() && ids.empty()) {  // the first live node leads
    ids = node_.peers.live_others();
    ids.resize(std::min<std::size_t>(ids.size(), 1));
  }
  std::erase_if(ids, [&](const std::string& id) {
    const ClusterMember* const member = view->find(id);
    return member == nullptr || !member->is_living();
  });
  std::ranges::rotate(ids, std::ranges::find(ids, last_path_));
  return ids;
}

void ReservationLink::send(const ReservationRequest& request, Done done) {
  const std::vector<std::string>& coordinators = node_.leadership.coordinators();
  std::vector<std::string> all = paths();
  const bool may_elect = coordinators.size() >= 3 && !all.empty() && !node_.leadership.store().is_down();
  try_paths(std::move(all), request,
            node_.clock.now() + (may_elect ? time_for_election : std::chrono::seconds()), done);
}

void ReservationLink::try_paths(std::vector<std::string> paths, const ReservationRequest& request,
                                Instant give_up_at, const Done& done) {
  if (node_.is_stopping) return;
  const Instant now = node_.clock.now();
  if (node_.leadership.is_leader() || (paths.empty() && now >= give_up_at))
    return decide_(node_.facts.node_id, request, done);
  if (paths.empty()) {
    node_.loop.post_at(now + reservation_retry_pause,
                       [=, this] { try_paths(this->paths(), request, give_up_at, done); });
    return;
  }
  node_.peers.request(reservation_route, {.node = paths.front(), .body = request.to_value()},
                      [=, this](const Result<Value>& response) {
                        const Result<Clearances> clearances =
                            response ? read_clearances(*response, request) : fail(response.error());
                        const auto is_answered = [&](const MachineClaim& claim) {
                          return clearances->contains(claim.node);
                        };
                        if (!clearances || !std::ranges::all_of(request.claims, is_answered))
                          return try_paths({paths.begin() + 1, paths.end()}, request, give_up_at, done);
                        last_path_ = paths.front();
                        done(*clearances);
                      });
}

}  // namespace p2p
