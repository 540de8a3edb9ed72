#include "notify/outbox.hpp"

#include <fmt/format.h>

#include "base/digest.hpp"
#include "base/json.hpp"
#include "base/log_line.hpp"
#include "base/text_encoding.hpp"
#include "notify/webhook.hpp"

namespace p2p {
namespace {

constexpr std::int64_t retry_period_ms = 86'400'000, slow_delivery_ms = 120'000;

std::int64_t drops_told_by(const NotifyLedger::Entry& message) {
  const Value& count = message.data["dropped"];
  return count.kind() == Value::Kind::integer ? count.as_int() & INT32_MAX : 0;
}

}  // namespace

std::string notify_id(std::string_view text) { return hex(as_text(sha256(text))).substr(0, 20); }

void NotifyOutbox::add(const std::string& id, std::string_view event, const std::string& text, Value details,
                       WallTime time) const {
  const std::string key = receiver + "/event/" + notify_id(id);
  if (ledger.knows(key)) return;
  if (const auto waiting = ledger.keys(receiver + "/event/"); waiting.size() >= max_events)
    drop(waiting.front());
  std::string line = escape_control(text);
  if (const auto kept = valid_utf8_bytes(line.substr(0, max_line)); kept < line.size())
    line = line.substr(0, kept) + "...";
  if (Value nodes = details["nodes"]; nodes.size() > max_nodes) {
    details.set("nodes_omitted", nodes.size() - max_nodes);
    nodes.make_array().resize(max_nodes);
    details.set("nodes", std::move(nodes));
  }
  details.set("id", notify_id(id)).set("event", event).set("text", line).set("time", rfc3339(time));
  ledger.put(key, {fmt::format("{}: {}", event, line), 1, std::move(details)});
}

void NotifyOutbox::drop(const std::string& key) const {
  const std::string counter = receiver + "/dropped";
  ledger.put(counter,
             {.count = ledger.at(counter).count + ledger.at(key).count + drops_told_by(ledger.at(key))});
  ledger.remove(key);
}

void NotifyOutbox::compose() const {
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
    json_bytes += json::dump(event.data).size();
    if (count > 0 && event.data["time"] != time && (length > max_text / 2 || json_bytes > max_json / 2))
      break;
    if (length <= max_text)
      text += event.text + '\n';
    else
      ++left_out;
    if (json_bytes <= max_json) events.push_back(event.data);
    time = event.data["time"];
    contents += key;
    ++count;
    ledger.remove(key);
  }
  if (left_out > 0) text += fmt::format("and {} more; see p2p_admin status and p2p_admin jobs\n", left_out);
  if (text.empty()) return;
  text.pop_back();
  const std::string id =
      notify_id(contents);  // the same on two coordinators that both take themselves for the sender
  ledger.remove(receiver + "/dropped");
  ledger.put(
      receiver + "/message/" + id,
      {text,
       count,
       {{"events", events}, {"events_omitted", count - std::ssize(events)}, {"dropped", dropped.count}}});
}

Value NotifyOutbox::next() const {
  const std::string prefix = receiver + "/message/";
  if (ledger.keys(prefix).empty()) compose();
  const std::vector<std::string> keys = ledger.keys(prefix);
  if (keys.empty()) return {};
  const NotifyLedger::Entry& oldest = ledger.at(keys.front());
  return Value(oldest.data).set("id", keys.front().substr(prefix.size())).set("text", oldest.text);
}

void NotifyOutbox::finish(const Value& message, const Result<void>& outcome) const {
  const std::string error = receiver + "/error";
  if (outcome) {
    if (drops_told_by({.data = message}) > 0) ledger.put(receiver + "/repeat", {});
    ledger.remove(receiver + "/message/" + message["id"].as_string());
    return ledger.remove(error);
  }
  if (ledger.at(error).text != outcome.error().message()) ledger.put(error, {outcome.error().message()});
  for (const char* part : {"/message/", "/event/"})
    for (const std::string& key : ledger.keys(receiver + part))
      if (ledger.now_ms() - ledger.at(key).stamp > retry_period_ms) drop(key);
}

NotifyOutbox::Backlog NotifyOutbox::backlog() const {
  Backlog all{std::ssize(ledger.keys(receiver + "/event/")), ledger.at(receiver + "/dropped").count,
              ledger.at(receiver + "/error").text};
  for (const std::string& key : ledger.keys(receiver + "/message/")) {
    all.waiting += ledger.at(key).count;
    all.dropped += drops_told_by(ledger.at(key));
    if (all.error.empty() && ledger.now_ms() - ledger.at(key).stamp > slow_delivery_ms)
      all.error = "the delivery has not ended after two minutes";
  }
  return all;
}

}  // namespace p2p
