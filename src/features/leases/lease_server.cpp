#include "leases/lease_server.hpp"

#include "feature/placements.hpp"
#include "fleet/writer_relay.hpp"
#include "model/value_text.hpp"

namespace p2p {
namespace {

constexpr PeerRoute relayed_leases_route = relayed_route(lease_batch_route, "/peer/leases/relayed");
/// It is shorter than the sender's timeout, so that the sender gets a response and keeps its connection.
constexpr std::chrono::seconds lease_relay_timeout{4};
constexpr std::array<std::string_view, 3> lease_actions{"acquire", "renew", "release"};

Result<std::vector<LeaseMessage>> read_lease_batch(const Value& body) {
  const Value& rows = body["requests"];
  if (!rows.is_array() || rows.size() == 0 || rows.size() > max_lease_batch)
    return fail(Errc::invalid_request, "requests: expected a list of 1 to 1024 requests");
  std::vector<LeaseMessage> messages;
  for (const Value& row : rows.as_array()) {
    Result<LeaseMessage> message = LeaseMessage::read(row);
    if (!message) return fail(message.error());
    messages.push_back(*std::move(message));
  }
  return messages;
}

}  // namespace

Value LeaseMessage::to_value() const {
  return {{"action", lease_actions.at(static_cast<std::size_t>(request.kind))},
          {"service", service},
          {"lock", lock},
          {"tenure", request.tenure},
          {"term", request.term},
          {"reads_length", true}};
}

Result<LeaseMessage> LeaseMessage::read(const Value& body) {
  const auto action = std::ranges::find(lease_actions, plain_text(body["action"]));
  const std::int64_t tenure = body["tenure"].kind() == Value::Kind::integer ? body["tenure"].as_int() : -1;
  const auto is_text = [&](const char* key) {
    return body[key].is_string() && body[key].as_string().size() <= max_text;
  };
  if (action == lease_actions.end() || tenure < 0 || tenure == INT64_MAX || !is_text("service") ||
      !is_text("lock") || !is_text("term"))
    return fail(Errc::invalid_request, "lease: expected action, service, lock, tenure and term");
  return LeaseMessage{
      body["service"].as_string(),
      body["lock"].as_string(),
      {static_cast<LeaseRequest::Kind>(action - lease_actions.begin()), tenure, body["term"].as_string()}};
}

LeaseServer::LeaseServer(LeasesContext& node) : node_(node) {
  handle_relayed(node.peers, node.leadership, relayed_leases_route,
                 std::bind_front(&LeaseServer::decide, this));
  node.peers.handle(lease_batch_route, [this](const PeerCall& call, NodeDone reply) {
    serve(call.from.subject, call.body, std::move(reply));
  });
}

void LeaseServer::follow_term() {
  const LeaseTime now = node_.clock.now().time_since_epoch();
  const std::string_view group = node_.leadership.store().group();
  if (group.empty() || group != group_) in_group_since_ = now;
  group_ = group;
  if (!node_.leadership.is_networked() || !node_.leadership.is_leader()) return table_.reset();
  if (table_ && store_term_ == node_.leadership.store().term()) return;
  store_term_ = node_.leadership.store().term();
  table_.emplace(std::to_string(node_.random.next()), now, in_group_since_,
                 node_.placements->placed_so_far());
}

void LeaseServer::serve(const std::string& from, const Value& body, NodeDone reply) {
  const std::optional<std::string> writer = writer_to_relay_to(node_.peers, node_.leadership);
  if (!writer) return decide(from, body, std::move(reply));
  if (const auto messages = read_lease_batch(body); !messages) return reply(fail(messages.error()));
  // An error would close the sender's connection.
  relay_request(node_.peers, relayed_leases_route, from,
                {.node = *writer, .body = body, .timeout = lease_relay_timeout},
                [reply = std::move(reply)](Result<Value> response) mutable {
                  reply(std::move(response).value_or(Value::object()));
                });
}

/// The writer confirms its term before it grants anything.
///
///  1. The writer is cut off from the other coordinators, and they elect a new one.
///  2. The old writer has not noticed yet, and receives a renewal from a node that still reaches it.
///  3. Its empty write to the coordinators' store fails, so it responds as a node that is not the writer.
///  4. The holder asks the next coordinator. The old writer has not extended a lease behind its successor's back.
void LeaseServer::decide(const std::string& from, const Value& body, NodeDone reply) {
  Result<std::vector<LeaseMessage>> batch = read_lease_batch(body);
  if (!batch) return reply(fail(batch.error()));
  follow_term();
  if (!table_) return reply(Value::object());
  auto respond = [this, from, messages = *std::move(batch), term = table_->term(),
                  reply = std::move(reply)](const Result<void>& confirmed) mutable {
    follow_term();
    if (!confirmed || !table_ || table_->term() != term) return reply(Value::object());
    Array results;
    for (const LeaseMessage& message : messages) results.push_back(decide_one(*table_, from, message));
    reply(Value{{"results", std::move(results)}});
  };
  node_.leadership.store().replace_as_writer({}, std::move(respond));
}

/// Only a node on which the service is placed gets the lease, with one exception:
///
///  1. A deployment removes an exclusive program from web-1, which begins to stop it.
///  2. That may take longer than a lease lasts, and a program is killed when its lease ends.
///  3. So web-1 may renew the lease within the program's time to stop, but may not acquire it again.
Value LeaseServer::decide_one(LeaseTable& table, const std::string& from, const LeaseMessage& message) const {
  const bool is_placed = node_.placements->epoch(message.service, from) > 0U;
  const bool is_finishing = message.request.kind == LeaseRequest::Kind::renew &&
                            node_.placements->may_be_stopping(message.service, from);
  const Failover failover = node_.placements->failover(message.service);
  if (table.decide(message.service, from + ' ' + message.lock, message.request, is_placed || is_finishing,
                   node_.clock.now().time_since_epoch(), failover))
    return {{"term", table.term()}, {"length_ms", lease_length(failover.setting).count()}, {"refusal", ""}};
  return {{"term", ""},
          {"refusal",
           is_placed ? "an earlier copy may still hold it, for up to 40 s" : "this copy has been replaced"}};
}

}  // namespace p2p
