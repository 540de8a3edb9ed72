#include "net/http_server/http_relay.hpp"

#include <memory>
#include <optional>
#include <utility>

#include "net/http/http_copy.hpp"

namespace p2p {

/// One request on its way. Each member belongs to one of the two loops, as marked below.
class HttpRelay::RelayedExchange final : public HttpExchange,
                                         public HttpExchangeListener,
                                         public std::enable_shared_from_this<RelayedExchange> {
 public:
  RelayedExchange(HttpRelay& relay, const HttpRequest& request, HttpExchange& exchange)
      : relay_(relay), exchange_(&exchange), copy_(std::in_place, request) {}

  [[nodiscard]] std::size_t size() const noexcept { return copy_->size(); }

  void start() {
    self_ = shared_from_this();
    post_to_handler([](RelayedExchange& hop) { hop.handle_request(); });
    exchange_->set_listener(this);
  }

  // ---- on the server's loop: events of the client connection

  void on_client_disconnected() override {
    post_to_handler([](RelayedExchange& hop) {
      hop.client_disconnected_ = true;
      hop.writable_ = {};
      if (auto* abort = std::exchange(hop.listener_, nullptr)) abort->on_client_disconnected();
    });
  }
  void on_server_stopping() override {
    post_to_handler([](RelayedExchange& hop) {
      hop.server_stopping_ = true;
      if (hop.listener_ != nullptr) hop.listener_->on_server_stopping();
    });
  }

  // ---- on the handler's loop: the response

  void set_extra_headers(std::string_view lines) override {
    // The text outlives the request, so it is not copied.
    post_to_server([lines](RelayedExchange& hop) { hop.exchange_->set_extra_headers(lines); });
  }
  void respond(const HttpResponse& response) override {
    finish([copy = HttpResponseCopy(response)](HttpExchange& exchange) { exchange.respond(copy.view()); });
  }
  void set_listener(HttpExchangeListener* listener) override {
    listener_ = listener;
    if (listener == nullptr) return;
    if (client_disconnected_) return std::exchange(listener_, nullptr)->on_client_disconnected();
    if (server_stopping_) listener->on_server_stopping();
  }
  void begin(const HttpResponse& response) override {
    add_unconfirmed(response.body.size());
    post_to_server([head = HttpResponseCopy(response)](RelayedExchange& hop) {
      hop.exchange_->begin(head.view());
      hop.confirm(head.body.size());
    });
  }
  void send(std::string_view piece) override {
    if (client_disconnected_ || piece.empty()) return;
    add_unconfirmed(piece.size());
    post_to_server([piece = std::string(piece)](RelayedExchange& hop) {
      hop.exchange_->send(piece);
      hop.confirm(piece.size());
    });
  }
  void end() override {
    finish([](HttpExchange& exchange) { exchange.end(); });
  }
  void abort_stream() override {
    finish([](HttpExchange& exchange) { exchange.abort_stream(); });
  }
  void upgrade(std::string_view headers, RawConnectionHandler take) override {
    finish([headers = std::string(headers), take = std::move(take),
            &handler_loop = relay_.handler_loop_](HttpExchange& exchange) mutable {
      exchange.upgrade(headers, [&handler_loop, take = std::move(take)](RawConnection connection) mutable {
        handler_loop.post([take = std::move(take), connection = std::move(connection)]() mutable {
          take(std::move(connection));
        });
      });
    });
  }
  [[nodiscard]] std::size_t queued() const override { return client_disconnected_ ? 0 : unconfirmed_; }
  void on_writable(Job job) override {
    if (client_disconnected_) return;
    writable_ = std::move(job);
    relay_.handler_loop_.post([self = shared_from_this()] { self->wake_writer(); });
  }

 private:
  template <class Step>
  void post_to_handler(Step step) {
    relay_.handler_loop_.post([self = shared_from_this(), step] { step(*self); });
  }
  template <class Step>
  void post_to_server(Step step) {
    relay_.server_loop_.post([self = shared_from_this(), step = std::move(step)]() mutable { step(*self); });
  }

  void handle_request() {
    relay_.waiting_requests_.fetch_sub(1, std::memory_order_relaxed);
    relay_.waiting_bytes_.fetch_sub(copy_->size(), std::memory_order_relaxed);
    const auto self = shared_from_this();
    relay_.handler_.on_request(copy_->request(), *this);
    copy_.reset();
  }

  /// The handler's last call: it gets no further callback.
  template <class LastCall>
  void finish(LastCall last_call) {
    listener_ = nullptr;
    writable_ = {};
    post_to_server([last_call = std::move(last_call)](RelayedExchange& hop) mutable {
      const auto last = std::move(hop.self_);
      hop.exchange_->set_listener(nullptr);
      last_call(*hop.exchange_);
    });
  }

  void add_unconfirmed(std::size_t size) { unconfirmed_ += size; }

  /// On the server's loop. Bytes that the socket has accepted no longer count as queued for the handler.
  void confirm(std::size_t size) {
    unreported_ += size;
    if (exchange_->queued() < stream_buffer_limit) return report_confirmed();
    // Not called after the end of the exchange, which this outlives.
    exchange_->on_writable([this] { report_confirmed(); });
  }
  void report_confirmed() {
    post_to_handler([size = std::exchange(unreported_, 0)](RelayedExchange& hop) {
      hop.unconfirmed_ -= size;
      hop.wake_writer();
    });
  }
  void wake_writer() {
    if (writable_ && unconfirmed_ < stream_buffer_limit) std::exchange(writable_, {})();
  }

  HttpRelay& relay_;

  // Used on the server's loop.
  HttpExchange* exchange_;
  std::shared_ptr<RelayedExchange> self_;  // keeps this alive until the response is complete
  std::size_t unreported_ = 0;  // bytes accepted by the exchange and not yet reported to the other loop

  // Used on the handler's loop.
  std::optional<HttpRequestCopy> copy_;
  HttpExchangeListener* listener_ = nullptr;
  Job writable_;
  std::size_t unconfirmed_ = 0;
  bool client_disconnected_ = false, server_stopping_ = false;
};

bool HttpRelay::send(const HttpRequest& request, HttpExchange& exchange) {
  if (waiting_requests_.load(std::memory_order_relaxed) >= bounds_.requests) return false;
  const auto hop = std::make_shared<RelayedExchange>(*this, request, exchange);
  if (waiting_bytes_.load(std::memory_order_relaxed) + hop->size() > bounds_.bytes) return false;
  waiting_requests_.fetch_add(1, std::memory_order_relaxed);
  waiting_bytes_.fetch_add(hop->size(), std::memory_order_relaxed);
  hop->start();
  return true;
}

}  // namespace p2p
