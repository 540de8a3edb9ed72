#include "host/program_order.hpp"

#include <ranges>
#include <span>

#include "base/log/log_line.hpp"
#include "base/secrets/known_secrets.hpp"
#include "base/text/readable_output.hpp"
#include "base/text/trimmed.hpp"
#include "framework/viewer_reason.hpp"

namespace p2p {
namespace {

constexpr std::int64_t max_order_ms = std::int64_t{1} << 40;  ///< fits into nanoseconds
constexpr std::size_t max_failure_lines = 24, max_failure_line = 300, max_failure_cause = 2000;
constexpr std::size_t max_failure_output = 4000;  ///< coordinators keep 4096 bytes of it

Value order_list(const std::vector<std::string>& texts) { return Array(texts.begin(), texts.end()); }

Value order_table(const ProgramVariables& variables) {
  Value table = Value::object();
  for (const auto& [name, value] : variables) table.set(name, value);
  return table;
}

std::vector<std::string> order_texts(const Value& list) {
  std::vector<std::string> texts;
  if (list.is_null()) return texts;
  for (const Value& item : list.as_array()) texts.push_back(item.as_string());
  return texts;
}

ProgramVariables order_variables(const Value& table) {
  ProgramVariables variables;
  if (table.is_null()) return variables;
  for (const auto& [name, value] : table.as_object()) variables[name] = value.as_string();
  return variables;
}

std::string order_text(const Value& text) { return text.is_string() ? text.as_string() : std::string(); }

template <class Number>
Number order_number(const Value& number, std::int64_t most) {
  return static_cast<Number>(number.is_null() ? 0 : std::clamp<std::int64_t>(number.as_int(), 0, most));
}

/// A program's output must not control the reader's terminal.
std::string failure_line(std::string_view written, std::size_t most) {
  std::string text = escape_control(with_expanded_tabs(written));
  if (text.size() <= most) return text;
  while (most > 0 && (text[most] & 0xc0) == 0x80) --most;  // within a character
  return text.substr(0, most) + "...";
}

/// Masks twice, because a colour code may divide a secret, and a secret may contain one.
std::string readable_text(const Value& text) {
  return masked_text(without_terminal_codes(masked_text(order_text(text))));
}

/// Long lines are shortened until all fit.
std::string failure_output(std::span<const std::string_view> lines) {
  constexpr std::size_t step = 20;
  for (std::size_t width = max_failure_line;; width -= step) {
    std::string text;
    for (const std::string_view line : lines) text += "\n  " + failure_line(line, width);
    if (text.size() <= max_failure_output) return text;
  }
}

}  // namespace

Value to_value(const ProgramOrder& order) {
  const ProgramSettings& settings = order.settings;
  return Value{{"run", order_list(settings.run)},
               {"check_path", settings.check_path},
               {"check_command", order_list(settings.check_command)},
               {"env", order_table(settings.env)},
               {"secret_files", order_list(settings.secret_files)},
               {"stop_signal", settings.stop_signal},
               {"endpoints_signal", settings.endpoints_signal},
               {"host", order.host},
               {"port", order.port},
               {"variables", order_table(order.variables)},
               {"start_ms", order.start_timeout.count()},
               {"stop_ms", order.stop_timeout.count()},
               {"check_ms", order.check_timeout.count()},
               {"trial_ms", order.trial.count()},
               {"start_limit", order.start_limit},
               {"crash_dir", order.crash_dir}};
}

Result<ProgramOrder> parse_program_order(const Value& document) try {
  using std::chrono::milliseconds;
  ProgramOrder order{
      .settings = {.run = order_texts(document["run"]),
                   .check_path = order_text(document["check_path"]),
                   .check_command = order_texts(document["check_command"]),
                   .env = order_variables(document["env"]),
                   .secret_files = order_texts(document["secret_files"]),
                   .stop_signal = order_number<int>(document["stop_signal"], NSIG - 1),
                   .endpoints_signal = order_number<int>(document["endpoints_signal"], NSIG - 1)},
      .host = order_text(document["host"]),
      .port = order_number<std::uint16_t>(document["port"], UINT16_MAX),
      .variables = order_variables(document["variables"]),
      .start_timeout = order_number<milliseconds>(document["start_ms"], max_order_ms),
      .stop_timeout = order_number<milliseconds>(document["stop_ms"], max_order_ms),
      .check_timeout = order_number<milliseconds>(document["check_ms"], max_order_ms),
      .trial = order_number<milliseconds>(document["trial_ms"], max_order_ms)};
  if (document["start_limit"].is_string()) order.start_limit = document["start_limit"].as_string();
  order.crash_dir = order_text(document["crash_dir"]);
  if (order.settings.run.empty()) return fail(Errc::invalid_params, "the node has named no program to run");
  return order;
} catch (const Error& error) {
  return fail(Errc::invalid_params, "the node's description of the program is invalid: " + error.message());
}

std::string program_failure_text(const Value& params) {
  std::string cause = readable_text(params["message"]);
  std::ranges::replace(cause, '\n', ' ');
  std::string text = failure_line(cause, max_failure_cause);
  const std::string output = readable_text(params["output"]);
  std::vector<std::string_view> lines;
  for (const auto part : std::views::split(output, '\n')) {
    const std::string_view line(part);
    if (!trimmed(line, " \t\r").empty()) lines.push_back(line.substr(0, line.find_last_not_of('\r') + 1));
  }
  if (!lines.empty()) text += program_output_heading;
  return text + failure_output(std::span(lines).last(std::min(lines.size(), max_failure_lines)));
}

}  // namespace p2p
