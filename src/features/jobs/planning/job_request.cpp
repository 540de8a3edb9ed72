#include "jobs/planning/job_request.hpp"

#include <algorithm>
#include <array>

#include <system/command_environment.hpp>

#include "jobs/kinds/job_kind.hpp"
#include "jobs/runbooks/runbook.hpp"
#include "model/documents/known_members.hpp"
#include "model/value_text.hpp"

namespace p2p {
namespace {

constexpr auto saved_members =
    std::to_array<std::string_view>({"select", "batch", "batch_wait_ms", "max_failures", "timeout_ms",
                                     "dry_run", "retry_of", "wait_offline_ms", "first", "time_to_return_ms"});
constexpr std::chrono::days longest_job_time{366}, longest_wait_offline{90};
constexpr std::size_t max_job_name = 255;

/// The last kind whose first member the request has; else the first kind.
Result<const JobKind*> kind_of_request(const Value& body) {
  std::vector<std::string_view> known{"name",  "key",       "attached",       "allow_outage",
                                      "force", "wait_jobs", "keep_available", "ignore_services",
                                      "accept"};
  known.insert(known.end(), saved_members.begin(), saved_members.end());
  const JobKind* chosen = job_kinds().front();
  for (const JobKind* kind : job_kinds()) {
    std::ranges::copy(kind->members(), std::back_inserter(known));
    if (!body[kind->name()].is_null()) chosen = kind;
  }
  if (auto checked = check_known_members(body, known); !checked) return fail(checked.error());
  for (const JobKind* other : job_kinds())
    for (const std::string_view member : other->members())
      if (other != chosen && !body[member].is_null())
        return invalid_job(std::string(member) + ": not valid with " + std::string(chosen->name()));
  return chosen;
}

Result<void> read_job_batch(const Value& body, std::string_view member, std::optional<Batch>& to) {
  if (body[member].is_null()) return {};
  const Result<Batch> batch = Batch::read(body[member], member);
  if (!batch) return fail(batch.error());
  to = *batch;
  return {};
}

Result<void> read_pace(const Value& body, JobSpec& spec) {
  if (auto read = read_job_batch(body, "batch", spec.batch); !read) return read;
  if (auto read = read_job_batch(body, "max_failures", spec.max_failures); !read) return read;
  if (auto read = read_job_flag(body, "dry_run", spec.is_dry_run); !read) return read;
  spec.batch_wait = time_in(body["batch_wait_ms"]).value_or(spec.batch_wait);
  spec.timeout = time_in(body["timeout_ms"]);
  spec.wait_offline = time_in(body["wait_offline_ms"]);
  spec.time_to_return = time_in(body["time_to_return_ms"]);
  if (auto read = read_job_flag(body, "attached", spec.is_attached); !read) return read;
  if (auto read = read_job_acceptance(body, spec.accept); !read) return read;
  if (auto read = read_job_flag(body, "force", spec.is_forced); !read) return read;
  if (auto read = read_job_flag(body, "wait_jobs", spec.waits_for_jobs); !read) return read;
  if (auto read = read_job_flag(body, "keep_available", spec.keeps_available); !read) return read;
  if (auto read = read_job_flag(body, "ignore_services", spec.ignores_services); !read) return read;
  return read_job_texts(body, "first", spec.first);
}

Result<void> check_job_times(const JobSpec& spec) {
  if (spec.timeout && (spec.timeout->count() < 0 || *spec.timeout > longest_job_time))
    return invalid_job(
        "timeout_ms: expected a time limit of at most a year, in whole milliseconds, or 0 for no limit");
  if (spec.time_to_return && (spec.time_to_return->count() < 1 || *spec.time_to_return > longest_job_time))
    return invalid_job("time_to_return_ms: expected a time of at most a year, in whole milliseconds");
  if (spec.wait_offline &&
      (*spec.wait_offline < std::chrono::seconds(1) || *spec.wait_offline > longest_wait_offline))
    return invalid_job("wait_offline_ms (--wait-offline): expected a time from 1 second to 90 days");
  if (spec.batch_wait.count() < 0 || spec.batch_wait > std::chrono::hours(1))
    return invalid_job("batch_wait_ms: expected milliseconds, 0 to 3600000");
  return {};
}

Value spelled_out_members(const Value& body) {
  Value members = Value::object();
  for (const char* name : {"arguments", "stdin", "first", "batch_wait_ms", "dry_run"})
    if (const Value& value = body[name];
        value == Value(false) || value == Value(0) || value == Value::array())
      members.set(name, value);
  return members;
}

Result<JobSpec> read_runbook_request(const Value& body) {
  constexpr std::array<std::string_view, 9> members{
      "runbook", "revision", "params", "select", "dry_run", "attached", "key", "accept", "keep_available"};
  for (const auto& [member, value] : body.as_object())
    if (!value.is_null() && std::ranges::count(members, member) == 0)
      return invalid_job(member.substr(0, 64) +
                         ": not valid with runbook, which takes only parameters and a narrower selection");
  JobSpec spec{.select = body["select"], .runbook = {text_in(body["runbook"]), body["params"]}};
  spec.runbook.revision = text_in(body["revision"]);
  if (auto read = read_pace(body, spec); !read) return fail(read.error());
  return spec;
}

}  // namespace

Result<JobSpec> read_job_spec(const Value& body) {
  if (!body.is_object()) return fail(Errc::invalid_request, "the request body must be a JSON object");
  for (const char* member : {"name", "key", "retry_of", "runbook", "revision"})
    if (!body[member].is_null() && text_in(body[member]).empty())
      return invalid_job(std::string(member) + ": expected a non-empty string");
  if (!body["runbook"].is_null()) return read_runbook_request(body);
  const Result<const JobKind*> kind = kind_of_request(body);
  if (!kind) return fail(kind.error());
  JobSpec spec{.select = body["select"],
               .env = body["env"],
               .name = text_in(body["name"]),
               .retry_of = text_in(body["retry_of"]),
               .spelled_out = spelled_out_members(body)};
  if (auto read = (*kind)->read(body, spec); !read) return fail(read.error());
  if (auto read = read_pace(body, spec); !read) return fail(read.error());
  for (const JobKind* each : job_kinds()) each->recognise(spec);
  if (auto completed = complete_job_spec(spec); !completed) return fail(completed.error());
  return spec;
}

Result<void> complete_job_spec(JobSpec& spec) {
  if (auto completed = kind_of(spec).complete(spec); !completed) return completed;
  if (std::string error = system_service::environment_error(env_with_params(spec)); !error.empty())
    return invalid_job(std::move(error));
  if ((spec.is_forced || spec.waits_for_jobs) && !traits_of(spec).restarts_nodes)
    return invalid_job(
        "force (--force), wait_jobs (--wait-jobs): only valid for a job that reboots or upgrades");
  if (!traits_of(spec).restarts_nodes) {
    if (spec.ignores_services)
      return invalid_job(
          "ignore_services (--ignore-services): only valid for a job that reboots or upgrades");
    if (!std::holds_alternative<ConfigJob>(spec.work)) spec.accept = {};
    spec.keeps_available = false;
  }
  if (spec.first.size() > max_first_nodes) return invalid_job("first: expected a list of up to 64 node ids");
  if (spec.retry_of.size() > max_job_name) return invalid_job("retry_of: expected the id of a job");
  if (spec.name.size() > max_job_name) return invalid_job("name: longer than 255 bytes");
  return check_job_times(spec);
}

Value saved_request(const JobSpec& spec) {
  Value request = spec.spelled_out.is_object() ? spec.spelled_out : Value::object();
  kind_of(spec).write(spec, request);
  if (!spec.env.is_null()) request.set("env", env_without_values(spec));
  if (!spec.select.is_null()) request.set("select", spec.select);
  if (spec.batch) request.set("batch", spec.batch->to_value());
  if (spec.max_failures) request.set("max_failures", spec.max_failures->to_value());
  if (spec.batch_wait.count() > 0) request.set("batch_wait_ms", spec.batch_wait.count());
  if (!spec.first.empty()) request.set("first", string_array(spec.first));
  if (spec.timeout) request.set("timeout_ms", spec.timeout->count());
  if (spec.wait_offline) request.set("wait_offline_ms", spec.wait_offline->count());
  if (spec.time_to_return) request.set("time_to_return_ms", spec.time_to_return->count());
  if (!spec.retry_of.empty()) request.set("retry_of", spec.retry_of);
  if (!spec.runbook.name.empty())
    request.set("runbook", spec.runbook.name).set("params", spec.runbook.params);
  return request;
}

Result<JobSpec> read_saved_request(Value request) {
  const RunbookUse runbook{text_in(std::as_const(request)["runbook"]), std::as_const(request)["params"]};
  if (!runbook.name.empty())
    std::erase_if(request.make_object(),
                  [](const Member& each) { return each.first == "runbook" || each.first == "params"; });
  Result<JobSpec> spec = read_job_spec(request);
  if (spec) spec->runbook = runbook;
  return spec;
}

Value runbook_request(const JobSpec& spec) {
  return Value{{"runbook", spec.runbook.name}, {"params", spec.runbook.params}, {"select", spec.select}};
}

Value env_with_params(const JobSpec& spec) {
  Value env = spec.env;
  if (spec.runbook.params.is_object())
    for (const auto& [name, value] : spec.runbook.params.as_object()) env.set(param_variable(name), value);
  return env;
}

Value env_names(const JobSpec& spec) {
  Value names = Value::array();
  if (spec.env.is_object())
    for (const Member& variable : spec.env.as_object()) names.push_back(variable.first);
  return names;
}

Value env_without_values(const JobSpec& spec) {
  Value env = spec.env;
  if (env.is_object())
    for (Member& variable : env.make_object()) variable.second = Value();
  return env;
}

Result<void> check_shell_text(const std::string& text, const std::string& member) {
  if (text.find_first_not_of(" \t\r\n") == std::string::npos)
    return invalid_job(member + ": expected a non-empty string");
  if (text.contains('\0')) return invalid_job(member + ": contains a NUL byte");
  return {};
}

Result<void> read_job_flag(const Value& object, const std::string& member, bool& to) {
  const Value& value = object[member];
  if (value.is_null()) return {};
  if (value.kind() != Value::Kind::boolean) return invalid_job(member + ": expected true or false");
  to = value.as_bool();
  return {};
}

Result<void> read_job_acceptance(const Value& object, Acceptance& to) {
  Result<Acceptance> accepted = Acceptance::read(object["accept"]);
  if (!accepted) return fail(accepted.error());
  to = *std::move(accepted);
  bool allows_outage = false;
  if (auto read = read_job_flag(object, "allow_outage", allows_outage); !read) return read;
  if (allows_outage) to.add(Risk::Kind::cluster);
  return {};
}

Result<void> read_job_texts(const Value& object, const std::string& member, std::vector<std::string>& to) {
  const Value& list = object[member];
  if (list.is_null()) return {};
  if (!list.is_array() || !std::ranges::all_of(list.as_array(), &Value::is_string))
    return invalid_job(member + ": expected a list of strings");
  for (const Value& each : list.as_array()) to.push_back(each.as_string());
  return {};
}

std::optional<std::chrono::milliseconds> time_in(const Value& value) {
  if (value.is_null()) return std::nullopt;
  return std::chrono::milliseconds(value.kind() == Value::Kind::integer ? value.as_int() : -1);
}

}  // namespace p2p
