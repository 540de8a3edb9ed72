#include "client/p2p_client.hpp"

#include <fmt/format.h>

#include "base/interrupted.hpp"
#include "base/json/json.hpp"
#include "client/connection_error.hpp"
#include "client/line_buffer.hpp"
#include "client/liveness_probe.hpp"
#include "client/own_token.hpp"
#include "client/query_builder.hpp"
#include "client/response_error.hpp"
#include "net/addresses/host_port.hpp"
#include "net/http_client/server_clock.hpp"
#include "net/sockets/dial_host.hpp"

namespace p2p {
namespace {

std::string_view field_of(std::string_view fields, std::string_view name) {
  return HttpResponseHead{0, fields}.field(name);
}

constexpr int brief_token_seconds = 60;  // a node issues such a token also when it cannot record it
constexpr std::chrono::seconds fresh_token_age{1};  // such a token is trusted to have the user's role

/// Which node is at the address, and which one the token or credential is for: the URIs in their certificates. Empty:
/// not known.
struct ServerIdentity {
  std::string uri, token_issuer;

  [[nodiscard]] bool is_other() const { return !token_issuer.empty() && !uri.empty() && uri != token_issuer; }
};

/// Whether the response has the first page of all live nodes, rather than a selection.
bool lists_all_nodes(std::string_view target) {
  return target == "/cluster/nodes" || target == "/cluster/nodes?limit=1000" ||
         target == "/cluster/nodes?status=alive";
}

std::string timeout_text(std::chrono::milliseconds time) {
  if (time.count() % 1000 == 0) return std::to_string(time.count() / 1000) + " s";
  return std::to_string(time.count()) + " ms";
}

}  // namespace

std::string_view ClientResponse::field(std::string_view name) const { return field_of(fields, name); }

struct P2PClient::Impl final : HttpResponseListener {
  Impl(Loop& loop_in, Settings settings_in, const ServerAddress& server_in)
      : loop(loop_in),
        settings(std::move(settings_in)),
        server(check_identity(server_in, identity)),
        session(loop, server) {
    identity->token_issuer = settings.token_issuer;
    set_timeout(settings.timeout);
  }

  /// Every connection sets and checks the URI, also those that others make with this address.
  static ServerAddress check_identity(ServerAddress server, std::shared_ptr<ServerIdentity> identity) {
    if (server.tls == nullptr) return server;
    server.check_server = [identity = std::move(identity), address = server.text(),
                           check = server.check_server](const TlsPeer& peer) -> Result<void> {
      identity->uri = peer.uri;
      if (auto right = check ? check(peer) : Result<void>(); !right) return right;
      if (!identity->is_other()) return {};
      return fail(Errc::unauthenticated, "a different node now responds at " + address +
                                             ", so your access token was not sent to it; check the address");
    };
    return server;
  }

  void set_timeout(std::chrono::milliseconds timeout) {
    limit = timeout;
    deadline.reset();
    if (timeout.count() > 0) deadline = loop.clock().now() + timeout;
  }

  Impl& last_used() { return was_sent_to_coordinator ? *coordinator->impl_ : *this; }

  /// Sends one request and waits for its response; `lines` gets the body if it has the type `media_type`. Without `lines`,
  /// such a response is held after its first line.
  Result<ClientResponse> exchange(const ClientRequest& request, std::string_view media_type = {},
                                  std::optional<LineBuffer> lines = std::nullopt) {
    if (cancelled) return fail(interrupted_error());
    if (std::exchange(held, std::nullopt)) session.close();
    response = {};
    wanted_type = media_type;
    line_buffer = std::move(lines);
    ended.reset();
    const Instant sent_at = loop.clock().now();
    session.send({.method = request.method,
                  .target = request.target,
                  .headers = request.headers,
                  .body = request.body},
                 *this);
    Result<ClientResponse> result = await_response(request);
    if (settings.on_response && !request.method.empty())
      settings.on_response(request, response.status, loop.clock().now() - sent_at);
    return result;
  }

  Result<ClientResponse> continue_stream(const ClientRequest& request, LineHandler take) {
    Held rest = std::exchange(held, std::nullopt).value_or(Held{.end = Result<void>()});
    line_buffer.emplace(std::move(take), settings.line_limit, request.has_byte_rows);
    ended.reset();
    const Executor::TimerId timer = loop.post_at(loop.clock().now(), [&] {  // `end` needs a running loop
      cancelled ? end(fail(interrupted_error())) : on_response_body(rest.bytes);
      if (!ended) rest.end ? finish(*rest.end) : session.resume();
    });
    Result<ClientResponse> result = await_response(request);
    loop.cancel(timer);
    return result;
  }

