#include "cli/commands/records/audit_lines.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "base/json/json.hpp"
#include "base/log/log.hpp"
#include "cli/commands/records/audit_exec.hpp"
#include "cli/commands/records/audit_shells.hpp"
#include "cli/output/csv.hpp"
#include "cli/output/log_lines.hpp"
#include "jobs/kinds/upgrade_command.hpp"
#include "state/ownership.hpp"

namespace p2p {
namespace {

constexpr std::size_t shown_of_hash = 7;

/// Hashes as `deploy` shows them.
std::string with_short_hashes(std::string text) {
  const auto is_hex = [](char c) { return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'f'); };
  for (std::size_t begin = 0; begin < text.size();) {
    const auto end = static_cast<std::size_t>(
        std::find_if_not(text.begin() + static_cast<std::ptrdiff_t>(begin), text.end(), is_hex) -
        text.begin());
    if (end - begin == 64) text.erase(begin + shown_of_hash, 64 - shown_of_hash);
    begin = end - begin == 64 ? begin + shown_of_hash : std::max(end, begin + 1);
  }
  return text;
}

/// "4 of 5 ok, failed on web-3: ", before what the job ran, since long lines are cut at their end.
std::string text_of_job_end(const Value& parameters) {
  std::string text = fmt::format("{} of {} ok", cell_text(parameters["ok"]), cell_text(parameters["nodes"]));
  const Value &failed = parameters["failed"], &not_run = parameters["not_run"];
  std::string ran, did_not_run;  // `failed` lists both
  for (std::size_t at = 0; failed.is_array() && at < failed.size(); ++at) {
    const bool has_run = !not_run.is_array() || std::ranges::count(not_run.as_array(), failed[at]) == 0;
    std::string& list = has_run ? ran : did_not_run;
    list += (list.empty() ? "" : ", ") + cell_text(failed[at]);
  }
  if (!ran.empty()) text += ", failed on " + ran;
  if (!did_not_run.empty()) text += ", not run on " + did_not_run;
  if (const Value& unknown = parameters["unknown"]; unknown.is_array() && unknown.size() > 0)
    text += fmt::format(" (outcome unknown on {})", cell_text(unknown));
  return text + ": ";
}

/// " item=tea count=3", as one types it.
std::string parameter_text(const Value& parameters) {
  std::string text;
  if (!parameters.is_object()) return text;
  for (const auto& [name, value] : parameters.as_object())
    if (!value.is_null())
      text +=
          fmt::format(" {}={}", escape_control(name),
                      escape_control(value.is_string() ? shell_quote(value.as_string()) : json::dump(value)));
  return text;
}

/// " with arguments a 'b c'"; empty when there are none.
std::string text_of_arguments(const Value& parameters) {
  const Value& arguments = parameters["args"].is_array() ? parameters["args"] : parameters["arguments"];
  if (!arguments.is_array() || arguments.size() == 0) return {};
  std::string text = " with arguments";
  for (const Value& one : arguments.as_array())
    text += ' ' + escape_control(one.is_string() ? shell_quote(one.as_string()) : json::dump(one));
  return text;
}

/// A job, or its command on one node. The node that keeps the job has the command in the record of its start. The
/// arguments come before the script, since long lines are cut at their end.
std::string text_of_job(const Value& parameters, const std::string& job) {
  if (parameters["runbook"].is_string())
    return "run --runbook " + cell_text(parameters["runbook"]) + parameter_text(parameters["params"]);
  for (const char* kind : {"reboot", "patch", "config"})
    if (parameters[kind].is_object()) return kind + parameter_text(parameters[kind]);
  if (const Value& unit = parameters["unit"]; unit.is_object())
    return fmt::format("unit {} {}", cell_text(unit["action"]), cell_text(unit["name"]));
  const Value& user = parameters["as"].is_null() ? parameters["user"] : parameters["as"];
  if (const auto upgrade = upgrade_in(string_or_empty(parameters["command"]));
      upgrade && user == Value("root")) {
    std::string text = "upgrade " + upgrade->action;
    for (const std::string& hash : upgrade->packages) text += ' ' + hash.substr(0, 12);
    return text;
  }
  const bool has_input = parameters["stdin"] == Value(true) || parameters["input"] == Value(true);
  const Value& service = parameters["in"].is_null() ? parameters["service"] : parameters["in"];
  const std::string arguments = (user.is_string() ? " as " + cell_text(user) : "") +
                                (service.is_string() ? " in " + cell_text(service) : "") +
                                (has_input ? " with input" : "") + text_of_arguments(parameters);
  if (parameters["command"].is_string()) return "run" + arguments + " -- " + cell_text(parameters["command"]);
  if (parameters["script"].is_string())
    return "run a script" + arguments + ": " + cell_text(parameters["script"]);
  return "run" + arguments + ", for job " + job;
}

std::string text_of_call(const Value& record) {
  std::string method = cell_text(record["object"]);  // system/execute_command@web-1
  method.resize(std::min(method.size(), method.find('@')));
  const Value& parameters = record["params"];
  if (method == "system/execute_command" && parameters["command"].is_string())
    return "run -- " + cell_text(parameters["command"]);
  if (method == "system/start_command") return text_of_job(parameters, cell_text(parameters["job"]));
  if (method == "system/service_action" && parameters["action"].is_string())
    return fmt::format("unit {} {}", cell_text(parameters["action"]), cell_text(parameters["service_name"]));
  std::ranges::replace(method, '/', '.');
  return "call " + method + parameter_text(parameters);
}

/// The command that replays the shell comes before the remarks, since long lines are cut at their end.
std::string text_of_shell(const Value& record) {
  const Value &parameters = record["params"], &attached = parameters["params"]["attach"];
  std::string text = fmt::format("used a shell, see: shell {} --replay {}", cell_text(record["object"]),
                                 cell_text(attached.is_null() ? parameters["id"] : attached));
  if (!attached.is_null()) text += " (attached again)";
  if (parameters["as"].is_string()) text += " (as " + cell_text(parameters["as"]) + ')';
  const Value& service = parameters["in"].is_null() ? parameters["params"]["in"] : parameters["in"];
  if (service.is_string()) text += " (in " + cell_text(service) + ')';
  return parameters["reason"].is_string() ? text + " (ended: " + cell_text(parameters["reason"]) + ')' : text;
}

std::string text_of_changed_value(const Value& row, const char* side) {
  const Value& value = row[side];
  if (value.is_null()) return "(none)";
  if (row["secret"] == Value(true)) return cell_text(value);
  return escape_control(value.is_string() ? shell_quote(value.as_string()) : json::dump(value));
}

/// What precedes the members of an object. Nothing for the one that the record is about.
std::string heading_of_change(const Value& row, const Value& record) {
  const std::string object = cell_text(row["object"]);
  if (!row["member"].is_null() && object.substr(object.find(' ') + 1) == cell_text(record["object"]))
    return {};
  const char* const verb = row["action"] == Value("add")      ? "added "
                           : row["action"] == Value("remove") ? "removed "
                                                              : "";
  return verb + object + (row["member"].is_null() ? "" : ", ");
}

/// "  role: viewer -> admin; removed rule 3fa9c210, action: logs -> (none)". Empty without changes.
std::string text_of_changes(const Value& record) {
  const Value &rows = record["params"]["changes"], &count = record["params"]["change_count"];
  if (!rows.is_array() || count.kind() != Value::Kind::integer || record["action"] == Value("rpc")) return {};
  std::string text;
  for (std::size_t at = 0; at < rows.size(); ++at) {
    const Value& row = rows[at];
    const bool is_same_object = at > 0 && row.is_object() && rows[at - 1]["object"] == row["object"];
    text += at == 0 ? "  " : is_same_object ? ", " : "; ";
    if (!row.is_object()) {  // it was too long for the record
      text += cell_text(row);
      continue;
    }
    if (!is_same_object) text += heading_of_change(row, record);
    if (row["member"].is_null()) continue;
    text += cell_text(row["member"]) + ": ";
    if (row["action"] != Value("add")) text += text_of_changed_value(row, "old") + " -> ";
    text += text_of_changed_value(row, "new");
  }
  if (std::cmp_greater(count.as_int(), rows.size()))
    text += fmt::format("; {} changes in all", count.as_int());
  return with_short_hashes(std::move(text));
}

/// "3 files: /etc/a /etc/b and 1 more"
std::string text_of_paths(const Value& listed, const Value& count, const std::string& account) {
  const auto total = count.get<std::size_t>(0);
  std::string text = quantity(total, "file") + account;
  if (!listed.is_array() || listed.size() == 0) return text;
  text += ':';
  for (const Value& path : listed.as_array())
    text += ' ' + escape_control(shell_quote(string_or_empty(path)));
  return total > listed.size() ? fmt::format("{} and {} more", text, total - listed.size()) : text;
}

std::string text_of_copy(const Value& parameters, const char* verb) {
  const std::string account = parameters["as"].is_string() ? " as " + cell_text(parameters["as"]) : "";
  std::string text =
      fmt::format("cp {} {}", verb, text_of_paths(parameters["files"], parameters["file_count"], account));
  if (parameters["failed_count"].is_null()) return text;
  return text + "; failed for " + text_of_paths(parameters["failed"], parameters["failed_count"], {});
}

std::string text_of_login(const Value& record) {
  const Value& parameters = record["params"];
  std::string text =
      "user.login " + cell_text(parameters["user"].is_string() ? parameters["user"] : record["object"]);
  if (record["amr"] == Value("sso")) text += " by single sign-on";
  for (const auto& [member, label] : {std::pair{"invited_by", "invited by"},
                                      {"role", "role"},
                                      {"groups", "in"},
                                      {"device", "on the device"},
                                      {"refusal", "refused:"}})
    if (parameters[member].is_string() || parameters[member].size() > 0)
      text += fmt::format(", {} {}", label, cell_text(parameters[member]));
  return text;
}

std::string text_of_outcome(const Value& record) {
  std::string text = cell_text(record["outcome"]);
  if (record["state"] == Value("unknown")) text += ", outcome unknown";
  if (record["action"] != Value("rpc") && record["params"]["may_have_taken_effect"].is_string())
    text += ", may have taken effect";
  if (record["decision"] == Value("deny")) text = "denied: " + text;
  if (const Value& count = record["count"]; !count.is_null())
    text += " (" + quantity(static_cast<std::size_t>(count.as_int()), "time") + ')';
  return text;
}

/// A longer outcome moves WHAT in its own line only, so that the other lines still fit on a terminal.
constexpr std::size_t max_outcome_width = 32;

std::string in_column(std::string text, std::size_t& width) {
  width = std::max(width, text_width(text));
  return text + std::string(width - text_width(text) + 2, ' ');
}

/// For a token the actor is whom it is for.
const Value& who_did(const Value& record) {
  const Value& issuer = record["params"]["issued_by"];
  return issuer.is_string() && record["action"] == Value("token.issue") ? issuer : record["actor"];
}

std::string text_or_none(const Value& value) {
  const std::string text = cell_text(value);
  return text.empty() ? "-" : text;
}

std::string text_without_changes(const Value& record) {
  const std::string action = cell_text(record[record["starts"].is_string() ? "starts" : "action"]),
                    object = cell_text(record["object"]);
  if (action == "files.write") return text_of_copy(record["params"], "wrote");
  if (action == "files.read") return text_of_copy(record["params"], "read");
  if (action == "user.login") return text_of_login(record);
  if (const Value& owner = record["params"]["device_of"]; action == "token.revoke" && owner.is_string())
    return fmt::format("token.revoke {}, a device of {}", object, cell_text(owner));
  if (action == "job.read") return "read the output of job " + object;
  if (action == "token.issue" && record["jti"].is_string())
    return fmt::format("token.issue {}, id {}", object, cell_text(record["jti"]));
  if (action == "channel.shell" || action == "shell.end") return text_of_shell(record);
  if (is_exec_record(record)) return text_of_exec(record);
  if (action == "channel.recording")
    return fmt::format("read the recording {} on {}", cell_text(record["params"]["params"]["id"]), object);
  if (action.starts_with("channel.")) {
    const Value& user = record["params"]["as"];
    return action + ' ' + object + (user.is_string() ? " as " + cell_text(user) : "") +
           parameter_text(record["params"]["params"]);
  }
  if (action == "recording.removed")
    return fmt::format("removed the recording {}: {}", object, cell_text(record["params"]["reason"]));
  if (action == "rpc") return text_of_call(record);
  if (action == "job.start") return text_of_job(record["params"], object);
  if (action == "job.end") return text_of_job_end(record["params"]) + "job " + object;
  if (const std::size_t at = object.rfind('@'); action == "broadcast" && at != object.npos) {
    std::string method = object.substr(0, at);  // system/ping@3
    std::ranges::replace(method, '/', '.');
    const std::string count = object.substr(at + 1);
    return fmt::format("broadcast {} on {} {}", method, count, count == "1" ? "node" : "nodes");
  }
  const bool is_outcome = action == "deploy.end" || action == "deploy.release";
  const Value& reason = record["params"][is_outcome ? "error" : "reason"];
  const bool has_reason = (is_outcome || action == "audit.acknowledge") && reason.is_string();
  const std::string why = has_reason ? ": " + cell_text(reason) : "";
  return object.empty() || object == "-" ? action : action + ' ' + with_short_hashes(object) + why;
}

}  // namespace

