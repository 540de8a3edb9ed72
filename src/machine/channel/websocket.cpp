#include "channel/websocket.hpp"

#include <algorithm>
#include <array>

#include <openssl/sha.h>
#include <p2p/detail/base64.hpp>

namespace p2p {
namespace {

constexpr std::size_t mask_size = 4, max_short_length = 125, length_in_16_bits = 126, length_in_64_bits = 127;
constexpr unsigned high_bit = 0x80;  // FIN in the first byte of a frame, MASK in the second

}  // namespace

std::string websocket_accept(std::string_view key) {
  const std::string text = std::string(key) + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11";
  std::array<unsigned char, SHA_DIGEST_LENGTH> digest{};
  SHA1(reinterpret_cast<const unsigned char*>(text.data()), text.size(), digest.data());
  return detail::to_base64({reinterpret_cast<const char*>(digest.data()), digest.size()});
}

std::string websocket_frame(WebSocketOpcode opcode, std::string_view payload) {
  std::string frame(1, static_cast<char>(high_bit | static_cast<unsigned>(opcode)));
  const std::uint64_t length = payload.size();
  const int bits = length <= max_short_length ? 0 : length <= 0xFFFF ? 16 : 64;
  frame += static_cast<char>(bits == 0 ? length : bits == 16 ? length_in_16_bits : length_in_64_bits);
  for (int shift = bits - 8; shift >= 0; shift -= 8) frame += static_cast<char>(length >> shift);
  return frame += payload;
}

std::size_t WebSocketDecoder::head_size() const {
  if (head_.size() < 2) return 2;
  const std::size_t length = static_cast<std::size_t>(head_[1] & 0x7F);
  return 2 + mask_size + (length == length_in_16_bits ? 2 : length == length_in_64_bits ? 8 : 0);
}

bool WebSocketDecoder::read_head() {
  const std::string_view long_length = std::string_view(head_).substr(2, head_.size() - 2 - mask_size);
  length_ = long_length.empty() ? static_cast<std::uint64_t>(head_[1] & 0x7F) : 0;
  for (const char byte : long_length) length_ = length_ << 8 | static_cast<unsigned char>(byte);
  const bool is_masked = (static_cast<unsigned char>(head_[1]) & high_bit) != 0;
  const bool has_reserved_bits = (head_[0] & 0x70) != 0;
  const bool is_known = is_control() ? opcode() <= WebSocketOpcode::pong && length_ <= max_short_length
                                     : opcode() <= WebSocketOpcode::binary;
  return is_masked && !has_reserved_bits && is_known;
}

bool WebSocketDecoder::end_frame() {
  if (opcode() == WebSocketOpcode::close) return false;
  if (opcode() == WebSocketOpcode::ping) pong_ = websocket_frame(WebSocketOpcode::pong, control_);
  head_.clear();
  control_.clear();
  received_ = 0;
  return true;
}

bool WebSocketDecoder::feed(std::string_view bytes, std::string& out) {
  for (const char byte : bytes) {
    if (head_.size() < head_size()) {
      head_ += byte;
      if (head_.size() < head_size()) continue;
      if (!read_head()) return false;
    } else {
      const char mask = head_[head_.size() - mask_size + (received_++ % mask_size)];
      (is_control() ? control_ : out) += static_cast<char>(byte ^ mask);
    }
    if (received_ == length_ && !end_frame()) return false;
  }
  return true;
}

}  // namespace p2p
