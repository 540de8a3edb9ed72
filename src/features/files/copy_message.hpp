// The messages between the sender and the receiver of a copy. docs/protocol/channels.md defines them.
// No I/O. Threads: any.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/result.hpp"
#include "channel/channel_frame.hpp"

namespace p2p {

/// Files that have been offered and are not settled. More hide a longer round trip, and each costs both ends its path.
inline constexpr std::size_t max_open_offers = 1024;
/// The size of a data frame. Each end of each channel buffers about three.
inline constexpr std::size_t copy_piece_size = std::size_t{256} << 10;

struct CopyMessage {
  enum class Op {
    // from the sender
    folder,   ///< path, mode, text (the bits of its mode that are not copied)
    link,     ///< path, text (its target)
    file,     ///< id, path, mode, size (none: known only at its end), text (as for a folder)
    problem,  ///< text: why a source is missing from the copy
    same,     ///< id: the receiver's file has the same contents
    differs,  ///< id: it has not; the reply to `compare`
    begin,    ///< id, offset; data frames follow, and then `end` or `abort`
    end,      ///< size, sha256, text (if the file has grown)
    abort,    ///< id, text
    fetch,    ///< id, offset, size, sha256: get the rest of the file from the other node
    // from the receiver
    want,  ///< id, sha256 (of its file, if the size is equal), offset and part_sha256 (of what can be resumed), text
    compare,   ///< id, sha256: like `want`, in a dry run that needs no data
    settled,   ///< id: it needs nothing more for this file
    progress,  ///< size: further bytes that it has fetched
    changed,  ///< path, text (what has changed), sha256, size (if its source has grown); its diff precedes it as data
    unchanged,  ///< path
    failed,     ///< path, text
    // from the node, in either direction
    warning,  ///< text
    // to the node that serves pieces
    read  ///< path, offset, size, sha256
  };

  Op op = Op::problem;
  std::uint64_t id = 0;
  std::string path{}, text{};  ///< any bytes but NUL
  std::uint32_t mode = 0;      ///< at most 0777
  std::uint64_t offset = 0;
  std::optional<std::uint64_t> size{};
  std::string sha256{}, part_sha256{};  ///< hexadecimal, or empty
  bool lacks_bits = false;              ///< of `changed`: `text` names a loss, and is always shown
  bool is_sparse = false;               ///< of `file`: blocks of zeros become holes

  bool operator==(const CopyMessage&) const = default;

  /// A text of more than `max_copied_path` bytes loses its middle.
  [[nodiscard]] Value to_value() const;
  /// An error frame gives its error, and anything else that is not such a message parse_error.
  [[nodiscard]] static Result<CopyMessage> parse(const ChannelFrame& frame);
};

/// The error for a message that is valid, but not now.
[[nodiscard]] std::unexpected<Error> unexpected_copy_message();

}  // namespace p2p
