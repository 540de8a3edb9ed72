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

/// The marker: whether the node may call other nodes, or only be called. A renewed certificate keeps it.
enum class CallRight : char { calls = 1, no_calls = 2 };

/// The bytes before the random ones.
[[nodiscard]] inline std::string serial_prefix(std::uint64_t epoch, CallRight right = CallRight::calls) {
  std::string bytes(1, static_cast<char>(right));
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

[[nodiscard]] inline bool forbids_calls(std::string_view serial) {
  return epoch_of_serial(serial) && serial.front() == static_cast<char>(CallRight::no_calls);
}

}  // namespace p2p
