#include "shell/cast_events.hpp"

#include "base/json/json.hpp"
#include "shell/recorder.hpp"

namespace p2p {

std::optional<CastEvent> parse_cast_event(std::string_view line) {
  const Result<Value> event = json::parse(line);
  if (!event || !event->is_array() || event->size() != 3) return std::nullopt;
  const Value &time = (*event)[0], &code = (*event)[1], &text = (*event)[2];
  const bool has_time = time.kind() == Value::Kind::real || time.kind() == Value::Kind::integer;
  if (!has_time || !code.is_string() || code.as_string().size() != 1 || !text.is_string())
    return std::nullopt;
  return CastEvent{time.as_double(), code.as_string()[0], text.as_string()};
}

std::optional<std::string> recorded_end(std::string_view tail) {
  if (!tail.ends_with('\n')) return std::nullopt;
  tail.remove_suffix(1);
  const std::optional<CastEvent> last = parse_cast_event(tail.substr(tail.rfind('\n') + 1));
  if (!last || last->code != 'm' || !last->text.starts_with(Recorder::end_marker)) return std::nullopt;
  return last->text.substr(Recorder::end_marker.size());
}

}  // namespace p2p
