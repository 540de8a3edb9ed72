#include "service_layer/rpc/response_format.hpp"

#include <array>
#include <cstdlib>

#include "base/text/trimmed.hpp"
#include "net/http/http_head.hpp"

namespace p2p {
namespace {

/// Removes and returns the part before the next `separator`.
std::string_view next_part(std::string_view& rest, char separator) noexcept {
  const auto end = std::min(rest.find(separator), rest.size());
  const std::string_view part = trimmed(rest.substr(0, end));
  rest = rest.substr(std::min(end + 1, rest.size()));
  return part;
}

/// The weight of a media range in thousandths: 1000 without `q=`, 0 when it is malformed.
int weight_of(std::string_view parameters) noexcept {
  while (!parameters.empty()) {
    const std::string_view parameter = next_part(parameters, ';');
    if (parameter.size() < 3 || (parameter[0] != 'q' && parameter[0] != 'Q') || parameter[1] != '=') continue;
    const std::string_view number = parameter.substr(2);  // 0.123 or 1.000
    int weight = 0;
    for (std::size_t i = 0, unit = 1000; i < number.size() && i < 5; ++i) {
      if (number[i] == '.' && i == 1) continue;
      if (number[i] < '0' || number[i] > '9') return 0;
      weight += (number[i] - '0') * static_cast<int>(unit);
      unit /= 10;
    }
    return std::min(weight, 1000);
  }
  return 1000;
}

}  // namespace

ResponseFormat negotiate_format(std::string_view accept) noexcept {
  std::array<int, 3> best{};
  while (!accept.empty()) {
    std::string_view range = next_part(accept, ',');
    const std::string_view type = next_part(range, ';');
    ResponseFormat candidate = ResponseFormat::json;
    if (same_ignoring_case(type, "application/x-ndjson"))
      candidate = ResponseFormat::ndjson;
    else if (same_ignoring_case(type, "text/event-stream"))
      candidate = ResponseFormat::event_stream;
    int& best_weight = best[static_cast<std::size_t>(candidate)];
    best_weight = std::max(best_weight, weight_of(range));
  }
  const auto [json, lines, events] = best;
  if (lines > json && lines >= events) return ResponseFormat::ndjson;
  return events > json ? ResponseFormat::event_stream : ResponseFormat::json;
}

std::string_view content_type_of(ResponseFormat format) noexcept {
  switch (format) {
    case ResponseFormat::json: return "application/json";
    case ResponseFormat::ndjson: return "application/x-ndjson";
    case ResponseFormat::event_stream: return "text/event-stream";
  }
  return {};
}

void begin_piece(ResponseFormat format, std::string_view name, std::string& out) {
  if (format == ResponseFormat::event_stream) out.append("event: ").append(name).append("\ndata: ");
}

void end_piece(ResponseFormat format, std::string& out) {
  out += format == ResponseFormat::event_stream ? "\n\n" : "\n";
}

std::string_view shorten_progress_text(std::string_view text) noexcept {
  std::size_t size = 256;
  if (text.size() <= size) return text;
  while (size > 0 && (static_cast<unsigned char>(text[size]) & 0xc0) == 0x80) --size;  // inside a character
  return text.substr(0, size);
}

}  // namespace p2p
