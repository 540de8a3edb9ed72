#include "jobs/runbooks/runbook.hpp"

#include <algorithm>
#include <array>

#include <re2/re2.h>

#include "base/digest.hpp"
#include "base/json.hpp"
#include "fleet/broadcast_options.hpp"
#include "jobs/job_request.hpp"
#include "model/rule.hpp"
#include "model/value_text.hpp"

namespace p2p {
namespace {

Result<Runbook::Param> read_runbook_param(const Value& row) {
  constexpr std::array<std::string_view, 3> members{"name", "pattern", "default"};
  if (auto known = check_known_members(row, members); !known)
    return invalid_job("params: " + known.error().message());
  Runbook::Param param{text_in(row["name"]), text_in(row["pattern"]), row["default"]};
  if (param.name.empty() || param.name.size() > Runbook::max_param_name ||
      param.name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789_") != std::string::npos)
    return invalid_job("params: expected names of 1 to 64 characters of a-z, 0-9 and '_'");
  if (param.pattern.empty() || param.pattern.size() > Runbook::max_text)
    return invalid_job("parameter " + param.name +
                       ": expected a pattern of 1 to 1,024 bytes, such as [a-z]+");
  return param;
}

/// With a null value it checks only the pattern.
Result<void> check_runbook_param(const Runbook::Param& param, const Value& value, const std::string& what) {
  constexpr std::int64_t max_pattern_memory = 1 << 20;  // it also bounds the time to compile and to match
  const auto refuse = [&](const std::string& why) {
    return fail(Errc::invalid_params, "parameter " + param.name + ": " + why, Value{{"param", param.name}});
  };
  RE2::Options options(RE2::Quiet);
  options.set_max_mem(max_pattern_memory);
  const RE2 pattern(param.pattern, options);
  if (!pattern.ok()) return refuse("invalid pattern: " + pattern.error());
  if (value.is_null()) return {};
  if (!value.is_string() || value.as_string().size() > Runbook::max_value || value.as_string().contains('\0'))
    return refuse(what + " must be a string of at most 2,048 bytes, without NUL bytes");
  if (!RE2::FullMatch(value.as_string(), pattern)) return refuse(what + " does not match " + param.pattern);
  return {};
}

Result<Value> runbook_values(const std::vector<Runbook::Param>& params, const Value& given) {
  if (!given.is_null() && !given.is_object()) return invalid_job("params: expected an object of strings");
  std::vector<std::string> names;
  std::ranges::transform(params, std::back_inserter(names), &Runbook::Param::name);
  if (given.is_object())
    for (const Member& member : given.as_object())
      if (std::ranges::count(names, member.first) == 0)
        return invalid_job("unknown parameter " + member.first.substr(0, Runbook::max_param_name) +
                           "; it takes " + (names.empty() ? "none" : names_text(names, Runbook::max_params)));
  Value values = Value::object();
  for (const Runbook::Param& param : params) {
    const Value& value = given[param.name].is_null() ? param.preset : given[param.name];
    if (value.is_null())
      return invalid_job("parameter " + param.name + ": has no default, and needs a value that matches " +
                         param.pattern);
    if (auto valid = check_runbook_param(param, value, "the value"); !valid) return fail(valid.error());
    values.set(param.name, value);
  }
  return values;
}

/// Only the feature `facts` can check the conditions of `where`.
Result<void> check_runbook_selection(Value select) {
  if (!std::as_const(select)["where"].is_null()) select.set("where", nullptr);
  const auto options = BroadcastOptions::read(Value{{"method", "job"}, {"select", std::move(select)}});
  return options ? Result<void>() : invalid_job("select: " + options.error().message());
}

}  // namespace

std::unexpected<Error> runbook_error(const std::string& name, const Error& error) {
  return fail(error.code(), "runbook " + name.substr(0, 64) + ": " + error.message(), error.detail());
}

std::string param_variable(std::string name) {
  for (char& c : name)
    if (c >= 'a' && c <= 'z') c = static_cast<char>(c - 'a' + 'A');
  return "P2P_PARAM_" + name;
}

Result<Runbook> Runbook::read(const Value& definition) {
  constexpr std::array<std::string_view, 5> members{"name", "description", "job", "params", "schedule"};
  if (auto known = check_known_members(definition, members); !known) return fail(known.error());
  const Value &about = definition["description"], &rows = definition["params"];
  Runbook runbook{text_in(definition["name"]), text_in(about), definition["job"]};
  if (!is_runbook_name(runbook.name))
    return invalid_job("name: expected 1 to 56 characters of a-z, 0-9, '_' and '-', beginning with a letter");
  if ((!about.is_null() && !about.is_string()) || runbook.description.size() > max_text)
    return invalid_job("description: expected a string of at most 1,024 bytes");
  if (!runbook.job.is_object()) return invalid_job("job: expected an object, as for POST /jobs");
  if (!rows.is_null() && (!rows.is_array() || rows.size() > max_params))
    return invalid_job(
        "params: expected a list of at most 16 parameters; in TOML, one [[NAME.params]] for each");
  for (std::size_t i = 0; i < rows.size(); ++i) {
    const Result<Param> param = read_runbook_param(rows[i]);
    if (!param) return fail(param.error());
    if (std::ranges::count(runbook.params, param->name, &Param::name) > 0)
      return invalid_job("parameter " + param->name + ": is declared twice");
    runbook.params.push_back(*param);
  }
  if (definition["schedule"].is_null()) return runbook;
  const Result<ScheduleSpec> times = ScheduleSpec::read(definition["schedule"]);
  if (!times) return fail(times.error());
  runbook.schedule = *times;
  return runbook;
}

Value Runbook::definition() const {
  Array rows;
  for (const Param& param : params) {
    rows.push_back(Value{{"name", param.name}, {"pattern", param.pattern}});
    if (!param.preset.is_null()) rows.back().set("default", param.preset);
  }
  Value document{{"name", name}, {"description", description}, {"job", job}, {"params", std::move(rows)}};
  if (schedule) document.set("schedule", schedule->write());
  return document;
}

Result<void> Runbook::check() const {
  for (const std::string member : {"env", "stdin", "key", "dry_run", "attached", "retry_of", "runbook"})
    if (!job[member].is_null() && job[member] != Value(false))
      return invalid_job(member + ": not valid in a runbook" +
                         (member == "env" ? "; use parameters or vars (--var)" : ""));
  Result<JobSpec> spec = read_job_spec(job);
  if (!spec) return fail(spec.error());
  if (std::holds_alternative<UpgradeJob>(spec->work) || std::holds_alternative<ConfigJob>(spec->work))
    return invalid_job("job: expected a command, a script, a unit action, a reboot or a patch");
  if (!params.empty() && !std::holds_alternative<CommandJob>(spec->work))
    return invalid_job(
        "params (--param): only commands and scripts take parameters; a unit action or a check does not");
  for (const Param& param : params) {
    if (auto valid = check_runbook_param(param, param.preset, "the default"); !valid) return valid;
    if (schedule && param.preset.is_null())
      return invalid_job("parameter " + param.name + ": needs a default, because the runbook has a schedule");
    spec->runbook.params.set(param.name, "");
  }
  if (auto fits = complete_job_spec(*spec); !fits) return fits;  // with the variables
  return check_runbook_selection(spec->select);
}

Result<JobSpec> Runbook::expand(const JobSpec& request) const {
  constexpr std::chrono::minutes time_for_event{5};  // the receiver's later messages wait for this job
  if (!unreadable.is_null()) return fail(Errc::conflict, description);
  std::string text;
  json::write_normalised(job, text);
  const std::string digest = hex(as_text(sha256(text)));
  if (!request.retry_of.empty() && request.runbook.digest != digest)
    return fail(Errc::conflict, "it has been edited since this job, so the job cannot be retried",
                Value{{"hint", "run its current version: p2p_admin run --runbook " + name + " --node NODE"}});
  const Result<Value> values = runbook_values(params, request.runbook.params);
  Result<JobSpec> spec = values ? read_job_spec(job) : fail(values.error());
  if (!spec) return spec;
  if (!request.env.is_null()) {
    if (!std::holds_alternative<CommandJob>(spec->work) || spec->wait_offline)
      return invalid_job("only a command or a script without --wait-offline can receive an event");
    if (spec->timeout <= std::chrono::seconds(0)) spec->timeout = time_for_event;
  }
  spec->runbook = {name, *values, digest, std::exchange(spec->select, request.select)};
  spec->env = request.env;
  spec->retry_of = request.retry_of;
  spec->is_dry_run = request.is_dry_run;
  spec->is_attached = request.is_attached;
  spec->allows_outage = spec->allows_outage || request.allows_outage;
  spec->is_forced = spec->is_forced || request.is_forced;
  if (request.is_forced) spec->waits_for_jobs = false;
  if (request.keeps_available || request.ignores_services) {
    spec->keeps_available = request.keeps_available;
    spec->ignores_services = request.ignores_services;
  }
  if (auto fits = complete_job_spec(*spec); !fits) return fail(fits.error());
  return spec;
}

}  // namespace p2p
