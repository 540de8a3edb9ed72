#include "gateway/gateway_feature.hpp"

#include "gateway/channel_routes.hpp"
#include "model/rights.hpp"

namespace p2p {
namespace {

constexpr std::size_t max_host_name = 253;

Result<std::uint16_t> forwarded_port(const ChannelRequest& request) {
  const Value& port = request.params["port"];
  if (port.kind() != Value::Kind::integer || port.as_int() < 1 || port.as_int() > 65535)
    return fail(Errc::invalid_params, "port: expected a number from 1 to 65535");
  return static_cast<std::uint16_t>(port.as_int());
}

/// A rule names machines, so it does not lead on to the other hosts of forward.allow.
Result<CallerPtr> admit_forward(NodeContext& node, const ChannelRequest& request) {
  const Result<std::uint16_t> port = forwarded_port(request);
  if (!port) return fail(port.error());
  if (const Value& host = request.params["host"];
      !host.is_null() && host != Value("localhost") && host != Value("127.0.0.1") && host != Value("::1"))
    return fail(
        Errc::forbidden,
        "forwarding to another host requires the admin role; a rule allows only ports of the machine itself",
        Value{{"reason", "rule"}});
  return node.peers.rights().admit(
      request.caller, {.action = Action::forward, .account = request.user, .port = *port}, {request.node});
}

void open_forward(NodeContext& node, const ChannelRequest& request, SocketDone done) {
  const Value &host = request.params["host"], &port = request.params["port"];
  if (const auto valid = forwarded_port(request); !valid) return done(fail(valid.error()));
  if (!host.is_null() &&
      (!host.is_string() || host.as_string().size() > max_host_name || host.as_string().contains('\0')))
    return done(fail(Errc::invalid_params, "host: expected a host name or an IP address"));
  const std::vector<std::string>& allowed = node.config.forward_allow;
  node.channels.start_task(
      {.kind = "forward",
       .user = request.user,
       .params =
           Value{{"host", host}, {"port", port}, {"allow", Value(Array(allowed.begin(), allowed.end()))}}},
      std::move(done));
}

class GatewayFeature final : public Feature {
 public:
  explicit GatewayFeature(NodeContext& node) : channels_(node) {
    add_channel_routes(node, channels_);
    node.channels.add({.name = "forward",
                       .open = std::bind_front(&open_forward, std::ref(node)),
                       .admit = std::bind_front(&admit_forward, std::ref(node))});
  }

  void cluster_changed(const ClusterViewPtr& view, std::span<const std::string_view> /*events*/) override {
    channels_.close_to_lost_nodes(*view);
  }
  void tick() override { channels_.close_after_logins(); }
  void begin_stop() override { channels_.close_all(); }

 private:
  OpenChannels channels_;
};

}  // namespace

Installed install_gateway(NodeContext& node) { return std::make_unique<GatewayFeature>(node); }

}  // namespace p2p
