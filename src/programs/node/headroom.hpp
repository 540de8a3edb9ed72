// Headroom: how much memory and how many file descriptors this process has left. A node that runs out of
// either should get no more calls.
//
// Threads: any.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace p2p {

struct Headroom {
  /// The free share (0 to 1) of the machine's or the control group's memory; none: unknown.
  std::optional<double> memory_free{};
  /// Bytes that this process may still allocate: of the machine's memory, its control groups' and its own limits.
  std::optional<std::uint64_t> memory_bytes{};
  std::size_t descriptors = 0, descriptor_limit = 0;  ///< 0: unknown

  /// `was_short`: the last result. The limit to recover is higher, so that the state does not flap.
  [[nodiscard]] bool short_of_memory(bool was_short) const {
    return memory_free && *memory_free < (was_short ? 0.03 : 0.02);
  }
  [[nodiscard]] bool short_of_descriptors(bool was_short) const {
    return static_cast<double>(descriptors) >=
               (was_short ? 0.85 : 0.9) * static_cast<double>(descriptor_limit) &&
           descriptor_limit > 0;
  }

  /// Reads a few small files in /proc and /sys; takes microseconds.
  [[nodiscard]] static Headroom read();
};

/// Computes it from the text of /proc/meminfo.
[[nodiscard]] std::optional<double> memory_free_of(std::string_view meminfo);
/// Computes it for a control group from its memory.max, memory.current and memory.stat. File pages that were
/// not used recently count as free, because the kernel drops them first. None if there is no limit.
[[nodiscard]] std::optional<double> memory_free_of_group(std::string_view max, std::string_view current,
                                                         std::string_view stat);
/// What is left of `limit` bytes, of which a process uses the pages in this field of its /proc/PID/statm.
[[nodiscard]] std::uint64_t room_below(std::uint64_t limit, std::string_view statm, std::size_t field,
                                       std::uint64_t page);

}  // namespace p2p
