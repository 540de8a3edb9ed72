// The other end of a shell may send any frames, and a recording may contain anything. A stream never holds more input than
// its window, and never forgets output that was not confirmed.
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <string_view>

#include "shell/cast_events.hpp"
#include "shell/shell_stream.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  std::string_view bytes(reinterpret_cast<const char*>(data), size);
  (void)p2p::parse_cast_event(bytes);
  (void)p2p::recorded_end(bytes);

  p2p::ShellStream stream;
  std::uint64_t written = 0;
  while (const auto frame = p2p::parse_channel_frame(bytes).value_or(std::nullopt)) {
    stream.write(frame->body);
    written += frame->body.size();
    stream.send_due({}, [](p2p::ChannelFrame::Type, std::string_view) {});
    const p2p::Result<p2p::Value> message = stream.take(*frame);
    if (message && message->is_object()) (void)stream.rewind_output((*message)["position"]);
    if (stream.input().size() > p2p::ShellStream::window) std::abort();
    if (stream.confirmed() + stream.unconfirmed() != written) std::abort();
    bytes.remove_prefix(frame->size());
  }
  return 0;
}