std::string text_of_act(const Value& record) {
  return text_without_changes(record) + text_of_changes(record);
}

std::string AuditLines::what(const Value& record) const {
  const bool is_end = record["action"] == Value("job.end");
  const auto job = jobs_.find(cell_text(is_end ? record["object"] : record["params"]["job"]));
  const bool is_of_job = is_end || cell_text(record["object"]).starts_with("system/start_command@");
  if (job == jobs_.end() || !is_of_job) return text_of_act(record);
  return (is_end ? text_of_job_end(record["params"]) : "") + job->second +
         (is_end ? text_of_changes(record) : "");
}

bool AuditLines::is_told_by_job(const Value& record) const {
  if (record["action"] == Value("job.read"))  // `run` reads the output of the job that it has started
    return record["outcome"] == Value("ok") &&
           starters_.contains({cell_text(record["object"]), cell_text(record["actor"])});
  return cell_text(record["object"]).starts_with("system/start_command@") &&
         (record["outcome"] == Value("started") || record["outcome"] == Value("ok")) &&
         jobs_.contains(cell_text(record["params"]["job"]));
}

void AuditLines::remember_jobs(const Value& records) {
  for (const Value& record : records.as_array())
    if (record["action"] == Value("job.start")) {
      jobs_[cell_text(record["object"])] = text_of_act(record);
      starters_.emplace(cell_text(record["object"]), cell_text(record["actor"]));
    }
}

