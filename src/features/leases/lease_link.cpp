#include "leases/lease_link.hpp"

#include "feature/placements.hpp"
#include "model/value_text.hpp"

namespace p2p {
namespace {

constexpr PeerRoute lease_route{.verb = "POST", .pattern = "/peer/leases", .keeps_connection = true};
constexpr std::array<std::string_view, 3> lease_actions{"acquire", "renew", "release"};
constexpr std::size_t max_lease_text = 128;

}  // namespace

LeaseLink::LeaseLink(NodeContext& node) : node_(node) {
  node.peers.handle(lease_route, [this](const PeerCall& call, NodeDone reply) {
    serve(call.from.subject, call.body, std::move(reply));
  });
}

/// Asks all coordinators at once, so that one that hangs costs none of the lease's time.
void LeaseLink::send(const std::string& service, const std::string& lock, const LeaseRequest& request,
                     const Responded& responded) {
  const Value body{{"action", lease_actions.at(static_cast<std::size_t>(request.kind))},
                   {"service", service},
                   {"lock", lock},
                   {"tenure", request.tenure},
                   {"term", request.term}};
  const auto done = [responded](const Result<Value>& response) {
    if (response && (*response)["term"].is_string())
      responded((*response)["term"].as_string(),
                plain_text((*response)["refusal"]).substr(0, max_lease_text));
  };
  if (node_.leadership.is_leader())
    node_.loop.post([this, body, done] { serve(node_.facts.node_id, body, done); });
  else if (node_.leadership.coordinators().empty())
    node_.leadership.forward_to_leader(lease_route, {.body = body}, done);
  for (const std::string& id : node_.leadership.coordinators())
    if (id != node_.facts.node_id) node_.peers.request(lease_route, {.node = id, .body = body}, done);
}

void LeaseLink::follow_term() {
  if (!node_.leadership.is_networked() || !node_.leadership.is_leader()) return table_.reset();
  if (table_ && store_term_ == node_.leadership.store().term()) return;
  store_term_ = node_.leadership.store().term();
  table_.emplace(std::to_string(node_.random.next()), node_.clock.now().time_since_epoch(),
                 node_.placements->placed_so_far());
}

void LeaseLink::serve(const std::string& from, const Value& body, NodeDone reply) {
  const auto action = std::ranges::find(lease_actions, plain_text(body["action"]));
  const std::int64_t tenure = body["tenure"].kind() == Value::Kind::integer ? body["tenure"].as_int() : -1;
  const auto is_text = [&](const char* key) {
    return body[key].is_string() && body[key].as_string().size() <= max_lease_text;
  };
  if (action == lease_actions.end() || tenure < 0 || tenure == INT64_MAX || !is_text("service") ||
      !is_text("lock") || !is_text("term"))
    return reply(fail(Errc::invalid_request, "lease: expected action, service, lock, tenure and term"));
  const LeaseRequest request{static_cast<LeaseRequest::Kind>(action - lease_actions.begin()), tenure,
                             body["term"].as_string()};
  follow_term();
  if (!table_) return reply(Value::object());
  auto decide = [this, from, body, request, term = table_->term(),
                 reply = std::move(reply)](const Result<void>& confirmed) mutable {
    follow_term();
    if (!confirmed || !table_ || table_->term() != term) return reply(Value::object());
    const std::string& service = body["service"].as_string();
    const bool is_placed = node_.placements->epoch(service, from) > 0U;
    if (table_->decide(service, from + ' ' + body["lock"].as_string(), request, is_placed,
                       node_.clock.now().time_since_epoch()))
      return reply(Value{{"term", term}, {"refusal", ""}});
    reply(Value{{"term", ""},
                {"refusal", is_placed ? "an earlier copy may still hold it, for up to 40 s"
                                      : "this copy has been replaced"}});
  };
  node_.leadership.store().replace_as_writer({}, std::move(decide));
}

}  // namespace p2p
