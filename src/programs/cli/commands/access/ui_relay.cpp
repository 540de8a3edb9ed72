#include "cli/commands/access/ui_relay.hpp"

#include <chrono>
#include <cstdint>
#include <optional>

#include <sys/eventfd.h>

#include "channel/sockets.hpp"
#include "channel/splice.hpp"
#include "cli/commands/access/ui_headers.hpp"
#include "net/http/http_copy.hpp"
#include "net/http_client/http_fetch.hpp"

namespace p2p {
namespace {

constexpr std::size_t max_refusal_bytes = std::size_t{64} * 1024;  // of a response 401, which is kept
constexpr std::chrono::seconds websocket_open_timeout{30};
/// A node sends keep-alives on a stream of events. Without them the connection is lost, as after a laptop has slept, and
/// the page must not continue to show old data.
constexpr std::chrono::seconds max_event_silence{45};

}  // namespace

/// One request and its response.
class UiRelay::Exchange final : public HttpResponseListener, public HttpExchangeListener {
 public:
  Exchange(UiRelay& relay, RelayedRequest request, HttpExchange& browser)
      : relay_(relay), request_(std::move(request)), browser_(browser) {
    browser_.set_listener(this);
  }

  void start() {
    state_ = State::waiting_for_token;
    if (request_.needs_token && relay_.wants_token_) return;
    state_ = State::sent;
    if (request_.needs_token) authorization_ = relay_.authorization_;
    const std::string headers = request_.headers + authorization_;
    if (request_.is_websocket) return open_websocket(headers);
    if (connection_ == nullptr) connection_ = relay_.take_connection();
    connection_->send(
        {.method = request_.method, .target = request_.target, .headers = headers, .body = request_.body},
        *this);
  }

  void continue_with(const Result<std::string>& authorization) {
    if (state_ != State::waiting_for_token) return;
    if (!authorization) return fail_with(authorization.error());
    if (held_ && *authorization == authorization_) return respond_held();  // the token was not the reason
    start();
  }

  void on_response_head(const HttpResponseHead& head) override {
    const std::string headers = headers_for_browser(head.fields) + request_.response_headers;
    const HttpResponse response{.status = head.status,
                                .content_type = head.field("content-type"),
                                .headers = headers,
                                .has_all_headers = true};
    if (head.status == 401 || head.status == 204 || head.status == 304) {
      held_.emplace(response);
      return;
    }
    state_ = State::streaming;
    browser_.begin(response);
    if (response.content_type.starts_with("text/event-stream")) watch_silence();
  }

  void on_response_body(std::string_view piece) override {
    if (state_ == State::streaming) {
      if (silence_timer_ != 0) watch_silence();
      browser_.send(piece);
      if (browser_.queued() < stream_buffer_limit) return;
      connection_->pause();
      return browser_.on_writable([this] { connection_->resume(); });
    }
    if (held_ && held_->body.size() + piece.size() <= max_refusal_bytes) {
      held_->body += piece;
      return;
    }
    fail_with(
        Error(Errc::too_large, "the node's error response is too large; check that it is a p2p_admin node"));
  }

  void on_response_end(Result<void> end) override {
    if (!end && end.error().code() == Errc::unauthenticated &&
        may_repeat()) {  // another node has the address now
      held_.emplace(HttpResponse{.status = 401, .body = ui_problem(end.error())});
      return await_token();
    }
    if (!end) return fail_with(end.error());
    if (state_ != State::streaming)
      return held_ && held_->status == 401 && may_repeat() ? await_token() : respond_held();
    finish(true);
    browser_.end();
  }

  void on_client_disconnected() override {
    fail_with(Error(Errc::cancelled, "the browser has disconnected"));
  }

 private:
  enum class State : std::uint8_t { waiting_for_token, sent, streaming, done };

  [[nodiscard]] bool may_repeat() const { return request_.needs_token && !was_refused_; }

  void watch_silence() {
    Loop& loop = relay_.loop_;
    loop.cancel(silence_timer_);
    silence_timer_ = loop.post_at(loop.clock().now() + max_event_silence, [this] {
      fail_with(Error(Errc::timeout, "the node has stopped sending"));
    });
  }

