#include "records/events/event_query.hpp"

#include <algorithm>

#include <p2p/detail/nearest.hpp>

#include "auth/policy.hpp"
#include "base/log/log_line.hpp"
#include "base/text/lower_case.hpp"
#include "records/logs/log_query.hpp"

namespace p2p {
namespace {

struct Topic {
  std::string_view name;
  bool EventQuery::* member;
  RoutePolicy policy;  ///< that of the route with the same data
};
constexpr Topic topics[] = {{"nodes", &EventQuery::nodes, policies::read_cluster},
                            {"services", &EventQuery::services, policies::read_cluster},
                            {"samples", &EventQuery::samples, policies::read_cluster},
                            {"calls", &EventQuery::calls, policies::read_cluster},
                            {"logs", &EventQuery::logs, policies::read_logs}};
constexpr std::string_view topic_names = "nodes, services, samples, calls and logs";
constexpr std::string_view unsupported_topics[] = {"broadcasts", "audit"};

Error unknown_topic(std::string_view topic) {
  const std::string name(topic.substr(0, 64));
  if (std::ranges::find(unsupported_topics, topic) == std::end(unsupported_topics)) {
    Error error(Errc::invalid_request,
                "topics: unknown topic " + name + "; valid topics are " + std::string(topic_names));
    std::vector<std::string_view> known;
    for (const Topic& each : topics) known.push_back(each.name);
    if (const std::string close = nearest(topic, known); !close.empty())
      error.with("hint", "did you mean " + close + "?");
    return error;
  }
  Error error(Errc::invalid_request, "topics: this version does not support the topic " + name +
                                         "; valid topics are " + std::string(topic_names));
  if (topic == "audit") error.with("hint", "GET /audit");
  return error;
}

Result<void> read_topics(std::string_view names, EventQuery& result) {
  result.nodes = result.services = false;
  bool any = false;
  while (!names.empty()) {
    const std::string_view name = names.substr(0, names.find(','));
    names.remove_prefix(std::min(names.size(), name.size() + 1));
    if (name.empty()) continue;
    const auto* const topic = std::ranges::find(topics, name, &Topic::name);
    if (topic == std::end(topics)) return fail(unknown_topic(name));
    result.*topic->member = any = true;
  }
  if (any) return {};
  return fail(Errc::invalid_request,
              "topics: expected one or more of " + std::string(topic_names) + ", separated by commas");
}

}  // namespace

Result<EventQuery> EventQuery::read(const Query& query, WallTime now) {
  EventQuery result;
  if (query.has("topics"))
    if (auto topics = read_topics(query.get("topics"), result); !topics) return fail(topics.error());
  if (query.has("since")) {
    const Result<WallTime> since = read_since(query.get("since"), now);
    if (!since) return fail(since.error());
    result.since = *since;
  }
  if (query.has("log_level")) {
    const auto level = parse_log_level(query.get("log_level"));
    if (!level)
      return fail(Errc::invalid_request,
                  "log_level: expected trace, debug, info, warn or error, the lowest level to show");
    result.log_level = lower_case(log_level_name(*level));
  }
  Result<NodeFilter> filter = NodeFilter::read(query, query.all("status"));
  if (!filter) return fail(filter.error());
  result.filter = *std::move(filter);
  return result;
}

Result<void> EventQuery::check_access(const Caller& caller) const {
  for (const Topic& topic : topics) {
    if (!(this->*topic.member)) continue;
    auto allowed = p2p::check_access(topic.policy, caller);
    if (allowed) continue;
    Error error(allowed.error().code(),
                "topic " + std::string(topic.name) + ": " + allowed.error().message());
    if (const Value& detail = allowed.error().detail(); detail.is_object())
      for (const auto& [name, value] : detail.as_object()) error.with(name, value);
    return fail(std::move(error));
  }
  return {};
}

bool EventQuery::matches(const LiveEvent& event) const {
  if (since && event.time < *since) return false;
  return (event.topic == EventTopic::nodes ? nodes : services) && event.is_of(filter.selector());
}

}  // namespace p2p
