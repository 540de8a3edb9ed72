// DeliveryReports: turns the outcomes of the events that this node delivers into log lines, problems and metrics. It keeps
// one DeliveryHistory for each subscription that has had an event, until the subscription or its sender is removed.
//
// A handler's error message may quote the event's data, so only the sender gets it.
//
// Threads: the main loop.
#pragma once

#include "events/delivery_history.hpp"
#include "events/handler_calls.hpp"
#include "events/service_directory.hpp"

namespace p2p {

class DeliveryReports {
 public:
  DeliveryReports(EventsContext& node, ServiceDirectory& directory) : node_(node), directory_(directory) {}

  void note_call(const std::string& event, const EventHandler& handler, std::string_view node,
                 const std::optional<Error>& error, const TraceId& trace);
  /// For a subscriber of which no copy runs. Returns the error for the sender.
  [[nodiscard]] Error note_down(const std::string& event, const KnownService& subscriber);

  void tick();
  /// Logs the failures that have only been counted so far.
  void flush();
  [[nodiscard]] std::vector<FeatureProblem> problems() const;
  void add_metrics(MetricsText& text) const;

 private:
  using BySubscriber = std::map<std::string, DeliveryHistory>;

  void note_failure(const std::string& event, const std::string& subscriber, FailedDelivery failure);
  void log_failures(const std::string& event, const std::string& subscriber, DeliveryHistory& history,
                    Instant due_by);
  [[nodiscard]] bool is_subscribed(const std::string& event, const std::string& subscriber) const;

  EventsContext& node_;
  ServiceDirectory& directory_;
  std::map<std::string, BySubscriber> by_event_;
  Instant minute_began_{};
  int lines_in_minute_ = 0;
};

}  // namespace p2p
