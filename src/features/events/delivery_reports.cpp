#include "events/delivery_reports.hpp"

#include <algorithm>
#include <ranges>
#include <tuple>

#include "framework/event_handlers.hpp"
#include "framework/service_registry.hpp"
#include "model/error_table.hpp"
#include "model/may_have_run.hpp"
#include "model/value_text.hpp"

namespace p2p {
namespace {

using enum FailedDelivery::Kind;

constexpr int max_event_lines_per_minute = 100;  // of all subscriptions together
constexpr std::size_t max_logged_pointer = 200;

/// " at data.item" if the event does not fit the handler's parameters. A key that their schema lacks may be data.
std::string place_of_misfit(const Error& error, const OfferedMethod* method) {
  const Value& errors = error.detail()["errors"];
  if (error.code() != Errc::invalid_params || method == nullptr || !errors.is_array() || errors.size() == 0)
    return {};
  const std::string pointer = string_or_empty(errors[0]["pointer"]).substr(0, max_logged_pointer);
  std::string place;
  for (const auto part : std::views::split(pointer, '/') | std::views::drop(1)) {
    const std::string key(part.begin(), part.end());
    place += place.empty() ? " at " : ".";
    place += method->params.contains('"' + key + "\":") ? key : "*";
  }
  return place;
}

bool has_event_missed(const Error& error) {
  const std::optional<bool> has_run = may_have_run(error);
  return has_run == false || (has_run.has_value() && error.code() == Errc::node_unreachable);
}

}  // namespace

void DeliveryReports::note_call(const std::string& event, const EventHandler& handler, std::string_view node,
                                const std::optional<Error>& error, const TraceId& trace) {
  if (!error) {
    by_event_[event][handler.service].succeed();
    return directory_.note_handled(event, handler.service);
  }
  FailedDelivery failure{.kind = has_event_missed(*error) ? missed : rejected,
                         .cause = std::string(error_entry(error->code()).name),
                         .detail = {}};
  const CatalogueViewPtr catalogue = node_.view.catalogue();
  const bool is_message_safe = failure.kind == missed || sender_of_event(event).empty();
  const std::string why =
      is_message_safe ? ": " + error->message()
                      : place_of_misfit(*error, catalogue->describe(handler.service + '/' + handler.method));
  failure.detail = fmt::format("{}.{} {}{}{}: {}{} (trace {})", handler.service, handler.method,
                               failure.kind == missed ? "missed it" : "failed", node.empty() ? "" : " on ",
                               node, failure.cause, why, trace_text(trace));
  note_failure(event, handler.service, std::move(failure));
}

Error DeliveryReports::note_down(const std::string& event, const KnownService& subscriber) {
  const std::string machines = names_text(subscriber.machines);
  std::string why = "it is not running on " + machines;
  if (subscriber.machines.empty())
    why = "it is deployed, but has no copy";
  else if (directory_.are_machines_off(subscriber))
    why = machines + " cannot be reached";
  by_event_[event][subscriber.name].set_running(false);
  note_failure(event, subscriber.name,
               {missed, "no copy is running", subscriber.name + " missed it: " + why});
  return {Errc::unavailable, subscriber.name + " is down: " + why,
          Value{{"retry_after", 1}, {"sent", false}, {"reason", "no_copy"}}};
}

void DeliveryReports::note_failure(const std::string& event, const std::string& subscriber,
                                   FailedDelivery failure) {
  DeliveryHistory& history = by_event_[event][subscriber];
  history.fail(std::move(failure), node_.clock.now());
  log_failures(event, subscriber, history, node_.clock.now());
}

/// A line that exceeds the limit waits for a later minute.
void DeliveryReports::log_failures(const std::string& event, const std::string& subscriber,
                                   DeliveryHistory& history, Instant due_by) {
  if (const Instant now = node_.clock.now(); now - minute_began_ >= std::chrono::minutes(1)) {
    minute_began_ = now;
    lines_in_minute_ = 0;
  }
  for (const FailedDelivery::Kind kind : {rejected, missed}) {
    if (lines_in_minute_ >= max_event_lines_per_minute) return;
    const std::optional<DeliveryHistory::Line> line = history.take_line(kind, due_by);
    if (!line) continue;
    ++lines_in_minute_;
    node_.log.warn(
        "Service." + subscriber, "event {}: {}{}", event, line->detail,
        line->count == 1 ? "" : fmt::format("; {} such events since the last report", line->count));
  }
}

bool DeliveryReports::is_subscribed(const std::string& event, const std::string& subscriber) const {
  if (const std::string_view sender = sender_of_event(event); !sender.empty()) {
    const KnownService* const known = directory_.known().find(subscriber);
    return known != nullptr && std::ranges::binary_search(known->events, event) &&
           node_.services.find(sender) != nullptr;
  }
  const Value events = subscriptions_of(node_.services.find(subscriber));
  const std::string wildcard = event.substr(0, event.find(':')) + ":*";
  return std::ranges::any_of(events.as_object(), [&](const Member& each) {
    return event == "reset" ? each.first.contains(':') : each.first == event || each.first == wildcard;
  });
}

void DeliveryReports::tick() {
  for (auto& [event, subscribers] : by_event_)
    for (auto at = subscribers.begin(); at != subscribers.end();) {
      auto& [subscriber, history] = *at;
      const bool stays = is_subscribed(event, subscriber);
      const KnownService* const known = directory_.known().find(subscriber);
      history.set_running(known != nullptr && known->is_running);
      log_failures(event, subscriber, history, stays ? node_.clock.now() : Instant::max());
      at = stays ? std::next(at) : subscribers.erase(at);
    }
  std::erase_if(by_event_, [](const auto& each) { return each.second.empty(); });
}

void DeliveryReports::flush() {
  for (auto& [event, subscribers] : by_event_)
    for (auto& [subscriber, history] : subscribers) log_failures(event, subscriber, history, Instant::max());
}

/// One for each subscriber and kind of failure, however many events it concerns.
std::vector<FeatureProblem> DeliveryReports::problems() const {
  const KnownServices& known = directory_.known();
  std::map<std::tuple<std::string, FailedDelivery::Kind, bool>, std::vector<std::string>> failing;
  for (const auto& [event, subscribers] : by_event_)
    for (const auto& [subscriber, history] : subscribers)
      if (const FailedDelivery* const failure = history.problem(node_.clock.now()))
        failing[{subscriber, failure->kind, known.is_inherited(event, subscriber)}].push_back(
            event + " (" + failure->cause + ')');
  std::vector<FeatureProblem> all;
  for (const auto& [key, events] : failing) {
    const auto& [subscriber, kind, is_inherited] = key;
    FeatureProblem& problem = all.emplace_back(
        make_problem(kind == missed ? ProblemCode::events_missed : ProblemCode::events_rejected,
                     {subscriber, names_text(events)}));
    problem.is_warning = is_inherited;
    // Notifications know the machines only of a deployed service.
    const KnownService* const service = known.find(subscriber);
    if (kind == missed && service != nullptr && !service->is_deployed &&
        directory_.are_machines_off(*service))
      problem.id.caused_by = ProblemCause::missing_machines;
  }
  return all;
}

void DeliveryReports::add_metrics(MetricsText& text) const {
  for (const auto& [event, subscribers] : by_event_)
    for (const auto& [subscriber, history] : subscribers)
      for (const auto& [outcome, count] : {std::pair{"ok", history.successes()},
                                           {"rejected", history.failures(rejected)},
                                           {"missed", history.failures(missed)}})
        text.counter("p2p_event_deliveries_total", "Events that this node has sent to subscribers",
                     static_cast<double>(count),
                     {{"event", event}, {"subscriber", subscriber}, {"outcome", outcome}});
}

}  // namespace p2p
