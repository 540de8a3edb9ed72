#include "records/audit_match.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "base/json.hpp"
#include "bridge/node_selector.hpp"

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

}  // namespace

bool AuditMatch::is_user(const std::string& actor) const {
  return matches_glob(user_, actor) || matches_glob(user_, actor.substr(0, actor.find(" via ")));
}

bool AuditMatch::is_action(const std::string& action, std::string_view line) const {
  if (matches_glob(action_, action)) return true;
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
  return (user_.empty() || is_by_user()) && (action_.empty() || is_action(action, line) || is_wanted_start());
}

}  // namespace p2p
