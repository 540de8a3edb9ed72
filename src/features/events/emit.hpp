// The method `emit` of `_node`: calls one copy of each subscriber, and replies with their outcomes. A subscriber that is
// down has an outcome too.
#pragma once

#include "bridge/node_methods.hpp"
#include "events/delivery_reports.hpp"
#include "events/subscribers.hpp"

namespace p2p {

struct EmitParts {
  Subscribers& subscribers;
  ServiceDirectory& directory;
  HandlerCalls& calls;
  DeliveryReports& reports;
};

void emit_event(const EmitParts& parts, NodeMethods::Call call, NodeMethods::Reply reply);

}  // namespace p2p
