// p2p_bench_hub_clients STATE_DIR HOST:PORT FIRST COUNT: many light nodes that dial out, in one process.
//
// Each has a certificate, a tunnel and end-to-end TLS as a real node has. It receives all announcements, but does not unpack the long
// ones, which a real machine does with its own CPU. It answers a job's calls as if the command had succeeded. The certificates are
// issued with the CA in a coordinator's STATE_DIR.
#include <cstdio>
#include <list>
#include <memory>
#include <string>

#include <fmt/format.h>

#include "base/json/json.hpp"
#include "model/protocol_level.hpp"
#include "net/http_server/http_server.hpp"
#include "net/sockets/byte_stream.hpp"
#include "net/sockets/dial_host.hpp"
#include "peer/frame.hpp"
#include "pki/certificate_request.hpp"
#include "pki/cluster_ca.hpp"
#include "state/cluster_keys.hpp"
#include "state/network_files.hpp"
#include "tunnel/member_feed.hpp"
#include "tunnel/stream_joins.hpp"
#include "tunnel/uplink.hpp"

namespace {

using namespace p2p;

template <class T>
T checked(Result<T> result) {
  if (!result) throw std::runtime_error(result.error().message());
  return *std::move(result);
}

/// The link on which a coordinator calls a node.
class LightLink final : private ByteStreamListener {
 public:
  LightLink(Loop& loop, RawConnection connection)
      : stream_(loop, std::move(connection.socket), connection.read, *this) {}

  bool is_closed = false;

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
  void on_closed(const std::string&) override { is_closed = true; }

  ByteStream stream_;
};

struct Cluster {
  Loop& loop;
  Log& log;
  Random& random;
  ClusterCa ca;
  std::string id;
  HostPort hub;
  std::shared_ptr<StreamBudget> budget = std::make_shared<StreamBudget>();
  gossip::Tags tags{{std::string(dial_out_tag), "1"}};  ///< complete when it has "ver"
  int dialling = 0;
};

class LightNode final : private HttpHandler, private ByteStreamListener {
 public:
  /// Thousands of handshakes at once would time out on the cores that they share here.
  static constexpr int max_dialling = 32;

  LightNode(Cluster& cluster, const std::string& id)
      : cluster_(cluster), id_(id), server_(cluster.loop, *this, cluster.log, {}, "") {
    Secret key = checked(make_private_key());
    const std::string& ca = cluster.ca.certificate();
    const std::string certificate = checked(cluster.ca.issue(
        checked(make_certificate_request(key)), {cluster.id, "worker", id}, {}, cluster.loop.clock().wall()));
    const TlsCertificate own{certificate + ca, std::move(key)};
    server_.require_tls(checked(TlsServer::make({"node.p2p-admin.internal", own, ca})));
    hub_.tls =
        checked(TlsClient::make({.server_name = "hub", .ca = ca, .checks_name = false, .certificate = &own}));
    hub_.hello.protocol = tunnel_protocol;
    dial();
  }

 private:
  void dial() {
    if (cluster_.dialling >= max_dialling) return dial_later();
    ++cluster_.dialling;
    connect_to(cluster_.loop, hub_, Uplink::dial_time, [this](Result<StreamSocket> socket) {
      --cluster_.dialling;
      if (!socket) return dial_later();
      socket_ = std::make_unique<ByteStream>(cluster_.loop, *std::move(socket), "",
                                             static_cast<ByteStreamListener&>(*this));
      tunnel_ = std::make_unique<Multiplexer>(
          Multiplexer::Side::client, cluster_.budget,
          Multiplexer::Events{.wants_output = [this] { cluster_.loop.post([this] { flush(); }); }});
      control_ = tunnel_->open(std::string(Tunnel::control_path));
      control_->listen({.received = std::bind_front(&LightNode::on_control_bytes, this)});
      send_row();
    });
  }
  void dial_later() {
    cluster_.loop.post_at(
        cluster_.loop.clock().now() + std::chrono::milliseconds(cluster_.random.next() % 2000),
        [this] { dial(); });
  }
  void send_row() {
    ClusterMember self;
    self.id = id_;
    self.tags = cluster_.tags;
    self.tags.set("inst", instance_);
    self.tags.set("proto_level", std::to_string(protocol_level));
    control_->send(encode_tunnel_message({{"type", "row"}, {"row", member_row(self)}}));
  }
  void flush() {
    if (socket_ != nullptr && tunnel_->take_output(socket_->output(), SIZE_MAX)) socket_->flush_soon();
  }
  std::size_t on_bytes(std::string_view unread) override {
    if (tunnel_->receive(unread)) flush();
    return unread.size();
  }
  void on_writable() override {}
  void on_closed(const std::string&) override {
    socket_.reset();
    tunnel_->close_streams();
    unread_.clear();
    to_skip_ = 0;
    dial_later();
  }

