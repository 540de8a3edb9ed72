// The entry point of the feature `events`.
#pragma once

#include "events/events_context.hpp"

namespace p2p {

class NodeMethods;

struct EventsHooks {
  /// Set by the feature. The node calls it when its services have changed or LiveEvents has a new event.
  std::function<void()>& on_change;
  /// Set by the feature. It gives the member `idle` of this node's catalogue.
  std::function<Value()>& idle_services;
  /// The feature calls it when that member has changed.
  std::function<void()> announce;
};

[[nodiscard]] Installed install_events(EventsContext& node, NodeMethods& methods, const EventsHooks& hooks);

}  // namespace p2p
