// p2p_bench_hub_clients STATE_DIR HOST:PORT COUNT: many light nodes that dial out, in one process.
//
// Each has a certificate, a tunnel and end-to-end TLS as a real node has, and parses all announcements. It keeps no view, and
// answers a job's calls as if the command had succeeded. The certificates are issued with the CA in a coordinator's STATE_DIR.
#include <cstdio>
#include <list>
#include <memory>
#include <string>

#include <fmt/format.h>

#include "base/json.hpp"
#include "net/byte_stream.hpp"
#include "net/http_server.hpp"
#include "peer/frame.hpp"
#include "pki/certificate_request.hpp"
#include "pki/cluster_ca.hpp"
#include "state/cluster_keys.hpp"
#include "state/network_files.hpp"
#include "tunnel/member_feed.hpp"
#include "tunnel/uplink.hpp"

namespace {

using namespace p2p;

template <class T>
T checked(Result<T> result) {
  if (!result) throw std::runtime_error(result.error().message());
  return *std::move(result);
}

/// The link on which the coordinator calls a node.
class LightLink final : private ByteStreamListener {
 public:
  LightLink(Loop& loop, RawConnection connection)
      : stream_(loop, std::move(connection.socket), connection.read, *this) {}

 private:
  std::size_t on_bytes(std::string_view unread) override {
    std::size_t used = 0;
    while (const std::optional<Frame> frame = checked(read_frame(unread.substr(used)))) {
      used += frame->size;
      if (frame->type == FrameType::ping) const FrameWriter pong(stream_.output(), FrameType::pong, 0);
      if (frame->type != FrameType::call) continue;
      const FrameWriter result(stream_.output(), FrameType::result, frame->id);
      ResultFrame::write_head(stream_.output(), -1, 0);
      const bool is_read = checked(CallFrame::read(frame->body)).path.ends_with("read_command");
      stream_.output() +=
          is_read ? R"({"chunks":[],"next":0,"ended":{"status":"done","return_code":0}})" : "{}";
    }
    return used;
  }
  void on_writable() override {}
  void on_closed(const std::string&) override {}

  ByteStream stream_;
};

struct Cluster {
  Loop& loop;
  Log& log;
  Random& random;
  ClusterCa ca;
  std::string id;
  HostPort hub;
  std::shared_ptr<TunnelResources> resources = std::make_shared<TunnelResources>();
};

class LightNode final : private HttpHandler {
 public:
  /// `on_members` gets each announcement.
  LightNode(Cluster& cluster, const std::string& id, gossip::Tags tags,
            std::function<void(const Value&)> on_members)
      : parts_{cluster.loop, cluster.log, cluster.random, cluster.resources},
        server_(cluster.loop, *this, cluster.log, {}, "") {
    Secret key = checked(make_private_key());
    const std::string& ca = cluster.ca.certificate();
    const std::string certificate = checked(cluster.ca.issue(
        checked(make_certificate_request(key)), {cluster.id, "worker", id}, {}, cluster.loop.clock().wall()));
    const TlsCertificate own{certificate + ca, std::move(key)};
    server_.require_tls(checked(TlsServer::make({"node.p2p-admin.internal", own, ca})));
    parts_.trust.client =
        checked(TlsClient::make({.server_name = "hub", .ca = ca, .checks_name = false, .certificate = &own}));
    parts_.trust.identify = [](const TlsPeer& peer) { return CertificateIdentity::parse(peer.uri); };
    parts_.self.id = id;
    parts_.self.tags = std::move(tags);
    parts_.is_connected = [](const std::string&) { return false; };
    parts_.lost = parts_.conflict = [](const std::string&) {};
    parts_.members = [on_members = std::move(on_members)](const std::string&, const Value& message) {
      on_members(message);
      return Result<void>();
    };
    parts_.incoming = [this](RelayedConnection relayed) {
      server_.accept_relayed(std::move(relayed.socket), relayed.origin, Relayed::member);
    };
    uplink_ = std::make_unique<Uplink>(parts_, HubTarget{{}, {cluster.hub}});
  }

  void tick() { uplink_->tick(); }
  void use_tags(gossip::Tags tags) {
    parts_.self.tags = std::move(tags);
    uplink_->send_row();
  }

 private:
  /// A notice of a new table is confirmed by sending it back.
  void on_request(const HttpRequest& request, HttpExchange& exchange) override {
    if (request.path != "/peer")
      return exchange.respond({.status = request.body.empty() ? 404 : 200, .body = request.body});
    exchange.upgrade("Upgrade: p2p-rpc/1\r\nConnection: Upgrade\r\n", [this](RawConnection connection) {
      link_ = std::make_unique<LightLink>(parts_.loop, std::move(connection));
    });
  }
  std::size_t body_limit(const HttpRequest&) override { return 0; }
  std::string error_body(const Error& error, std::string&) override { return error.message(); }

  Uplink::Parts parts_;
  HttpServer server_;
  std::unique_ptr<LightLink> link_;
  std::unique_ptr<Uplink> uplink_;
};

void tick_all(Loop& loop, std::list<LightNode>& nodes) {
  for (LightNode& node : nodes) node.tick();
  loop.post_at(loop.clock().now() + std::chrono::seconds(1), [&] { tick_all(loop, nodes); });
}

/// The first node learns from the coordinator's row which tags a node with the same services has.
void run_light_nodes(const std::string& state_dir, const std::string& hub, int count) {
  const SystemClock clock;
  SystemRandom random;
  Log log(LogLevel::error);
  Loop loop(clock, nullptr);
  const StateDir state = checked(StateDir::open(state_dir));
  CaFiles files = checked(read_ca(state));
  Cluster cluster{
      loop,
      log,
      random,
      checked(ClusterCa::load(files.certificate, std::move(files.private_key).value_or(Secret()))),
      checked(read_cluster_id(state)),
      checked(split_host_port(hub, 0))};
  std::list<LightNode> nodes;
  gossip::Tags tags{{"inst", "0-" + std::to_string(random.next())}, {std::string(dial_out_tag), "1"}};
  const auto add_next = [&](const auto& again) -> void {
    if (std::ssize(nodes) == count) return;
    nodes.emplace_back(cluster, fmt::format("light-{:04}", nodes.size()), tags, [](const Value&) {});
    loop.post([again] { again(again); });
  };
  nodes.emplace_back(cluster, "light-0000", tags, [&](const Value& message) {
    for (const Value& row : message["rows"].as_array()) {
      if (tags.contains("ver") || row["tags"]["role"] != Value("coordinator")) continue;
      tags.merge(gossip::Tags(checked(read_member_row(row)).tags.all()));
      nodes.front().use_tags(tags);
      add_next(add_next);
    }
  });
  tick_all(loop, nodes);
  loop.run();
}

}  // namespace

int main(int count, char** words) try {
  if (count != 4) throw std::runtime_error("usage: p2p_bench_hub_clients STATE_DIR HOST:PORT COUNT");
  run_light_nodes(words[1], words[2], std::stoi(words[3]));
  return 0;
} catch (const std::exception& error) {
  (void)std::fprintf(stderr, "%s\n", error.what());
  return 1;
}
