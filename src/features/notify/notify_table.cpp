#include "notify/notify_table.hpp"

#include <algorithm>

#include <fmt/format.h>
#include <p2p/convert.hpp>

#include "base/json.hpp"
#include "model/value_text.hpp"
#include "notify/webhook.hpp"

namespace p2p {

Result<void> check_members_like(const Value& body, const Value& example) {
  for (const auto& [key, value] : body.as_object())
    if (example[key].is_null() || (!value.is_null() && value.kind() != example[key].kind()))
      return fail(Errc::invalid_params,
                  fmt::format("{:.32}: unknown field or wrong type; expected fields of {}", key,
                              json::dump(example)));
  return {};
}

Result<NotifyReceiver> NotifyReceiver::read(const Value& body) {
  using namespace std::chrono_literals;
  const auto invalid = [](const char* text) { return fail(Errc::invalid_params, text); };
  const Value both = Value::array({"failed", "problem"});
  const Value example{{"name", "ops"}, {"url", "URL"},       {"runbook", "mail"},
                      {"on", both},    {"after_ms", 60'000}, {"heartbeat_ms", 0}};
  if (auto valid = check_members_like(body, example); !valid) return fail(valid.error());
  NotifyReceiver to{.name = body["name"].get<std::string>(),
                    .url = body["url"].get<std::string>(),
                    .runbook = body["runbook"].get<std::string>(),
                    .after = 1ms * body["after_ms"].get<std::int64_t>(60'000),
                    .heartbeat = 1ms * body["heartbeat_ms"].get<std::int64_t>()};
  if (to.name.empty() || to.name.size() > 56 || to.name.front() < 'a' ||
      to.name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789_-") != std::string::npos)
    return invalid("name: expected up to 56 lower-case letters, digits, - and _, starting with a letter");
  if (to.url.empty() == to.runbook.empty()) return invalid("url and runbook: give exactly one of them");
  if (const auto hook = Webhook::parse(to.url); !hook && to.runbook.empty()) return fail(hook.error());
  if (to.after < 1s || to.after > 1h) return invalid("after_ms (--after): expected 1s to 1h");
  if (to.heartbeat != 0s) {
    if (to.heartbeat < 1s || to.heartbeat > 24h)
      return invalid("heartbeat_ms (--heartbeat): expected 1s to 24h");
    if (body["on"].size() == 0) return to;
    return invalid("on (--on): a monitor would take events for heartbeats; set a second receiver for them");
  }
  const Array& on = (body["on"].is_null() ? both : body["on"]).as_array();
  const auto failed = std::ranges::count(on, both[0]), problem = std::ranges::count(on, both[1]);
  if (on.empty() || failed + problem != std::ssize(on))
    return invalid("on (--on): expected failed, problem or both");
  to.wants_failures = failed > 0;
  to.wants_problems = problem > 0;
  return to;
}

Value NotifyReceiver::describe() const {
  Array on;
  if (wants_failures) on.emplace_back("failed");
  if (wants_problems) on.emplace_back("problem");
  return {{"name", name},
          {"runbook", runbook},
          {"on", on},
          {"after_ms", after.count()},
          {"heartbeat_ms", heartbeat.count()}};
}

Result<Rule> NotifyMute::read_selection(const Value& body) {
  if (body["nodes"].size() + body["labels"].size() == 0)
    return fail(Errc::invalid_params,
                "no machines are selected; add --node or --label, or --node '*' for all machines");
  Result<Rule> rule = Rule::read({{"action", "logs"}, {"nodes", body["nodes"]}, {"labels", body["labels"]}});
  if (auto valid = rule ? rule->check() : fail(rule.error()); !valid) return fail(valid.error());
  std::ranges::sort(rule->nodes);
  std::ranges::sort(rule->labels);
  return rule;
}

Value NotifyMute::describe() const {
  const Value rule = selection.to_value();
  return {{"selection", selection.selection_text()},
          {"nodes", rule["nodes"]},
          {"labels", rule["labels"]},
          {"until", rfc3339(until)},
          {"by", by}};
}

std::vector<TableRows> NotifyTable::rows() {
  return {{"receivers", "receiver", [](const Value& row) { return row["name"].as_string(); }},
          {"mutes", "mute", [](const Value& row) { return row["selection"].as_string(); }}};
}

std::string NotifyTable::serialise() const {
  Array to, muted;
  for (const auto& [name, receiver] : receivers) to.push_back(receiver.describe().set("url", receiver.url));
  for (const NotifyMute& mute : mutes) muted.push_back(mute.describe());
  return json::dump({{"version", version}, {"receivers", to}, {"mutes", muted}});
}

Result<NotifyTable> NotifyTable::parse(std::string_view text) try {
  const Value document = Value::from_json(text);
  NotifyTable table{static_cast<std::uint64_t>(document["version"].as_int())};
  for (const Value& row : document["receivers"].as_array())
    table.receivers[row["name"].as_string()] = NotifyReceiver::read(row).value();
  for (const Value& row : document["mutes"].as_array())
    table.mutes.push_back({NotifyMute::read_selection(row).value(),
                           parse_wall_time(row["until"].as_string()).value_or(WallTime()),
                           row["by"].as_string()});
  return table;
} catch (const std::exception&) {
  return fail(Errc::parse_error, "the table of notification receivers is damaged");
}

}  // namespace p2p
