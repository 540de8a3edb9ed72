#include "net/http_server/http_server.hpp"

#include <algorithm>
#include <optional>
#include <utility>

#include <fmt/format.h>
#include <unistd.h>

#include "base/forwarding_header.hpp"
#include "base/memory/returned_memory.hpp"
#include "net/impl/http_connection.hpp"
#include "net/impl/listener.hpp"

namespace p2p {

std::string_view HttpRequest::header(std::string_view name) const {
  for (const auto& field : fields) {
    if (same_ignoring_case(field.name, name)) return field.value;
  }
  return {};
}

bool HttpRequest::has_header(std::string_view name) const { return count_header(name) > 0; }

std::size_t HttpRequest::count_header(std::string_view name) const {
  const auto is_it = [name](const HttpField& field) { return same_ignoring_case(field.name, name); };
  return static_cast<std::size_t>(std::ranges::count_if(fields, is_it));
}

ClientName HttpRequest::client_name() const {
  return {*client, local_peer == nullptr ? std::nullopt : std::optional(*local_peer)};
}

/// Proxies write their own Connection header, so one that adds no other header is noticed too.
std::string keep_connection_line(const HttpRequest& request) {
  const bool is_proxied = std::ranges::any_of(request.fields, &is_forwarding_header, &HttpField::name) ||
                          !lower_case(request.header("connection")).contains(keep_connection_header);
  if (request.tls == nullptr || is_proxied || !request.has_header(keep_connection_header)) return {};
  return fmt::format("{}: 1\r\n", keep_connection_header);
}

namespace {

constexpr int unix_backlog = 1024;
constexpr Endpoint unix_client{.address = {127, 0, 0, 1}};  // stands for both ends of a Unix socket

}  // namespace

struct HttpServer::Impl {
  Impl(Loop& loop, HttpHandler& handler, Log& log, HttpLimits limits, std::string constant_headers)
      : context(
            std::make_shared<HttpServerContext>(loop, handler, log, limits, std::move(constant_headers))) {
    context->on_connection_closed = [this] { resume_soon(); };
  }

  /// The kernel says who has connected. The mode of the socket's file would not do: it can be changed.
  void accept_unix_connection(UniqueFd fd) {
    const LocalPeer peer = local_peer(fd);
    if (peer.uid == 0 || peer.uid == ::geteuid()) return accept_connection(std::move(fd), unix_client, peer);
    ++context->counters.rejected_user;
    context->log_limit_hit(Errc::forbidden, {unix_client, peer},
                           fmt::format("process {} was disconnected: the node's Unix socket is only for root "
                                       "and uid {}; other users must use the TCP port",
                                       peer.pid, ::geteuid()));
  }

  void accept_connection(UniqueFd fd, const Endpoint& client, std::optional<LocalPeer> peer = {},
                         Relayed relayed = Relayed::no) {
    const Endpoint counted = relayed == Relayed::no ? client : unix_client;
    const auto refusal = context->limiter->limit_reached(counted, context->limits);
    // Connections to be rejected use a descriptor for a moment, so their number is limited too.
    if (!refusal.empty() && context->limiter->connections() >= context->limits.connections + 64) {
      ++context->counters.rejected_full;
      return;
    }
    const auto server = peer ? client : relayed == Relayed::no ? local_endpoint(fd.get()) : Endpoint();
    const auto connection = std::make_shared<HttpConnection>(context, std::move(fd), client, server);
    connection->local_peer = peer;
    connection->relayed = relayed;
    connection->counted_as = counted;
    if (!connection->start())
      return context->log.error("Http",
                                "client {}: connection closed because epoll cannot watch it; check the "
                                "sysctl fs.epoll.max_user_watches",
                                connection->client_name().text());
    if (!refusal.empty()) connection->reject_new_connection(Errc::overloaded, refusal);
  }

  /// Logs that accepting has paused, at most once a minute, and that it continues.
  void log_accept_pause(bool paused, int max_connections) {
    context->counters.accept_pauses += paused ? 1 : 0;
    const auto now = context->loop.clock().coarse_now();
    if (paused && (!last_logged || now - *last_logged >= std::chrono::minutes(1))) {
      last_logged = now;
      recovery_log_due = true;
      context->log.warn(
          "Http",
          "out of file descriptors: new connections wait until others close; the open-file "
          "limit allows at most {} connections, and {} are open; raise LimitNOFILE (systemd) or ulimit -n",
          max_connections, context->counters.connections.get());
    } else if (!paused && std::exchange(recovery_log_due, false)) {
      context->log.info("Http", "file descriptors are free again: new connections are accepted");
    }
  }

  /// In the loop's next turn: the closing connection releases its descriptor only after this call.
  void resume_soon() {
    if (std::ranges::none_of(places, [](const Place& place) { return place.listener->paused(); })) return;
    context->loop.cancel(resume_timer);
    resume_timer = context->loop.post_at(context->loop.clock().now(), [this] { resume_all(); });
  }
  void resume_all() {
    for (const Place& place : places) place.listener->resume();
  }

