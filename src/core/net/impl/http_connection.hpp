// HttpConnection: the connection of one client. It reads, passes every complete request to the handler and
// sends all completed responses in one write. A request that is completed within the handler's call needs no
// allocation and no further turn of the loop.
//
// Owned by HttpServerContext until it is closed, then by its pending exchanges.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/files/unique_fd.hpp"
#include "net/http_server/http_request_reader.hpp"
#include "net/impl/http_server_context.hpp"

namespace p2p {

class HttpConnection final : public PollListener, public std::enable_shared_from_this<HttpConnection> {
 public:
  HttpConnection(std::shared_ptr<HttpServerContext> context, StreamSocket socket, const Endpoint& client,
                 const Endpoint& server);
  HttpConnection(const HttpConnection&) = delete;
  HttpConnection& operator=(const HttpConnection&) = delete;
  ~HttpConnection();

  /// Starts reading. False when the socket cannot be registered with epoll.
  [[nodiscard]] bool start();
  /// Responds with an error before anything was read, and closes.
  void reject_new_connection(Errc code, std::string_view detail);
  /// Checks the time-outs; called once a second.
  void sweep(Instant now);
  /// The server stops: closes the connection if nothing is running.
  void drain();
  /// Closes at once; running requests are notified of a disconnect.
  void close();

  std::size_t index = 0;                ///< in HttpServerContext's list
  std::optional<LocalPeer> local_peer;  ///< the client of a Unix socket; set before `start`
  Relayed relayed = Relayed::no;        ///< likewise
  Endpoint counted_as;                  ///< likewise: the address to which the limit of connections applies
  /// Bytes buffered for incomplete requests and unsent responses, as last counted.
  [[nodiscard]] std::size_t buffered() const noexcept { return counted_buffered_; }
  /// Whether the client has read nothing of its response for a second.
  [[nodiscard]] bool has_stalled(Instant now) const noexcept {
    return waiting_for_socket_ && now - last_write_ >= std::chrono::seconds(1);
  }
  [[nodiscard]] ClientName client_name() const noexcept { return {client_, local_peer}; }

 private:
  class Exchange;

  void on_ready(std::uint32_t events) override;
  [[nodiscard]] bool choose_protocol();
  void receive();
  void receive_later();
  void tls_failed();
  void discard(std::size_t count);
  [[nodiscard]] bool may_discard() const;
  void watch();
  void pump();
  bool dispatch_complete_requests();
  void dispatch_request();
  void refuse_for_memory(Exchange& exchange);
  void handle_non_http();
  void detach(RawConnectionHandler take);
  [[nodiscard]] ConnectionReuse reuse_later() const;
  void resume(std::string_view read);
  void update_body_limit();
  void send_continue();
  void refuse(const HttpRefusal& refusal);
  void update_phase();
  [[nodiscard]] HttpRequest request() const;
  [[nodiscard]] bool may_read() const;
  [[nodiscard]] std::size_t output_size() const { return output_.size() - sent_; }

  void update_buffered();
  void flush();
  void wait_until_writable();
  void on_output_sent();
  void linger();
  [[nodiscard]] bool may_linger(Instant now);
  void end_of_input();
  void drop_exchanges();
  [[nodiscard]] std::optional<HttpRefusal> timeout_refusal(Instant now) const;

  Exchange& acquire_exchange();
  void send_response(Exchange& exchange, const HttpResponse& response);
  void finish(Exchange& exchange);
  void upgrade(Exchange& exchange, std::string_view headers, RawConnectionHandler take);
  void update_close(Exchange& exchange, const HttpResponse& response);
  void write_response(Exchange& exchange, const HttpResponse& response);
  void write_refusal(Exchange& exchange, Error why);
  void release_finished();
  void recycle_exchange(Exchange& exchange);
  void flush_later();

  void begin(Exchange& exchange, const HttpResponse& response);
  void send(Exchange& exchange, std::string_view piece);
  void end(Exchange& exchange, bool complete);
  [[nodiscard]] std::string& output_of(Exchange& exchange);
  [[nodiscard]] std::size_t queued(const Exchange& exchange) const;
  void wake_writer(Exchange& exchange);
  void wake_writers();
  void notify_server_stopping();

  std::shared_ptr<HttpServerContext> context_;
  StreamSocket socket_;  // empty once closed
  Endpoint client_, server_;
  HttpRequestReader reader_;

  std::vector<std::unique_ptr<Exchange>> exchanges_;
  Exchange* free_ = nullptr;
  Exchange* first_ = nullptr;  // requests passed to the handler whose responses are not yet sent, in order
  Exchange* last_ = nullptr;
  std::size_t running_ = 0;  // exchanges without a complete response
  std::size_t streams_ = 0;  // of these: streams that have begun

  std::string output_;
  std::size_t sent_ = 0;              // bytes of output_ already sent
  RawConnectionHandler upgrade_;      // gets the connection once output_ is sent
  std::size_t discarded_ = 0;         // bytes of input that belong to no request
  std::size_t counted_buffered_ = 0;  // this connection's part of HttpServerContext's sum

  std::uint32_t watched_events_ = 0;  // events registered with the poller
  bool pumping_ = false;              // responses are collected and written at the end
  bool waiting_for_socket_ = false;   // waiting until the socket is writable
  bool flush_posted_ = false, receive_posted_ = false;
  bool protocol_known_ = false;         // TLS or not
  bool no_more_requests_ = false;       // no further request is passed to the handler
  bool last_response_written_ = false;  // is in output_: close once it is sent
  bool continue_pending_ = false;       // send 100 Continue after the responses to earlier requests
  bool input_ended_ = false;
  bool lingering_ = false;     // everything is sent, and the client has still to close
  bool lingers_long_ = false;  // counted in HttpServerContext::long_lingers
  bool reset_at_end_ = false;  // the last response is incomplete, which only a reset can show
  bool responded_ = false;     // a response was completed since the last update_phase()

  HttpRequestReader::Phase phase_ = HttpRequestReader::Phase::idle;
  Instant since_;  // start of phase_
  Instant last_read_, last_write_;
};

}  // namespace p2p
