// SideLoopHandler: handles the requests that arrive on a side loop. It runs calls of methods that are
// declared threadsafe, and the two health probes that must respond while the main loop is busy. All other
// requests are forwarded to the main loop, so a service without threadsafe methods is never called from a
// second thread.
//
// Threads:  its own loop.
// Lifetime: as P2PServiceLayer; the relay outlives it, too.
#pragma once

#include "net/http_server/http_relay.hpp"
#include "service_layer/p2p_service_layer.hpp"

namespace p2p {

class SideLoopHandler final : public HttpHandler {
 public:
  /// `layer`, `rpc` and `runner` belong to this loop; `main_loop` forwards to the main loop's API.
  SideLoopHandler(P2PServiceLayer& layer, RPCMethods& rpc, CallRunner& runner, HttpRelay& main_loop)
      : layer_(layer), rpc_(rpc), runner_(runner), main_loop_(main_loop) {}

  void on_request(const HttpRequest& request, HttpExchange& exchange) override;
  [[nodiscard]] std::size_t body_limit(const HttpRequest& head) override { return layer_.body_limit(head); }
  [[nodiscard]] std::string error_body(const Error& error, std::string& headers) override {
    return layer_.error_body(error, headers);
  }

 private:
  [[nodiscard]] bool is_for_this_loop(const HttpRequest& request);

  P2PServiceLayer& layer_;
  RPCMethods& rpc_;
  CallRunner& runner_;
  HttpRelay& main_loop_;
};

}  // namespace p2p
