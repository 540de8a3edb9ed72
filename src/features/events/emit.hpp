// The method `emit` of `_node`: calls one copy of each subscriber, and replies with their outcomes.
#pragma once

#include "bridge/node_methods.hpp"
#include "events/subscribers.hpp"

namespace p2p {

void emit_event(Subscribers& subscribers, HandlerCalls& calls, NodeMethods::Call call,
                NodeMethods::Reply reply);

}  // namespace p2p
