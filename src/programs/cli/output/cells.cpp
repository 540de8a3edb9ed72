#include "cli/output/cells.hpp"

#include <algorithm>
#include <clocale>
#include <cmath>
#include <cwchar>

#include <fmt/format.h>

#include "base/json/json.hpp"
#include "base/log/log.hpp"
#include "base/text/utf8.hpp"
#include "base/time/units.hpp"

namespace p2p {
namespace {

using Span = std::chrono::milliseconds;

std::optional<double> number_of(const Value& value) {
  if (value.kind() != Value::Kind::integer && value.kind() != Value::Kind::real) return std::nullopt;
  return value.as_double();
}

/// Removes the first character, and returns its columns in a terminal. One for what the C library does not know.
std::size_t take_columns(std::string_view& text) {
  const std::string_view bytes = text.substr(0, std::max<std::size_t>(1, utf8_length(text)));
  text.remove_prefix(bytes.size());
  if (bytes.size() == 1) return 1;
  static const locale_t utf8 = ::newlocale(LC_CTYPE_MASK, "C.UTF-8", nullptr);
  const locale_t before = ::uselocale(utf8);
  wchar_t code = L'?';
  std::mbstate_t state{};
  std::mbrtowc(&code, bytes.data(), bytes.size(),
               &state);  // NOLINT(concurrency-mt-unsafe): it has its own state
  const int columns = ::wcwidth(code);
  ::uselocale(before);
  return columns < 0 ? 1 : static_cast<std::size_t>(columns);
}

}  // namespace

std::string escape_control_in_lines(std::string_view text) {
  std::string escaped;
  for (std::size_t end = 0; (end = text.find_first_of("\n\t")) != text.npos; text.remove_prefix(end + 1))
    escaped.append(escape_control(text.substr(0, end))).push_back(text[end]);
  return escaped + escape_control(text);
}

const Value& member_at(const Value& row, std::string_view path) {
  const Value* at = &row;
  for (const std::string_view name : split_text(path, '.')) at = &(*at)[name];
  return *at;
}

std::string cell_text(Cell cell, const Value& value, WallTime now) {
  if (value.is_null()) return "-";
  const auto number = number_of(value);
  switch (cell) {
    case Cell::text:
    case Cell::state: return cell_text(value);
    case Cell::method: {
      std::string text = escape_control(plain_text(value));
      if (const auto slash = text.find('/'); slash != text.npos) text[slash] = '.';
      return text;
    }
    case Cell::count:
      return value.is_array() || value.is_object() ? std::to_string(value.size()) : plain_text(value);
    case Cell::percent: return number ? fmt::format("{:.0f}%", *number) : "-";
    case Cell::milliseconds: return number ? text_of_milliseconds(*number) : "-";
    case Cell::duration:
      return number && *number > 0 ? duration_text(Span(static_cast<std::int64_t>(*number))) : "-";
    case Cell::ago: return elapsed_text(value, now, " ago");
    case Cell::age: return elapsed_text(value, now, "");
    case Cell::bytes: return number ? text_of_bytes(*number) : "-";
    case Cell::node_condition: return cell_text(Cell::state, node_condition_of(value), now);
    case Cell::address: return escape_control(node_address_text(value));
  }
  return "-";
}

Colour colour_of_state(std::string_view state) {
  for (const char* good : {"alive", "running", "ready", "ok", "healthy"})
    if (state == good) return Colour::green;
  if (state.ends_with("unhealthy")) return Colour::red;  // also "1 of 2 unhealthy"
  if (state.ends_with("warning")) return Colour::yellow;
  for (const char* bad : {"dead", "failed", "error"})
    if (state == bad) return Colour::red;
  for (const char* between :
       {"suspected", "starting", "stopping", "draining", "degraded", "pending", "stopped", "left"})
    if (state == between) return Colour::yellow;
  return Colour::none;
}

std::string text_of_milliseconds(double ms) {
  if (ms < 9.95) return fmt::format("{:.1f} ms", ms);
  if (ms < 999.5) return fmt::format("{:.0f} ms", ms);
  return fmt::format("{:.1f} s", ms / 1000);
}

std::string text_of_bytes(double bytes) {
  static constexpr const char* units[] = {"B", "KiB", "MiB", "GiB", "TiB", "PiB"};
  std::size_t unit = 0;
  for (; bytes >= 1024 && unit + 1 < std::size(units); ++unit) bytes /= 1024;
  return unit == 0 ? fmt::format("{:.0f} B", bytes) : fmt::format("{:.1f} {}", bytes, units[unit]);
}

std::string quantity(std::size_t count, std::string_view noun) {
  return fmt::format("{} {}{}", count, noun, count == 1 ? "" : "s");
}

std::size_t text_width(std::string_view text) {
  std::size_t width = 0;
  while (!text.empty()) width += take_columns(text);
  return width;
}

std::string cut_to(std::string_view text, std::size_t width) {
  if (text_width(text) <= width) return std::string(text);
  const std::size_t dots = std::min<std::size_t>(3, width);
  std::size_t kept = 0, columns = dots;
  for (std::string_view rest = text; (columns += take_columns(rest)) <= width;)
    kept = text.size() - rest.size();
  return std::string(text.substr(0, kept)).append(dots, '.');
}

std::vector<std::string_view> split_text(std::string_view text, char separator) {
  std::vector<std::string_view> parts;
  while (!text.empty()) {
    parts.push_back(text.substr(0, text.find(separator)));
    text.remove_prefix(std::min(text.size(), parts.back().size() + 1));
  }
  return parts;
}

}  // namespace p2p
