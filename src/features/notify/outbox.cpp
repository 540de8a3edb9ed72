#include "notify/outbox.hpp"

#include <algorithm>
#include <ranges>

#include <fmt/format.h>

#include "base/json/json.hpp"
#include "base/log/log_line.hpp"
#include "base/secrets/digest.hpp"
#include "base/text/text_encoding.hpp"
#include "notify/event_links.hpp"

namespace p2p {
namespace {

constexpr std::int64_t retry_period_ms = 86'400'000, slow_delivery_ms = 120'000;
constexpr std::size_t substitute_line_bytes = 150;
constexpr std::size_t message_frame_bytes =
    150;  // for the brackets of the name, `late_notice` and "and 3 more"
constexpr std::string_view late_notice = "late: newer messages have arrived before this one\n";

std::string cut_event_line(std::string_view line, std::size_t bytes) {
  const std::size_t kept = valid_utf8_bytes(line.substr(0, bytes));
  return std::string(line.substr(0, kept)) + (kept < line.size() ? "..." : "");
}

std::int64_t drops_told_by(const NotifyLedger::Entry& message) {
  const Value& count = message.data["dropped"];
  return count.kind() == Value::Kind::integer ? count.as_int() & INT32_MAX : 0;
}

}  // namespace

std::string notify_id(std::string_view text) { return hex(as_text(sha256(text))).substr(0, 20); }

std::string failure_with_answer(const DeliveryOutcome& outcome) {
  return outcome.result.error().message() + (outcome.answer.empty() ? "" : "; its answer: " + outcome.answer);
}

void NotifyOutbox::add(const std::string& id, std::string_view event, const std::string& text, Value details,
                       WallTime time) const {
  const std::string key = receiver + "/event/" + notify_id(id);
  if (ledger.knows(key)) return;
  make_room();
  const std::string line = cut_event_line(escape_control(text), max_line);
  if (Value nodes = details["nodes"]; nodes.size() > max_nodes) {
    details.set("nodes_omitted", nodes.size() - max_nodes);
    nodes.make_array().resize(max_nodes);
    details.set("nodes", std::move(nodes));
  }
  details.set("id", notify_id(id)).set("event", event).set("text", line).set("time", rfc3339(time));
  ledger.put(key, {fmt::format("{}: {}", event, line), 1, std::move(details)});
}

/// The oldest message does not count, since it may be on its way.
void NotifyOutbox::make_room() const {
  std::vector<std::string> keys = ledger.keys(receiver + "/message/");
  if (!keys.empty()) keys.erase(keys.begin());
  std::ranges::move(ledger.keys(receiver + "/event/"), std::back_inserter(keys));
  std::int64_t waiting = 0;
  for (const std::string& key : keys) waiting += ledger.at(key).count;
  if (std::cmp_greater_equal(waiting, max_events)) drop(keys.front());
}

void NotifyOutbox::drop(const std::string& key) const {
  const std::string counter = receiver + "/dropped";
  ledger.put(counter,
             {.count = ledger.at(counter).count + ledger.at(key).count + drops_told_by(ledger.at(key))});
  ledger.remove(key);
}

std::string NotifyOutbox::compose() const {
  const std::size_t limit = std::min(max_text, message_text_limit(format) - receiver.size() -
                                                   inert_chat_text(prefix).size() - message_frame_bytes);
  const NotifyLedger::Entry dropped = ledger.at(receiver + "/dropped");
  std::string text, contents = receiver + std::to_string(dropped.stamp);
  if (dropped.count > 0)
    text = fmt::format("dropped: {} earlier events could not be delivered\n", dropped.count);
  Array events;
  Value time;
  std::int64_t count = 0, left_out = 0;
  std::size_t json_bytes = 0;
  for (const std::string& key : ledger.keys(receiver + "/event/")) {
    const NotifyLedger::Entry& event = ledger.at(key);
    const std::size_t length = inert_chat_text(text + event.text).size();
    json_bytes += json::dump(Value(event.data).set("link", event_link(origin, event.data))).size();
    if (count > 0 && event.data["time"] != time && (length > limit / 2 || json_bytes > max_json / 2)) break;
    if (length <= limit)
      text += event.text + '\n';
    else if (count == 0)  // a byte grows to at most four
      text += cut_event_line(event.text, (limit - text.size()) / 4 - 1) + '\n';
    else
      ++left_out;
    if (json_bytes <= max_json) events.push_back(event.data);
    time = event.data["time"];
    contents += key;
    ++count;
    ledger.remove(key);
  }
  if (left_out > 0) text += fmt::format("and {} more; see p2p_admin status and p2p_admin jobs\n", left_out);
  if (text.empty()) return {};
  text.pop_back();
  std::string id =
      notify_id(contents);  // the same on two coordinators that both take themselves for the sender
  ledger.remove(receiver + "/dropped");
  // Its stamp orders it after the others, also within one millisecond or after the clock has stepped back.
  const std::vector<std::string> others = ledger.keys(message_key(""));
  const std::int64_t stamp = others.empty() ? 0 : ledger.at(others.back()).stamp + 1;
  const Value data{
      {"events", events}, {"events_omitted", count - std::ssize(events)}, {"dropped", dropped.count}};
  ledger.put(message_key(id), {text, count, with_links(origin, data), stamp});
  return id;
}

std::vector<std::string> NotifyOutbox::message_ids() const {
  std::vector<std::string> ids = ledger.keys(message_key(""));
  for (std::string& id : ids) id.erase(0, message_key("").size());
  return ids;
}

std::string NotifyOutbox::oldest() const {
  // Their messages were dropped, or delivered by a release that does not know these keys.
  for (const std::string& key : ledger.keys(refused_key("")))
    if (!holds(key.substr(refused_key("").size()))) ledger.remove(key);
  const std::vector<std::string> ids = message_ids();
  return ids.empty() ? compose() : ids.front();
}

std::string NotifyOutbox::later() const {
  const std::vector<std::string> ids = message_ids();
  const auto others = ids | std::views::drop(1);
  for (const std::string& id : others)
    if (ledger.at(refused_key(id)).is_removed) return id;
  if (!ledger.keys(receiver + "/event/").empty()) return compose();
  if (others.empty()) return {};
  return *std::ranges::min_element(
      others, {}, [this](const std::string& id) { return ledger.at(refused_key(id)).change; });
}

bool NotifyOutbox::has_news() const {
  return !ledger.keys(receiver + "/event/").empty() ||
         std::ranges::any_of(message_ids(),
                             [this](const std::string& id) { return ledger.at(refused_key(id)).is_removed; });
}

Value NotifyOutbox::message(const std::string& id) const {
  const NotifyLedger::Entry& entry = ledger.at(message_key(id));
  const std::string& notice = ledger.at(refused_key(id)).text;
  Value whole = entry.data;
  if (!notice.empty()) whole.set("late", true).set("replaces", id);
  return whole.set("id", notice.empty() ? id : notify_id(id + notice)).set("text", notice + entry.text);
}

Value NotifyOutbox::substitute(const std::string& id, std::size_t excerpt_bytes) const {
  const NotifyLedger::Entry& entry = ledger.at(message_key(id));
  std::string excerpt;
  for (const auto line : std::views::split(entry.text, '\n')) {
    const std::string longer = excerpt + '\n' + cut_event_line(std::string_view(line), substitute_line_bytes);
    if (inert_chat_text(longer).size() > excerpt_bytes) break;
    excerpt = longer;
  }
  const std::string text = fmt::format(
      "{}refused: a message with {} event{} was not accepted; see p2p_admin status and p2p_admin jobs{}",
      ledger.at(refused_key(id)).text, entry.count, entry.count == 1 ? "" : "s",
      excerpt.empty() ? "" : ". It began:" + excerpt);
  Value form = message(id);
  if (excerpt_bytes == 0) form.set("link", Value());  // it may be what the receiver refuses
  return form.set("id", notify_id(id + text))
      .set("replaces", id)
      .set("text", text)
      .set("events", Array())
      .set("events_omitted", entry.count);
}

void NotifyOutbox::delivered(const std::string& id, const std::string& refusal) const {
  if (!holds(id)) return;
  for (const std::string& older : message_ids()) {
    if (older == id) break;
    if (ledger.at(refused_key(older)).text.empty())
      ledger.put(refused_key(older), {std::string(late_notice)});
  }
  // A late message may have announced the end of a problem that has returned since.
  const NotifyLedger::Entry& entry = ledger.at(message_key(id));
  const bool is_late = !ledger.at(refused_key(id)).text.empty();
  if (drops_told_by(entry) > 0 || (is_late && entry.text.contains("resolved: ")))
    ledger.put(receiver + "/repeat", {});
  if (!refusal.empty()) ledger.put(receiver + "/refusal", {refusal});
  ledger.remove(message_key(id));
  ledger.remove(refused_key(id));
}

void NotifyOutbox::set_aside(const std::string& id) const {
  ledger.put(refused_key(id), {ledger.at(refused_key(id)).text});
}

void NotifyOutbox::note(const DeliveryOutcome& outcome) const {
  ledger.set_text(receiver + "/answer", outcome.answer);
  if (outcome.result) {
    const bool is_any_refused = !ledger.keys(refused_key("")).empty();
    return ledger.set_text(receiver + "/error", is_any_refused ? "it has refused earlier messages" : "");
  }
  ledger.set_text(receiver + "/error", outcome.result.error().message());
  for (const char* part : {"/message/", "/event/"})
    for (const std::string& key : ledger.keys(receiver + part))
      if (ledger.now_ms() - ledger.at(key).stamp > retry_period_ms) drop(key);
}

NotifyOutbox::Backlog NotifyOutbox::backlog() const {
  Backlog all{std::ssize(ledger.keys(receiver + "/event/")), ledger.at(receiver + "/dropped").count,
              ledger.at(receiver + "/error").text, ledger.at(receiver + "/answer").text};
  if (const auto& refusal = ledger.at(receiver + "/refusal");
      ledger.now_ms() - refusal.stamp < retry_period_ms)
    all.refusal = refusal.text;
  for (const std::string& key : ledger.keys(receiver + "/message/")) {
    all.waiting += ledger.at(key).count;
    all.dropped += drops_told_by(ledger.at(key));
    if (all.error.empty() && ledger.now_ms() - ledger.at(key).stamp > slow_delivery_ms)
      all.error = "the delivery has not ended after two minutes";
  }
  return all;
}

}  // namespace p2p
