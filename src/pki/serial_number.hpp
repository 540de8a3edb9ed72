// The serial number of a certificate: a marker, the epoch of the node's name (auth/epoch.hpp), and random bytes, so that
// the CA keeps no list. Earlier releases used 16 random bytes, and accept any serial number.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace p2p {

inline constexpr std::size_t serial_epoch_bytes = 8, serial_random_bytes = 10;  ///< RFC 5280 allows 20 in all

/// The bytes before the random ones.
[[nodiscard]] inline std::string serial_prefix(std::uint64_t epoch) {
  std::string bytes(1, '\x01');
  for (std::size_t i = serial_epoch_bytes; i-- > 0;) bytes += static_cast<char>(epoch >> (8 * i));
  return bytes;
}

/// Nothing for a certificate of an earlier release.
[[nodiscard]] inline std::optional<std::uint64_t> epoch_of_serial(std::string_view serial) {
  if (serial.size() != 1 + serial_epoch_bytes + serial_random_bytes) return std::nullopt;
  std::uint64_t epoch = 0;
  for (const char byte : serial.substr(1, serial_epoch_bytes))
    epoch = epoch << 8U | static_cast<unsigned char>(byte);
  return epoch;
}

}  // namespace p2p
