#include "model/value_text.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "base/json/json.hpp"
#include "base/log/log.hpp"
#include "base/time/calendar_time.hpp"

namespace p2p {
namespace {

using Span = std::chrono::milliseconds;

}  // namespace

std::string string_or_empty(const Value& value) {
  return value.is_string() ? value.as_string() : std::string();
}

std::string plain_text(const Value& value) {
  if (value.is_string()) return value.as_string();
  if (value.is_object()) {
    std::string text;
    for (const auto& [name, member] : value.as_object())
      text += (text.empty() ? "" : ",") + name + '=' + plain_text(member);
    return text;
  }
  if (!value.is_array()) return json::dump(value);
  std::string text;
  for (const Value& item : value.as_array()) text += (text.empty() ? "" : ",") + plain_text(item);
  return text;
}

std::string cell_text(const Value& value) {
  const std::string text = value.is_null() ? "" : escape_control(plain_text(value));
  return text.empty() ? "-" : text;
}

std::string first_line(std::string_view text) { return std::string(text.substr(0, text.find('\n'))); }

std::string text_of_reason(const Value& reason) {
  if (reason.is_string()) return escape_control(first_line(reason.as_string()));
  if (!reason.is_object()) return {};
  std::string text;
  if (reason["step"].is_string()) text = reason["step"].as_string() + ": ";
  if (reason["file"].is_string()) {
    text += reason["file"].as_string();
    for (const char* place : {"line", "column"})
      if (reason[place].kind() == Value::Kind::integer) text += ':' + plain_text(reason[place]);
    text += ": ";
  }
  return escape_control(text + first_line(plain_text(reason["message"])));
}

std::string names_text(const std::vector<std::string>& names, std::size_t most) {
  std::string text;
  for (std::size_t i = 0; i < names.size() && i < most; ++i) text += (i == 0 ? "" : ", ") + names[i];
  return names.size() <= most ? text : text + fmt::format(" and {} more", names.size() - most);
}

std::string text_of_duration(Span span) {
  const auto ms = span.count();
  if (ms < 1000) return std::to_string(ms) + "ms";
  // Rounded to the nearest unit: a token valid for a day still shows 24h a second later.
  const auto about = [seconds = (ms + 500) / 1000](long unit) { return (seconds + unit / 2) / unit; };
  if (about(1) < 120) return std::to_string(about(1)) + 's';
  if (about(60) < 120) return std::to_string(about(60)) + 'm';
  if (about(3600) < 48) return std::to_string(about(3600)) + 'h';
  return std::to_string(about(86400)) + 'd';
}

std::string elapsed_text(const Value& value, WallTime now, std::string_view suffix) {
  const auto then = value.is_string() ? read_rfc3339(value.as_string()) : std::nullopt;
  if (!then) return "-";
  const auto passed = std::chrono::duration_cast<Span>(now - *then);
  if (!suffix.empty() && passed < Span(1500)) return "now";
  return text_of_duration(std::max(passed, Span(0))) + std::string(suffix);
}

const Value& node_condition_of(const Value& row) {
  const bool alive = row["status"] == Value("alive"), ready = row["state"] == Value("ready");
  return alive && !ready && row["state"].is_string() ? row["state"] : row["status"];
}

std::string node_address_text(const Value& row) {
  if (const Value& via = row["via"]; via.is_array()) {
    std::string hubs;
    for (const Value& hub : via.as_array()) hubs += (hubs.empty() ? "" : ",") + plain_text(hub);
    return hubs.empty() ? "dials out" : "via " + hubs;
  }
  if (!row["address"].is_string()) return "-";
  const std::string& address = row["address"].as_string();
  const std::string port = plain_text(row["port"]);
  return address.contains(':') ? '[' + address + "]:" + port : address + ':' + port;
}

}  // namespace p2p