  void add_listener(UniqueFd socket, std::string file = {}) {
    context->writer.set_date(context->loop.clock().wall());
    const auto on_accept = [this, is_unix = !file.empty()](UniqueFd fd, const Endpoint& client) {
      if (is_unix) return accept_unix_connection(std::move(fd));
      accept_connection(std::move(fd), client);
    };
    const auto on_pause = [this](bool paused, int max_connections) {
      log_accept_pause(paused, max_connections);
    };
    places.push_back(
        {std::make_unique<Listener>(context->loop, std::move(socket), on_accept, on_pause), std::move(file)});
    arm_sweep();
  }

  /// The file goes first: once the port is free, the next node there creates its own.
  void stop_listening() {
    for (const Place& place : places)
      if (!place.file.empty()) ::unlink(place.file.c_str());
    places.clear();
  }

  void arm_sweep() {
    if (sweep_timer != 0) return;
    sweep_timer = context->loop.post_at(context->loop.clock().now() + std::chrono::seconds(1), [this] {
      sweep_timer = 0;
      context->writer.set_date(context->loop.clock().wall());
      const auto now = context->loop.clock().now();
      context->each_connection([now](HttpConnection& connection) { connection.sweep(now); });
      resume_all();
      trim_own_heap_when_due();
      arm_sweep();
    });
  }

  struct Place {
    std::unique_ptr<Listener> listener;
    std::string file;  // of a Unix socket; empty for a port
  };

  // Shared with connections that outlive the server until their requests are completed.
  std::shared_ptr<HttpServerContext> context;
  std::vector<Place> places;  // where it listens
  Executor::TimerId sweep_timer = 0, resume_timer = 0;
  std::optional<Instant> last_logged;
  bool recovery_log_due = false;
};

HttpServer::HttpServer(Loop& loop, HttpHandler& handler, Log& log, HttpLimits limits,
                       std::string constant_headers)
    : impl_(std::make_unique<Impl>(loop, handler, log, limits, std::move(constant_headers))) {}

HttpServer::~HttpServer() {
  auto& core = *impl_->context;
  impl_->stop_listening();
  core.loop.cancel(impl_->sweep_timer);
  core.loop.cancel(impl_->resume_timer);
  core.stop();
  core.on_connection_closed = {};
  close_all();
}

Result<Endpoint> HttpServer::listen(const Endpoint& address) {
  auto bound = bind_and_listen(address);
  if (!bound) return fail(std::move(bound.error()));
  const auto where = local_endpoint(bound->get());
  impl_->add_listener(std::move(*bound));
  return where;
}

Result<void> HttpServer::listen_unix(const std::string& path) {
  auto socket = listen_on_path(path, unix_backlog);
  if (!socket) return fail(std::move(socket.error()));
  impl_->add_listener(*std::move(socket), path);
  return {};
}

void HttpServer::accept_relayed(UniqueFd socket, const Endpoint& origin, Relayed kind) {
  if (impl_->context->tls != nullptr && !impl_->context->draining)
    impl_->accept_connection(std::move(socket), origin, {}, kind);
}

void HttpServer::divert_non_http(std::string_view first_bytes, std::function<void(Diverted)> handler) {
  impl_->context->non_http_first_bytes = first_bytes;
  impl_->context->non_http_handler = std::move(handler);
}

void HttpServer::require_tls(TlsServerPtr tls) { impl_->context->tls = std::move(tls); }

void HttpServer::set_limits(const HttpLimits& limits) { impl_->context->limits = limits; }

Result<void> HttpServer::listen_on_same_port(HttpServer& first) {
  impl_->context->limiter = first.impl_->context->limiter;
  for (const Impl::Place& place : first.impl_->places) {
    if (!place.file.empty()) continue;
    auto beside = place.listener->listen_on_same_port();
    if (!beside) return fail(std::move(beside.error()));
    impl_->add_listener(*std::move(beside));
  }
  return {};
}

HttpCounters& HttpCounters::operator+=(const HttpCounters& other) noexcept {
  for (Tally HttpCounters::* figure :
       {&HttpCounters::connections, &HttpCounters::accepted, &HttpCounters::requests, &HttpCounters::running,
        &HttpCounters::bytes_in, &HttpCounters::bytes_out, &HttpCounters::rejected_framing,
        &HttpCounters::rejected_limit, &HttpCounters::rejected_timeout, &HttpCounters::rejected_not_http,
        &HttpCounters::rejected_full, &HttpCounters::rejected_tls, &HttpCounters::rejected_user,
        &HttpCounters::over_request_line, &HttpCounters::over_headers, &HttpCounters::over_body,
        &HttpCounters::accept_pauses})
    this->*figure += other.*figure;
  return *this;
}

void HttpServer::stop_accepting() {
  impl_->stop_listening();
  impl_->context->draining = true;
  impl_->context->each_connection([](HttpConnection& connection) { connection.drain(); });
}

void HttpServer::when_empty(Job done) {
  auto& core = *impl_->context;
  if (core.counters.connections == 0) {
    core.loop.post(std::move(done));
  } else {
    core.when_empty = std::move(done);
  }
}

void HttpServer::close_all() {
  impl_->context->each_connection([](HttpConnection& connection) { connection.close(); });
}

const HttpCounters& HttpServer::counters() const { return impl_->context->counters; }

}  // namespace p2p