  void on_control_bytes(std::string_view bytes) {
    constexpr std::size_t head = 8;
    control_->consume(bytes.size());
    const std::size_t skipped = std::min(to_skip_, bytes.size());
    to_skip_ -= skipped;
    for (unread_ += bytes.substr(skipped); unread_.size() >= head;) {
      std::size_t size = 0;
      for (const char byte : unread_.substr(0, 4)) size = size << 8U | static_cast<unsigned char>(byte);
      if (const bool is_packed = unread_.compare(0, 4, unread_, 4, 4) != 0;
          !is_packed || !cluster_.tags.contains("ver")) {
        TunnelMessageReader reader(max_hub_message);
        reader.add(unread_);
        const std::optional<Value> message = checked(reader.next());
        if (!message) return;
        on_message(*message);
      }
      to_skip_ = head + size - std::min(head + size, unread_.size());
      unread_.erase(0, head + size).shrink_to_fit();
    }
  }

  /// The first node learns from a coordinator's row which tags a node with the same services has.
  void on_message(const Value& message) {
    for (std::size_t i = 0; i < message["rows"].size() && !cluster_.tags.contains("ver"); ++i) {
      if (message["rows"][i]["tags"]["role"] != Value("coordinator")) continue;
      cluster_.tags.merge(gossip::Tags(checked(read_member_row(message["rows"][i])).tags.all()));
      send_row();
    }
    if (message["type"] != Value("incoming")) return;
    const StreamPtr stream = tunnel_->open("/answer/" + message["ticket"].as_string());
    const Endpoint origin = checked(Endpoint::parse(message["address"].as_string(), 0));
    stream->listen({.answered = [this, stream, origin](const Result<void>& accepted) {
      if (!accepted) return stream->finish();
      std::erase_if(links_, [](const LightLink& link) { return link.is_closed; });
      server_.accept_relayed(checked(socket_for(cluster_.loop, stream)), origin, Relayed::member);
    }});
  }

  /// A notice of a new table is confirmed by sending it back.
  void on_request(const HttpRequest& request, HttpExchange& exchange) override {
    if (request.path != "/peer")
      return exchange.respond({.status = request.body.empty() ? 404 : 200, .body = request.body});
    exchange.upgrade("Upgrade: p2p-rpc/1\r\nConnection: Upgrade\r\n", [this](RawConnection connection) {
      links_.emplace_back(cluster_.loop, std::move(connection));
    });
  }
  std::size_t body_limit(const HttpRequest&) override { return 0; }
  std::string error_body(const Error& error, std::string&) override { return error.message(); }

  Cluster& cluster_;
  const std::string id_, instance_ = fmt::format("0-{:010x}", cluster_.random.next() >> 24U);
  HttpServer server_;
  ServerAddress hub_ = dial_host(cluster_.hub, {});
  std::list<LightLink> links_;
  std::unique_ptr<ByteStream> socket_;
  std::unique_ptr<Multiplexer> tunnel_;
  StreamPtr control_;
  std::string unread_;
  std::size_t to_skip_ = 0;
};

void run_light_nodes(const std::string& state_dir, const std::string& hub, int first, int count) {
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
  const auto add_next = [&](const auto& again) -> void {
    if (nodes.empty() || (cluster.tags.contains("ver") && cluster.dialling < LightNode::max_dialling))
      nodes.emplace_back(cluster, fmt::format("light-{:04}", first + std::ssize(nodes)));
    if (std::ssize(nodes) < count)
      loop.post_at(clock.now() + std::chrono::milliseconds(1), [again] { again(again); });
  };
  add_next(add_next);
  loop.run();
}

}  // namespace

int main(int count, char** words) try {
  if (count != 5) throw std::runtime_error("usage: p2p_bench_hub_clients STATE_DIR HOST:PORT FIRST COUNT");
  run_light_nodes(words[1], words[2], std::stoi(words[3]), std::stoi(words[4]));
  return 0;
} catch (const std::exception& error) {
  (void)std::fprintf(stderr, "%s\n", error.what());
  return 1;
}
