#include "node/request_gate.hpp"

namespace p2p {

void RequestGate::on_request(const HttpRequest& request, HttpExchange& exchange) {
  if (!is_held_ || request.path.starts_with("/peer/")) return next_.on_request(request, exchange);
  if (held_bytes_ + request.body.size() > max_held_bytes) return refuse(exchange);
  Held& held = held_.emplace_back(request, exchange);
  held_bytes_ += sizeof held + held.copy.size();
  exchange.set_listener(&held);
}

void RequestGate::hold(bool is_held) {
  is_held_ = is_held;
  if (is_held) return;
  for (held_bytes_ = 0; !held_.empty(); held_.pop_front()) {
    const Held& held = held_.front();
    held.exchange.set_listener(nullptr);
    held.is_abandoned ? refuse(held.exchange) : next_.on_request(held.copy.request(), held.exchange);
  }
}

void RequestGate::refuse(HttpExchange& exchange) {
  std::string headers;
  const std::string body = next_.error_body(
      Error(Errc::unavailable, "the coordinator is starting; try again in a few seconds"), headers);
  exchange.respond(
      {.status = 503, .content_type = "application/problem+json", .headers = headers, .body = body});
}

}  // namespace p2p
