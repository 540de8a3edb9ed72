// HttpServer: an HTTP/1.1 server on a port, and if wanted on a Unix socket. It handles framing, limits and
// timeouts; routes, tokens and JSON are the handler's. No Asio type appears here.
//
// Ambiguous framing is rejected with 400 and the connection closed: Content-Length together with
// Transfer-Encoding or given twice, unknown transfer codings, bare LF, folded headers, white space before the
// colon (RFC 9112).
//
// Requests may be pipelined: responses are sent in the order of the requests, all that are ready in one
// write. The connection is read while its requests run, so a disconnect is noticed at once.
//
// A response is given whole (`respond`) or streamed (`begin`, `send`..., then `end` or `abort_stream`). What
// the client has not read is buffered in memory: a streaming handler checks `queued`, pauses, and resumes in
// `on_writable`.
//
// A node with several loops has a server on each. They share the port (`listen_on_same_port`): the kernel
// distributes the connections, and a connection stays on its loop.
//
// Threads:  the loop's own, except `counters`.
// Lifetime: the handler and the loop outlive the server. Every request passed to the handler must be completed
//           exactly once, also after the client has disconnected (the response is then discarded); the
//           exchange is valid until then.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "base/endpoint.hpp"
#include "base/files/unique_fd.hpp"
#include "base/log/log.hpp"
#include "base/result.hpp"
#include "base/threads/tally.hpp"
#include "net/addresses/client_name.hpp"
#include "net/http/http_head.hpp"
#include "net/http/http_limits.hpp"
#include "net/loop/loop.hpp"
#include "net/sockets/stream_socket.hpp"
#include "net/tls/tls_context.hpp"

namespace p2p {

/// Whether a connection has come through a hub. The client's address is then only what the hub says.
enum class Relayed : std::uint8_t {
  no,
  member,  ///< from a node of the cluster
  user,    ///< from anyone, through a hub that admits users
  guest    ///< from anyone, who may only join the cluster or renew a certificate
};

/// A request. Its views point into the connection's buffer: valid only during the handler's call.
struct HttpRequest {
  std::string_view method{};  ///< "GET"
  std::string_view target{};  ///< as sent: "/methods?limit=3"
  std::string_view path{};    ///< "/methods"
  std::string_view query{};   ///< "limit=3", without the question mark
  std::string_view body{};
  /// The body exceeds `body_limit` and was not read: `body` is empty, and the connection will close.
  bool oversized = false;
  const Endpoint* client = nullptr;
  const Endpoint* server = nullptr;  ///< the local address of the connection
  /// The client's process on a Unix socket, where both addresses are 127.0.0.1 and mean nothing. Null over TCP.
  const LocalPeer* local_peer = nullptr;
  Relayed relayed = Relayed::no;

  /// The client for logs and audit records; only if `client` is set.
  [[nodiscard]] ClientName client_name() const;
  const TlsPeer* tls = nullptr;  ///< null: the connection has no TLS

  /// The value of a header, its name in any case; empty when absent. If it is repeated, the first value.
  [[nodiscard]] std::string_view header(std::string_view name) const;
  [[nodiscard]] bool has_header(std::string_view name) const;
  /// How often a header occurs, to reject requests that repeat one such as Authorization.
  [[nodiscard]] std::size_t count_header(std::string_view name) const;

  std::span<const HttpField> fields{};  ///< all headers, in order
};

/// A response. The server adds Date, Content-Length, Connection where needed, and its constant headers.
struct HttpResponse {
  int status = 200;
  std::string_view content_type = "application/json";  ///< empty: none, as for 204
  std::string_view headers{};                          ///< further header lines, each ending with \r\n
  std::string_view body{};
  bool close = false;  ///< close the connection after this response
  /// `headers` is complete: the server's constant headers, such as Cache-Control, are left out.
  bool has_all_headers = false;
  /// The method itself refused for the moment: an Idempotency-Key does not keep it.
  bool asks_to_repeat = false;
};

/// Notified of what ends a running request from outside.
class HttpExchangeListener {
 public:
  /// The client has disconnected, or did not read its stream for `HttpLimits::stream_timeout`.
  virtual void on_client_disconnected() = 0;
  /// The server accepts no new connections (stop_accepting): end streams that would not end by themselves.
  /// Other responses may continue until the connections are closed.
  virtual void on_server_stopping() {}

