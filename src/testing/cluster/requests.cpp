#include "testing/cluster/requests.hpp"

#include <algorithm>

#include "testing/cluster/cluster.hpp"

namespace p2p::sim {

using namespace std::chrono_literals;

namespace {

std::chrono::microseconds transit_time(Cluster& cluster) {
  constexpr std::size_t messages_per_delay = 300;
  if (cluster.has_random_faults() && cluster.dice.one_in(messages_per_delay))
    return cluster.dice.between(100ms, 6s);
  return cluster.dice.between(200us, 5ms);
}

/// What is left of a handler's error after HTTP: its code, message and hint.
Error as_received(const std::string& node, const Error& error) {
  Errc code = error.code();
  if (code == Errc::overloaded) code = Errc::unavailable;
  if (code == Errc::service_not_found) code = Errc::not_found;
  Error received(code, node + ": " + error.message());
  if (const Value& hint = error.detail()["hint"]; hint.is_string()) received.with("hint", hint);
  return received;
}

/// None if the target does not fit the pattern, whose parameters are all at its end.
std::optional<std::array<std::string_view, 2>> path_parameters(std::string_view pattern,
                                                               std::string_view target) {
  const std::size_t brace = pattern.find('{');
  if (brace == std::string_view::npos ? target != pattern : !target.starts_with(pattern.substr(0, brace)))
    return std::nullopt;
  const std::string_view rest = target.substr(std::min(brace, target.size()));
  const std::size_t slash = rest.find('/');
  if (slash == std::string_view::npos) return std::array{rest, std::string_view()};
  return std::array{rest.substr(0, slash), rest.substr(slash + 1)};
}

}  // namespace

/// It outlives both nodes.
struct Requests::Message {
  Cluster* cluster;
  Machine *from, *to;
  std::uint64_t start_of_sender, number;
  std::string target, json;
};

// ---------------------------------------------------------------- the sender

Result<void> Requests::admit(const PeerHttpRequest& request) const {
  const ClusterViewPtr view = node_.gossip.members();
  const ClusterMember* const member = view->find(request.node);
  if (member == nullptr) return fail(Errc::node_not_found, "no node " + request.node);
  if (!member->is_living()) return fail(Errc::node_unreachable, request.node + " is off");
  for (const auto& [number, other] : pending_)
    if (other.node == request.node && other.purpose == request.purpose)
      return fail(Errc::overloaded, request.node + " has not responded to the previous request");
  return {};
}

void Requests::send(PeerHttpRequest request, Peers::TextDone done) {
  if (auto admitted = admit(request); !admitted)
    return node_.loop.post(
        [error = admitted.error(), done = std::move(done)]() mutable { done(fail(error)); });

  const std::uint64_t number = ++last_number_;
  const Executor::TimerId timer = node_.loop.post_after(request.timeout, [this, number, id = request.node] {
    end(number, fail(Errc::timeout, id + " did not respond in time"));
  });
  const std::string instance(node_.gossip.members()->find(request.node)->tag("inst"));
  pending_.emplace(number, Pending{request.node, instance, request.purpose, timer, std::move(done)});

  Cluster& cluster = node_.cluster;
  Message message{&cluster,
                  &node_.machine,
                  &cluster.machine(request.node),
                  node_.machine.starts,
                  number,
                  std::move(request.target),
                  std::move(request.json)};
  cluster.world.post_after(transit_time(cluster), [message = std::move(message)] { arrive(message); });
}

void Requests::cluster_changed(const ClusterView& view) {
  for (const auto& [number, request] : pending_) {
    const ClusterMember* const member = view.find(request.node);
    if (member == nullptr || !member->is_living() || member->tag("inst") != request.instance)
      end_later(number, fail(Errc::node_unreachable, request.node + " has gone"));
  }
}

void Requests::reset_connections_to(const Machine& other) {
  for (const auto& [number, request] : pending_)
    if (request.node == other.id)
      end_later(number, fail(Errc::node_unreachable, other.id + " has closed the connection"));
}

void Requests::end_later(std::uint64_t number, Result<std::string> response) {
  node_.loop.post(
      [this, number, response = std::move(response)]() mutable { end(number, std::move(response)); });
}

void Requests::end(std::uint64_t number, Result<std::string> response) {
  auto request = pending_.extract(number);
  if (!request) return;
  node_.loop.cancel(request.mapped().timer);
  request.mapped().done(std::move(response));
}

// ---------------------------------------------------------------- the receiver

void Requests::arrive(const Message& message) {
  Machine& to = *message.to;
  if (!to.has_power || message.cluster->is_cut(*message.from, to)) return;
  if (to.node == nullptr)
    return respond(message, fail(Errc::node_unreachable, to.id + " has refused the connection"));
  to.node->loop.post([message] { message.to->node->requests.serve(message); });
}

void Requests::serve(const Message& message) {
  if (!message.from->is_member)
    return respond(message, fail(Errc::unauthenticated, "this machine has been removed"));
  for (const Peers::Handled& handled : node_.context.peers.handlers()) {
    const auto parameters = path_parameters(handled.route.pattern, message.target);
    if (!parameters || (handled.route.verb == "GET") != message.json.empty()) continue;
    if (handled.route.scope.starts_with("admin:") && !message.from->is_coordinator)
      return respond(message, fail(Errc::forbidden, message.to->id + " does not allow this request"));
    Caller sender;
    sender.subject = message.from->id;
    const PeerCall call{.from = sender,
                        .body = json::parse(message.json).value_or(Value::object()),
                        .path_params = *parameters};
    return handled.handler(
        call, [message, is_text = !handled.route.content_type.empty()](const Result<Value>& result) {
          if (!result) return respond(message, fail(as_received(message.to->id, result.error())));
          respond(message, is_text ? result->as_string() : json::dump(*result));
        });
  }
  respond(message, fail(Errc::not_found, message.to->id + " does not have the requested document"));
}

void Requests::respond(const Message& message, Result<std::string> response) {
  Cluster& cluster = *message.cluster;
  cluster.world.post_after(transit_time(cluster), [message, response = std::move(response)]() mutable {
    const Machine& sender = *message.from;
    const bool is_waiting = sender.node != nullptr && sender.starts == message.start_of_sender;
    if (is_waiting && !message.cluster->is_cut(sender, *message.to))
      sender.node->requests.end_later(message.number, std::move(response));
  });
}

}  // namespace p2p::sim
