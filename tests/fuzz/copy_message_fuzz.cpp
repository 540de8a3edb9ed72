// The other end of a copy may send anything. A parsed message is encoded to an equal one, and a path that is accepted
// stays below its folder.
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <filesystem>
#include <string>

#include "base/json/json.hpp"
#include "files/copy_message.hpp"
#include "files/copy_request.hpp"
#include "files/file_names.hpp"
#include "files/text_diff.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using p2p::ChannelFrame;
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  const ChannelFrame frame{ChannelFrame::Type::message, bytes};
  if (const auto message = p2p::CopyMessage::parse(frame)) {
    const std::string again = p2p::json::dump(message->to_value());
    if (p2p::CopyMessage::parse({ChannelFrame::Type::message, again}) != *message) std::abort();
  }
  if (const auto params = frame.message()) (void)p2p::CopyRequest::parse(*params);
  if (const auto path = p2p::decode_file_name(bytes); path && p2p::is_path_below(*path))
    if (!(std::filesystem::path("/target") / *path).lexically_normal().string().starts_with("/target/"))
      std::abort();
  (void)p2p::unified_diff(bytes.substr(0, size / 2), bytes.substr(size / 2));
  return 0;
}
