#include "runner/traffic_watch.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

namespace p2p {
namespace {

constexpr std::size_t max_named_clients = 4;
constexpr std::chrono::milliseconds shortest_sample_pause{2};
constexpr int pause_per_sample_time = 10;  // so sampling takes less than a tenth of one core
constexpr int responses_of_reuse = 2;      // the first may belong to a request from before the watch

void name_client(std::set<std::string>& addresses, const Endpoint& client) {
  if (addresses.size() < max_named_clients) addresses.insert(client.address_text());
}

std::string clients_text(const std::set<std::string>& addresses) {
  return fmt::format("{}{}", fmt::join(addresses, ", "),
                     addresses.size() == max_named_clients ? " and perhaps others" : "");
}

}  // namespace

void TrafficWatch::start(std::uint16_t port, bool is_http, std::chrono::milliseconds time) {
  port_ = port;
  is_http_ = is_http;
  end_ = loop_.clock().now() + time;
  known_.clear();
  connecting_.clear();
  reusing_.clear();
  sample_both_ends(false);
  sample_often(++watches_);
}

void TrafficWatch::finish() {
  if (port_ == 0) return;
  sample_both_ends(running_checks_ == 0);
  port_ = 0;
  known_.clear();
  if (!connecting_.empty())
    report_("new connections from " + clients_text(connecting_));
  else if (!reusing_.empty())
    report_("new requests on open connections from " + clients_text(reusing_));
}

void TrafficWatch::begin_check() { sample_both_ends(running_checks_++ == 0); }

void TrafficWatch::end_check() {
  sample_both_ends(false);
  --running_checks_;
}

void TrafficWatch::sample_often(std::uint64_t watch) {
  if (watch != watches_ || port_ == 0) return;
  const Instant before = loop_.clock().now();
  if (before >= end_) return finish();
  sample_server_end(running_checks_ == 0);
  const Instant now = loop_.clock().now();
  const auto pause =
      std::max<std::chrono::nanoseconds>(shortest_sample_pause, (now - before) * pause_per_sample_time);
  loop_.post_at(std::min<Instant>(now + pause, end_), [this, watch] { sample_often(watch); });
}

/// The kernel remembers a closed connection only at the end that closed it first.
void TrafficWatch::sample_both_ends(bool counts_new) {
  sample_server_end(counts_new);
  for (const TcpConnection& connection : connections(0, port_)) {
    const Endpoint& client = connection.local;
    if (!connection.remote.is_loopback() && connection.remote.address != client.address) continue;
    if (!counts_new)
      known_.try_emplace({client.address, client.port});
    else if (!known_.contains({client.address, client.port}))
      name_client(connecting_, client);
  }
}

void TrafficWatch::sample_server_end(bool counts_new) {
  for (const TcpConnection& connection : connections(port_, 0)) {
    const Client client{connection.remote.address, connection.remote.port};
    if (const auto known = known_.find(client); known != known_.end())
      follow(known->second, connection);
    else if (counts_new)
      name_client(connecting_, connection.remote);
    else
      known_[client] = {.received = connection.received, .sent = connection.sent};
  }
}

/// Bytes that go out after bytes have come in are a response. An upload or a download has at most one.
void TrafficWatch::follow(Known& known, const TcpConnection& connection) {
  if (connection.received > known.received) known.has_request = true;
  if (connection.sent > known.sent && std::exchange(known.has_request, false)) ++known.responses;
  known.received = connection.received;
  known.sent = connection.sent;
  if (is_http_ && known.responses >= responses_of_reuse) name_client(reusing_, connection.remote);
}

std::vector<TcpConnection> TrafficWatch::connections(std::uint16_t local_port, std::uint16_t remote_port) {
  if (port_ == 0) return {};
  Result<std::vector<TcpConnection>> found = tcp_connections(local_port, remote_port);
  if (found) return *std::move(found);
  output_.warn("cannot check whether proxies still use this version: " + found.error().message());
  port_ = 0;
  return {};
}

}  // namespace p2p