  Result<ClientResponse> await_response(const ClientRequest& request) {
    Executor::TimerId timer = 0;
    if (deadline) timer = loop.post_at(*deadline, [this] { end(fail(timeout_error())); });
    heard_at = loop.clock().now();
    request.max_silence.count() > 0 ? watch_silence(request.max_silence) : probe_when_silent();
    loop.run();
    if (timer != 0) loop.cancel(timer);
    loop.cancel(std::exchange(silence_timer, 0));
    probe.cancel();
    if (!*ended) return fail(std::move(ended->error()));
    return std::move(response);
  }

  void watch_silence(std::chrono::milliseconds longest) {
    silence_timer = loop.post_at(heard_at + longest, [this, longest] {
      silence_timer = 0;
      if (loop.clock().now() < heard_at + longest) return watch_silence(longest);
      end(fail(silence_error(longest)));
    });
  }

  /// A response may take hours. TCP keep-alives notice when the node is there, and only this connection is lost.
  void probe_when_silent() {
    silence_timer = loop.post_at(heard_at + silence_before_probe, [this] {
      silence_timer = 0;
      if (loop.clock().now() < heard_at + silence_before_probe) return probe_when_silent();
      probe = probe_liveness(loop, server, [this, before = heard_at](bool is_alive) {
        if (heard_at == before && !is_alive)
          return end(fail(silence_error(silence_before_probe + time_for_probe)));
        if (heard_at == before) heard_at = loop.clock().now();
        probe_when_silent();
      });
    });
  }

  Error silence_error(std::chrono::milliseconds time) const {
    return {Errc::node_unreachable, fmt::format("{} has sent nothing for {}, so the connection is considered "
                                                "lost; check the node and the network",
                                                settings.address, timeout_text(time))};
  }

  void on_response_head(const HttpResponseHead& head) override {
    has_responded = true;
    response.status = head.status;
    response.received = loop.clock().wall();
    response.fields = head.fields;
    streaming =
        head.status < 400 && !wanted_type.empty() && head.field("content-type").starts_with(wanted_type);
  }
  void on_response_body(std::string_view piece) override {
    if (held) return (void)held->bytes.append(piece);
    if (const std::size_t size = streaming && !line_buffer ? piece.find('\n') : piece.npos;
        size != piece.npos) {
      response.body += piece.substr(0, size);
      held = Held{.bytes = std::string(piece.substr(size + 1))};
      session.pause();
      return finish({});
    }
    if (!streaming || !line_buffer) {
      heard_at = loop.clock().now();
      response.body += piece;
      if (response.body.size() > settings.response_limit) end(fail(too_large_error()));
      return;
    }
    const LineBuffer::State state = line_buffer->feed(piece);
    heard_at = loop.clock().now();  // afterwards: the handler may have waited long for its own reader
    switch (state) {
      case LineBuffer::State::more: return;
      case LineBuffer::State::enough: return end({});
      case LineBuffer::State::too_long: return end(fail(too_large_error()));
    }
  }
  void on_response_end(Result<void> result) override {
    if (held) return (void)held->end.emplace(std::move(result));
    if (!result && is_date_error(result.error())) {
      clock_request = add_clock_remark(loop, server, std::move(result.error()),
                                       [this](const Error& error) { finish(fail(error)); });
      return;
    }
    finish(std::move(result));
  }
  void finish(Result<void> result) {
    if (result) has_responded = true;
    if (result && streaming && line_buffer) line_buffer->finish();
    if (!result && result.error().code() == Errc::node_unreachable)
      result = fail(unreachable_error(result.error()));
    if (!result && result.error().code() == Errc::parse_error)
      result = fail(invalid_response_error(result.error()));
    ended = std::move(result);
    loop.stop();
  }

  /// Ends the running request.
  void end(Result<void> result) {
    if (ended) return;
    session.close();
    clock_request.cancel();
    ended = std::move(result);
    loop.stop();
  }

  void cancel() {
    cancelled = true;
    if (coordinator != nullptr) coordinator->cancel();
    if (on_cancel != nullptr) return (*on_cancel)();
    if (!waiting) return end(fail(interrupted_error()));
    loop.stop();
  }

