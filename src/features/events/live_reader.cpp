#include "events/live_reader.hpp"

#include "base/json/json.hpp"

namespace p2p {

std::optional<LiveReader::Next> LiveReader::next(const LiveEvents& events) {
  if (!seen_ || has_overflowed(events)) {
    seen_ = events.newest();
    for (const auto& [name, method] : handlers)
      if (name.contains(':')) to_reset_.insert(method);
  }
  if (!to_reset_.empty()) return Next{to_reset_.extract(to_reset_.begin()).value(), "reset", Value::object()};
  while (const LiveEvents::EventPtr event = events.after(*seen_)) {
    seen_ = event->sequence;
    Value data = json::parse(std::string_view(event->text).substr(event->text.find('{'))).value_or(Value());
    const std::string topic = event->topic == EventTopic::nodes ? "node:" : "service:";
    const std::string name = topic + (data["change"].is_string() ? data["change"].as_string() : "");
    const auto handler = handlers.find(handlers.contains(name) ? name : topic + '*');
    if (handler != handlers.end()) return Next{handler->second, name, std::move(data)};
  }
  return std::nullopt;
}

}  // namespace p2p
