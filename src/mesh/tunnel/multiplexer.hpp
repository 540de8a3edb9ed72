// Multiplexer: many byte streams on one connection, each with its own flow control. It is HTTP/2, implemented by nghttp2,
// and does no I/O: `receive` takes bytes of the connection, and `take_output` gives them.
//
//   StreamPtr stream = client.open("/open/web-1");
//   stream->listen({.answered = ..., .received = [](std::string_view bytes) { ...; stream->consume(bytes.size()); }});
//
// Only the client opens streams. The other end may send a window of bytes beyond those that were consumed, so a reader that
// stalls delays no other stream.
//
// Threads:  one at a time.
// Lifetime: callbacks run inside `receive`, `take_output` and `close_streams`. They may use any stream, but may not call these
//           three or destroy the multiplexer.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "base/result.hpp"
#include "base/threads/executor.hpp"

namespace p2p {

/// Bounds the memory of all streams of several multiplexers.
struct StreamBudget {
  /// A stream begins with the small window. Once it has filled that, it gets the wide one, or on a fast connection the widest.
  static constexpr std::size_t small_window = 65'535, wide_window = std::size_t{256} * 1024,
                               widest_window = std::size_t{2} << 20U;
  std::size_t max_widened = std::size_t{64} << 20U;  ///< the sum of all windows that are not small
  /// Above this, a stream that already has a backlog is reset instead of queuing more.
  std::size_t max_queued = std::size_t{128} << 20U;

  std::size_t widened = 0, queued = 0;
  std::uint64_t overflows = 0;  ///< streams that were reset for lack of room
};

class Multiplexer {
  struct Session;

 public:
  static constexpr std::uint32_t max_streams =
      16'384;  ///< a coordinator has one to each node, and a few more
  enum class Side : std::uint8_t { client, server };

  /// After it has closed, its functions do nothing.
  class Stream {
   public:
    struct Events {
      std::function<void(const Result<void>&)> answered{};  ///< on the client: accepted, or why not
      std::function<void(std::string_view)> received{};     ///< if it is null, data resets the stream
      std::function<void()> ended{};                        ///< the other end sends no more
      std::function<void(std::size_t)> sent{};              ///< so many bytes have left the queue
      /// The last event. `is_complete`: both ends have finished; otherwise it was reset, or the connection was lost.
      std::function<void(bool is_complete)> closed{};
    };

    /// Replaces all callbacks. They are destroyed when the stream closes.
    void listen(Events events) { events_ = std::make_shared<const Events>(std::move(events)); }
    /// On the server, one of these two comes first.
    void accept();
    void refuse(std::string_view reason);
    void send(std::string_view bytes);
    /// Sends no more after what is queued.
    void finish();
    /// Lets the other end send so many more bytes.
    void consume(std::size_t count);
    void reset();
    [[nodiscard]] std::size_t queued() const noexcept { return queued_; }
    /// How much a sender that can wait should queue now. It is little while the budget is half used.
    [[nodiscard]] std::size_t room() const noexcept;

   private:
    friend struct Session;
    Session* session_ = nullptr;  // null: closed
    std::int32_t id_ = 0;
    std::shared_ptr<const Events> events_ = std::make_shared<const Events>();
    std::deque<std::string> queue_;
    std::size_t queued_ = 0, taken_ = 0;  // `taken_`: of the first piece in the queue
    std::uint64_t consumed_ = 0;
    std::size_t window_ = 0;  // 0: the small one
    std::string head_;        // the path of the request, or the reason of a refusal
    bool is_accepted_ = false, is_finishing_ = false, is_reset_ = false;
  };
  using StreamPtr = std::shared_ptr<Stream>;

  struct Events {
    Job wants_output;  ///< `take_output` is due, in a later turn
    std::function<void(const StreamPtr&, std::string_view path)> opened{};  ///< on the server
    std::function<void()> pong{};
  };

  Multiplexer(Side side, std::shared_ptr<StreamBudget> budget, Events events);
  Multiplexer(const Multiplexer&) = delete;
  Multiplexer& operator=(const Multiplexer&) = delete;
  /// Runs no callback.
  ~Multiplexer();

  /// parse_error when the other end has broken the protocol or ended it; the connection is then useless.
  [[nodiscard]] Result<void> receive(std::string_view bytes);
  /// Appends what is to be sent, until `output` has about `limit` bytes. Streams take turns.
  [[nodiscard]] Result<void> take_output(std::string& output, std::size_t limit);
  /// On the client; null when the connection can have no further stream.
  [[nodiscard]] StreamPtr open(const std::string& path);
  /// Whether the connection carries the widest window in a fraction of a second, so that it delays no call.
  void set_fast(bool is_fast) noexcept;
  void ping();
  /// The connection is lost.
  void close_streams();
  [[nodiscard]] std::size_t streams() const noexcept;

 private:
  std::unique_ptr<Session> session_;
};

using StreamPtr = Multiplexer::StreamPtr;

}  // namespace p2p