  Error timeout_error() const {
    return Error(Errc::timeout,
                 fmt::format("{} did not respond within {}", settings.address, timeout_text(limit)))
        .with("hint", "allow more time: --timeout 2m");
  }
  Error too_large_error() const {
    return Error(Errc::too_large, fmt::format("the response from {} is larger than {} MiB, the most that "
                                              "this command accepts; request less data",
                                              settings.address, settings.response_limit / (1024 * 1024)));
  }
  Error unreachable_error(const Error& why) const {
    const Value& reason = why.detail()["reason"];
    const std::string cause = reason.is_string() ? reason.as_string() : std::string();
    if (response.status == 0)
      return connection_error(settings.address, cause, settings.unreachable_hint, loop.clock().wall());
    return Error(Errc::node_unreachable,
                 settings.address + " closed the connection before the end of the response")
        .with("cause", cause);
  }
  Error invalid_response_error(const Error& why) const {
    if (response.status != 0)
      return Error(Errc::node_unreachable,
                   settings.address + " closed the connection before the end of the response")
          .with("cause", why.message());
    return Error(Errc::node_unreachable, settings.address + " is not a p2p_admin node")
        .with("cause", why.message())
        .with("hint", "check the address and the port; a p2p_admin node would respond to GET /health");
  }

  /// Sends a request with a token, if it needs one. It is repeated with a new token when the node refuses the old one, or
  /// was replaced by another node, or when the user was promoted. What it leaves to the coordinator is sent there.
  Result<ClientResponse> send(const ClientRequest& request, std::string_view media_type = {},
                              const LineHandler& take = {}) {
    const bool may_have_expired = !settings.token.empty() && !request.without_token;
    Result<ClientResponse> result = send_once(request, media_type, take);
    const bool needs_other_token = result ? result->status == 401 && may_have_expired : identity->is_other();
    if (needs_other_token && (settings.make_credential || has_fetched_token)) {
      settings.token = Secret();
      identity->token_issuer.clear();
      result = send_once(request, media_type, take);
    } else if (result && result->status == 403 && may_have_expired && finds_other_role()) {
      result = send_once(request, media_type, take);
    }
    P2PClient* const other = result ? connect_to_coordinator(*result) : nullptr;
    was_sent_to_coordinator = other != nullptr;
    return other == nullptr ? std::move(result) : other->impl_->send(request, media_type, take);
  }

  /// A promotion leaves older tokens valid, with the old role. Replaces such a token, and returns whether its role differs.
  bool finds_other_role() {
    const bool is_fresh = has_fetched_token && loop.clock().now() - token_fetched_at < fresh_token_age;
    if (!settings.make_credential || is_fresh || !is_below_admin(settings.token.reveal())) return false;
    const Secret old = settings.token.clone();
    return fetch_token() && !have_same_role(old.reveal(), settings.token.reveal());
  }

  Result<ClientResponse> send_once(const ClientRequest& request, std::string_view media_type,
                                   const LineHandler& take) {
    const Result<ClientRequest> with_headers = add_headers(request);
    if (!with_headers) return fail(with_headers.error());
    if (!take) return exchange(*with_headers, media_type);
    return exchange(*with_headers, media_type, LineBuffer(take, settings.line_limit, request.has_byte_rows));
  }

  /// A client for the coordinator if the response says that only it can do this; else null.
  P2PClient* connect_to_coordinator(const ClientResponse& refusal) {
    if (refusal.status != 503 || !settings.connect_to_coordinator) return nullptr;
    const Result<Value> document = parse_response(refusal, settings.address);
    const Value address = document ? Value() : document.error().detail()["coordinator"];
    if (!address.is_string()) return nullptr;
    if (coordinator == nullptr || coordinator->address() != address.as_string()) {
      auto connected = settings.connect_to_coordinator(address.as_string());
      if (!connected) return nullptr;
      coordinator = *std::move(connected);
    }
    coordinator->set_timeout(deadline ? time_left() : std::chrono::milliseconds(0));
    return coordinator.get();
  }

  [[nodiscard]] std::chrono::milliseconds time_left() const {
    const auto left = std::chrono::duration_cast<std::chrono::milliseconds>(*deadline - loop.clock().now());
    return std::max(left, std::chrono::milliseconds(1));
  }

