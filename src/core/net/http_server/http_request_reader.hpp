// HttpRequestReader: parses requests from the bytes of one connection. It knows framing and limits, no socket
// and no clock; the server and the fuzzer drive it:
//
//   read into reader.prepare(), then reader.commit(n)
//   for (;;)
//     switch (reader.next()) {
//       case Event::request: handle reader.head() and reader.body(); reader.pop(); break;
//       case Event::need_more: return;
//       ...
//     }
//
// The body is a view into the receive buffer. After `refused` or an oversized body no further request is
// returned, since the start of the next one is unknown.
#pragma once

#include <cstddef>
#include <span>
#include <string_view>

#include "net/http/http_chunk_decoder.hpp"
#include "net/http/http_head.hpp"
#include "net/http/http_head_rules.hpp"
#include "net/http/http_limits.hpp"
#include "net/sockets/byte_buffer.hpp"

namespace p2p {

class HttpRequestReader {
 public:
  enum class Event {
    need_more,        ///< more bytes are needed
    need_body_limit,  ///< the body may exceed `HttpLimits::body`: see head(), then call set_body_limit
    send_continue,    ///< the client waits for 100 Continue; reported once
    request,          ///< head() and body() hold a request until pop()
    refused,          ///< see refusal()
    not_http          ///< the connection's first byte cannot begin an HTTP request
  };
  /// What the connection waits for after `need_more`.
  enum class Phase { idle, head, body, stopped };

  /// `limits` outlives the reader.
  explicit HttpRequestReader(const HttpLimits& limits) : limits_(&limits), scan_(limits) {}

  [[nodiscard]] std::span<char> prepare();
  void commit(std::size_t count) { buffer_.commit(count); }

  [[nodiscard]] Event next();
  /// To be called after `need_body_limit`.
  void set_body_limit(std::size_t limit);
  void pop();
  /// Discards all input and returns no further request; `prepare` still provides a buffer to read into.
  void stop();

  /// Received bytes that belong to no request: everything after `not_http`; after `pop`, what follows the
  /// request.
  [[nodiscard]] std::string_view unread() const noexcept { return buffer_.view(); }
  [[nodiscard]] const HttpRequestHead& head() const noexcept { return head_; }
  [[nodiscard]] std::string_view body() const noexcept;
  /// The body exceeds its limit and was not read.
  [[nodiscard]] bool oversized() const noexcept { return state_ == State::oversized; }
  [[nodiscard]] const HttpRefusal& refusal() const noexcept { return refusal_; }

  [[nodiscard]] Phase phase() const noexcept;
  /// Bytes of the body received so far, while the phase is `body`.
  [[nodiscard]] std::size_t body_received() const noexcept { return body_received_; }
  /// Memory held beyond what every connection has.
  [[nodiscard]] std::size_t extra_memory() const noexcept {
    return buffer_.capacity() > keep_capacity ? buffer_.capacity() : 0;
  }

 private:
  static constexpr std::size_t keep_capacity = 64 * 1024;  // a buffer that grew larger for one body is freed
  enum class State { first_byte, head, limit, body, ready, oversized, stopped };

  Event read_first();
  Event read_head_bytes();
  Event after_head();
  [[nodiscard]] std::size_t room_to_read() const noexcept;
  Event begin_body();
  Event read_body();
  Event read_sized_body();
  Event read_chunked_body();
  Event refuse(const HttpRefusal& refusal);

  const HttpLimits* limits_;
  ByteBuffer buffer_;  // the current request from its first byte, then what follows it
  HttpHeadScanner scan_;
  HttpChunkDecoder chunks_;
  HttpRequestHead head_;
  HttpRefusal refusal_;
  State state_ = State::first_byte;
  bool continue_pending_ = false;
  std::size_t body_limit_ = 0;
  std::size_t body_size_ = 0;     // bytes of the decoded body, after the head
  std::size_t request_size_ = 0;  // all bytes of the request in the buffer
  std::size_t body_received_ = 0;
};

}  // namespace p2p
