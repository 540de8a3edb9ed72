// The other end of a channel may send anything. A parsed frame is encoded to the same bytes, and a WebSocket gives the
// same payload however its bytes are cut.
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <string>
#include <string_view>

#include "channel/channel_frame.hpp"
#include "channel/login_user.hpp"
#include "channel/websocket.hpp"

namespace {

void check_frames(std::string_view bytes) {
  p2p::CloseMarkFinder finder;
  while (const auto frame = p2p::parse_channel_frame(bytes).value_or(std::nullopt)) {
    std::string again;
    p2p::append_channel_frame(again, frame->type, frame->body);
    if (!bytes.starts_with(again)) std::abort();
    if (finder.before_mark(again) != again.size() || !finder.is_between_frames()) std::abort();
    (void)frame->message();
    bytes.remove_prefix(frame->size());
  }
  if (const std::size_t count = finder.before_mark(bytes);
      bytes.starts_with(p2p::channel_close_mark) && count != 0)
    std::abort();
}

void check_websocket(std::string_view bytes) {
  std::string whole, in_pieces;
  const bool is_open = p2p::WebSocketDecoder().feed(bytes, whole);
  p2p::WebSocketDecoder decoder;
  bool is_still_open = true;
  for (std::size_t at = 0; is_still_open && at < bytes.size(); at += 3)
    is_still_open = decoder.feed(bytes.substr(at, 3), in_pieces);
  if (whole != in_pieces || is_open != is_still_open) std::abort();
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  check_frames(bytes);
  check_websocket(bytes);
  std::vector<std::string> environment;
  p2p::apply_assignments(bytes, environment);
  (void)p2p::parse_limits(bytes, {"root"});
  return 0;
}
