// Channel: one end of a byte channel, for a thread or a process that may block. Stdin, files, shells and forwarded ports
// all travel on channels. A channel has a connection to itself, so TCP provides the flow control, and calls never wait
// behind its data.
//
//   channel.send(Value{{"path", path}});
//   Result<ChannelFrame> frame = channel.receive();
//
// `send` blocks while the peer does not read. When both ends may send at the same time, use `queue`, `flush_some` and
// `try_receive` in a loop around poll(2).
//
// Errors:  node_unreachable when the connection has closed or broken, timeout, cancelled, and parse_error.
// Threads: one at a time.
// Limits:  it buffers one frame of input, and the output that was queued.
#pragma once

#include <chrono>
#include <string>

#include "channel/channel_frame.hpp"
#include "net/sockets/stream_socket.hpp"

namespace p2p {

class Channel {
 public:
  using Type = ChannelFrame::Type;

  /// `read`: bytes already read from the socket.
  /// `is_kept`: both ends have agreed to keep the connection, so the close mark ends the channel.
  explicit Channel(StreamSocket socket, std::string read = {}, bool is_kept = false);

  /// Blocking functions fail with `timeout` when no byte has moved for so long. 0, the default: never.
  void set_timeout(std::chrono::milliseconds timeout) noexcept { timeout_ = timeout; }
  /// Blocking functions fail with `cancelled` while this descriptor is readable.
  void set_interrupt(int fd) noexcept { interrupt_ = fd; }

  // ---------------------------------------------------------------- blocking

  /// Sends what is queued, and then this frame.
  [[nodiscard]] Result<void> send(Type type, std::string_view body = {});
  [[nodiscard]] Result<void> send(const Value& message);
  [[nodiscard]] Result<void> send_error(const Error& error);
  [[nodiscard]] Result<void> flush();
  /// The frame is valid until the next call of a function that receives.
  [[nodiscard]] Result<ChannelFrame> receive();
  /// The next frame, which must be a message. An error frame gives its error.
  [[nodiscard]] Result<Value> receive_message();
  /// Ends the channel after its last frame, and returns its connection for another request. The socket is empty if the
  /// connection is not kept, or if the other end sends anything but its close mark within `timeout`.
  [[nodiscard]] StreamSocket release(std::chrono::milliseconds timeout) &&;

  // ---------------------------------------------------------------- not blocking

  void queue(Type type, std::string_view body = {});
  void queue(const Value& message);
  /// The same for data, except that a large piece is sent without a copy as far as the socket accepts it. `flush_some`
  /// reports a failure.
  void queue_bulk(std::string_view data);
  void queue_frames(std::string_view encoded) { output_ += encoded; }
  /// Bytes that the socket has not accepted yet. There is no limit: stop producing when it is high.
  [[nodiscard]] std::size_t queued() const noexcept { return output_.size() - sent_; }
  /// Sends as much as the socket accepts. While `queued` is not 0, poll for POLLOUT.
  [[nodiscard]] Result<void> flush_some();
  /// None when no whole frame has arrived. Poll for POLLIN only after that, because input may be buffered.
  [[nodiscard]] Result<std::optional<ChannelFrame>> try_receive();
  [[nodiscard]] int fd() const noexcept { return socket_.fd(); }

 private:
  [[nodiscard]] Result<void> wait_for(short events) const;
  /// False when nothing is waiting.
  [[nodiscard]] Result<bool> read_some();
  [[nodiscard]] std::string_view unread() const noexcept {
    return std::string_view(input_).substr(input_begin_, input_end_ - input_begin_);
  }

  StreamSocket socket_;
  std::string input_, output_;
  std::size_t input_begin_ = 0, input_end_ = 0, sent_ = 0;
  std::chrono::milliseconds timeout_{0};
  int interrupt_ = -1;
  bool is_kept_;
};

}  // namespace p2p