 protected:
  ~HttpExchangeListener() = default;
};

/// Bytes. A stream that checks `queued` before each piece never buffers more than this and one piece.
inline constexpr std::size_t stream_buffer_limit = 64 * 1024;

/// With this header, a request for an upgrade asks to continue with HTTP when the other protocol has ended, and the
/// response agrees.
inline constexpr std::string_view keep_connection_header = "x-p2p-keep-connection";
/// The header line that agrees, or nothing. Only a connection with TLS is worth keeping. One from a proxy is not kept,
/// because the proxy would not see the further requests.
[[nodiscard]] std::string keep_connection_line(const HttpRequest& request);

/// Takes a connection back for HTTP, with the bytes that were read beyond the end of the other protocol. Threads: any.
using ConnectionReuse = std::function<void(StreamSocket socket, std::string read)>;

/// A connection that has left its server: its socket and the bytes already read from it.
struct RawConnection {
  StreamSocket socket;
  Endpoint client;
  std::string read;
  ConnectionReuse reuse{};  ///< null unless both ends have agreed to keep the connection
};
using RawConnectionHandler = std::move_only_function<void(RawConnection)>;

/// One request's response.
class HttpExchange {
 public:
  /// Sets header lines that the response gets besides its own, whichever code sends it; replaces those of an
  /// earlier call. The text must outlive the request.
  virtual void set_extra_headers(std::string_view lines) = 0;
  /// Sends the response, copying what it needs. Exactly once, now or later.
  virtual void respond(const HttpResponse& response) = 0;
  /// Whether there is memory for a response of this size. One without room is replaced by a plain error, so a handler
  /// with errors of its own checks first.
  [[nodiscard]] virtual bool has_room(std::size_t /*body*/) const { return true; }
  /// `listener` is notified once if the client disconnects before the response is complete; null removes it.
  virtual void set_listener(HttpExchangeListener* listener) = 0;

  /// Instead of respond: starts a streamed response; `response.body` is its first piece. It is sent chunked;
  /// to an HTTP/1.0 client unchunked until the connection closes; for HEAD only the head is sent. Finish with
  /// `end` or `abort_stream`, exactly once, also after the client has disconnected; the exchange is valid
  /// until then.
  virtual void begin(const HttpResponse& response) = 0;
  /// Sends one more piece; pieces of one turn of the loop share a write. Discarded when the client has
  /// disconnected.
  virtual void send(std::string_view piece) = 0;
  virtual void end() = 0;
  /// Ends the stream so that the client sees it is incomplete: queued output is sent, then the connection
  /// closes without the last chunk.
  virtual void abort_stream() = 0;
  /// Bytes of this response, and of earlier ones on the connection, not yet accepted by the socket. There is
  /// no limit: stop sending above `stream_buffer_limit`.
  [[nodiscard]] virtual std::size_t queued() const = 0;
  /// Runs `job` once, in a later turn of the loop, when queued() is below `stream_buffer_limit` (soon, if it
  /// already is). It replaces an earlier job, and does not run after the end of the response or a disconnect.
  virtual void on_writable(Job job) = 0;

  /// Instead of respond: sends 101 with `headers` (including Upgrade and Connection) and ends HTTP on this
  /// connection: `on_upgraded` gets it, on the server's loop. If the client speaks HTTP/1.0 or has already
  /// sent more after this request, it gets 400 instead, and `on_upgraded` does not run.
  virtual void upgrade(std::string_view headers, RawConnectionHandler on_upgraded) = 0;

 protected:
  ~HttpExchange() = default;
};

class HttpHandler {
 public:
  virtual void on_request(const HttpRequest& request, HttpExchange& exchange) = 0;

