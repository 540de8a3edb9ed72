// Webhook: the URL of a receiver, and how a message is posted to it. No error contains a part of the URL.
//
// Threads: that of the loop.
#pragma once

#include "net/connect.hpp"
#include "net/http_proxy.hpp"

namespace p2p {

/// An error may have the detail `retry_after`, in seconds.
using DeliveryDone = std::function<void(const Result<void>&)>;

struct Webhook {
  HostPort server{};
  bool is_https = false;
  std::string target{}, headers{};
  Value telegram{};  ///< the chat, from the query; null for other receivers

  /// invalid_params.
  [[nodiscard]] static Result<Webhook> parse(std::string_view url);
  /// The message in a form in which the chat shows its `text` as plain text.
  [[nodiscard]] Value body_of(Value message) const;
  /// `tls` is set if it is null and needed. Keep it for the next call, because reading the system's CAs is slow.
  void post(Loop& loop, const ProxyRules& proxies, TlsClientPtr& tls, const Value& message,
            const DeliveryDone& done) const;
};

/// Without what Slack or Mattermost would interpret even in a code block.
[[nodiscard]] std::string inert_chat_text(std::string text);

}  // namespace p2p
