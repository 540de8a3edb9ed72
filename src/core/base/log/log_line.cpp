#include "base/log/log_line.hpp"

#include <algorithm>

#include <fmt/format.h>
#include <time.h>

#include "base/json/json.hpp"
#include "base/text/cut_text.hpp"
#include "base/text/direction_marks.hpp"
#include "base/text/utf8.hpp"

namespace p2p {
namespace {

constexpr std::size_t max_message_bytes = 16 * 1024;
constexpr std::array<std::string_view, 6> level_words{"TRACE", "DEBUG", "INFO", "WARN", "ERROR", "OFF"};
constexpr std::array<std::string_view, 7> reserved_keys{"timestamp", "level",    "logger", "message",
                                                        "node",      "trace_id", "span_id"};

// "HH:MM:SS", formatted once per second: the time zone costs a file access and a lock.
std::string_view local_time(WallTime time) {
  thread_local time_t known = -1;
  thread_local std::array<char, 9> text{};
  const time_t now = std::chrono::system_clock::to_time_t(time);
  if (now != known) {
    tm parts{};
    ::localtime_r(&now, &parts);
    std::strftime(text.data(), text.size(), "%H:%M:%S", &parts);
    known = now;
  }
  return {text.data(), text.size() - 1};
}

// C0, DEL and C1 control characters; terminals interpret C1 like ESC [.
bool is_control(std::string_view character) {
  const auto first = static_cast<unsigned char>(character[0]);
  return first < 0x20 || first == 0x7F || (first == 0xC2 && static_cast<unsigned char>(character[1]) < 0xA0);
}

void append_escaped(std::string_view control, std::string& out) {
  switch (control[0]) {
    case '\n': out += "\\n"; return;
    case '\r': out += "\\r"; return;
    case '\t': out += "\\t"; return;
    default: break;
  }
  const auto code = static_cast<unsigned char>(control.back());  // for C1 the second byte is the code itself
  fmt::format_to(std::back_inserter(out), "\\u{:04x}", static_cast<unsigned>(code));
}

std::string with_fields(const LogLine& line) {
  std::string text = line.message;
  if (!line.fields.is_object()) return text;
  const char* gap = "  ";
  for (const Member& field : line.fields.as_object()) {
    text.append(std::exchange(gap, " ")).append(field.first).append("=");
    json::write(field.second, text);
  }
  return text;
}

void append_member(std::string_view key, std::string_view value, std::string& out) {
  out.append(",\"").append(key).append("\":");
  json::write_string(value, out);
}

}  // namespace

std::optional<LogLevel> parse_log_level(std::string_view word) {
  const auto same_letter = [](char a, char b) { return (a >= 'a' && a <= 'z' ? a - 'a' + 'A' : a) == b; };
  if (std::ranges::equal(word, std::string_view("WARNING"), same_letter)) return LogLevel::warn;
  for (std::size_t i = 0; i < level_words.size(); ++i) {
    if (std::ranges::equal(word, level_words[i], same_letter)) return static_cast<LogLevel>(i);
  }
  return std::nullopt;
}

std::string_view log_level_name(LogLevel level) noexcept {
  return level_words[static_cast<std::size_t>(level)];
}

bool is_name_in_log(std::string_view text) {
  constexpr std::size_t max_name = 64;
  const auto is_plain = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_' || c == '-';
  };
  return !text.empty() && text.size() <= max_name && std::ranges::all_of(text, is_plain);
}

bool is_member_of_every_line(std::string_view name) {
  return std::ranges::find(reserved_keys, name) != reserved_keys.end();
}

/// Services log as `Service.NAME`, `Service.NAME.PART` or `Method.NAME.METHOD`. The node names a service in a field, or
/// starts with it: "hello: its folder has changed".
std::string LogLine::service() const {
  std::string_view name;
  if (logger.starts_with("Service.") || logger.starts_with("Method.")) {
    name = std::string_view(logger).substr(logger.find('.') + 1);
    name = name.substr(0, name.find('.'));
  } else if (fields["service"].is_string()) {
    name = fields["service"].as_string();
  } else if (const std::size_t end = message.find(": "); end != message.npos) {
    name = std::string_view(message).substr(0, end);
  }
  return is_name_in_log(name) ? std::string(name) : std::string();
}

std::string LogLine::as_text() const {
  return fmt::format("{} | {:<5} | {} | {}\n", local_time(time), log_level_name(level),
                     escape_control(logger), cut_message(escape_control(cut_message(with_fields(*this)))));
}

void LogLine::append_json(std::string_view node, std::string& out) const {
  out.append(R"({"timestamp":")").append(rfc3339(time)).append("\"");
  append_member("level", log_level_name(level), out);
  append_member("logger", logger, out);
  append_member("message", message, out);
  if (!node.empty()) append_member("node", node, out);
  if (trace.trace[0] != 0 || trace.trace[1] != 0)
    append_member("trace_id", fmt::format("{:016x}{:016x}", trace.trace[0], trace.trace[1]), out);
  if (trace.span != 0) append_member("span_id", fmt::format("{:016x}", trace.span), out);
  if (fields.is_object()) {
    for (const Member& field : fields.as_object()) {
      out += ',';
      json::write_string(is_member_of_every_line(field.first) ? field.first + "_" : field.first, out);
      out += ':';
      json::write(field.second, out);
    }
  }
  out += '}';
}

std::string cut_message(std::string_view text) { return cut_text(text, max_message_bytes); }

std::string escape_control(std::string_view text) {
  std::string out;
  out.reserve(text.size());
  while (!text.empty()) {
    const std::size_t length = utf8_length(text);
    if (length == 0) {
      out += replacement_character;
    } else if (is_control(text.substr(0, length))) {
      append_escaped(text.substr(0, length), out);
    } else if (starts_with_direction_control(text)) {
      out += escape_direction_controls(text.substr(0, length));
    } else {
      out += text.substr(0, length);
    }
    text.remove_prefix(std::max<std::size_t>(length, 1));
  }
  return out;
}

}  // namespace p2p
