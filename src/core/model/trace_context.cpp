#include "model/trace_context.hpp"

#include <algorithm>

namespace p2p {
namespace {

constexpr std::size_t max_members = 32;

std::optional<std::uint64_t> read_hex(std::string_view digits) noexcept {
  std::uint64_t number = 0;
  for (const char c : digits) {
    unsigned digit = 16;
    if (c >= '0' && c <= '9') digit = static_cast<unsigned>(c - '0');
    if (c >= 'a' && c <= 'f') digit = static_cast<unsigned>(c - 'a' + 10);
    if (digit == 16) return std::nullopt;
    number = number << 4 | digit;
  }
  return number;
}

/// Empty members are allowed.
bool is_member(std::string_view text) noexcept {
  const std::size_t begin = text.find_first_not_of(" \t");
  if (begin == text.npos) return true;
  const std::size_t equals = text.find('=');
  return equals != text.npos && equals > begin;
}

}  // namespace

std::optional<TraceParent> read_traceparent(std::string_view header) noexcept {
  if (header.size() < 55 || header[2] != '-' || header[35] != '-' || header[52] != '-') return std::nullopt;
  const auto version = read_hex(header.substr(0, 2));
  if (!version || *version == 0xff || (*version == 0 && header.size() != 55)) return std::nullopt;
  const auto high = read_hex(header.substr(3, 16)), low = read_hex(header.substr(19, 16));
  const auto span = read_hex(header.substr(36, 16)), flags = read_hex(header.substr(53, 2));
  if (!high || !low || !span || !flags || (*high == 0 && *low == 0) || *span == 0) return std::nullopt;
  return TraceParent{{*high, *low}, *span, static_cast<std::uint8_t>(*flags & known_trace_flags)};
}

bool is_tracestate(std::string_view text) noexcept {
  const bool is_printable =
      std::ranges::all_of(text, [](char c) { return c == '\t' || (c >= ' ' && c <= '~'); });
  if (text.empty() || text.size() > max_tracestate_size || !is_printable) return false;
  for (std::size_t members = 1; members <= max_members; ++members) {
    const std::size_t comma = text.find(',');
    if (!is_member(text.substr(0, comma))) return false;
    if (comma == text.npos) return true;
    text.remove_prefix(comma + 1);
  }
  return false;
}

}  // namespace p2p