std::string AuditLines::csv(const Value& records) {
  remember_jobs(records);
  std::string lines;
  if (!std::exchange(has_heading_, true))
    lines = csv_line(
        {"TIME", "WHO", "NODE", "OUTCOME", "WHAT", "ROLE", "FROM", "TRACE", "ACTION", "OBJECT", "PARAMS"});
  for (const Value& record : records.as_array())
    lines += csv_line({record["ts"], who_did(record), record["node"], text_of_outcome(record), what(record),
                       record["role"], record["peer"], record["trace_id"], record["action"], record["object"],
                       record["params"].is_null() ? Value() : Value(json::dump(record["params"]))});
  return lines;
}

Array AuditLines::entries(const Value& records) {
  remember_jobs(records);
  Array merged = merge_shell_records(merge_exec_records(records.as_array()));
  std::erase_if(merged, [this](const Value& entry) {
    const bool is_end = entry["outcome"] == Value("ended") || entry["outcome"] == Value("revoked") ||
                        entry["outcome"] == Value("login_expired");
    return is_told_by_job(entry) || (!is_end && shells_.contains(shell_key(entry)));
  });
  return merged;
}

bool AuditLines::lacks_start(const Value& entry) const {
  if (!shell_key(entry).empty()) return !opens_shell(entry);
  const std::string object = cell_text(entry["object"]);
  if (entry["action"] == Value("job.end") || entry["action"] == Value("job.read"))
    return !jobs_.contains(object);
  return object.starts_with("system/start_command@") && !jobs_.contains(cell_text(entry["params"]["job"]));
}