  Result<void> fetch_token() {
    const auto obtain = [this] {
      return settings.make_credential ? exchange_credential() : request_token({});
    };
    Result<Value> document = obtain();
    if (!document && document.error().code() == Errc::audit_unavailable) {  // its disk may be full
      wants_brief_token = true;
      document = obtain();
      wants_brief_token = false;  // later it might outlive a single sign-on
    }
    if (!document) return fail(document.error());
    settings.token = Secret((*document)["access_token"].as_string());
    has_fetched_token = true;
    token_fetched_at = loop.clock().now();
    if (settings.make_credential && settings.on_nodes) report_nodes();
    if (const auto request = settings.follow_up ? settings.follow_up(*document, identity->uri) : std::nullopt)
      (void)send_once(*request, {}, {});  // the next token brings it again
    return {};
  }

  /// For ChannelAccess::fetch_token. It shares nothing with this client, which belongs to another thread.
  [[nodiscard]] std::function<Result<std::string>()> token_source(const ServerAddress& from) const {
    if (!settings.make_credential && !has_fetched_token) return nullptr;
    return [from, &clock = loop.clock(), address = settings.address, credential = settings.make_credential,
            subject = settings.subject, login = settings.login]() -> Result<std::string> {
      Loop own(clock, nullptr);
      Impl client(
          own, {.address = address, .make_credential = credential, .subject = subject, .login = login}, from);
      if (auto fetched = client.fetch_token(); !fetched) return fail(fetched.error());
      return std::string(client.settings.token.reveal());
    };
  }

  void report_nodes() {
    const Result<ClientResponse> nodes =
        exchange({.target = "/cluster/nodes?status=alive",
                  .headers = fmt::format("Authorization: Bearer {}\r\n", settings.token.reveal())});
    const Result<Value> document = nodes ? parse_response(*nodes, settings.address) : fail(nodes.error());
    if (document) settings.on_nodes(*document);  // else the next token brings them
  }

  /// A request without a method only connects. The kernel would accept a plain connection also for a frozen node.
  [[nodiscard]] ClientRequest sign_of_life() const {
    return {.method = server.tls != nullptr && !has_responded ? "" : "GET",
            .target = "/livez",
            .without_token = true};
  }

  Result<Value> exchange_credential() {
    if (!has_responded)  // a signature is for one server: connect first
      if (auto connected = exchange(sign_of_life()); !connected) return fail(connected.error());
    const std::string issuer = identity->uri;
    const Result<Secret> credential = settings.make_credential(issuer);
    if (!credential) return fail(credential.error());
    if (!is_private()) return fail(not_encrypted());
    identity->token_issuer = issuer;
    Result<Value> document = request_token(fmt::format("Authorization: Bearer {}\r\n", credential->reveal()));
    if (document && settings.on_token) settings.on_token(*document, issuer);
    return document;
  }

  /// A token of this node, never of another one.
  Result<Value> request_token(const std::string& headers) {
    Value body{{"node_id", settings.subject}, {"for_command", true}};
    if (!settings.login.empty()) body.set("login", settings.login);
    if (wants_brief_token) body.set("ttl_seconds", brief_token_seconds);
    const Result<ClientResponse> response =
        exchange({.method = "POST",
                  .target = "/auth/token",
                  .headers = "Content-Type: application/json\r\n" + headers,
                  .body = json::dump(body)});
    return response ? read_token(*response) : fail(response.error());
  }

  Result<Value> issue_token(Value parameters) {
    if (!settings.login.empty()) parameters.set("login", settings.login);
    const Result<ClientResponse> response =
        send({.method = "POST",
              .target = "/auth/token",
              .body = json::dump(parameters),
              .without_token = settings.token.empty() && !settings.make_credential});
    return response ? read_token(*response) : fail(response.error());
  }

  Result<Value> read_token(const ClientResponse& from) const {
    Result<Value> document = parse_response(from, settings.address);
    if (document && !(*document)["access_token"].is_string())
      return fail(Errc::node_unreachable,
                  settings.address +
                      " was asked for an access token but returned none; check that it is a p2p_admin node");
    return document;
  }

  /// Adds the headers Content-Type and Authorization.
  Result<ClientRequest> add_headers(ClientRequest request) {
    if (!request.body.empty()) request.headers += "Content-Type: " + request.content_type + "\r\n";
    if (request.without_token) return request;
    Result<std::string> line = authorization();
    if (!line) return fail(line.error());
    request.headers += *line;
    return request;
  }

