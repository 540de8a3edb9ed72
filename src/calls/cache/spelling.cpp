#include "cache/spelling.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdint>
#include <filesystem>

#include <arpa/inet.h>
#include <fmt/format.h>

#include "base/secrets/digest.hpp"

namespace p2p {
namespace {

using Milliseconds = std::chrono::milliseconds;

constexpr std::size_t max_exponent_digits = 9, max_path_bytes = 4096, uuid_digits = 32;

/// Takes the parts of a text from its beginning.
class TextParts {
 public:
  explicit TextParts(std::string_view text) : rest_(text) {}

  [[nodiscard]] bool is_at_end() const noexcept { return rest_.empty(); }
  /// Takes the next character if it is one of these.
  bool take(std::string_view characters) noexcept {
    if (rest_.empty() || !characters.contains(rest_.front())) return false;
    rest_.remove_prefix(1);
    return true;
  }
  std::string_view digits(std::size_t most = std::string_view::npos) noexcept {
    const std::string_view found = rest_.substr(0, std::min(most, rest_.find_first_not_of("0123456789")));
    rest_.remove_prefix(found.size());
    return found;
  }

 private:
  std::string_view rest_;
};

/// At most nine digits.
int digits_value(std::string_view digits) {
  int number = 0;
  for (const char digit : digits) number = number * 10 + (digit - '0');
  return number;
}

/// "1.50", "15e-1" and "+01.5" become "15e-1".
std::optional<std::string> plain_decimal(std::string_view text) {
  TextParts parts(text);
  (void)parts.take("+-");
  const std::string_view whole = parts.digits(), fraction = parts.take(".") ? parts.digits() : "";
  if (whole.empty() && fraction.empty()) return std::nullopt;
  std::int64_t exponent = 0;
  if (parts.take("eE")) {
    const bool is_negative = !parts.take("+") && parts.take("-");
    const std::string_view digits = parts.digits(max_exponent_digits);
    if (digits.empty()) return std::nullopt;
    exponent = is_negative ? -digits_value(digits) : digits_value(digits);
  }
  if (!parts.is_at_end()) return std::nullopt;
  const std::string digits = std::string(whole).append(fraction);
  const std::size_t first = digits.find_first_not_of('0'), end = digits.find_last_not_of('0') + 1;
  if (first == std::string::npos) return "0";
  exponent += static_cast<std::int64_t>(whole.size()) - static_cast<std::int64_t>(end);
  return fmt::format("{}{}e{}", text.starts_with('-') ? "-" : "", digits.substr(first, end - first),
                     exponent);
}

/// "2025-01-31" or "20250131", as the time since 1970.
std::optional<Milliseconds> take_date(TextParts& parts) {
  const std::string_view year = parts.digits(4);
  (void)parts.take("-");
  const std::string_view month = parts.digits(2);
  (void)parts.take("-");
  const std::string_view day = parts.digits(2);
  if (year.size() != 4 || month.size() != 2 || day.size() != 2) return std::nullopt;
  const auto date = std::chrono::year(digits_value(year)) / digits_value(month) / digits_value(day);
  if (!date.ok()) return std::nullopt;
  return std::chrono::sys_days(date).time_since_epoch();
}

/// "12", "12:30", "12:30:00" or "12:30:00.5", also without colons.
std::optional<Milliseconds> take_clock_time(TextParts& parts) {
  constexpr std::array<Milliseconds, 3> units{std::chrono::hours(1), std::chrono::minutes(1),
                                              std::chrono::seconds(1)};
  Milliseconds time{0};
  for (const Milliseconds unit : units) {
    const bool is_needed = unit == units.front() || parts.take(":");
    const std::string_view digits = parts.digits(2);
    if (digits.empty() && !is_needed) return time;
    if (digits.size() != 2) return std::nullopt;
    time += digits_value(digits) * unit;
  }
  if (!parts.take(".,")) return time;
  std::string fraction(parts.digits());
  fraction.resize(3, '0');
  return time + Milliseconds(digits_value(fraction));
}

struct ZonedTime {
  Milliseconds utc;
  bool has_zone;
};

/// The rest of the text: a time of day, and perhaps its zone.
std::optional<ZonedTime> take_zoned_time(TextParts& parts) {
  const std::optional<Milliseconds> time = take_clock_time(parts);
  if (!time) return std::nullopt;
  if (parts.is_at_end()) return ZonedTime{*time, false};
  const bool is_east = parts.take("+");
  std::optional<Milliseconds> offset;
  if (is_east || parts.take("-"))
    offset = take_clock_time(parts);
  else if (parts.take("Zz"))
    offset = Milliseconds(0);
  if (!offset || !parts.is_at_end()) return std::nullopt;
  return ZonedTime{is_east ? *time - *offset : *time + *offset, true};
}

std::optional<std::string> plain_time(std::string_view text) {
  constexpr Milliseconds day = std::chrono::days(1);
  TextParts parts(text);
  const std::optional<ZonedTime> time = take_zoned_time(parts);
  if (!time) return std::nullopt;
  return fmt::format("T{}", ((time->utc % day + day) % day).count());
}

/// Without a format, a missing time is midnight and a missing zone is UTC.
std::optional<std::string> plain_instant(std::string_view text, std::string_view format) {
  TextParts parts(text);
  const std::optional<Milliseconds> date = take_date(parts);
  if (!date) return std::nullopt;
  std::optional<ZonedTime> time;
  if (parts.is_at_end())
    time = ZonedTime{Milliseconds(0), false};
  else if (format != "date" && parts.take("Tt "))
    time = take_zoned_time(parts);
  if (!time || (format == "date-time" && !time->has_zone)) return std::nullopt;
  return fmt::format("@{}", (*date + time->utc).count());
}

std::optional<std::string> plain_uuid(std::string_view text) {
  if (constexpr std::string_view urn = "urn:uuid:"; text.starts_with(urn)) text.remove_prefix(urn.size());
  std::string digits;
  for (const char letter : text)
    if (letter != '-' && letter != '{' && letter != '}')
      digits += letter >= 'A' && letter <= 'F' ? static_cast<char>(letter - 'A' + 'a') : letter;
  if (digits.size() != uuid_digits || digits.find_first_not_of("0123456789abcdef") != std::string::npos)
    return std::nullopt;
  return digits;
}

std::optional<std::string> plain_address(std::string_view text) {
  const std::string address(text.substr(0, text.find_first_of("/%")));
  if (!address.contains(':')) return address;
  std::array<char, sizeof(in6_addr)> bytes{};
  if (::inet_pton(AF_INET6, address.c_str(), bytes.data()) != 1) return std::nullopt;
  return hex({bytes.data(), bytes.size()});
}

std::optional<std::string> plain_path(std::string_view text) {
  if (text.size() > max_path_bytes) return std::nullopt;
  return (std::filesystem::path(text.empty() ? "." : text) / "x").lexically_normal().string();
}

}  // namespace

std::optional<std::string> plain_spelling(std::string_view text, std::string_view format) {
  if (format == "decimal") return plain_decimal(text);
  if (format == "date-time" || format == "date") return plain_instant(text, format);
  if (format == "time") return plain_time(text);
  if (format == "duration" || format == "time-delta") return std::nullopt;
  if (format.starts_with("uuid")) return plain_uuid(text);
  if (format.starts_with("ipv")) return plain_address(text);
  if (format.ends_with("path")) return plain_path(text);
  const bool is_id = text.starts_with('0') && text.find_first_not_of("0123456789") == std::string_view::npos;
  if (is_id) return std::string(text);  // "007" is not 7
  if (auto number = plain_decimal(text)) return number;
  if (auto instant = plain_instant(text, {})) return instant;
  return plain_time(text).value_or(std::string(text));
}

}  // namespace p2p
