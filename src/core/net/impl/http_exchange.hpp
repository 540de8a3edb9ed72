// HttpConnection::Exchange: one request's response. A connection reuses its exchanges.
#pragma once

#include <utility>

#include "net/impl/http_connection.hpp"

namespace p2p {

class HttpConnection::Exchange final : public HttpExchange {
 public:
  explicit Exchange(HttpConnection& connection) : connection_(connection) {}

  void set_extra_headers(std::string_view lines) override { extra_headers = lines; }
  [[nodiscard]] bool has_room(std::size_t body) const override {
    return connection_.context_->find_room(body);
  }
  void respond(const HttpResponse& response) override { connection_.send_response(*this, response); }
  void set_listener(HttpExchangeListener* new_listener) override {
    listener = new_listener;
    if (dropped) return notify_client_disconnected();
    if (new_listener != nullptr && connection_.context_->draining) new_listener->on_server_stopping();
  }

  void begin(const HttpResponse& response) override { connection_.begin(*this, response); }
  void send(std::string_view piece) override { connection_.send(*this, piece); }
  void end() override { connection_.end(*this, true); }
  void abort_stream() override { connection_.end(*this, false); }
  [[nodiscard]] std::size_t queued() const override { return connection_.queued(*this); }
  void on_writable(Job job) override {
    writable_callback = std::move(job);
    connection_.wake_writer(*this);
  }

  void upgrade(std::string_view headers, RawConnectionHandler take) override {
    connection_.upgrade(*this, headers, std::move(take));
  }

  void notify_client_disconnected() {
    if (auto* notified = std::exchange(listener, nullptr)) notified->on_client_disconnected();
  }

  enum class State { free, running, responded } state = State::free;
  bool dropped = false;       ///< the client has disconnected: the response is discarded
  bool head_only = false;     ///< for HEAD: no body
  bool close = false;         ///< the connection closes after this response
  bool http_1_0 = false;      ///< streams are not chunked
  bool is_streaming = false;  ///< a stream has begun and not ended
  bool reset_at_end = false;  ///< end with a reset: without chunks nothing else shows that it is incomplete
  bool wake_posted = false;   ///< a call of wake_writer is posted
  std::string_view extra_headers;  ///< set by set_extra_headers
  HttpExchangeListener* listener = nullptr;
  Exchange* next = nullptr;
  std::uint32_t generation = 0;  ///< incremented when the exchange is reused
  Job writable_callback;         ///< set by on_writable
  std::string pending_output;    ///< the response, while earlier ones are incomplete
  std::shared_ptr<HttpConnection>
      connection_ref;  ///< keeps the connection, from the end of on_request to the response

 private:
  HttpConnection& connection_;
};

}  // namespace p2p