  Result<std::string> authorization() {
    if (settings.token.empty() && (settings.make_credential || may_be_trusted()))
      if (auto fetched = fetch_token(); !fetched) return fail(fetched.error());
    if (settings.token.empty()) return std::string();
    if (!is_private()) return fail(not_encrypted());
    return fmt::format("Authorization: Bearer {}\r\n", settings.token.reveal());
  }

  /// Whether nobody else can read what is sent: with TLS, or on this machine.
  [[nodiscard]] bool is_private() const {
    return server.tls != nullptr || !server.socket_path.empty() || server.endpoint.is_loopback();
  }
  [[nodiscard]] Error not_encrypted() const {
    return Error(Errc::tls_required,
                 settings.address + " was not sent a token: its cluster's CA is not known on this machine")
        .with("hint",
              fmt::format("log in: p2p_admin login {0} --claim TOKEN; or specify the cluster's CA "
                          "certificate: p2p_admin context add NAME --coord {0} --ca FILE --token-file FILE",
                          settings.address));
  }

  /// Whether the node gives tokens to this user without credentials.
  [[nodiscard]] bool may_be_trusted() const {
    return !server.socket_path.empty() || (server.endpoint.is_loopback() && server.tls == nullptr);
  }

  Loop& loop;
  Settings settings;
  const std::shared_ptr<ServerIdentity> identity = std::make_shared<ServerIdentity>();
  const ServerAddress server;
  HttpClientConnection session;
  HttpFetch probe;
  HttpFetch clock_request;  // when the dates in the node's certificate are wrong
  std::chrono::milliseconds limit{};
  std::optional<Instant> deadline;
  Instant heard_at{}, token_fetched_at{};
  Executor::TimerId silence_timer = 0;
  ClientResponse response;
  std::string wanted_type;
  std::optional<LineBuffer> line_buffer;
  std::optional<Result<void>> ended;
  /// What has arrived of an open stream after its first line.
  struct Held {
    std::string bytes{};
    std::optional<Result<void>> end{};
  };
  std::optional<Held> held;
  const std::function<void()>* on_cancel = nullptr;
  std::unique_ptr<P2PClient> coordinator;  // once a node has named it
  bool was_sent_to_coordinator = false;    // the last request
  bool has_fetched_token = false;          // so it can get another one
  bool wants_brief_token = false;          // the node cannot record who gets one
  bool has_responded = false, streaming = false, waiting = false, cancelled = false;
};

Result<std::unique_ptr<P2PClient>> P2PClient::make(Loop& loop, Settings settings) {
  constexpr std::string_view unix_scheme = "unix:";
  if (settings.address.starts_with(unix_scheme)) {
    const ServerAddress server(settings.address.substr(unix_scheme.size()));
    return std::unique_ptr<P2PClient>(
        new P2PClient(std::make_unique<Impl>(loop, std::move(settings), server)));
  }
  Result<HostPort> place = split_host_port(settings.address, default_port);
  if (!place) return fail(place.error());
  if (place->host == "localhost")
    place->host = "127.0.0.1";  // nodes listen there, even if localhost resolves to ::1 first
  const std::optional<ProxyRules>& hub = settings.through_hub;
  const Result<std::vector<Endpoint>> at = hub ? std::vector<Endpoint>() : resolve_all(*place);
  if (!at) return fail(at.error());
  ServerAddress server = hub ? dial_host(*place, hub->proxy_for(*place)) : dial_any(*at);
  if (hub) server.hello.protocol = node_protocol;
  server.tls = settings.tls;
  server.check_server = settings.check_server;
  return std::unique_ptr<P2PClient>(new P2PClient(std::make_unique<Impl>(loop, std::move(settings), server)));
}

P2PClient::P2PClient(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
P2PClient::~P2PClient() = default;

Result<void> P2PClient::reconnect(Settings settings) {
  if (impl_->cancelled) return fail(interrupted_error());
  const Result<std::unique_ptr<P2PClient>> other = make(impl_->loop, std::move(settings));
  if (!other) return fail(other.error());
  impl_.swap((*other)->impl_);
  return {};
}

Result<ClientResponse> P2PClient::send(ClientRequest request) { return impl_->send(request); }

Result<Value> P2PClient::get(std::string target, bool open) {
  const bool has_nodes = impl_->settings.on_nodes && lists_all_nodes(target);
  const Result<ClientResponse> response = send({.target = std::move(target), .without_token = open});
  Result<Value> document =
      response ? parse_response(*response, impl_->settings.address) : fail(response.error());
  if (document && has_nodes) impl_->settings.on_nodes(*document);
  return document;
}

Result<Value> P2PClient::health() {
  Result<Value> health = get("/health", true);
  if (!health || health->find("node_id") != nullptr) return health;
  Result<Value> details = get("/health");
  return details ? details : health;
}

Result<Value> P2PClient::post(std::string target, const Value& body) {
  const Result<ClientResponse> response =
      send({.method = "POST", .target = std::move(target), .body = json::dump(body)});
  return response ? parse_response(*response, impl_->settings.address) : fail(response.error());
}

Result<Value> P2PClient::remove(std::string target) {
  const Result<ClientResponse> response = send({.method = "DELETE", .target = std::move(target)});
  return response ? parse_response(*response, impl_->settings.address) : fail(response.error());
}

Result<Value> P2PClient::issue_token(const Value& parameters) { return impl_->issue_token(parameters); }

Result<ClientResponse> P2PClient::stream(ClientRequest request, std::string_view media_type,
                                         LineHandler take) {
  return impl_->send(request, media_type, take);
}

Result<ClientResponse> P2PClient::open_stream(const ClientRequest& request, std::string_view media_type) {
  return impl_->send(request, media_type);
}

bool P2PClient::has_open_stream() const { return impl_->last_used().held.has_value(); }

Result<ClientResponse> P2PClient::continue_stream(const ClientRequest& request, LineHandler take) {
  Impl& from = impl_->last_used();
  from.deadline = impl_->deadline;
  return from.continue_stream(request, std::move(take));
}

Result<void> P2PClient::reach() {
  const Result<ClientResponse> response = send(impl_->sign_of_life());
  return response ? Result<void>() : fail(response.error());
}

Result<ChannelAccess> P2PClient::channel_access(const std::string& node) {
  QueryBuilder target("/channels");
  if (!node.empty()) target.add("node", node);
  // The request renews an expired token, and leads to the coordinator if this node may not open the channel.
  const Result<Value> listed = get(target.text());
  if (!listed) return fail(listed.error());
  return unchecked_channel_access();
}

StreamSocket P2PClient::release_connection() { return impl_->last_used().session.release(); }

ChannelAccess P2PClient::unchecked_channel_access() const {
  const Impl& to = impl_->last_used();
  ServerAddress checked(to.server);
  checked.check_server = [address = to.settings.address,
                          uri = to.identity->uri](const TlsPeer& peer) -> Result<void> {
    if (peer.uri == uri) return {};
    return fail(Errc::unauthenticated, "a different node now responds at " + address);
  };
  return ChannelAccess{checked, to.settings.address, std::string(to.settings.token.reveal()),
                       &impl_->loop.clock(), to.token_source(checked)};
}

bool P2PClient::wait(std::chrono::milliseconds pause) {
  if (impl_->cancelled) return false;
  const auto timer = impl_->loop.post_at(impl_->loop.clock().now() + pause, [this] { impl_->loop.stop(); });
  impl_->waiting = true;
  impl_->loop.run();
  impl_->waiting = false;
  impl_->loop.cancel(timer);
  return !impl_->cancelled;
}

void P2PClient::run_loop(const std::function<void()>& on_cancel) {
  if (impl_->cancelled) return on_cancel();
  impl_->on_cancel = &on_cancel;
  impl_->loop.run();
  impl_->on_cancel = nullptr;
}

void P2PClient::cancel() { impl_->cancel(); }
bool P2PClient::cancelled() const { return impl_->cancelled; }

std::optional<std::chrono::milliseconds> P2PClient::time_left() const {
  return impl_->deadline ? std::optional(impl_->time_left()) : std::nullopt;
}

void P2PClient::set_timeout(std::chrono::milliseconds timeout) { impl_->set_timeout(timeout); }

Result<std::string> P2PClient::authorization() { return impl_->authorization(); }

Loop& P2PClient::loop() { return impl_->loop; }
const ServerAddress& P2PClient::server() const { return impl_->server; }
const std::string& P2PClient::address() const { return impl_->settings.address; }
const std::string& P2PClient::server_uri() const { return impl_->identity->uri; }

}  // namespace p2p
