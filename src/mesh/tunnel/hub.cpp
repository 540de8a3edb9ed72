#include "tunnel/hub.hpp"

#include <algorithm>

#include "base/json/json.hpp"

namespace p2p {
namespace {

constexpr std::string_view open_prefix = "/open/", answer_prefix = "/answer/";

}  // namespace

Hub::~Hub() {
  loop_.cancel(publish_timer_);
  for (auto& [number, client] : clients_) {
    client.tunnel->send({{"type", "go_away"}});
    client.tunnel->abandon();
  }
}

void Hub::configure(HubSettings settings, TunnelTrust trust) {
  if (settings.listen != settings_.listen) port_.reset();
  if (settings_.admits_users && !settings.admits_users) switchboard_.end_guests();
  settings_ = std::move(settings);
  trust_ = std::move(trust);
  retires_at_ = Instant::max();
  listen();
  for (auto& [number, client] : clients_)
    if (const Result<CertificateIdentity> known = trust_.identify(client.certificate); !known)
      refuse(client, "removed", known.error().message(), known.error().detail());
}

void Hub::retire() {
  port_.reset();
  retires_at_ = std::min(retires_at_, loop_.clock().now() + retirement_time);
}

void Hub::listen() {
  if (port_ != nullptr || is_retiring()) return;
  Result<std::unique_ptr<TlsPort>> port =
      TlsPort::listen(loop_, settings_.listen,
                      {tunnel_protocol, [this] { return trust_.server; },
                       std::bind_front(&Hub::on_tunnel, this), std::bind_front(&Hub::on_guest, this)});
  if (!port) {
    if (std::exchange(listen_error_, port.error().message()) != listen_error_)
      log_.error("Hub", "{}; no machine can dial this hub; retrying every second", listen_error_);
    return;
  }
  port_ = *std::move(port);
  listen_error_.clear();
  log_.info("Hub", "accepting tunnels on {}", port_->address().text());
}

void Hub::tick() {
  port_ != nullptr ? port_->tick() : listen();
  switchboard_.tick();
  const Instant now = loop_.clock().now();
  for (auto& [number, client] : clients_) {
    client.tunnel->tick();
    client.new_events = 0;
    if (client.state == Client::State::greeting && now - client.since >= hello_time)
      drop(client, "it has not said who it is");
    if (client.state == Client::State::claiming) settle_claim(client);
  }
  for (auto at = goodbyes_.begin(); at != goodbyes_.end();)
    at->second.until <= now ? announce(goodbyes_.extract(at++).key()) : static_cast<void>(++at);
  new_guests_.clear();
  if (const std::size_t lost = std::exchange(lost_events_, 0); lost > 0)
    log_.warn("Hub", "{} events of services were not passed on, because too many came at once", lost);
  if (const std::uint64_t all = resources_->budget->overflows; all > reported_overflows_)
    log_.warn("Hub",
              "closed {} connections whose receivers are too slow: the data that waits here exceeds {} MiB",
              all - std::exchange(reported_overflows_, all), resources_->budget->max_queued >> 20U);
  publish_soon();
}

HubStatus Hub::status() const {
  HubStatus status{.port = port_ == nullptr ? settings_.listen.port : port_->address().port,
                   .error = listen_error_,
                   .tunnels = clients_.size(),
                   .queued_bytes = resources_->budget->queued,
                   .relayed_bytes = switchboard_.relayed_bytes(),
                   .refusals = refusals_};
  for (const auto& [number, client] : clients_) {
    status.streams += client.tunnel->streams();
    if (client.state == Client::State::attached && client.row.dials_out()) ++status.dial_out_nodes;
  }
  return status;
}

// ---------------------------------------------------------------- tunnels

void Hub::on_tunnel(StreamSocket socket, const Endpoint& origin) {
  const TlsPeer certificate = *socket.tls_peer();
  const Result<CertificateIdentity> identity = CertificateIdentity::parse(certificate.uri);
  // Not by name: a removed machine could then keep its replacement out.
  if (!identity || serials_.count(certificate.serial) >= max_tunnels_per_certificate) {
    ++refusals_;
    return;
  }
  ++last_;
  serials_.insert(certificate.serial);
  Client& client = clients_[last_] = {last_, *identity, certificate, origin.unmapped()};
  client.since = loop_.clock().now();
  client.tunnel =
      Tunnel::start(loop_, resources_, std::move(socket), Multiplexer::Side::server,
                    {.message = std::bind_front(&Hub::on_message, this, std::ref(client)),
                     .closed =
                         [this, &client](const std::string& why) {
                           log_.debug("Hub", "the tunnel of {} has closed: {}", client.identity.node_id, why);
                           drop(client, why);
                           serials_.erase(serials_.find(client.certificate.serial));
                           clients_.erase(Number(client.number));
                         },
                     .opened = std::bind_front(&Hub::on_stream, this, std::ref(client))});
}

/// Types of later releases are ignored.
void Hub::on_message(Client& client, const Value& message) {
  const Value& type = message["type"];
  if (type == Value("row")) return on_row(client, message["row"]);
  if (client.state != Client::State::attached || !client.row.dials_out()) return;
  if (type == Value("event")) {
    const Result<TunnelEvent> event = TunnelEvent::read(message);
    if (!event) return refuse(client, "invalid", event.error().message());
    if (json::parse(event->payload).value_or(Value())["node_id"] != Value(client.row.id))
      return refuse(client, "invalid", "it has sent an event about another node");
    if (++client.new_events > events_per_second) return static_cast<void>(++lost_events_);
    return add_event(*event, false);
  }
  if (type != Value("leave")) return;
  client.row.status = MemberStatus::left;
  goodbyes_[client.row.id] = {client.row, loop_.clock().now() + Tunnel::longest_silence};
  drop(client, "the node has left");
}

void Hub::refuse(Client& client, std::string_view code, const std::string& reason, const Value& detail) {
  if (client.state == Client::State::closed) return;
  ++refusals_;
  log_.warn("Hub", "refused the tunnel of {} from {}: {}", client.identity.node_id,
            client.origin.address_text(), reason);
  client.tunnel->send({{"type", "refused"}, {"code", code}, {"reason", reason}, {"detail", detail}});
  drop(client, reason);
}

/// The client is erased when its tunnel reports that it has closed.
void Hub::drop(Client& client, const std::string& why) {
  client.tunnel->close(why);
  if (std::exchange(client.state, Client::State::closed) != Client::State::attached) return;
  names_.erase(client.identity.node_id);
  announce(client.identity.node_id);
}

const Hub::Client* Hub::attached(std::string_view id) const {
  const auto found = names_.find(id);
  return found == names_.end() ? nullptr : &clients_.at(found->second);
}

// ---------------------------------------------------------------- streams

void Hub::on_stream(Client& client, const StreamPtr& stream, std::string_view path) {
  if (path.starts_with(answer_prefix))
    return switchboard_.answer(*client.tunnel, path.substr(answer_prefix.size()), stream);
  const bool may_call = client.state == Client::State::attached || client.state == Client::State::renewing;
  if (!may_call || !path.starts_with(open_prefix))
    return stream->refuse("the hub does not accept this stream");
  open_stream(client, stream, path.substr(open_prefix.size()));
}

/// `target`: NODE/INSTANCE.
void Hub::open_stream(const Client& client, const StreamPtr& stream, std::string_view target) {
  const std::string id(target.substr(0, target.find('/')));
  const Client* const node = attached(id);
  const bool is_guest = client.state == Client::State::renewing;
  if (node == nullptr || target.substr(std::min(target.size(), id.size() + 1)) != node->row.tag("inst"))
    return stream->refuse("it has no tunnel to this hub");
  if (is_guest && node->identity.role != "coordinator")
    return stream->refuse("the caller's certificate is not valid now");
  const std::size_t limit =
      client.identity.role == "coordinator" ? Multiplexer::max_streams : max_streams_per_pair;
  std::shared_ptr<const void> place = switchboard_.take_place(client.identity.node_id + '>' + id, limit);
  if (place == nullptr) {
    ++refusals_;
    return stream->refuse("the caller has " + std::to_string(limit) +
                          " connections to it, which is the limit");
  }
  switchboard_.connect(
      {.stream = stream, .origin = client.origin, .is_guest = is_guest, .place = std::move(place)},
      node->tunnel);
}

/// The same one as long as possible, since a user's token is sent only to the node that has issued it.
const Hub::Client* Hub::coordinator() const {
  const auto is_available = [this](const std::string& id) {
    const Client* const client = attached(id);
    const ClusterMember* const member = gossip_->find(id);
    return client != nullptr && client->identity.role == "coordinator" &&
           (member == nullptr || member->status == MemberStatus::alive);
  };
  for (const std::string& id : settings_.coordinators)
    if (is_available(id)) return attached(id);
  for (const auto& [id, number] : names_)
    if (is_available(id)) return attached(id);
  return nullptr;
}

void Hub::on_guest(UniqueFd socket, const Endpoint& origin) {
  const Endpoint from = origin.unmapped();
  const bool is_within_rate =
      new_guests_.size() < guests_per_second &&
      std::cmp_less(std::ranges::count(new_guests_, from.address_text()), guests_per_second / 2);
  const Client* const target = is_within_rate ? coordinator() : nullptr;
  const std::array places{switchboard_.take_place(from.address_text(), max_guests_per_address),
                          switchboard_.take_place("", max_guests)};
  if (target == nullptr || std::ranges::count(places, nullptr) > 0) {
    ++refusals_;
    return;
  }
  new_guests_.push_back(from.address_text());
  switchboard_.connect({.socket = std::move(socket),
                        .origin = from,
                        .is_guest = true,
                        .place = std::make_shared<decltype(places)>(places),
                        .lifetime = settings_.admits_users ? std::chrono::seconds(0) : guest_time},
                       target->tunnel);
}

}  // namespace p2p
