#include "launcher/launch_request.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <utility>

namespace p2p::launcher {
namespace {

constexpr std::array verbs =
    std::to_array<std::string_view>({"start", "stop", "show", "purge", "keep", "end", "data"});
constexpr std::size_t max_service_bytes = 64;
constexpr std::string_view error_prefix = "error ", unit_prefix = "p2p-admin-service-",
                           task_slot_prefix = "task-";

std::string_view take_word(std::string_view& text) {
  const std::string_view word = text.substr(0, text.find_first_of(" \n"));
  text.remove_prefix(std::min(text.size(), word.size() + 1));
  return word;
}

/// Lenient, because the parsers accept a line only if what they have read is encoded as the same line.
template <class Number>
void take_number(std::string_view& text, Number& number) {
  const std::string_view word = take_word(text);
  (void)std::from_chars(word.begin(), word.end(), number);
}

/// No character has a meaning in a path, a pattern, a unit's name or a property.
bool is_plain_name(std::string_view name) {
  return !name.empty() && name.size() <= max_service_bytes && name.front() != '-' &&
         name.find_first_not_of("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-") ==
             name.npos;
}

/// FNV-1a. A collision gains nothing, because an account also records whose it is.
std::string digest_of(std::string_view text) {
  std::uint64_t hash = 0xcbf29ce484222325;
  for (const char c : text) hash = (hash ^ static_cast<unsigned char>(c)) * 0x100000001b3;
  std::array<char, 16> digits{};
  return {digits.data(), std::to_chars(digits.begin(), digits.end(), hash, 16).ptr};
}

std::string slot_word(const Request& request) {
  return std::string(request.is_task ? task_slot_prefix : "") + std::to_string(request.slot);
}

}  // namespace

Names names_of(const Request& request) {
  const std::string port = std::to_string(request.port), slot = slot_word(request);
  const std::string owner = request.service + '@' + port;
  const std::string account = account_prefix + digest_of(owner);
  const std::string stem = std::string(unit_prefix) + owner + '-', unit = stem + slot + ".service";
  return {.account = account,
          .unit = unit,
          .all_units = stem + "*.service",
          .runner_socket = account + '.' + slot,
          .state_folder = state_root + ('/' + owner),
          .cache_folder = cache_root + ('/' + owner),
          .private_folder = cache_root + ('/' + unit)};
}

Outcome<Request> parse_unit_name(std::string_view unit) {
  Request request{.verb = Verb::end};
  if (const std::size_t at = unit.find('@'); unit.starts_with(unit_prefix) && at != unit.npos) {
    request.service = unit.substr(unit_prefix.size(), at - unit_prefix.size());
    std::string_view port = unit.substr(at + 1), slot = unit.substr(unit.rfind('-') + 1);
    take_number(port, request.port);
    take_number(slot, request.slot);
  }
  if (!is_plain_name(request.service) || names_of(request).unit != unit)
    return std::unexpected("not the unit of a service");
  return request;
}

std::string encode_request(const Request& request) {
  std::string line(verbs.at(std::to_underlying(request.verb)));
  line += ' ' + std::to_string(request.port) + ' ' + request.service;
  if (request.verb != Verb::purge && request.verb != Verb::data) line += ' ' + slot_word(request);
  if (request.verb == Verb::start || request.verb == Verb::keep)
    for (const std::uint32_t limit : {request.memory_mib, request.cpu_percent, request.tasks})
      line += ' ' + std::to_string(limit);
  if (request.verb == Verb::keep) line += ' ' + std::to_string(request.stop_seconds);
  return line + '\n';
}

Outcome<Request> parse_request(std::string_view line) {
  std::string_view rest = line;
  const auto* const verb = std::ranges::find(verbs, take_word(rest));
  if (verb == verbs.end())
    return std::unexpected("request: unknown word; use start, keep, end, stop, show, data or purge");
  Request request{.verb = static_cast<Verb>(verb - verbs.begin())};
  take_number(rest, request.port);
  request.service = take_word(rest);
  request.is_task = rest.starts_with(task_slot_prefix);
  if (request.is_task) rest.remove_prefix(task_slot_prefix.size());
  for (std::uint32_t* number :
       {&request.slot, &request.memory_mib, &request.cpu_percent, &request.tasks, &request.stop_seconds})
    take_number(rest, *number);
  if (!is_plain_name(request.service) || encode_request(request) != line)
    return std::unexpected(
        "request: malformed; the launcher takes only a port, a service's name and integers");
  return request;
}

std::string encode_answer(const Outcome<Answer>& answer) {
  std::string line =
      answer ? "ok " + std::to_string(answer->uid) + ' ' + std::to_string(answer->pid) + ' ' + answer->cgroup
             : std::string(error_prefix) + answer.error();
  if (answer && answer->has_data) line += " data";
  if (answer && answer->is_disk_full) line += " full";
  std::ranges::replace_if(line, [](char c) { return c < ' ' || c > '~'; }, ' ');
  if (line.size() >= max_line_bytes) line = line.substr(0, max_line_bytes - 4) + "...";
  return line + '\n';
}

Outcome<Answer> parse_answer(std::string_view line) {
  if (line.starts_with(error_prefix) && line.ends_with('\n'))
    return std::unexpected(
        std::string(line.substr(error_prefix.size(), line.size() - error_prefix.size() - 1)));
  std::string_view rest = line;
  Answer answer;
  take_word(rest);
  take_number(rest, answer.uid);
  take_number(rest, answer.pid);
  answer.cgroup = take_word(rest);
  answer.has_data = rest.starts_with("data");
  answer.is_disk_full = line.ends_with(" full\n");
  if (encode_answer(answer) != line)
    return std::unexpected("the launcher gave no valid answer; see: journalctl -u 'p2p-admin-launch*'");
  return answer;
}

}  // namespace p2p::launcher
