// The other end of a tunnel may send anything: as frames, and as the messages in them. The address of a proxy is parsed too.
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <string>
#include <string_view>

#include "base/json/json.hpp"
#include "net/http_client/http_proxy.hpp"
#include "tunnel/member_feed.hpp"
#include "tunnel/relayed_members.hpp"
#include "tunnel/stream_joins.hpp"
#include "tunnel/tunnel_message.hpp"

namespace {

using namespace p2p;

/// The server joins its streams in pairs, as a hub does. In the end none of its budget is in use.
void check_frames(std::string_view bytes) {
  const auto budget = std::make_shared<StreamBudget>();
  {
    StreamPtr waiting;
    Multiplexer client(Multiplexer::Side::client, budget, {[] {}});
    Multiplexer server(Multiplexer::Side::server, budget,
                       {[] {},
                        [&waiting](const StreamPtr& stream, std::string_view) {
                          stream->accept();
                          if (waiting != nullptr) join_streams(waiting, stream, [](std::size_t) {});
                          waiting = stream;
                        }});
    std::string greeting, output;
    for (const char* path : {"/control", "/open/a/b"}) client.open(path)->send("x");
    if (!client.take_output(greeting, SIZE_MAX) || !server.receive(greeting)) std::abort();
    if (!server.take_output(output, SIZE_MAX) || !client.receive(output)) std::abort();
    for (Multiplexer* side : {&client, &server})
      if (side->receive(bytes)) (void)side->take_output(output, SIZE_MAX);
    server.close_streams();
  }
  if (budget->queued != 0 || budget->widened != 0) std::abort();
}

void check_message(const Value& message) {
  RelayedMembers members("self", "site");
  std::vector<gossip::MemberEvent> events;
  (void)TunnelEvent::read(message);
  for (const char* hub : {"a", "b", "a"})
    if (members.apply(hub, message, {})) (void)members.update({}, events);
  for (const auto& [id, member] : members.members())
    if (!read_member_row(member_row(member)) && member.tag("role") != "worker") std::abort();
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  check_frames(bytes);
  TunnelMessageReader reader(max_node_message);
  reader.add(bytes);
  while (const std::optional<Value> message = reader.next().value_or(std::nullopt)) check_message(*message);
  if (const Result<Value> message = json::parse(bytes)) check_message(*message);
  (void)ProxyRules{HttpProxy::parse(bytes).value_or(HttpProxy()), std::string(bytes)}.proxy_for(
      {"10.1.2.3", 443});
  return 0;
}
