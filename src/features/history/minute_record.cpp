#include "history/minute_record.hpp"

#include <algorithm>
#include <bit>
#include <limits>

#include <zlib.h>

namespace p2p::history {
namespace {

constexpr std::uint32_t record_format = 1;
constexpr std::chrono::milliseconds whole_minute = std::chrono::minutes(1);

void append_number(std::string& bytes, std::uint32_t number, std::size_t size) {
  for (std::size_t i = 0; i < size; ++i) bytes += static_cast<char>(number >> (8 * i));
}

std::uint32_t take_number(std::string_view& bytes, std::size_t size) {
  std::uint32_t number = 0;
  for (std::size_t i = 0; i < size; ++i)
    number |= std::uint32_t{static_cast<unsigned char>(bytes[i])} << (8 * i);
  bytes.remove_prefix(size);
  return number;
}

std::uint32_t checksum_of(std::string_view bytes) {
  return static_cast<std::uint32_t>(::crc32_z(0, reinterpret_cast<const Bytef*>(bytes.data()), bytes.size()));
}

bool is_measurement(float value) { return value >= 0 && value < 0x1p63F; }

}  // namespace

void Summary::add(const Summary& other) {
  if (other.is_gap()) return;
  measured += other.measured;
  average += (other.average - average) * static_cast<double>(other.measured.count()) /
             static_cast<double>(measured.count());
  peak = std::max(peak, other.peak);
}

void add_summaries(Summaries& sum, const Summaries& more) {
  for (std::size_t i = 0; i < sum.size(); ++i) sum[i].add(more[i]);
}

std::string encode_record(const MinuteRecord& record) {
  const auto measured =
      std::min(std::ranges::max(record.series, {}, &Summary::measured).measured, whole_minute);
  std::string bytes;
  append_number(bytes, record_format, 2);
  append_number(bytes, static_cast<std::uint32_t>(measured.count()), 2);
  append_number(bytes, static_cast<std::uint32_t>(record.minute.time_since_epoch().count()), 4);
  for (const Summary& summary : record.series)
    for (const double value : {summary.average, summary.peak}) {
      const float stored =
          summary.is_gap() ? std::numeric_limits<float>::quiet_NaN() : static_cast<float>(value);
      append_number(bytes, std::bit_cast<std::uint32_t>(stored), 4);
    }
  append_number(bytes, checksum_of(bytes), 4);
  return bytes;
}

std::optional<MinuteRecord> decode_record(std::string_view bytes) {
  if (bytes.size() != record_size) return std::nullopt;
  const std::uint32_t checksum = checksum_of(bytes.substr(0, record_size - 4));
  if (take_number(bytes, 2) != record_format) return std::nullopt;
  const std::chrono::milliseconds measured(take_number(bytes, 2));
  MinuteRecord record{.minute = Minute(std::chrono::minutes(take_number(bytes, 4)))};
  for (Summary& summary : record.series) {
    const auto average = std::bit_cast<float>(take_number(bytes, 4));
    const auto peak = std::bit_cast<float>(take_number(bytes, 4));
    if (is_measurement(average) && is_measurement(peak)) summary = {average, peak, measured};
  }
  if (take_number(bytes, 4) != checksum) return std::nullopt;
  return record;
}

}  // namespace p2p::history
