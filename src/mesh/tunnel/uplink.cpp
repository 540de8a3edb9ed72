#include "tunnel/uplink.hpp"

#include "net/addresses/local_address.hpp"
#include "net/sockets/dial_host.hpp"
#include "pki/serial_number.hpp"
#include "tunnel/member_feed.hpp"
#include "tunnel/stream_joins.hpp"

namespace p2p {
namespace {

/// A tunnel that has lasted so long was a success, and the next failure is the first again.
constexpr std::chrono::seconds stable_time{10};
constexpr std::chrono::seconds wake_up_probe{3};

}  // namespace

Uplink::~Uplink() {
  parts_.loop.cancel(timer_);
  if (tunnel_ != nullptr) tunnel_->abandon();
}

// ---------------------------------------------------------------- dialling

void Uplink::dial_at(Instant when) {
  state_ = State::waiting;
  attempt_.reset();
  parts_.loop.cancel(timer_);
  timer_ = parts_.loop.post_at(when, [this] { dial(); });
}

void Uplink::dial() {
  timer_ = 0;
  if (!hub_.empty() && parts_.is_connected(hub_))
    return dial_at(parts_.loop.clock().now() + redial_bound.first);
  state_ = State::dialling;
  ServerAddress server = dial_host(address(), parts_.proxy.proxy_for(address()));
  server.tls = dialled_as_ = parts_.trust.client;
  server.hello.protocol = tunnel_protocol;
  attempt_ = std::make_shared<int>();
  connect_to(parts_.loop, server, dial_time,
             [this, attempt = std::weak_ptr(attempt_)](Result<StreamSocket> socket) {
               if (!attempt.expired()) on_connected(std::move(socket));
             });
}

Result<std::string> Uplink::identify(const TlsPeer& certificate) const {
  const Result<CertificateIdentity> identity = parts_.trust.identify(certificate);
  if (!identity) return fail(identity.error());
  if ((!target_.is_configured && identity->node_id != target_.id) || forbids_calls(certificate.serial))
    return fail(Errc::unauthenticated, "the node " + identity->node_id + " responds at " + address().text() +
                                           ", and it is not this hub");
  return identity->node_id;
}

void Uplink::on_connected(Result<StreamSocket> socket) {
  if (!socket) {
    const Value& step = socket.error().detail()["step"];
    return on_failure(step.is_string() ? step.as_string() : "tls", socket.error().message());
  }
  certificate_ = *socket->tls_peer();
  Result<std::string> hub = identify(certificate_);
  if (!hub) return on_failure("tls", hub.error().message());
  hub_ = *std::move(hub);
  if (parts_.is_connected(hub_)) return dial();
  state_ = State::greeting;
  since_ = parts_.loop.clock().now();
  is_renewing_ = false;
  tunnel_ =
      Tunnel::start(parts_.loop, parts_.resources, *std::move(socket), Multiplexer::Side::client,
                    {std::bind_front(&Uplink::on_message, this), std::bind_front(&Uplink::on_closed, this)});
  send_row();
}

void Uplink::on_closed(const std::string& why) {
  tunnel_ = nullptr;
  parts_.lost(hub_);
  if (state_ == State::left) return;
  const bool was_up = state_ == State::up;
  if (was_up && parts_.loop.clock().now() - since_ >= stable_time) failures_ = 0;
  on_failure("tunnel", (was_up ? "the tunnel was closed: " : "the hub did not accept the tunnel: ") + why);
}

/// Each cause is logged once.
void Uplink::on_failure(std::string step, std::string error) {
  const std::string name = hub_.empty() ? address().text() : hub_;
  if (std::exchange(is_hub_stopping_, false))
    parts_.log.info("Tunnel", "hub {} is stopping; this node connects again when it returns", name);
  else if (error != error_ && failures_ % target_.addresses.size() == 0)
    parts_.log.warn("Tunnel", "hub {}: {}; this node keeps trying", name, error);
  if (state_ != State::up) ++address_;
  failed_step_ = std::move(step);
  error_ = std::move(error);
  const auto bound = redial_bound.pause(failures_++ / target_.addresses.size());
  dial_at(parts_.loop.clock().now() +
          std::chrono::milliseconds(parts_.random.next() % static_cast<std::uint64_t>(bound.count())));
}

// ---------------------------------------------------------------- messages

void Uplink::send_row() {
  if (tunnel_ != nullptr) tunnel_->send({{"type", "row"}, {"row", member_row(parts_.self)}});
}

/// Types of later releases are ignored.
void Uplink::on_message(const Value& message) {
  const Value& type = message["type"];
  if (type == Value("members")) return on_members(message);
  if (type == Value("incoming")) return answer(message);
  if (type == Value("go_away")) {
    is_hub_stopping_ = true;
    return tunnel_->close("the hub is stopping");
  }
  if (type == Value("expired")) is_renewing_ = true;
  if (type != Value("refused")) return;
  const std::string reason = message_text(message["reason"]);
  if (const Value& version = message["detail"]["access_version"]; version.kind() == Value::Kind::integer)
    removed_in_ = version.as_int();
  if (message["code"] == Value("conflict")) parts_.conflict(reason);
  tunnel_->close(message["code"] == Value("conflict") ? "there is " + reason : reason);
}

void Uplink::on_members(const Value& message) {
  if (state_ == State::greeting) {
    state_ = State::up;
    removed_in_ = -1;
    failed_step_.clear();
    error_.clear();
    parts_.log.info("Tunnel", "connected to the hub {} at {}", hub_, address().text());
  }
  if (auto taken = parts_.members(hub_, message); !taken) tunnel_->close(taken.error().message());
}

void Uplink::answer(const Value& notice) {
  const Value& port = notice["port"];
  const Result<Endpoint> origin =
      Endpoint::parse(message_text(notice["address"]),
                      static_cast<std::uint16_t>(port.kind() == Value::Kind::integer ? port.as_int() : 0));
  const StreamPtr stream = origin ? tunnel_->open("/answer/" + message_text(notice["ticket"])) : nullptr;
  if (stream == nullptr) return;  // the hub refuses the caller when its time is up
  // The tunnel's streams have no events after this object is gone.
  stream->listen({.answered = [this, stream, from = *origin, is_guest = notice["guest"] != Value(false),
                               tunnel = std::weak_ptr(tunnel_)](const Result<void>& accepted) {
    if (const TunnelPtr open = tunnel.lock(); !accepted || open == nullptr || !open->is_open())
      return stream->finish();
    Result<UniqueFd> socket = socket_for(parts_.loop, stream);
    if (!socket)
      return parts_.log.warn("Tunnel", "a connection through the hub {} was lost: {}", hub_,
                             socket.error().message());
    parts_.incoming({*std::move(socket), from, hub_, is_guest});
  }});
}

// ---------------------------------------------------------------- changes

void Uplink::set_target(HubTarget target) {
  if (target == target_) return;
  target_ = std::move(target);
  address_ = 0;
  if (tunnel_ == nullptr) network_changed();
}

void Uplink::check_trust() {
  if (tunnel_ == nullptr) return;
  if (const Result<std::string> hub = identify(certificate_); !hub)
    return tunnel_->close(hub.error().message());
  if (!is_renewing_ || dialled_as_ == parts_.trust.client) return;
  failures_ = 0;
  tunnel_->close("this node has a new certificate");
}

void Uplink::network_changed() {
  if (state_ == State::left) return;
  failures_ = 0;
  tunnel_ != nullptr ? tunnel_->probe(wake_up_probe) : dial_at(parts_.loop.clock().now());
}

void Uplink::leave() {
  state_ = State::left;
  attempt_.reset();
  parts_.loop.cancel(std::exchange(timer_, 0));
  if (tunnel_ == nullptr) return;
  parts_.self.dials_out() ? tunnel_->send({{"type", "leave"}}) : tunnel_->close("this node is stopping");
}

void Uplink::tick() {
  if (tunnel_ == nullptr) return;
  tunnel_->tick();
  const auto age = parts_.loop.clock().now() - since_;
  if (state_ == State::greeting && age >= dial_time) tunnel_->close("it has not responded");
  if (is_renewing_ && age >= renewing_time)
    tunnel_->close("this node's certificate is still not valid by the hub's clock");
  if (!is_local_address(tunnel_->local_address())) tunnel_->close("this machine's address has changed");
}

UplinkStatus Uplink::status() const {
  const bool is_up = state_ == State::up && tunnel_ != nullptr;
  UplinkStatus status{
      hub_,   address(),  parts_.proxy.proxy_for(address()), is_up && !is_renewing_, {}, failed_step_,
      error_, removed_in_};
  if (is_up) status.round_trip = tunnel_->delay();
  if (is_up && is_renewing_) {
    status.failed_step = "tunnel";
    status.error = "by the hub's clock, this node's certificate is not valid now; the node is renewing it";
  }
  return status;
}

}  // namespace p2p
