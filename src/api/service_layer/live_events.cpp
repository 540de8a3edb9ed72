#include "service_layer/live_events.hpp"

#include <charconv>

#include "base/json/json.hpp"

namespace p2p {
namespace {

std::string_view name_of(EventTopic topic) {
  switch (topic) {
    case EventTopic::nodes: return "node";
    case EventTopic::services: return "service";
  }
  return "";
}

}  // namespace

bool LiveEvent::is_of(const NodeSelector& nodes) const {
  return nodes.empty() || nodes.matches(readable_part<NodeRow>(json::parse(node).value_or(Value())));
}

void LiveEvents::publish(EventTopic topic, Value data, const NodeRow& node, WallTime now) {
  auto event = std::make_shared<LiveEvent>();
  event->sequence = ++newest_;
  event->topic = topic;
  event->time = now;
  event->node = json::dump(NodeSelector::selectable_part(node));
  event->node.shrink_to_fit();
  data.set("timestamp", rfc3339(now));
  event->text = "id: " + id_of(newest_) + "\nevent: ";
  event->text.append(name_of(topic)).append("\ndata: ").append(json::dump(data)).append("\n\n");
  event->text.shrink_to_fit();
  events_.push_back(std::move(event));
  if (events_.size() > capacity_) events_.pop_front();
  if (listener_) listener_();
}

LiveEvents::EventPtr LiveEvents::after(std::uint64_t sequence) const {
  if (events_.empty() || sequence >= newest_) return nullptr;
  const std::uint64_t dropped = before_oldest();
  return events_[sequence < dropped ? 0 : static_cast<std::size_t>(sequence - dropped)];
}

std::optional<std::uint64_t> LiveEvents::find(std::string_view id) const {
  if (!is_of_this_run(id)) return std::nullopt;
  const std::string_view digits = id.substr(epoch_.size() + 1);
  std::uint64_t sequence = 0;
  const auto [end, error] = std::from_chars(digits.data(), digits.data() + digits.size(), sequence);
  if (error != std::errc() || end != digits.data() + digits.size() || !has_all_after(sequence))
    return std::nullopt;
  return sequence;
}

}  // namespace p2p
