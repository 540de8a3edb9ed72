#include "tunnel/tunnel_message.hpp"

#include <algorithm>

#include <zlib.h>

#include "base/json/json.hpp"

namespace p2p {
namespace {

constexpr std::size_t size_bytes = 4, message_head = 2 * size_bytes;
constexpr std::size_t least_compressed = 1024;
constexpr json::Limits tunnel_message_limits{.depth = 6, .values = 1'000'000, .string = 8192};

void append_size(std::string& out, std::size_t size) {
  for (std::size_t i = size_bytes; i-- > 0;) out += static_cast<char>(size >> (8 * i));
}

std::size_t read_size(std::string_view bytes) {
  std::size_t size = 0;
  for (const char byte : bytes.substr(0, size_bytes)) size = size << 8U | static_cast<unsigned char>(byte);
  return size;
}

/// The text itself unless compression makes it shorter.
std::string deflated(const std::string& text) {
  if (text.size() < least_compressed) return text;
  std::string bytes(text.size() - 1, '\0');
  uLongf size = bytes.size();
  if (compress2(reinterpret_cast<Bytef*>(bytes.data()), &size, reinterpret_cast<const Bytef*>(text.data()),
                text.size(), Z_BEST_SPEED) != Z_OK)
    return text;
  bytes.resize(size);
  return bytes;
}

std::unexpected<Error> invalid_message(const std::string& why) {
  return fail(Errc::parse_error, "invalid message on the tunnel: " + why);
}

Result<std::string> inflated(std::string_view bytes, std::size_t size) {
  if (bytes.size() == size) return std::string(bytes);
  std::string text(size, '\0');
  uLongf filled = size;
  if (uncompress(reinterpret_cast<Bytef*>(text.data()), &filled, reinterpret_cast<const Bytef*>(bytes.data()),
                 bytes.size()) != Z_OK ||
      filled != size)
    return invalid_message("it cannot be decompressed");
  return text;
}

}  // namespace

std::string encode_tunnel_message(const Value& message) {
  const std::string text = json::dump(message), bytes = deflated(text);
  std::string out;
  append_size(out, bytes.size());
  append_size(out, text.size());
  return out + bytes;
}

Result<std::optional<Value>> TunnelMessageReader::next() {
  const std::string_view unread = unread_;
  if (unread.size() < message_head) return std::nullopt;
  const std::size_t sent = read_size(unread), size = read_size(unread.substr(size_bytes));
  if (size > max_size_ || sent > size)
    return invalid_message("it is longer than " + std::to_string(max_size_) + " bytes");
  if (unread.size() < message_head + sent) return std::nullopt;
  const Result<std::string> text = inflated(unread.substr(message_head, sent), size);
  if (!text) return fail(text.error());
  unread_.erase(0, message_head + sent);
  if (unread_.empty()) unread_.shrink_to_fit();
  Result<Value> message = json::parse(*text, tunnel_message_limits);
  if (!message) return invalid_message(message.error().message());
  if (!message->is_object()) return invalid_message("it is not an object");
  return *std::move(message);
}

std::string message_text(const Value& member, std::size_t most) {
  std::string text = member.is_string() ? member.as_string().substr(0, most) : std::string();
  std::ranges::replace_if(text, [](char c) { return c < ' ' || c > '~'; }, '?');
  return text;
}

}  // namespace p2p
