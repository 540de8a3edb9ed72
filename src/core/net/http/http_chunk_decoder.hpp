// HttpChunkDecoder: decodes a chunked body (RFC 9112, section 7.1), strictly: a chunk size is 1 to 16
// hexadecimal digits followed by CRLF or extensions; extensions and trailers are limited in size, checked and
// discarded. No I/O.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "net/impl/chunk_extensions.hpp"

namespace p2p {

class HttpChunkDecoder {
 public:
  enum class State {
    more,
    done,
    oversized,  ///< the announced chunk exceeds the limit
    refused
  };
  struct Step {
    State state = State::more;
    std::size_t consumed = 0;  ///< bytes read from `in`; all of them while `more`
    std::size_t written = 0;   ///< bytes of decoded data written to `out`
  };

  HttpChunkDecoder() = default;
  explicit HttpChunkDecoder(std::size_t limit) : limit_left_(limit) {}

  /// Decodes `in` into `out`, which may be the same memory at or before `in`.
  Step decode(std::string_view in, char* out);
  [[nodiscard]] std::string_view detail() const noexcept { return detail_; }

 private:
  enum class Position {
    size,
    size_digits,
    extension,
    size_end,
    data,
    data_end,
    data_feed,
    line,
    trailer,
    trailer_end,
    end
  };

  State decode_framing(char c);
  State decode_size_digit(char c);
  State end_size(char c);
  State decode_extension(char c);
  State decode_trailer(char c);
  State refuse(std::string_view detail);

  Position position_ = Position::size;
  std::uint64_t chunk_left_ = 0;  // data bytes of the current chunk still to come
  std::uint64_t limit_left_ = 0;  // data bytes that the limit still allows
  std::size_t digits_ = 0;
  ChunkExtensions extensions_;
  std::size_t dropped_bytes_ = 0;  // bytes of extensions and trailers so far
  bool trailer_has_name_ = false;  // the current trailer line has a colon
  std::string_view detail_;
};

}  // namespace p2p
