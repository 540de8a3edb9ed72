// The frames on a channel: a type byte, the length of the body as four bytes (big endian), and the body.
// docs/protocol/channels.md defines them. No I/O. Threads: any.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.hpp"

namespace p2p {

struct ChannelFrame {
  enum class Type : char {
    data = 'D',     ///< bytes
    end = 'E',      ///< the sender's data is complete; a channel that closes without it was broken
    message = 'M',  ///< a JSON object
    error = 'X'     ///< JSON with `code`, `message` and `detail`
  };
  static constexpr std::size_t head_size = 5;
  /// Each end of each channel may buffer one such frame.
  static constexpr std::size_t max_body = std::size_t{1} << 20;

  Type type = Type::data;
  std::string_view body{};

  [[nodiscard]] std::size_t size() const noexcept { return head_size + body.size(); }
  /// The object in a message. An error frame gives its error, and any other frame parse_error.
  [[nodiscard]] Result<Value> message() const;
};

/// The request that opens a channel may carry its first bytes in this header, in base64url. A node that has taken them sends
/// the same header, with their number.
inline constexpr std::string_view first_frames_header = "x-p2p-first-frames";
/// So many fit into one header line.
inline constexpr std::size_t max_first_frames = 6000;

/// On a connection that is kept, this byte stands in place of a frame, and ends the channel in one direction.
inline constexpr char channel_close_mark = 'C';

/// Follows the frames of one direction without looking into them, to find the close mark.
class CloseMarkFinder {
 public:
  /// Takes the next bytes, and returns how many of them come before the mark. Do not call it again after the mark.
  [[nodiscard]] std::size_t before_mark(std::string_view bytes) noexcept;
  [[nodiscard]] bool is_between_frames() const noexcept { return head_bytes_ == 0; }

 private:
  std::size_t head_bytes_ = 0;  // seen of the current frame
  std::size_t body_left_ = 0;
};

void append_channel_head(std::string& out, ChannelFrame::Type type, std::size_t body_size);
/// Data of more than `max_body` bytes becomes several frames. The peer refuses other frames of that size.
void append_channel_frame(std::string& out, ChannelFrame::Type type, std::string_view body);
/// The body of an error frame.
[[nodiscard]] std::string channel_error_body(const Error& error);

/// The frame at the beginning of `bytes`, into which it points; none while it is incomplete. parse_error for an unknown
/// type or a body that is too long.
[[nodiscard]] Result<std::optional<ChannelFrame>> parse_channel_frame(std::string_view bytes);

}  // namespace p2p
