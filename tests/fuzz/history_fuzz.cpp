// Records of the history file, and ranges of requests. What is accepted gives a document of bounded size.
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <ranges>
#include <string>
#include <string_view>
#include <vector>

#include <zlib.h>

#include "history/steps.hpp"

namespace {

using namespace p2p::history;

/// With a valid checksum, which a search would never find.
void read_as_record(std::string_view input) {
  std::string bytes(input);
  bytes.resize(record_size - 4);
  const auto checksum = ::crc32_z(0, reinterpret_cast<const Bytef*>(bytes.data()), bytes.size());
  for (int shift = 0; shift < 32; shift += 8) bytes += static_cast<char>(checksum >> shift);
  const auto record = decode_record(bytes);
  if (!record) return;
  const Minute minute = Minute() + record->minute.time_since_epoch() % retention;
  Steps steps({.first = minute, .last = minute});
  steps.add({minute, record->series});
  if (steps.document()["steps"].as_int() != 1 || !decode_record(encode_record(*record))) std::abort();
}

/// since,until,step
void read_as_range(std::string_view input) {
  std::vector<std::string_view> parts;
  for (const auto part : std::views::split(input, ',')) parts.emplace_back(part.begin(), part.end());
  parts.resize(3);
  const auto range = Range::read({parts[0], parts[1], parts[2]}, p2p::WallTime(std::chrono::days(21'000)));
  if (range &&
      (range->first > range->last || range->last - range->first >= retention || range->step.count() < 1))
    std::abort();
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  (void)decode_record(input);
  read_as_record(input);
  read_as_range(input);
  return 0;
}