  /// The largest body accepted for this request, whose `body` is still empty. Called after the head, and only
  /// if the body may exceed `HttpLimits::body`. The result is capped at `HttpLimits::body_ceiling`.
  [[nodiscard]] virtual std::size_t body_limit(const HttpRequest& head) = 0;

  /// The body (problem+json) of an error response of the server itself: to input that never became a request (invalid
  /// framing, exceeded limits, timeouts), or instead of a response without memory. The latter has the detail `sent`,
  /// since the request may have had its effect. May append header lines to `headers`.
  [[nodiscard]] virtual std::string error_body(const Error& error, std::string& headers) = 0;

 protected:
  ~HttpHandler() = default;
};

/// Counts since the start. Written on the loop, readable from any thread.
struct HttpCounters {
  Tally connections;  ///< open now
  Tally accepted;
  Tally requests;
  Tally running;  ///< requests passed to the handler and not yet completed
  Tally bytes_in, bytes_out;
  Tally rejected_framing, rejected_limit, rejected_timeout, rejected_not_http, rejected_full, rejected_tls;
  Tally rejected_user;                               ///< connections of other users to the Unix socket
  Tally over_request_line, over_headers, over_body;  ///< parts of rejected_limit
  /// How often accepting paused for lack of file descriptors.
  Tally accept_pauses;

  HttpCounters& operator+=(const HttpCounters& other) noexcept;
};

class HttpServer {
 public:
  /// `constant_headers`: header lines of every response, each ending with \r\n.
  HttpServer(Loop& loop, HttpHandler& handler, Log& log, HttpLimits limits, std::string constant_headers);
  HttpServer(const HttpServer&) = delete;
  HttpServer& operator=(const HttpServer&) = delete;
  /// Closes all connections. All exchanges must be completed, or the loop must never run again.
  ~HttpServer();

  /// Binds and listens; port 0 chooses a free one. Returns the bound address. `conflict` when the port is in
  /// use.
  [[nodiscard]] Result<Endpoint> listen(const Endpoint& address);
  /// Listens on the port of `first` and shares its connection limits. Only servers of one process can share a
  /// port: other programs get "address in use". Call it before either loop runs.
  [[nodiscard]] Result<void> listen_on_same_port(HttpServer& first);
  /// Listens on a Unix socket as well, for root and the process's own user; connections of others are closed.
  /// Creates the file, which stop_accepting removes; one that is left by a killed process is replaced. The
  /// limit of connections per address does not apply.
  [[nodiscard]] Result<void> listen_unix(const std::string& path);

  /// Serves a connection that a hub has relayed from `origin`. It is never local, although it arrives on a Unix socket: it
  /// must use TLS, and has no `local_peer`. Many nodes may share an address, so the limit per address does not apply.
  void accept_relayed(UniqueFd socket, const Endpoint& origin, Relayed kind);

  /// Connections whose first byte is one of `first_bytes` are not HTTP: `handler` gets them, on the server's
  /// loop. Call it before listening.
  using Diverted = RawConnection;
  void divert_non_http(std::string_view first_bytes, std::function<void(Diverted)> handler);

  /// From now on new connections must use TLS: a request without it gets 400 tls_required. May be called again
  /// when a certificate has changed. Connections passed on by divert_non_http have no TLS.
  void require_tls(TlsServerPtr tls);

  /// Changes the limits, also for open connections. Checks that a request has already passed are not
  /// repeated.
  void set_limits(const HttpLimits& limits);

  /// Accepts no new connections, sends `Connection: close` from now on, closes idle connections and notifies
  /// running requests (HttpExchangeListener::on_server_stopping).
  void stop_accepting();
  /// Runs `done` once no connection is left; call it after stop_accepting.
  void when_empty(Job done);
  /// Closes every connection. Running requests are notified of a disconnect, and streams end without their
  /// last chunk.
  void close_all();

  [[nodiscard]] const HttpCounters& counters() const;

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace p2p
