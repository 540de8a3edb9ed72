// Base64 with padding (RFC 4648, section 4), in which JSON carries `Bytes` and the output of jobs.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include <p2p/value.hpp>

namespace p2p::detail {

[[nodiscard]] P2P_API std::string to_base64(std::string_view bytes);

/// Appends the decoded bytes. Returns false, and appends nothing, unless `text` is exactly what `to_base64` writes.
[[nodiscard]] P2P_API bool append_from_base64(std::string_view text, std::string& bytes);

/// The number of bytes that valid `text` encodes.
[[nodiscard]] constexpr std::size_t size_from_base64(std::string_view text) noexcept {
  if (text.size() < 4) return 0;
  return text.size() / 4 * 3 - (text.ends_with("==") ? 2 : text.ends_with('=') ? 1 : 0);
}

}  // namespace p2p::detail