  void await_token() {
    was_refused_ = true;
    if (!relay_.wants_token_ && authorization_ != relay_.authorization_) return start();
    state_ = State::waiting_for_token;
    relay_.wants_token_ = true;
    relay_.on_token_wanted_();
  }

  void open_websocket(const std::string& headers) {
    upgrade_ = http_fetch(relay_.loop_, relay_.node_,
                          {.target = request_.target,
                           .upgrade = "websocket",
                           .headers = headers,
                           .timeout = websocket_open_timeout},
                          [this](Result<HttpFetchResponse> response) {
                            if (!response) return on_response_end(fail(response.error()));
                            if (response->status == 101) return accept_websocket(*std::move(response));
                            held_.emplace(HttpResponse{.status = response->status,
                                                       .content_type = "application/problem+json",
                                                       .body = response->body});
                            on_response_end({});
                          });
  }

  void accept_websocket(HttpFetchResponse response) {
    finish(false);
    const std::string headers =
        "Upgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Accept: " +
        std::string(HttpResponseHead{101, response.fields}.field("sec-websocket-accept")) + "\r\n";
    browser_.upgrade(headers, [&relay = relay_, node = std::move(response)](RawConnection browser) mutable {
      relay.join_sockets(std::move(browser), std::move(node.socket), std::move(node.body));
    });
  }

  void respond_held() {
    finish(true);
    if (held_) browser_.respond(held_->view());
  }

  void fail_with(const Error& error) {
    const bool has_begun = state_ == State::streaming;
    finish(false);
    has_begun ? browser_.abort_stream() : respond_ui_error(browser_, error);
  }

  /// To be called just before the browser's exchange is completed.
  void finish(bool is_connection_reusable) {
    state_ = State::done;
    browser_.set_listener(nullptr);
    upgrade_.cancel();
    relay_.loop_.cancel(silence_timer_);
    if (connection_ != nullptr && !is_connection_reusable)
      connection_->close();
    else if (connection_ != nullptr && relay_.idle_.size() < max_idle_connections)
      relay_.idle_.push_back(std::move(connection_));
    relay_.loop_.post([&all = relay_.exchanges_] {
      all.remove_if([](const Exchange& each) { return each.state_ == State::done; });
    });
  }

  UiRelay& relay_;
  const RelayedRequest request_;
  HttpExchange& browser_;
  State state_ = State::waiting_for_token;
  bool was_refused_ = false;
  std::string authorization_;             // with which it was sent
  std::optional<HttpResponseCopy> held_;  // a response that is not streamed
  std::unique_ptr<HttpClientConnection> connection_;
  HttpFetch upgrade_;
  Executor::TimerId silence_timer_ = 0;
};

UiRelay::UiRelay(Loop& loop, ServerAddress node, UniqueFd interrupt, std::function<void()> on_token_wanted)
    : loop_(loop),
      node_(std::move(node)),
      interrupt_(std::move(interrupt)),
      on_token_wanted_(std::move(on_token_wanted)) {}

UiRelay::~UiRelay() { (void)::eventfd_write(interrupt_.get(), 1); }

void UiRelay::send(RelayedRequest request, HttpExchange& exchange) {
  exchanges_.emplace_back(*this, std::move(request), exchange).start();
}

void UiRelay::set_token(const Result<std::string>& authorization) {
  wants_token_ = false;
  if (authorization) authorization_ = *authorization;
  for (Exchange& exchange : exchanges_) exchange.continue_with(authorization);
}

std::unique_ptr<HttpClientConnection> UiRelay::take_connection() {
  if (idle_.empty()) return std::make_unique<HttpClientConnection>(loop_, node_);
  std::unique_ptr<HttpClientConnection> connection = std::move(idle_.back());
  idle_.pop_back();
  return connection;
}

void UiRelay::join_sockets(RawConnection browser, StreamSocket node, std::string read_from_node) {
  websockets_.remove_if([](const WebSocket& each) { return each.is_done.load(); });
  detect_dead_peer(node);
  WebSocket& added = websockets_.emplace_back();
  added.thread = std::jthread([&added, stop = interrupt_.get(),
                               first = SpliceEnd{std::move(browser.socket), std::move(browser.read)},
                               second = SpliceEnd{std::move(node), std::move(read_from_node)}]() mutable {
    (void)splice_sockets(std::move(first), std::move(second), stop);
    added.is_done = true;
  });
}

}  // namespace p2p
