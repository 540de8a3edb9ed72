#include "jobs/job_request.hpp"

#include <algorithm>
#include <array>

#include <p2p/detail/base64.hpp>
#include <p2p/detail/nearest.hpp>
#include <system/command_environment.hpp>

#include "channel/login_user.hpp"

namespace p2p {
namespace {

constexpr std::array<std::string_view, 19> request_members{"command",
                                                           "script",
                                                           "script_base64",
                                                           "arguments",
                                                           "select",
                                                           "batch",
                                                           "batch_wait_ms",
                                                           "max_failures",
                                                           "timeout_ms",
                                                           "working_dir",
                                                           "dry_run",
                                                           "retry_of",
                                                           "env",
                                                           "as",
                                                           "stdin",
                                                           "reboot",
                                                           "wait_offline_ms",
                                                           "first",
                                                           "time_to_return_ms"};
constexpr std::size_t max_command = std::size_t{96} << 10;  // bytes: what the kernel takes as one argument
constexpr std::size_t max_shown_command = 4096;
constexpr std::int64_t max_timeout_ms = std::int64_t{366} * 24 * 3600 * 1000;
constexpr std::int64_t default_reboot_ms = 600'000;
constexpr std::size_t max_job_id = 255;

std::unexpected<Error> invalid(std::string message) { return fail(Errc::invalid_params, std::move(message)); }

Result<void> check_members(const Value& body) {
  if (!body.is_object()) return fail(Errc::invalid_request, "the request body must be a JSON object");
  for (const Member& member : body.as_object()) {
    if (std::ranges::find(request_members, member.first) != request_members.end()) continue;
    Error error(Errc::invalid_request, "unknown member " + member.first.substr(0, 64));
    if (const std::string close = nearest(member.first, request_members); !close.empty())
      error.with("hint", "did you mean " + close + "?");
    return fail(std::move(error));
  }
  return {};
}

Result<void> check_text(const Value& text, const std::string& name) {
  if (!text.is_string() || text.as_string().find_first_not_of(" \t\r\n") == std::string::npos)
    return invalid(name + ": expected a non-empty string");
  if (text.as_string().contains('\0')) return invalid(name + ": contains a NUL byte");
  return {};
}

Result<void> check_reboot(const Value& body) {
  for (const char* name :
       {"command", "script", "script_base64", "arguments", "env", "as", "stdin", "working_dir"})
    if (!body[name].is_null()) return invalid(std::string(name) + ": not valid with reboot");
  if (!body["reboot"].is_object()) return invalid("reboot: expected an object, which may be empty");
  for (const auto& [name, value] : body["reboot"].as_object()) {
    if (name == "check") {
      if (text_in(value).size() > max_command) return invalid("reboot.check: longer than 96 KiB");
      if (auto checked = check_text(value, "reboot.check"); !checked) return checked;
    } else if (name != "if_needed") {
      return invalid("reboot: unknown member " + name.substr(0, 64) + "; expected check or if_needed");
    } else if (value.kind() != Value::Kind::boolean) {
      return invalid("reboot.if_needed: expected true or false");
    }
  }
  if (body["timeout_ms"] == Value(0)) return invalid("timeout_ms: a reboot needs a time limit");
  return {};
}

/// One machine at a time, and none after a failure.
void add_reboot_defaults(Value& body) {
  if (body["batch"].is_null()) body.set("batch", 1);
  if (body["max_failures"].is_null()) body.set("max_failures", 0);
  if (body["timeout_ms"].is_null()) body.set("timeout_ms", default_reboot_ms);
}

Result<void> check_what_runs(const Value& body) {
  if (!body["reboot"].is_null()) return check_reboot(body);
  if (const Value& user = body["as"]; !user.is_null() && !is_account_name(text_in(user)))
    return invalid("as: expected the name of a Unix account, such as root");
  if (const Value& input = body["stdin"]; !input.is_null() && input.kind() != Value::Kind::boolean)
    return invalid("stdin: expected true or false");
  const Value &command = body["command"], &script = body["script"], &exact = body["script_base64"];
  if (std::ranges::count(std::array{command.is_null(), script.is_null(), exact.is_null()}, false) != 1)
    return invalid("command: expected exactly one of command, script and script_base64");
  if (!script.is_null()) return check_text(script, "script");
  if (!exact.is_null()) {
    std::string bytes;
    if (detail::append_from_base64(text_in(exact), bytes) && !bytes.empty()) return {};
    return invalid("script_base64: expected a script in base64");
  }
  if (text_in(command).size() > max_command)
    return invalid("command: longer than 96 KiB; send it as a script instead");
  return check_text(command, "command");
}

Result<void> check_arguments(const Value& body) {
  const Value& arguments = body["arguments"];
  if (arguments.is_null()) return {};
  if (!body["command"].is_null()) return invalid("arguments: only valid with a script");
  if (!arguments.is_array() ||
      !std::ranges::all_of(arguments.as_array(), [](const Value& each) { return each.is_string(); }))
    return invalid("arguments: expected a list of strings");
  if (std::ranges::any_of(arguments.as_array(),
                          [](const Value& each) { return each.as_string().contains('\0'); }))
    return invalid("arguments: an argument contains a NUL byte");
  return {};
}

Result<void> check_wait_offline(const Value& body) {
  constexpr std::chrono::milliseconds shortest = std::chrono::seconds(1), longest = std::chrono::days(90);
  const Value& wait = body["wait_offline_ms"];
  if (wait.is_null()) return {};
  if (wait.kind() != Value::Kind::integer || wait.as_int() < shortest.count() ||
      wait.as_int() > longest.count())
    return invalid("wait_offline_ms (--wait-offline): expected a time from 1 second to 90 days");
  if (!body["reboot"].is_null()) return invalid("wait_offline_ms: not valid with reboot");
  if (body["env"].size() > 0 || body["stdin"] == Value(true))
    return fail(Errc::invalid_params,
                "wait_offline_ms (--wait-offline): cannot be combined with env or stdin, because their "
                "values are never stored",
                Value{{"hint", "let the command read its input from a file on the machine"}});
  return {};
}

Result<void> check_rollout(const Value& body) {
  constexpr std::size_t max_first = 64;
  const Value &first = body["first"], &time = body["time_to_return_ms"];
  if (!first.is_null() && (!first.is_array() || first.size() > max_first ||
                           !std::ranges::all_of(first.as_array(), &Value::is_string)))
    return invalid("first: expected a list of up to 64 node ids");
  if (!time.is_null() &&
      (time.kind() != Value::Kind::integer || time.as_int() < 1 || time.as_int() > max_timeout_ms))
    return invalid("time_to_return_ms: expected a time of at most a year, in whole milliseconds");
  return {};
}

/// Leaves only the names in `body`. Null when it has no value.
Value take_env_values(Value& body) {
  Value values, names = Value::object();
  if (body["env"].is_null()) return values;
  for (const auto& [name, value] : body["env"].as_object()) {
    names.set(name, nullptr);
    if (value.is_null()) continue;
    if (values.is_null()) values = Value::object();
    values.set(name, value);
  }
  body.set("env", std::move(names));
  return values;
}

}  // namespace

Result<JobRequest> JobRequest::read(Value body) {
  if (auto known = check_members(body); !known) return fail(known.error());
  if (auto checked = check_what_runs(body); !checked) return fail(checked.error());
  if (auto checked = check_arguments(body); !checked) return fail(checked.error());
  if (std::string error = system_service::environment_error(body["env"]); !error.empty())
    return invalid(std::move(error));
  if (auto checked = check_wait_offline(body); !checked) return fail(checked.error());
  if (auto checked = check_rollout(body); !checked) return fail(checked.error());
  Value env_values = take_env_values(body);
  if (!body["reboot"].is_null()) add_reboot_defaults(body);
  if (const Value& first = body["retry_of"];
      !first.is_null() && (text_in(first).empty() || text_in(first).size() > max_job_id))
    return invalid("retry_of: expected the id of a job");
  const Value &timeout = body["timeout_ms"], &folder = body["working_dir"];
  if (!timeout.is_null() &&
      (timeout.kind() != Value::Kind::integer || timeout.as_int() < 0 || timeout.as_int() > max_timeout_ms))
    return invalid(
        "timeout_ms: expected a time limit of at most a year, in whole milliseconds, or 0 for no limit");
  if (!folder.is_null() && !text_in(folder).starts_with('/'))
    return invalid("working_dir: expected a path that starts with /");
  Value selection{{"method", "system/start_command"}};
  for (const char* name : {"select", "batch", "batch_wait_ms", "max_failures", "dry_run"})
    if (const Value& value = body[name]; !value.is_null()) selection.set(name, value);
  Result<BroadcastOptions> nodes = BroadcastOptions::read(std::move(selection));
  if (!nodes) return fail(nodes.error());
  const bool has_batch = !body["batch"].is_null();
  return JobRequest{std::move(body), *std::move(nodes), has_batch, std::move(env_values)};
}

std::string JobRequest::user() const { return text_in(body["as"]); }

void JobRequest::add_mode(Value& document) const {
  if (!user().empty()) document.set("as", user());
  if (has_input()) document.set("stdin", true);
  if (body["first"].size() > 0) document.set("first", body["first"]);
  if (is_reboot()) document.set("reboot", body["reboot"]);
  if (wait_offline().count() > 0) document.set("wait_offline_ms", wait_offline().count());
}

std::chrono::milliseconds JobRequest::wait_offline() const {
  return std::chrono::milliseconds(unsigned_in(body["wait_offline_ms"]));
}

std::string JobRequest::source() const {
  if (const Value& reboot = body["reboot"]; is_reboot())
    return std::string(reboot["if_needed"] == Value(true) ? "reboot if needed" : "reboot") +
           (reboot["check"].is_null() ? "" : ", and check: " + text_in(reboot["check"]));
  std::string text = text_in(body["command"]) + text_in(body["script"]);
  (void)detail::append_from_base64(text_in(body["script_base64"]), text);  // `read` has checked it
  return text;
}

std::string JobRequest::text() const { return source().substr(0, max_shown_command); }

Value JobRequest::env_names() const {
  Value names = Value::array();
  if (const Value& env = body["env"]; env.is_object())
    for (const Member& variable : env.as_object()) names.push_back(variable.first);
  return names;
}

Value JobRequest::audit_params() const {
  Value params = Value::object();
  add_mode(params);
  if (!is_reboot()) params.set(body["command"].is_null() ? "script" : "command", source());
  if (body["arguments"].size() > 0) params.set("args", body["arguments"]);
  if (Value names = env_names(); names.size() > 0) params.set("env", std::move(names));
  return params;
}

std::chrono::milliseconds JobRequest::timeout() const {
  return std::chrono::milliseconds(unsigned_in(body["timeout_ms"]));
}

}  // namespace p2p
