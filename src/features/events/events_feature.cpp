#include "events/events_feature.hpp"

#include "events/emit.hpp"
#include "events/live_reader.hpp"
#include "framework/service_registry.hpp"

namespace p2p {
namespace {

class EventsFeature final : public Feature {
 public:
  EventsFeature(NodeContext& node, NodeMethods& methods, std::function<void()>& on_change) : node_(node) {
    methods.add("emit", std::bind_front(emit_event, std::ref(subscribers_), std::ref(calls_)));
    on_change = [this] { feed_soon(); };
  }

  void tick() override { feed_soon(); }  // not every end of a pause is reported as a change
  void finish(Job done) override {
    calls_.cancel_all();
    done();
  }

 private:
  /// A copy on this node that subscribes to the node's events. It gets one at a time, in order.
  struct Listener {
    std::uint64_t generation = 0;
    LiveReader reader;
    bool is_busy = false;
  };

  void feed_soon() {
    if (std::exchange(is_feed_due_, true)) return;
    node_.loop.post([this] {
      is_feed_due_ = false;
      if (node_.is_stopping) return;
      std::erase_if(listeners_, [this](const auto& each) {
        return !each.second.is_busy && !node_.services.find(each.first);
      });
      const auto is_live = [](const auto& subscription) { return subscription.first.contains(':'); };
      for (const ServiceSlot* slot : node_.services.running())
        if (listeners_.contains(slot->service) ||
            std::ranges::any_of(slot->running->settings().events, is_live))
          feed(*slot, listeners_[slot->service]);
    });
  }

  void feed(const ServiceSlot& slot, Listener& listener) {
    if (listener.is_busy || slot.is_paused) return;
    const LiveService& live = *slot.running;
    if (std::exchange(listener.generation, live.number()) != live.number() ||
        listener.reader.handlers != live.settings().events) {
      listener.reader = {};
      listener.reader.handlers = live.settings().events;
    }
    if (listener.reader.has_overflowed(node_.view.events()))
      node_.log.warn("Service." + slot.service,
                     "events were dropped because the handlers are too slow; they get reset");
    std::optional<LiveReader::Next> next = listener.reader.next(node_.view.events());
    if (!next) return;
    listener.is_busy = true;
    calls_.start({slot.service, next->method, "local"}, next->name, std::move(next->data), identity_,
                 {.trace = ids_.next(), .span = ids_.next_span()},
                 [this, &listener, name = next->name](const EventHandler& handler, auto, const auto& error) {
                   if (error)
                     node_.log.warn("Service." + handler.service,
                                    "event {}: {} failed and is not retried: {}", name, handler.method,
                                    error->message());
                   listener.is_busy = false;
                   feed_soon();
                 });
  }

  NodeContext& node_;
  const CallerPtr identity_ = service_caller("node", node_.facts.node_id, Role::operator_);
  TraceIds ids_{{node_.random.next(), node_.random.next()}};
  Subscribers subscribers_{node_};
  HandlerCalls calls_{node_.services.home_runner()};
  std::map<std::string, Listener> listeners_;  // by service
  bool is_feed_due_ = false;
};

}  // namespace

Installed install_events(NodeContext& node, NodeMethods& methods, std::function<void()>& on_change) {
  return std::make_unique<EventsFeature>(node, methods, on_change);
}

}  // namespace p2p
