#include "net/impl/http_server_context.hpp"

#include <algorithm>
#include <string>

#include "net/impl/http_connection.hpp"

namespace p2p {

void HttpServerContext::add(std::shared_ptr<HttpConnection> connection, const Endpoint& client) {
  connection->index = connections_.size();
  connections_.push_back(std::move(connection));
  ++counters.connections;
  ++counters.accepted;
  limiter->add(client);
}

std::shared_ptr<HttpConnection> HttpServerContext::remove(HttpConnection& connection,
                                                          const Endpoint& client) {
  auto& last = connections_.back();
  last->index = connection.index;
  std::swap(connections_[connection.index], last);
  auto removed = std::move(last);
  connections_.pop_back();
  --counters.connections;
  limiter->remove(client);
  if (on_connection_closed) on_connection_closed();
  if (connections_.empty() && when_empty) loop.post(std::exchange(when_empty, {}));
  return removed;
}

void HttpServerContext::schedule_close_largest() {
  if (close_largest_timer_ != 0) return;
  close_largest_timer_ = loop.post_at(loop.clock().now(), [this] {
    close_largest_timer_ = 0;
    close_largest();
  });
}

/// Over the limit: whichever has the most. To make room for others: only one whose client does not read.
void HttpServerContext::close_largest() {
  const Instant now = loop.clock().coarse_now();
  const std::size_t wanted = std::exchange(wanted_room_, 0);
  while (!connections_.empty() && (is_over_buffer_limit() || !has_room(wanted))) {
    const bool any = is_over_buffer_limit();
    const auto weight = [&](const auto& connection) {
      return any || connection->has_stalled(now) ? connection->buffered() : 0;
    };
    const auto most = *std::ranges::max_element(connections_, {}, weight);
    if (weight(most) == 0) return;
    ++counters.rejected_full;
    log_limit_hit(Errc::too_large, most->client_name(),
                  "closed: this connection had the most unsent or incomplete data, " +
                      std::to_string(most->buffered() >> 20) + " MiB, and other connections need the memory");
    most->close();
  }
}

void HttpServerContext::log_limit_hit(Errc code, const ClientName& client, std::string_view detail) {
  const auto now = loop.clock().coarse_now();
  const auto [last, fresh] = last_logged_.try_emplace(code, now);
  if (!fresh && now - last->second < std::chrono::minutes(1)) return;
  last->second = now;
  log.warn("Http", "{} from {}: {}", errc_name(code), client.text(), detail);
}

}  // namespace p2p
