#include "fleet/writer_relay.hpp"

#include <algorithm>

#include "auth/jwt_parts.hpp"
#include "model/error_table.hpp"
#include "model/value_text.hpp"

namespace p2p {

std::vector<std::string> paths_to_writer(const Peers& peers, const Leadership& leadership) {
  std::vector<std::string> ids = leadership.coordinators();
  if (ids.empty()) {
    const ClusterViewPtr view = peers.members();
    if (const ClusterMember* const only = leadership.coordinator_in(*view)) ids.push_back(only->id);
  }
  std::erase(ids, peers.self());
  return ids;
}

std::optional<std::string> writer_to_relay_to(const Peers& peers, const Leadership& leadership) {
  if (!leadership.is_standby()) return std::nullopt;
  const ClusterViewPtr view = peers.members();
  const ClusterMember* const writer = view->find(leadership.coordinators().front());
  if (writer == nullptr || writer->is_self || !writer->is_living()) return std::nullopt;
  return writer->id;
}

void relay_request(Peers& peers, const PeerRoute& route, const std::string& from, PeerMessage message,
                   NodeDone done) {
  message.body.set("node", from);
  message.purpose = std::string(route.pattern) + " for " + from;
  peers.request(route, std::move(message), std::move(done));
}

Value result_row(Result<Value> result) {
  if (result) return {{"result", *std::move(result)}};
  const Error& error = result.error();
  return {{"code", error_entry(error.code()).name}, {"message", error.message()}, {"detail", error.detail()}};
}

std::optional<Result<Value>> read_result_row(const Value& row) {
  if (const Value* const result = row.find("result")) return Result<Value>(*result);
  const std::optional<Errc> code = errc_of_name(plain_text(row["code"]));
  if (!code) return std::nullopt;
  return Result<Value>(fail(*code, plain_text(row["message"]), row["detail"]));
}

void handle_relayed(Peers& peers, const Leadership& leadership, const PeerRoute& route,
                    RelayedHandler handler) {
  peers.handle(route, [&leadership, handler = std::move(handler)](const PeerCall& call, NodeDone reply) {
    const Value& node = call.body["node"];
    if (!node.is_string() || !is_subject(node.as_string()))
      return reply(fail(Errc::invalid_request, "node: expected the id of a node"));
    if (std::ranges::count(leadership.coordinators(), call.from.subject) == 0)
      return reply(fail(Errc::forbidden, "only a coordinator may send a request for another node"));
    handler(node.as_string(), call.body, std::move(reply));
  });
}

}  // namespace p2p
