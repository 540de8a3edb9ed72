#include "base/units.hpp"

#include <array>
#include <charconv>
#include <span>

namespace p2p {
namespace {

struct Unit {
  std::string_view name;
  std::int64_t worth;
};

// Sorted from the largest to the smallest unit. `bare` is the unit of a number without one.
constexpr std::array times = std::to_array<Unit>({{"h", 3'600'000'000'000},
                                                  {"m", 60'000'000'000},
                                                  {"s", 1'000'000'000},
                                                  {"ms", 1'000'000},
                                                  {"us", 1'000},
                                                  {"ns", 1}});
constexpr std::array sizes =
    std::to_array<Unit>({{"GiB", 1 << 30}, {"MiB", 1 << 20}, {"KiB", 1 << 10}, {"B", 1}});
constexpr std::int64_t ten_years = 3660LL * 24 * 3'600'000'000'000, max_size = 1LL << 53;

std::optional<std::int64_t> parse_quantity(std::string_view text, std::span<const Unit> units,
                                           std::int64_t bare, std::int64_t most) noexcept {
  std::int64_t number = 0;
  const char* const last = text.data() + text.size();
  const auto [end, error] = std::from_chars(text.data(), last, number);
  if (error != std::errc() || text.front() == '-') return std::nullopt;
  const std::string_view name(end, static_cast<std::size_t>(last - end));
  std::int64_t worth = name.empty() ? bare : 0;
  for (const Unit& unit : units)
    if (name == unit.name) worth = unit.worth;
  if (worth == 0 || number > most / worth) return std::nullopt;
  return number * worth;
}

std::string format_quantity(std::int64_t number, std::span<const Unit> units) {
  for (const Unit& unit : units)
    if (number % unit.worth == 0) return std::to_string(number / unit.worth).append(unit.name);
  return std::to_string(number);
}

}  // namespace

std::optional<std::chrono::nanoseconds> parse_duration(std::string_view text) noexcept {
  constexpr std::array days =
      std::to_array<Unit>({{"d", 24 * times.front().worth}});  // read, but never written
  const std::span<const Unit> units = text.ends_with('d') ? std::span<const Unit>(days) : times;
  const auto ns = parse_quantity(text, units, 1'000'000'000, ten_years);
  if (!ns) return std::nullopt;
  return std::chrono::nanoseconds(*ns);
}

std::string duration_text(std::chrono::nanoseconds duration) {
  return duration.count() == 0 ? "0s" : format_quantity(duration.count(), times);
}

std::optional<std::uint64_t> parse_size(std::string_view text) noexcept {
  const auto bytes = parse_quantity(text, sizes, 1, max_size);
  if (!bytes) return std::nullopt;
  return static_cast<std::uint64_t>(*bytes);
}

std::string size_text(std::uint64_t bytes) {
  if (bytes % 1024 != 0 || bytes == 0) return std::to_string(bytes);
  return format_quantity(static_cast<std::int64_t>(bytes), sizes);
}

}  // namespace p2p
