// MinuteRecord: the average and the peak of each series in one minute, and its bytes in the history file.
//
// A record has 76 bytes, little-endian: the format (u16), the milliseconds of the minute that were measured (u16), the
// minute since 1970 (u32), the average and the peak of each series (f32; NaN: not measured), and the CRC-32 of all that.
#pragma once

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace p2p::history {

using Minute = std::chrono::sys_time<std::chrono::minutes>;

inline constexpr std::chrono::minutes retention = std::chrono::days(7);  ///< 76 bytes of the file per minute

inline constexpr std::array<std::string_view, 8> series_names = {"cpu_percent",
                                                                 "memory_percent",
                                                                 "disk_percent",
                                                                 "disk_used_bytes",
                                                                 "disk_read_bytes_per_second",
                                                                 "disk_write_bytes_per_second",
                                                                 "network_received_bytes_per_second",
                                                                 "network_sent_bytes_per_second"};

/// The values of one series over some time.
struct Summary {
  double average = 0, peak = 0;
  std::chrono::milliseconds measured{0};  ///< 0: a gap

  [[nodiscard]] bool is_gap() const { return measured.count() == 0; }
  /// Each average counts by the time that was measured.
  void add(const Summary& other);
};

using Summaries = std::array<Summary, series_names.size()>;
void add_summaries(Summaries& sum, const Summaries& more);

struct MinuteRecord {
  Minute minute{};
  Summaries series{};
};

inline constexpr std::size_t record_size = 12 + 8 * series_names.size();

[[nodiscard]] std::string encode_record(const MinuteRecord& record);
/// None for anything but an intact record.
[[nodiscard]] std::optional<MinuteRecord> decode_record(std::string_view bytes);

}  // namespace p2p::history
