#include "events/events_feature.hpp"

#include "events/emit.hpp"
#include "events/live_reader.hpp"
#include "events/unknown_senders.hpp"
#include "framework/service_registry.hpp"

namespace p2p {
namespace {

class EventsFeature final : public Feature {
 public:
  EventsFeature(EventsContext& node, NodeMethods& methods, const EventsHooks& hooks)
      : node_(node), directory_(node, hooks.announce) {
    methods.add("emit", std::bind_front(emit_event, EmitParts{subscribers_, directory_, calls_, reports_}));
    hooks.on_change = [this] { feed_soon(); };
    hooks.idle_services = [this] { return directory_.idle_services(); };
  }

  void tick() override {
    feed_soon();  // not every end of a pause is reported as a change
    if (node_.is_stopping) return;
    directory_.tick();
    reports_.tick();
    unknown_senders_.tick();
  }
  void add_metrics(MetricsText& text) const override { reports_.add_metrics(text); }
  [[nodiscard]] std::vector<FeatureProblem> problems() const override {
    std::vector<FeatureProblem> all = reports_.problems();
    append_problems(all, unknown_senders_.problems());
    return all;
  }
  void finish(Job done) override {
    calls_.cancel_all();
    reports_.flush();
    directory_.save();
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
    const TraceId trace = ids_.next();
    calls_.start({slot.service, next->method, "local"}, next->name, std::move(next->data), identity_,
                 {.trace = trace, .span = ids_.next_span()},
                 [this, &listener, trace, name = next->name](
                     const EventHandler& handler, std::string_view node, const std::optional<Error>& error) {
                   reports_.note_call(name, handler, node, error, trace);
                   listener.is_busy = false;
                   feed_soon();
                 });
  }

  EventsContext& node_;
  const CallerPtr identity_ = service_caller("node", node_.facts.node_id, Role::operator_);
  TraceIds ids_{{node_.random.next(), node_.random.next()}};
  Subscribers subscribers_{node_};
  ServiceDirectory directory_;
  DeliveryReports reports_{node_, directory_};
  UnknownSenders unknown_senders_{node_, directory_};
  HandlerCalls calls_{node_.services.home_runner()};
  std::map<std::string, Listener> listeners_;  // by service
  bool is_feed_due_ = false;
};

}  // namespace

Installed install_events(EventsContext& node, NodeMethods& methods, const EventsHooks& hooks) {
  return std::make_unique<EventsFeature>(node, methods, hooks);
}

}  // namespace p2p
