// FollowedStream: a streamed response that lasts until the client disconnects, its token ends or the node
// stops. The derived class supplies the content: LogFollowers streams log lines, EventFollowers events.
//
// It writes while the connection's buffer has room and continues when there is room again, so a slow client
// costs no memory here.
//
// Threads: its own loop.
#pragma once

#include <string>
#include <string_view>

#include "base/executor.hpp"
#include "model/revocations.hpp"
#include "net/http_server.hpp"

namespace p2p {

class FollowedStream : public HttpExchangeListener {
 public:
  static constexpr std::size_t max_streams =
      256;  ///< streams of one kind; each may hold a connection forever
  /// An idle stream sends something so often: proxies close silent connections, and lost clients are noticed.
  static constexpr std::chrono::seconds keepalive_interval{15};

  enum class Format { ndjson, event_stream };

  FollowedStream(const FollowedStream&) = delete;
  FollowedStream& operator=(const FollowedStream&) = delete;

  /// Ends the stream when the token of `caller` expires or is revoked.
  void end_with_token(const Caller& caller, Revocations& revocations);
  /// Sends pending data, as long as the connection's buffer has room.
  void send_pending();
  void send_keepalive() { exchange_.send(format_ == Format::event_stream ? ": ping\n\n" : "\n"); }

  void on_client_disconnected() final { finish(); }
  void on_server_stopping() final { end("node_stops"); }

 protected:
  FollowedStream(Executor& executor, HttpExchange& exchange, Format format)
      : executor_(executor), exchange_(exchange), format_(format) {}
  ~FollowedStream() { executor_.cancel(expiry_); }

  enum class Next {
    piece,    ///< text was appended, perhaps none; call again
    nothing,  ///< nothing to send at the moment
    ended     ///< end() was called: this object no longer exists
  };
  /// Appends the next piece to `text`.
  virtual Next next(std::string& text) = 0;
  /// The stream has ended: the owner destroys this object.
  virtual void on_ended() = 0;

  [[nodiscard]] Format format() const noexcept { return format_; }
  /// Appends one JSON object in the stream's format; `id` is the event's id, empty: none.
  void add_object(std::string_view event, std::string_view object, std::string_view id,
                  std::string& text) const;
  void send(std::string_view text) { exchange_.send(text); }
  /// Sends the reason and ends the stream, which destroys this object.
  void end(std::string_view why);

 private:
  void finish();

  Executor& executor_;
  HttpExchange& exchange_;
  const Format format_;
  bool blocked_ = false;
  Executor::TimerId expiry_ = 0;
  Revocations::Watch revocation_;
  std::string buffer_;
};

}  // namespace p2p
