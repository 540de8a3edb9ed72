// UiRelay: sends the browser's requests to the node with the user's token, and passes the responses back as they
// arrive, at the browser's pace. A WebSocket becomes a thread that copies bytes.
//
// When the node refuses the token, requests wait and `on_token_wanted` is called. The owner then calls `set_token`, and
// they are repeated once if the token is a new one.
//
// Threads:  the loop's.
// Lifetime: the loop must not run after its destruction.
#pragma once

#include <atomic>
#include <functional>
#include <list>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "base/files/unique_fd.hpp"
#include "net/http_client/http_client_connection.hpp"
#include "net/http_server/http_server.hpp"

namespace p2p {

struct RelayedRequest {
  std::string method{}, target{}, headers{}, body{};
  bool needs_token = true, is_websocket = false;
  std::string response_headers{};  ///< added to the node's
};

class UiRelay {
 public:
  static constexpr std::size_t max_idle_connections = 6;  ///< as many as a browser opens

  /// `interrupt`: an eventfd, with which the destructor ends the WebSockets.
  UiRelay(Loop& loop, ServerAddress node, UniqueFd interrupt, std::function<void()> on_token_wanted);
  UiRelay(const UiRelay&) = delete;
  UiRelay& operator=(const UiRelay&) = delete;
  ~UiRelay();

  void send(RelayedRequest request, HttpExchange& exchange);

  [[nodiscard]] bool wants_token() const { return wants_token_; }
  /// The header line Authorization, or the error for the requests that wait.
  void set_token(const Result<std::string>& authorization);

 private:
  class Exchange;
  struct WebSocket {
    std::atomic<bool> is_done = false;
    std::jthread thread;
  };

  [[nodiscard]] std::unique_ptr<HttpClientConnection> take_connection();
  void join_sockets(RawConnection browser, StreamSocket node, std::string read_from_node);

  Loop& loop_;
  const ServerAddress node_;
  const UniqueFd interrupt_;
  const std::function<void()> on_token_wanted_;
  std::string authorization_;
  bool wants_token_ = true;
  std::vector<std::unique_ptr<HttpClientConnection>> idle_;
  std::list<Exchange> exchanges_;
  std::list<WebSocket> websockets_;
};

}  // namespace p2p
