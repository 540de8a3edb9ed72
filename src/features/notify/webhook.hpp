// Webhook: the URL of a receiver, and how a message is sent to it. No error or answer contains a part of the URL.
//
// Threads: that of the loop.
#pragma once

#include "net/http_client/outside_http.hpp"
#include "notify/message_format.hpp"

namespace p2p {

struct DeliveryOutcome {
  Result<void> result{};  ///< its error has nothing that the receiver wrote, so `status` may show it
  int status = 0;         ///< of HTTP; 0 without a response
  std::chrono::seconds retry_after{};
  std::string answer{};  ///< see `short_answer`; also after a success. For admins only

  /// Whether the receiver would refuse the same message again.
  [[nodiscard]] bool is_refusal() const { return status / 100 == 4 && status != 408 && status != 429; }
};
using DeliveryDone = std::function<void(const DeliveryOutcome&)>;

struct Webhook {
  HostPort server{};
  bool is_https = false;
  std::string target{};
  std::string login{};  ///< USER:PASSWORD, or empty
  MessageFormat format = MessageFormat::json;
  Value telegram{};  ///< the chat, from the query; null for other receivers

  /// invalid_params.
  [[nodiscard]] static Result<Webhook> parse(std::string_view url, MessageFormat format = {});
  [[nodiscard]] OutsideRequest request_for(const Value& message) const;
  [[nodiscard]] DeliveryOutcome outcome_of(const Result<OutsideResponse>& response) const;
  void send(OutsideHttp& http, const ProxyRules& proxies, const Value& message, DeliveryDone done) const;
};

}  // namespace p2p
