#include "cli/command_line/invocation.hpp"

#include <charconv>
#include <stdexcept>

#include <fmt/format.h>

#include "base/time/calendar_time.hpp"
#include "base/time/units.hpp"
#include "cli/command_line/command.hpp"

namespace p2p {
namespace {

bool is_of(const Command& command, std::string_view key) {
  for (const Argument& argument : command.arguments)
    if (argument.name == key) return true;
  for (const Option& option : command.options)
    if (option.key() == key) return true;
  for (const SharedOption& entry : shared_options())
    if ((command.option_sets & entry.option_set) == entry.option_set && entry.option.key() == key)
      return true;
  return false;
}

/// The key as the user writes it: "--port" for an option, "NAME" for an argument.
std::string display_name(const Command* command, std::string_view key) {
  if (command != nullptr)
    for (const Argument& argument : command->arguments)
      if (argument.name == key) return std::string(key);
  return "--" + std::string(key);
}

/// Where zero would be taken for "no limit", or make a loop spin.
bool is_limit_or_interval(std::string_view key) {
  return key.ends_with("timeout") || key == "ttl" || key == "interval" || key == "duration";
}

}  // namespace

const std::vector<std::string>& Invocation::all(std::string_view key) const {
  static const std::vector<std::string> none;
  const auto found = values_.find(key);
  if (found != values_.end()) return found->second;
  if (command == nullptr || !is_of(*command, key))
    throw std::logic_error("the command has no " + std::string(key));
  return none;
}

std::string Invocation::text(std::string_view key, std::string_view fallback) const {
  const auto& values = all(key);
  return values.empty() ? std::string(fallback) : values.back();
}

Result<std::int64_t> Invocation::number(std::string_view key, std::int64_t fallback, std::int64_t least,
                                        std::int64_t most) const {
  const std::string text = this->text(key);
  if (text.empty() && !has(key)) return fallback;
  std::int64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc() || end != text.data() + text.size() || number < least || number > most)
    return fail(Errc::invalid_params, fmt::format("{}: expected a whole number from {} to {}, got '{}'",
                                                  display_name(command, key), least, most, text));
  return number;
}

Result<std::chrono::milliseconds> Invocation::duration(std::string_view key,
                                                       std::chrono::milliseconds fallback) const {
  const std::string text = this->text(key);
  if (text.empty() && !has(key)) return fallback;
  const auto span = parse_duration(text);
  if (!span)
    return fail(Errc::invalid_params,
                fmt::format("{}: '{}' is not a duration", display_name(command, key), text),
                Value{{"hint", "write 500ms, 30s, 5m or 1h; a bare number is seconds"}});
  const bool is_unlimited_job = span->count() == 0 && command->name == "run";
  if (*span < std::chrono::milliseconds(1) && is_limit_or_interval(key) && !is_unlimited_job)
    return fail(Errc::invalid_params, fmt::format("{}: '{}' is too short; expected at least 1ms",
                                                  display_name(command, key), text));
  return std::chrono::duration_cast<std::chrono::milliseconds>(*span);
}

std::string Invocation::past_time(std::string_view key, WallTime now) const {
  std::string given = text(key);
  if (const auto ago = parse_duration(given)) return duration_text(*ago);
  if (const auto time = parse_calendar_time(given, now, TimeZone::local)) return rfc3339(*time);
  return given;
}

std::vector<std::string> Invocation::values_of(std::string_view key) const {
  const auto found = values_.find(key);
  return found == values_.end() ? std::vector<std::string>() : found->second;
}

void Invocation::set_values(std::string_view key, std::vector<std::string> values) {
  values_.insert_or_assign(std::string(key), std::move(values));
}

}  // namespace p2p
