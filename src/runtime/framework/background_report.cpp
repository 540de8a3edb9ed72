#include "framework/background_report.hpp"

#include "base/json/json.hpp"
#include "base/secrets/known_secrets.hpp"
#include "base/text/cut_text.hpp"

namespace p2p {
namespace {

std::chrono::milliseconds reported_time(const Value& number) {
  return std::chrono::milliseconds(number.kind() == Value::Kind::integer ? number.as_int() : 0);
}

}  // namespace

std::string background_name(const std::string& name, std::size_t listed) {
  if (listed >= BackgroundReport::max_names) return "other";
  return cut_text(masked_text(name), BackgroundReport::max_name);
}

bool BackgroundReport::TimerRun::is_overdue() const {
  return duration > std::chrono::minutes(1) && duration / 2 > interval;
}

std::set<std::string> BackgroundReport::overdue_timers() const {
  std::set<std::string> names;
  for (const TimerRun& run : running_timers)
    if (run.is_overdue()) names.insert(background_name(run.name, names.size()));
  return names;
}

BackgroundReport BackgroundReport::read(const Value& document) {
  // A large result of a host is kept as JSON text.
  const std::string_view text = json::kept_text(document);
  const Value built = text.empty() ? document : json::parse(text).value_or(Value());
  BackgroundReport report;
  if (const Value& runs = built["running_timers"]; runs.is_array())
    for (const Value& run : runs.as_array())
      if (run["name"].is_string())
        report.running_timers.push_back(
            {run["name"].as_string(), reported_time(run["interval_ms"]), reported_time(run["duration_ms"])});
  if (const Value& tasks = built["crashed_tasks"]; tasks.is_array())
    for (const Value& task : tasks.as_array())
      if (task.is_string())
        report.crashed_tasks.insert(background_name(task.as_string(), report.crashed_tasks.size()));
  return report;
}

Value BackgroundReport::to_value() const {
  Array runs;
  for (const TimerRun& run : running_timers)
    runs.push_back(Value{
        {"name", run.name}, {"interval_ms", run.interval.count()}, {"duration_ms", run.duration.count()}});
  Value document = Value::object();
  if (!runs.empty()) document.set("running_timers", std::move(runs));
  if (!crashed_tasks.empty())
    document.set("crashed_tasks", Array(crashed_tasks.begin(), crashed_tasks.end()));
  return document;
}

}  // namespace p2p
