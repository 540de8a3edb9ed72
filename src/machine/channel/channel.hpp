// Channel: one end of a byte channel, for a thread or a process that may block. Stdin, files, shells and forwarded ports
// all travel on channels. A channel is a connection of its own, so TCP provides the flow control, and calls never wait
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
#include "net/stream_socket.hpp"

namespace p2p {

class Channel {
 public:
  using Type = ChannelFrame::Type;

  /// `read`: bytes already read from the socket.
  explicit Channel(StreamSocket socket, std::string read = {});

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

  StreamSocket socket_;
  std::string input_, output_;
  std::size_t input_begin_ = 0, input_end_ = 0, sent_ = 0;
  std::chrono::milliseconds timeout_{0};
  int interrupt_ = -1;
};

}  // namespace p2p
