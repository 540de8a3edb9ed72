#include "etcd/etcd_gateway.hpp"

#include "base/json/json.hpp"

namespace p2p {
namespace {

constexpr std::size_t max_etcd_response = std::size_t{128} << 20;  // far more than a page
constexpr std::size_t max_kept_etcd_connections = 24;              // the largest change and its padding
constexpr std::chrono::seconds max_etcd_extension{60};  // of a time limit, while the loop is blocked
constexpr std::chrono::milliseconds etcd_time_slice{100};
constexpr json::Limits etcd_limits{.depth = 16, .values = 2'000'000, .string = std::size_t{4} << 20};

HttpFetchRequest gateway_request(std::string_view path, const Value& body,
                                 std::chrono::milliseconds timeout) {
  return {.target = std::string("/v3/").append(path),
          .json = json::dump(body),
          .body_limit = max_etcd_response,
          .timeout = timeout};
}

Result<Value> gateway_result(const Result<HttpFetchResponse>& response) {
  if (!response)
    return fail(Errc::unavailable, response.error().code() == Errc::timeout ? "etcd did not respond in time"
                                                                            : "etcd does not respond");
  Result<Value> document = json::parse(response->body, etcd_limits);
  if (response->status == 200 && document) return document;
  const bool has_message = document && (*document)["message"].is_string();
  return fail(Errc::unavailable,
              has_message ? (*document)["message"].as_string()
                          : "etcd sent an invalid response with status " + std::to_string(response->status));
}

}  // namespace

struct EtcdGateway::Pending {
  std::chrono::milliseconds time_left;
  HttpFetchCallback done;
  HttpFetch fetch{};
  Executor::TimerId timer = 0;
};

void EtcdGateway::fetch(HttpFetchRequest request, HttpFetchCallback done, StreamSocket kept) {
  const auto pending = std::make_shared<Pending>(request.timeout, std::move(done));
  request.timeout += max_etcd_extension;
  auto ended = [this, alive = std::weak_ptr(alive_), pending](Result<HttpFetchResponse> response) {
    if (alive.expired()) return;
    loop_.cancel(pending->timer);
    pending->done(std::move(response));
  };
  pending->fetch = http_fetch(loop_, server_, std::move(request), std::move(ended), std::move(kept));
  expire_later(pending);
}

/// Counts in slices, so a long turn of the loop costs only one.
void EtcdGateway::expire_later(const std::shared_ptr<Pending>& pending) {
  pending->timer =
      loop_.post_at(loop_.clock().now() + etcd_time_slice, [this, alive = std::weak_ptr(alive_), pending] {
        if (alive.expired()) return pending->fetch.cancel();
        pending->time_left -= etcd_time_slice;
        if (pending->time_left.count() > 0) return expire_later(pending);
        pending->fetch.cancel();
        pending->done(fail(Errc::timeout, "no response"));
      });
}

void EtcdGateway::request(std::string_view path, const Value& body, std::chrono::milliseconds timeout,
                          NodeDone done) {
  fetch(gateway_request(path, body, timeout),
        [done = std::move(done)](const Result<HttpFetchResponse>& response) mutable {
          done(gateway_result(response));
        });
}

void EtcdGateway::request_repeatable(std::string_view path, const Value& body,
                                     std::chrono::milliseconds timeout, NodeDone done) {
  HttpFetchRequest request = gateway_request(path, body, timeout);
  request.keeps_connection = true;
  StreamSocket socket;
  if (!kept_.empty()) {
    socket = std::move(kept_.back());
    kept_.pop_back();
  }
  auto ended = [this, done = std::move(done)](Result<HttpFetchResponse> response) mutable {
    if (response && response->socket && kept_.size() < max_kept_etcd_connections)
      kept_.push_back(std::move(response->socket));
    done(gateway_result(response));
  };
  fetch(std::move(request), std::move(ended), std::move(socket));
}

Result<Value> EtcdGateway::request_now(std::string_view path, const Value& body,
                                       std::chrono::milliseconds timeout) const {
  Result<Value> result;
  Loop own(loop_.clock(), nullptr);
  http_fetch(own, server_, gateway_request(path, body, timeout),
             [&](const Result<HttpFetchResponse>& response) {
               result = gateway_result(response);
               own.stop();
             });
  own.run();
  return result;
}

}  // namespace p2p
