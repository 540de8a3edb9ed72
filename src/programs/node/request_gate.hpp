// RequestGate: makes requests wait while a coordinator that has just started compares its access table with those of the
// machines that dial out. Requests under /peer/ pass, since those machines need them to connect.
//
// Threads:  one loop; each has its own.
// Lifetime: `next` outlives it.
#pragma once

#include <list>
#include <string>

#include "net/http/http_copy.hpp"

namespace p2p {

class RequestGate final : public HttpHandler {
 public:
  static constexpr std::size_t max_held_bytes = std::size_t{16} << 20;  ///< further requests get 503

  explicit RequestGate(HttpHandler& next) : next_(next) {}

  /// False passes on the requests that have waited.
  void hold(bool is_held);

  void on_request(const HttpRequest& request, HttpExchange& exchange) override;
  [[nodiscard]] std::size_t body_limit(const HttpRequest& head) override { return next_.body_limit(head); }
  [[nodiscard]] std::string error_body(const Error& error, std::string& headers) override {
    return next_.error_body(error, headers);
  }

 private:
  struct Held final : HttpExchangeListener {
    Held(const HttpRequest& request, HttpExchange& its_exchange) : copy(request), exchange(its_exchange) {}
    void on_client_disconnected() override { is_abandoned = true; }

    HttpRequestCopy copy;
    HttpExchange& exchange;
    bool is_abandoned = false;
  };

  void refuse(HttpExchange& exchange);

  HttpHandler& next_;
  bool is_held_ = false;
  std::list<Held> held_;
  std::size_t held_bytes_ = 0;
};

}  // namespace p2p