std::string AuditLines::text(const Value& all_records, const TableStyle& style, std::size_t last) {
  const auto widen = [](std::size_t& width, const std::string& text) {
    width = std::max(width, text_width(text));
  };
  remember_jobs(all_records);
  Array shown = style.wide ? all_records.as_array() : entries(all_records);
  if (shown.size() > last) shown.erase(shown.begin(), shown.end() - static_cast<std::ptrdiff_t>(last));
  const Value records(std::move(shown));
  for (const Value& record : records.as_array()) {
    const bool was_open = record["state"] == Value("running") || record["outcome"] == Value("closed") ||
                          record["outcome"] == Value("started") || record["outcome"] == Value("ended");
    if (std::string key = shell_key(record); !key.empty() && (was_open || opens_shell(record)))
      shells_.insert(std::move(key));
    widen(time_, local_day_and_time_text(record["ts"], style.now));
    widen(who_, text_or_none(who_did(record)));
    widen(node_, cell_text(record["node"]));
    if (const std::string outcome = text_of_outcome(record); text_width(outcome) <= max_outcome_width)
      widen(outcome_, outcome);
  }
  std::string lines;
  const auto add = [&](std::string line) {
    if (!style.wide && style.columns < uncut_columns) line = cut_to(line, style.columns - 1);
    lines += line.substr(0, line.find_last_not_of(' ') + 1) + '\n';
  };
  if (records.size() > 0 && !std::exchange(has_heading_, true))
    add(in_column("TIME", time_) + in_column("WHO", who_) + in_column("NODE", node_) +
        in_column("OUTCOME", outcome_) + "WHAT");
  for (const Value& record : records.as_array()) {
    std::size_t outcome_width = outcome_;
    std::string line = in_column(local_day_and_time_text(record["ts"], style.now), time_) +
                       in_column(text_or_none(who_did(record)), who_) +
                       in_column(cell_text(record["node"]), node_) +
                       in_column(text_of_outcome(record), outcome_width) + what(record);
    if (style.wide)
      line += fmt::format("  (role {}{}, from {}, trace {})", text_or_none(record["role"]),
                          record["rule"].is_string() ? ", rule " + cell_text(record["rule"]) : "",
                          text_or_none(record["peer"]), text_or_none(record["trace_id"]));
    add(std::move(line));
  }
  return lines;
}

}  // namespace p2p
