// HttpRelay: passes requests that were read on one loop to a handler on another loop, and the responses back.
// A request is copied once. Everything between the loops is posted, so neither accesses the other's data and
// the order is kept.
//
// Threads:  `send` on the server's loop; the handler and its responses on the handler's loop.
// Lifetime: both executors and the handler outlive it. Before it is destroyed, every request sent must have
//           been completed, or neither loop may run again.
#pragma once

#include <atomic>
#include <cstddef>

#include "base/threads/executor.hpp"
#include "net/http_server/http_server.hpp"

namespace p2p {

class HttpRelay {
 public:
  /// What may wait for the other loop; more would only be completed after the clients' time-outs.
  struct Bounds {
    std::size_t requests = 1024;
    std::size_t bytes = 32 * 1024 * 1024;  ///< of copied requests
  };

  HttpRelay(Executor& server_loop, Executor& handler_loop, HttpHandler& handler)
      : HttpRelay(server_loop, handler_loop, handler, {}) {}
  HttpRelay(Executor& server_loop, Executor& handler_loop, HttpHandler& handler, Bounds bounds)
      : server_loop_(server_loop), handler_loop_(handler_loop), handler_(handler), bounds_(bounds) {}
  HttpRelay(const HttpRelay&) = delete;
  HttpRelay& operator=(const HttpRelay&) = delete;

  /// False when too much is waiting: the caller still has to respond to the request.
  [[nodiscard]] bool send(const HttpRequest& request, HttpExchange& exchange);

 private:
  class RelayedExchange;

  Executor& server_loop_;
  Executor& handler_loop_;
  HttpHandler& handler_;
  const Bounds bounds_;
  // Increased on the server's loop, decreased on the handler's.
  std::atomic<std::size_t> waiting_requests_{0}, waiting_bytes_{0};
};

}  // namespace p2p
