#include "records/audit/audit_match.hpp"

#include <algorithm>
#include <array>

#include <fmt/format.h>

#include "base/json/json.hpp"
#include "base/time/calendar_time.hpp"
#include "bridge/node_selector.hpp"
#include "model/value_text.hpp"

namespace p2p {
namespace {

/// A text among the members that every record has. They come before its parameters, so the first one counts.
std::string text_in_record(std::string_view line, std::string_view member) {
  const std::string begin = fmt::format(",\"{}\":\"", member);
  const std::size_t at = line.find(begin);
  if (at == line.npos) return {};
  line.remove_prefix(at + begin.size());
  std::size_t end = 0;
  while (end < line.size() && line[end] != '"') end += line[end] == '\\' ? 2 : 1;
  const std::string_view text = line.substr(0, end);
  if (!text.contains('\\')) return std::string(text);
  const Result<Value> unescaped = json::parse(fmt::format("\"{}\"", text));
  return unescaped && unescaped->is_string() ? unescaped->as_string() : std::string(text);
}

/// The command of the command line that makes this call: `audit` shows it, so people filter by it.
std::string command_word(std::string_view method) {
  if (method == "system/start_command" || method == "system/execute_command") return "run";
  return method == "system/service_action" ? "unit" : "call";
}

/// The users and groups that a row of `changes` names.
void add_users_of_change(const Value& change, std::vector<std::string>& names) {
  const std::string object = plain_text(change["object"]);
  for (const std::string_view noun : {"user ", "access tokens of "})
    if (object.starts_with(noun)) names.push_back(object.substr(noun.size()));
  if (change["member"] != Value("user") && change["member"] != Value("groups")) return;
  for (const Value& side : {change["old"], change["new"]}) {
    if (side.is_string()) names.push_back(side.as_string());
    if (side.is_array()) std::ranges::transform(side.as_array(), std::back_inserter(names), &plain_text);
  }
}

}  // namespace

Result<std::string> read_audit_time(std::string_view name, std::string_view text, WallTime now) {
  const Result<WallTime> time = read_since(text, now);
  if (time) return rfc3339(*time);
  const std::string& message = time.error().message();
  return fail(time.error().code(),
              std::string(name) + message.substr(std::min(message.find(':'), message.size())));
}

bool AuditMatch::is_about(const std::string& action, std::string_view line) const {
  constexpr std::array<std::string_view, 4> families{"user.", "rule.", "token.", "sso."};
  if (std::ranges::none_of(families, [&](std::string_view each) { return action.starts_with(each); }))
    return false;
  const Value record = json::parse(line).value_or(Value());
  const Value &params = record["params"], &changes = params["changes"];
  std::vector<std::string> names;
  if (params["user"].is_string()) names.push_back(params["user"].as_string());
  if (action != "rule.remove" && action != "rule.expire" && !action.starts_with("sso.")) {
    const std::string object =
        plain_text(record["object"]);  // "eve unit:nginx", or "sso:eve" for a refused login
    names.push_back(object.substr(0, object.find(' ')));
    if (object.starts_with("sso:")) names.push_back(object.substr(4));
  }
  if (changes.is_array())
    for (const Value& change : changes.as_array()) add_users_of_change(change, names);
  return std::ranges::any_of(names, [this](const std::string& name) { return matches_glob(about_, name); });
}

bool AuditMatch::knows_action(std::span<const std::string> methods) const {
  const auto fits = [this](std::string_view name) { return matches_glob(action_, std::string(name)); };
  const auto fits_method = [&](std::string method) {
    if (fits(method)) return true;
    std::ranges::replace(method, '.', '/');
    return fits(method);
  };
  return action_.empty() || !commands_.empty() || fits("run") || fits("unit") || fits("call") ||
         std::ranges::any_of(audit_actions(), fits) || std::ranges::any_of(methods, fits_method);
}

bool AuditMatch::is_user(const std::string& actor) const {
  return matches_glob(user_, actor) || matches_glob(user_, actor.substr(0, actor.find(" via ")));
}

bool AuditMatch::is_action(const std::string& action, std::string_view line) const {
  if (matches_glob(action_, action)) return true;
  for (const AuditedCommand& row : commands_)
    if (row.action == action &&
        (row.is_of_command == nullptr || row.has_caused(json::parse(line).value_or(Value()))))
      return true;
  if (action.starts_with("job.") && matches_glob(action_, "run")) return true;
  if (action != "rpc") return false;
  std::string method = text_in_record(line, "object");  // system/execute_command@web-1
  method.resize(std::min(method.size(), method.find('@')));
  if (matches_glob(action_, command_word(method))) return true;
  if (matches_glob(action_, method)) return true;
  std::ranges::replace(method, '/', '.');
  return matches_glob(action_, method);
}

bool AuditMatch::operator()(std::string_view line) const {
  const std::string action = text_in_record(line, "action");
  const auto is_by_user = [&] {  // who issued a token is among its parameters; the actor is whom it is for
    return is_user(text_in_record(line, "actor")) ||
           (action == "token.issue" && is_user(text_in_record(line, "issued_by")));
  };
  const auto is_wanted_start = [&] {
    return with_starts_ && action == "call.start" && is_action(text_in_record(line, "starts"), line);
  };
  return (user_.empty() || is_by_user()) &&
         (action_.empty() || is_action(action, line) || is_wanted_start()) &&
         (about_.empty() || is_about(action == "call.start" ? text_in_record(line, "starts") : action, line));
}

}  // namespace p2p
