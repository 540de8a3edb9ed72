#include "fleet/peers.hpp"

#include "auth/jwt_parts.hpp"

namespace p2p {
namespace {

HttpFetchRequest http_request(const PeerRoute& route, const PeerMessage& message) {
  return {.target = std::string(route.pattern.substr(0, route.pattern.find('{'))) + message.path,
          .json = route.verb == "POST" ? json::dump(message.body) : std::string(),
          .body_limit = route.max_response,
          .timeout = message.timeout.count() > 0 ? message.timeout : route.timeout};
}

/// Deletes itself after the last row.
class RowCallbacks final : public BroadcastListener {
 public:
  RowCallbacks(std::function<void(FanOutRow&)> on_row, Job done)
      : on_row_(std::move(on_row)), done_(std::move(done)) {}

 private:
  std::string_view on_row(FanOutRow row) override {
    on_row_(row);
    return row.outcome;
  }
  void on_broadcast_ended() override {
    const std::unique_ptr<RowCallbacks> self(this);
    done_();
  }

  const std::function<void(FanOutRow&)> on_row_;
  Job done_;
};

}  // namespace

std::vector<std::string> Peers::live_others() const {
  const ClusterViewPtr view = members();
  std::vector<std::string> ids;
  for (const ClusterMember& member : view->members())
    if (!member.is_self && member.is_living() && member.is_node()) ids.push_back(member.id);
  return ids;
}

void Peers::request_text(const PeerRoute& route, PeerMessage message, TextDone done) {
  HttpFetchRequest http = http_request(route, message);
  network_.send(
      {.node = std::move(message.node),
       .purpose = message.purpose.empty() ? std::to_string(++requests_) : std::move(message.purpose),
       .target = std::move(http.target),
       .json = std::move(http.json),
       .body_limit = http.body_limit,
       .timeout = http.timeout,
       .keeps_connection = route.keeps_connection},
      std::move(done));
}

void Peers::request(const PeerRoute& route, PeerMessage message, NodeDone done) {
  auto parse = [node = message.node, limits = route.response_limits,
                done = std::move(done)](const Result<std::string>& response) mutable {
    if (!response) return done(fail(response.error()));
    Result<Value> document = json::parse(*response, limits);
    if (document) return done(std::move(document));
    done(fail(Errc::unavailable, node + " sent an invalid response: " + document.error().message()));
  };
  request_text(route, std::move(message), std::move(parse));
}

void Peers::request_at(const ServerAddress& address, const PeerRoute& route, const PeerMessage& message,
                       HttpFetchCallback done) const {
  http_fetch(*network_.sockets, address, http_request(route, message), std::move(done));
}

void Peers::connect(const PeerRoute& route, PeerMessage message, ConnectionDone done) {
  HttpFetchRequest http = http_request(route, message);
  network_.connect(
      {.node = std::move(message.node),
       .purpose = std::to_string(++requests_),
       .target = std::move(http.target),
       .json = std::move(http.json),
       .upgrade = std::string(channel_protocol),
       .timeout = http.timeout,
       .keeps_connection = route.keeps_connection},
      [done = std::move(done)](Result<PeerHttpClient::Connection> connection) mutable {
        if (!connection) return done(fail(std::move(connection.error())));
        done(RawConnection{
            std::move(connection->socket), {}, std::move(connection->read), std::move(connection->reuse)});
      });
}

void Peers::call_all(BroadcastOptions options, std::vector<std::string> nodes, BroadcastOrigin origin,
                     std::function<void(FanOutRow& row)> on_row, Job done) const {
  auto listener = std::make_unique<RowCallbacks>(std::move(on_row), std::move(done));
  std::make_shared<Broadcast>(std::move(options), std::move(nodes), std::move(origin), *network_.rpc, loop_,
                              *listener.release())
      ->start();
}

void Peers::call_as_node(OwnCall own, NodeDone done) const {
  auto caller = std::make_shared<Caller>();
  caller->subject = "service:node@" + self_;
  caller->role = own.role;
  caller->expires = WallTime::max();
  CallRequest request;
  request.path = {own.service, own.method};
  request.target = own.node;
  request.params = std::move(own.params);
  request.caller = std::move(caller);
  request.options.timeout_ns = std::chrono::nanoseconds(own.timeout).count();
  call(std::move(request), "this node", std::move(done));
}

void run_before_start(const Clock& clock, const std::function<void(Peers& peers, Job done)>& work) {
  Loop loop(clock, nullptr);
  Peers peers(loop, {}, {.sockets = &loop});
  loop.post([&] { work(peers, [&loop] { loop.stop(); }); });
  loop.run();
}

Value forwarded_actor(const Caller& by) { return {{"subject", by.subject}, {"role", role_name(by.role)}}; }

Result<AuditEvent> forwarded_event(const PeerCall& call, std::string action, std::string object, Role least) {
  const Value &subject = call.body["actor"]["subject"], &role = call.body["actor"]["role"];
  if (!subject.is_string() || !role.is_string() || !is_subject(subject.as_string()))
    return fail(
        Errc::invalid_request,
        "refused a malformed request from node " + call.from.subject +
            ": actor must be an object with subject and role; check that both nodes run the same release");
  auto by = std::make_shared<Caller>();
  by->subject = subject.as_string();
  by->role = role_of(role.as_string());
  by->amr = "node";
  if (!covers(by->role, least))
    return fail(Errc::forbidden, "this requires the " + std::string(role_name(least)) + " role",
                Value{{"reason", "role"}});
  AuditEvent event = call.event;
  event.caller = std::move(by);
  event.peer = "via " + call.from.subject + ' ' + event.peer;
  event.action = std::move(action);
  event.object = std::move(object);
  return event;
}

}  // namespace p2p
