// ShellStream: one end of the two byte streams between a shell and its client, which continue across connections. Each
// end keeps what it has written until the other confirms it, and after a new connection sends again from the position
// that the other names. So no byte is lost or repeated. docs/protocol/channels.md defines the frames.
//
// No I/O. Threads: one at a time.
// Limits: it holds one window of input. The caller stops writing at `max_unconfirmed`.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "base/time/clock.hpp"
#include "channel/channel_frame.hpp"

namespace p2p {

/// How long a shell waits for its client to return, and how long the client tries.
inline constexpr std::chrono::minutes shell_grace_period{10};

/// A position or another number in a message; none unless it is an integer that is not negative.
[[nodiscard]] std::optional<std::uint64_t> read_count(const Value& number);

class ShellStream {
 public:
  /// The unconfirmed bytes that may be on their way. More would be faster on long links, and would delay Ctrl-C.
  static constexpr std::size_t window = std::size_t{256} << 10;
  /// What an end keeps for a peer that is away. After that, the writing program has to wait.
  static constexpr std::size_t max_unconfirmed = std::size_t{8} << 20;
  /// Each end confirms at least this often, so a connection that is silent for `max_silence` is broken.
  static constexpr std::chrono::seconds heartbeat{5}, max_silence{15};
  using Send = std::function<void(ChannelFrame::Type type, std::string_view body)>;

  ShellStream() = default;
  /// For a client that takes over a running shell at these positions.
  ShellStream(std::uint64_t received, std::uint64_t confirmed)
      : received_(received), reported_(received), confirmed_(confirmed) {}

  void write(std::string_view bytes) { unconfirmed_ += bytes; }
  /// Nothing more will be written.
  void finish() { is_finished_ = true; }
  [[nodiscard]] bool is_finished() const { return is_finished_; }
  [[nodiscard]] std::size_t unconfirmed() const { return unconfirmed_.size(); }
  [[nodiscard]] std::uint64_t confirmed() const { return confirmed_; }

  /// What has arrived. It counts as received only when it is consumed.
  [[nodiscard]] std::string_view input() const { return input_; }
  void consume(std::size_t bytes);
  [[nodiscard]] bool has_input_ended() const { return has_end_arrived_ && input_.empty(); }

  /// The first step on a new connection: forgets the input, which the peer will send again. Returns the position to tell it.
  [[nodiscard]] std::uint64_t rewind_input();
  /// The second step, with the position that the peer has told. After an error nothing has changed.
  [[nodiscard]] Result<void> rewind_output(const Value& received_by_peer);

  /// Takes any frame. Returns the message in it, or null; an error frame gives its error.
  [[nodiscard]] Result<Value> take(const ChannelFrame& frame);
  /// Passes on the frames that are due.
  void send_due(Instant now, const Send& send);

 private:
  [[nodiscard]] Result<void> confirm(const Value& position);

  std::string input_, unconfirmed_;
  std::uint64_t received_ = 0, reported_ = 0, confirmed_ = 0;
  std::size_t sent_ = 0;  // of unconfirmed_, on this connection
  Instant reported_at_{};
  bool is_finished_ = false, is_end_sent_ = false, has_end_arrived_ = false;
};

}  // namespace p2p
