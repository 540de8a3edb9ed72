// HttpServerContext: what the connections of one server share: limits, counters, the response writer, and the
// list of open connections, which it owns. Owned by the server, and by connections with pending requests
// that outlive it.
//
// Threads: the loop's own.
#pragma once

#include <algorithm>
#include <array>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/memory/memory_budget.hpp"
#include "net/http_server/http_response_writer.hpp"
#include "net/http_server/http_server.hpp"
#include "net/impl/poller.hpp"
#include "net/sockets/connection_limiter.hpp"

namespace p2p {

class HttpConnection;

class HttpServerContext {
 public:
  HttpServerContext(Loop& loop_in, HttpHandler& handler_in, Log& log_in, HttpLimits limits_in,
                    std::string constant_headers)
      : loop(loop_in),
        handler(handler_in),
        log(log_in),
        limits(limits_in),
        poller(loop_in),
        writer(std::move(constant_headers), loop_in.clock().wall()) {}

  void add(std::shared_ptr<HttpConnection> connection, const Endpoint& client);
  /// Returns the connection, so that the caller can keep it alive.
  std::shared_ptr<HttpConnection> remove(HttpConnection& connection, const Endpoint& client);
  /// Calls `visit` for each connection, which it may close.
  template <class Visit>
  void each_connection(Visit&& visit) {
    for (auto i = connections_.size(); i-- > 0;) {
      if (i >= connections_.size()) continue;
      const auto connection = connections_[i];
      visit(*connection);
    }
  }
  /// Updates the total of buffered bytes. Above its limit, the connection with the most is closed in the
  /// loop's next turn.
  void update_buffered(std::size_t before, std::size_t now) {
    buffered_ += now - before;
    MemoryBudget::process().update(before, now);
    if (is_over_buffer_limit() && now > before) schedule_close_largest();
  }
  /// Whether a response with a body of this size may wait for its client. Else it would be followed by the end of some
  /// connection.
  [[nodiscard]] bool has_room(std::size_t body) const noexcept {
    return body <= MemoryBudget::small_message ||
           ((buffered_ == 0 || buffered_ + body <= limits.total_buffered) &&
            MemoryBudget::process().has_room(body));
  }
  /// The same. Without room, those clients lose what waits for them, in the loop's next turn, that have read nothing for a
  /// while.
  [[nodiscard]] bool find_room(std::size_t body) {
    if (has_room(body)) return true;
    wanted_room_ = std::max(wanted_room_, body);
    schedule_close_largest();
    return false;
  }
  [[nodiscard]] bool is_over_buffer_limit() const noexcept { return buffered_ > limits.total_buffered; }
  /// Cancels the timer.
  void stop() { loop.cancel(std::exchange(close_largest_timer_, 0)); }

  /// Logs that a client has hit a limit, at most once a minute for each error code.
  void log_limit_hit(Errc code, const ClientName& client, std::string_view detail);

  Loop& loop;
  HttpHandler& handler;
  Log& log;
  HttpLimits limits;  // may change while connections are open: read at each use
  Poller poller;
  HttpCounters counters;
  // Shared by all servers on the port.
  std::shared_ptr<ConnectionLimiter> limiter = std::make_shared<ConnectionLimiter>();
  HttpResponseWriter writer;
  std::string non_http_first_bytes;  ///< first bytes of connections passed to non_http_handler
  std::function<void(HttpServer::Diverted)> non_http_handler;
  TlsServerPtr tls;                               ///< for new connections; null: no TLS
  std::size_t long_lingers = 0;                   ///< connections that still discard a large body
  std::array<char, 64 * 1024> discarded_input{};  ///< where all of them read it to
  bool draining = false;
  Job when_empty;
  Job on_connection_closed;  ///< runs when a connection has closed and a descriptor is free again

 private:
  void schedule_close_largest();
  void close_largest();

  std::size_t buffered_ = 0;
  std::size_t wanted_room_ = 0;  // the largest body that found none
  Executor::TimerId close_largest_timer_ = 0;
  std::vector<std::shared_ptr<HttpConnection>> connections_;  // each knows its index
  std::map<Errc, Instant> last_logged_;
};

}  // namespace p2p
