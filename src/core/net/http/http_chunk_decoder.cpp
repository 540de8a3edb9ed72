#include "net/http/http_chunk_decoder.hpp"

#include <algorithm>
#include <cstring>

namespace p2p {
namespace {

constexpr std::size_t max_digits = 16;
// Bytes of extensions and trailers in one body; both are discarded.
constexpr std::size_t max_dropped_bytes = 8 * 1024;

int hex_value(char c) {
  if (c >= '0' && c <= '9') return c - '0';
  if (c >= 'a' && c <= 'f') return c - 'a' + 10;
  if (c >= 'A' && c <= 'F') return c - 'A' + 10;
  return -1;
}

bool is_text_byte(char c) { return c == '\t' || (static_cast<unsigned char>(c) >= ' ' && c != 0x7f); }

}  // namespace

HttpChunkDecoder::State HttpChunkDecoder::refuse(std::string_view detail) {
  detail_ = detail;
  return State::refused;
}

HttpChunkDecoder::State HttpChunkDecoder::decode_size_digit(char c) {
  const auto value = hex_value(c);
  if (value < 0)
    return digits_ == 0 ? refuse("malformed chunked HTTP body: chunk size is not a hexadecimal number")
                        : end_size(c);
  if (++digits_ > max_digits)
    return refuse("malformed chunked HTTP body: chunk size has more than 16 digits");
  chunk_left_ = chunk_left_ * 16 + static_cast<unsigned>(value);  // 16 digits fill the 64 bits exactly
  position_ = Position::size_digits;
  return State::more;
}

HttpChunkDecoder::State HttpChunkDecoder::end_size(char c) {
  if (c != '\r' && c != ';' && c != ' ' && c != '\t')
    return refuse("malformed chunked HTTP body: unexpected text after a chunk size");
  if (chunk_left_ > limit_left_) return State::oversized;
  limit_left_ -= chunk_left_;
  position_ = c == '\r' ? Position::size_end : Position::extension;
  extensions_.begin();
  return c == '\r' ? State::more : decode_extension(c);
}

HttpChunkDecoder::State HttpChunkDecoder::decode_extension(char c) {
  if (c == '\r') {
    if (!extensions_.may_end()) return refuse("malformed chunked HTTP body: chunk extension is incomplete");
    position_ = Position::size_end;
    return State::more;
  }
  if (!extensions_.take(c))
    return refuse("malformed chunked HTTP body: invalid character in a chunk extension");
  return ++dropped_bytes_ > max_dropped_bytes
             ? refuse("malformed chunked HTTP body: chunk extensions exceed 8 KiB in total")
             : State::more;
}

HttpChunkDecoder::State HttpChunkDecoder::decode_trailer(char c) {
  if (++dropped_bytes_ > max_dropped_bytes)
    return refuse("malformed chunked HTTP body: trailers and chunk extensions exceed 8 KiB in total");
  if (c == '\r') {
    if (!trailer_has_name_) return refuse("malformed chunked HTTP body: trailer without a name");
    position_ = Position::trailer_end;
    return State::more;
  }
  if (!is_text_byte(c)) return refuse("malformed chunked HTTP body: trailer has a forbidden character");
  if (position_ == Position::line && (c == ':' || c == ' ' || c == '\t'))
    return refuse("malformed chunked HTTP body: trailer without a name");
  if (c == ':') trailer_has_name_ = true;
  if ((c == ' ' || c == '\t') && !trailer_has_name_)
    return refuse("malformed chunked HTTP body: white space before a trailer's colon");
  position_ = Position::trailer;
  return State::more;
}

/// Handles one byte of framing (anything but chunk data).
HttpChunkDecoder::State HttpChunkDecoder::decode_framing(char c) {
  switch (position_) {
    case Position::size:
    case Position::size_digits: return decode_size_digit(c);
    case Position::extension: return decode_extension(c);
    case Position::size_end:
      if (c != '\n') return refuse("malformed chunked HTTP body: CR without LF after a chunk size");
      position_ = chunk_left_ > 0 ? Position::data : Position::line;
      return State::more;
    case Position::data_end:
      if (c != '\r') return refuse("malformed chunked HTTP body: chunk is longer than its size");
      position_ = Position::data_feed;
      return State::more;
    case Position::data_feed:
      if (c != '\n') return refuse("malformed chunked HTTP body: chunk is longer than its size");
      position_ = Position::size;
      digits_ = 0;
      return State::more;
    case Position::line:
      trailer_has_name_ = false;
      if (c != '\r') return decode_trailer(c);
      position_ = Position::end;
      return State::more;
    case Position::trailer: return decode_trailer(c);
    case Position::trailer_end:
      if (c != '\n') return refuse("malformed chunked HTTP body: CR without LF in a trailer");
      position_ = Position::line;
      return State::more;
    case Position::end:
      return c == '\n' ? State::done : refuse("malformed chunked HTTP body: CR without LF in a trailer");
    case Position::data: break;  // handled in decode()
  }
  return refuse(
      "internal error: the HTTP chunk decoder is in an invalid state; report this as a bug in p2p_admin");
}

HttpChunkDecoder::Step HttpChunkDecoder::decode(std::string_view in, char* out) {
  Step step;
  while (step.consumed < in.size()) {
    if (position_ == Position::data) {
      const auto count =
          static_cast<std::size_t>(std::min<std::uint64_t>(chunk_left_, in.size() - step.consumed));
      std::memmove(out + step.written, in.data() + step.consumed, count);
      step.written += count;
      step.consumed += count;
      chunk_left_ -= count;
      if (chunk_left_ == 0) position_ = Position::data_end;
      continue;
    }
    step.state = decode_framing(in[step.consumed++]);
    if (step.state != State::more) return step;
  }
  return step;
}

}  // namespace p2p
