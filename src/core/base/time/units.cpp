#include "base/time/units.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <span>
#include <utility>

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
  constexpr std::string_view digits = "0123456789";
  std::int64_t sum = 0, larger_unit = ten_years;
  bool is_first = true;
  do {  // "1h30m": each part has a smaller unit than the one before
    const std::size_t unit_at = std::min(text.find_first_not_of(digits), text.size());
    const std::string_view part = text.substr(0, text.find_first_of(digits, unit_at));
    const std::span<const Unit> units = part.ends_with('d') ? std::span<const Unit>(days) : times;
    const auto ns = parse_quantity(part, units, is_first ? 1'000'000'000 : 0, ten_years - sum);
    if (!ns) return std::nullopt;
    const auto unit = std::ranges::find(units, part.substr(unit_at), &Unit::name);
    if (unit != units.end() && unit->worth >= std::exchange(larger_unit, unit->worth)) return std::nullopt;
    sum += *ns;
    is_first = false;
    text.remove_prefix(part.size());
  } while (!text.empty());
  return std::chrono::nanoseconds(sum);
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
