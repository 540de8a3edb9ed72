// Frames: the wire format between two nodes (docs/protocol/peer-rpc.md). Numbers are big endian.
//
//   length u32 of what follows | type u8 | call u32 | body
//
// No I/O. The body of a parsed frame is a view into the input.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/json/json.hpp"
#include "base/result.hpp"
#include "model/call.hpp"

namespace p2p {

enum class FrameType : std::uint8_t {
  hello = 1,     ///< JSON: version
  go_away = 2,   ///< the sender accepts no new calls; running ones are completed
  caller = 3,    ///< defines `call` as the number of a caller; JSON: the caller
  call = 4,      ///< CallFrame
  result = 5,    ///< ResultFrame
  error = 6,     ///< JSON: code, message, detail
  cancel = 7,    ///< u8: a Stop. The call still gets a result or error
  progress = 8,  ///< JSON: value, text
  item = 9,      ///< JSON: an item of a streamed result
  grant = 10,    ///< u32: number of further items that may be sent (flow control)
  ping = 11,
  pong = 12,
};

struct Frame {
  FrameType type{};      ///< unknown types are ignored
  std::uint32_t id = 0;  ///< of the call; in a `caller` frame, of the caller
  std::string_view body;
  std::size_t size = 0;  ///< bytes of the whole frame
};

inline constexpr std::size_t max_document_size =
    16 * 1024 * 1024;  ///< bytes of parameters, a result, an item or an error
inline constexpr std::size_t max_frame_size = max_document_size + 4096;  ///< bytes, with headers

/// The frame at the beginning of `unread`; nullopt when it is incomplete. parse_error when it is invalid.
[[nodiscard]] Result<std::optional<Frame>> read_frame(std::string_view unread);

/// The size of the frame at the beginning of `unread`, head included; 0 when it is not known yet, or over the limit.
[[nodiscard]] std::size_t frame_size(std::string_view unread);
/// Type and id of a frame of which at least the head has arrived; without its body.
[[nodiscard]] Frame read_frame_head(std::string_view begin);

/// Appends a frame to `out`: the constructor writes the head, the user appends the body, the destructor sets
/// the length.
class FrameWriter {
 public:
  FrameWriter(std::string& out, FrameType type, std::uint32_t call);
  FrameWriter(const FrameWriter&) = delete;
  FrameWriter& operator=(const FrameWriter&) = delete;
  ~FrameWriter();

  [[nodiscard]] std::size_t body_size() const noexcept;
  /// Removes the whole frame from `out`.
  void discard();

 private:
  std::string& out_;
  std::size_t begin_;
  bool discarded_ = false;
};

void put_u8(std::string& out, std::uint8_t number);
void put_u32(std::string& out, std::uint32_t number);

/// The body of `call`.
///
///   timeout u32 ms | caller u16 | depth u8 | flags u8 | trace 16 bytes | span 8 bytes
///   | extensions: u16 length, bytes | path: u8 length, bytes | the rest: parameters as JSON
///
/// Flags: 1 is_retry, 2 wants_items, 4 wants_progress, 8 bypass_cache.
///
/// Extensions: kind u8, length u16, bytes. Kind 1, sent unless it says no more than "sampled": the flags u8 of
/// `traceparent`, then `tracestate`. Others are ignored.
struct CallFrame {
  std::uint16_t caller = 0;
  /// Those that concern the other node. `timeout_ns` is the time left, sent in milliseconds, rounded up; 0:
  /// the deadline has passed. `span` is the calling node's.
  CallOptions options{};
  std::string_view path{}, params{};

  [[nodiscard]] static Result<CallFrame> read(std::string_view body);
  void write(std::string& out) const;
};

/// The body of `result`: u8 source | u32 | the result as JSON. Source 0: computed for this call; the number
/// is its duration in microseconds. Source 1: from a cache; the number is its age in milliseconds.
struct ResultFrame {
  bool cached = false;
  std::uint32_t age_or_duration = 0;
  std::string_view json;

  /// Writes everything before the JSON. `age_ns` is negative for a result computed for this call.
  static void write_head(std::string& out, std::int64_t age_ns, std::int64_t took_ns);
  [[nodiscard]] std::int64_t age_ns() const noexcept {
    return cached ? std::int64_t{age_or_duration} * 1'000'000 : -1;
  }

  static constexpr std::size_t head_size = 5;
  [[nodiscard]] static Result<ResultFrame> read(std::string_view body);
};

/// A result or an item: its JSON, or with an attachment (p2p/detail/attachment.hpp)
///
///   0 u8 | length of the JSON u32 | the other members as JSON | the rest: the attachment
void write_document(const Value& document, std::string& out);
[[nodiscard]] Result<Value> read_document(std::string_view body, const json::Limits& limits);

/// The number at the beginning of a body; nullopt when it is too short.
[[nodiscard]] std::optional<std::uint32_t> read_u32(std::string_view body);

}  // namespace p2p
