// HostChannel: JSON-RPC 2.0 in both directions on one socket, between a node and a service in a separate
// process (docs/protocol/service-host.md). It handles framing and request ids, and passes messages to its
// listener.
//
// Threads:  the loop's own.
// Lifetime: its owner's; the listener may destroy it inside a callback.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "base/result.hpp"
#include "net/sockets/byte_stream.hpp"

namespace p2p {

class HostListener {
 public:
  virtual void on_request(std::int64_t id, std::string_view method, Value params) = 0;
  /// A notification. `size`: bytes of the message.
  virtual void on_notification(std::string_view method, Value params, std::size_t size) = 0;
  /// The output buffer has drained after it was blocked.
  virtual void on_writable() {}
  virtual void on_response(std::int64_t id, Result<Value> result) = 0;
  /// The last callback. `by_us`: closed by this side, because of an invalid message or a call to `close`.
  virtual void on_closed(const std::string& why, bool by_us) = 0;

 protected:
  ~HostListener() = default;
};

class HostChannel final : private ByteStreamListener {
 public:
  static constexpr std::size_t max_frame_size = 16 * 1024 * 1024;

  HostChannel(Loop& loop, UniqueFd socket, HostListener& listener);
  HostChannel(const HostChannel&) = delete;
  HostChannel& operator=(const HostChannel&) = delete;
  ~HostChannel();

  /// Sends a request and returns its id; too_large when `params` do not fit into a frame.
  [[nodiscard]] Result<std::int64_t> send_request(std::string_view method, const Value& params);
  void send_response(std::int64_t id, const Result<Value>& result) noexcept;
  /// Sends a notification; drops it when it is too large for a frame.
  void send_notification(std::string_view method, const Value& params);
  /// Sends items of the stream `id`, in several messages if necessary. False when one item is too large for a
  /// frame; the items before it are sent.
  [[nodiscard]] bool send_items(std::int64_t id, const Array& items);

  /// Bytes in the output buffer.
  [[nodiscard]] std::size_t queued() const noexcept { return stream_ == nullptr ? 0 : stream_->queued(); }
  /// Closes the connection; the listener is called later, from the loop.
  void close(std::string why);

 private:
  class Frame;

  std::size_t on_bytes(std::string_view unread) override;
  [[nodiscard]] std::size_t message_size(std::string_view unread) const override;
  void on_skipped(std::string_view begin, Error why) override;
  void on_writable() override { listener_.on_writable(); }
  void on_closed(const std::string& why) override;
  [[nodiscard]] std::string handle_frame(std::string_view frame);
  [[nodiscard]] std::string fail_message(std::string_view frame, Error why);

  Loop& loop_;
  HostListener& listener_;
  std::unique_ptr<ByteStream> stream_;  // null when closed
  std::int64_t last_id_ = 0;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace p2p
