#include "jobs/runbooks/runbook.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "base/json/json.hpp"
#include "base/secrets/digest.hpp"
#include "fleet/broadcast_options.hpp"
#include "jobs/kinds/job_kind.hpp"
#include "jobs/planning/job_request.hpp"
#include "jobs/runbooks/param_pattern.hpp"
#include "model/documents/fields.hpp"
#include "model/rule.hpp"
#include "model/value_text.hpp"

namespace p2p {
namespace {

bool is_runbook_param_name(std::string_view name) {
  return !name.empty() && name.size() <= Runbook::max_param_name &&
         name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789_") == std::string_view::npos;
}

constexpr std::array runbook_param_fields{
    field<&Runbook::Param::name>("name", "The command gets `table` as $P2P_PARAM_TABLE")
        .required()
        .matching(&is_runbook_param_name, "1 to 64 characters of a-z, 0-9 and '_'"),
    field<&Runbook::Param::pattern>("pattern",
                                    "A regular expression in RE2's syntax, which the whole value must match")
        .required()
        .length(1, Runbook::max_text)
        .expected("a pattern of 1 to 1,024 bytes, such as [a-z]+"),
    field<&Runbook::Param::preset>("default", "Without it, the parameter is required")
        .omit_empty()
        .schema(R"({"type": ["string", "null"]})")};

constexpr std::array runbook_fields{
    field<&Runbook::name>("name").required().matching(
        &is_runbook_name, "1 to 56 characters of a-z, 0-9, '_' and '-', beginning with a letter"),
    field<&Runbook::description>("description")
        .length(0, Runbook::max_text)
        .expected("a string of at most 1,024 bytes"),
    field<&Runbook::job>("job"),
    field<&Runbook::params>("params")
        .items(0, Runbook::max_params)
        .expected("a list of at most 16 parameters; in TOML, one [[NAME.params]] for each"),
    field<&Runbook::schedule>("schedule").omit_empty(),
    field<&Runbook::services>("for")
        .omit_empty()
        .items(0, Runbook::max_services)
        .flag("--for")
        .matching(&is_service_name, "a list of at most 16 names of services' folders")};

Value default_of_param(const Runbook::Param& param) { return param.preset ? Value(*param.preset) : Value(); }

/// With a null value it checks only the pattern. Returns ParamPattern::extended_size.
Result<int> check_runbook_param(const Runbook::Param& param, const Value& value, const std::string& what) {
  const auto refuse = [&](const std::string& why) {
    return fail(Errc::invalid_params, "parameter " + param.name + ": " + why, Value{{"param", param.name}});
  };
  const Result<ParamPattern> pattern = ParamPattern::compile(param.pattern);
  if (!pattern) return refuse(pattern.error().message());
  if (value.is_null()) return pattern->extended_size();
  if (!value.is_string() || value.as_string().size() > Runbook::max_value || value.as_string().contains('\0'))
    return refuse(what + " must be a string of at most 2,048 bytes, without NUL bytes");
  if (auto same = pattern->match(value.as_string()); !same)
    return refuse(what + ' ' + same.error().message());
  return pattern->extended_size();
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
    const Value value = given[param.name].is_null() ? default_of_param(param) : given[param.name];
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
  const Result<NodeSelector> read = read_targets(std::move(select));
  return read ? Result<void>() : invalid_job("select: " + read.error().message());
}

Acceptance without_outages(const Acceptance& accepted) {
  Acceptance rest;
  if (accepted.covers(Risk::Kind::cluster)) rest.add(Risk::Kind::cluster);
  return rest;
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

constinit const DocumentType Runbook::Param::document = document_type<Param>(runbook_param_fields);
constinit const DocumentType Runbook::document =
    document_type<Runbook>(runbook_fields, {.rules = request_rules});

bool Runbook::is_granted_to(const std::string& folder) const {
  return services && std::ranges::count(*services, folder) > 0;
}

Result<void> Runbook::validate() const {
  if (!job.is_object()) return invalid_job("job: expected an object, as for POST /jobs");
  for (const Param& param : params)
    if (std::ranges::count(params, param.name, &Param::name) > 1)
      return invalid_job("parameter " + param.name + ": is declared twice");
  return {};
}

Result<void> Runbook::check() const {
  for (const std::string& folder : grantees())
    if (std::ranges::count(grantees(), folder) > 1)
      return invalid_job("for (--for): " + folder + " is given twice");
  if (is_granted_to("system"))
    return invalid_job("for (--for): system is the built-in service; name one of your own");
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
  for (int all_sizes = 0; const Param& param : params) {
    const Result<int> size = check_runbook_param(param, default_of_param(param), "the default");
    if (!size) return fail(size.error());
    all_sizes += *size;
    if (all_sizes > ParamPattern::max_extended_size)
      return invalid_job(
          "parameter " + param.name +
          ": the runbook's patterns are too large together; lower their counts, or use + instead");
    if (schedule && !param.preset)
      return invalid_job("parameter " + param.name + ": needs a default, because the runbook has a schedule");
    spec->runbook.params.set(param.name, "");
  }
  if (auto fits = complete_job_spec(*spec); !fits) return fits;  // with the variables
  return check_runbook_selection(spec->select);
}

bool Runbook::reboots_without_keep_available() const {
  if (job["reboot"].is_null() && job["patch"].is_null()) return false;  // without decoding a script
  const Result<JobSpec> spec = read_job_spec(job);
  return spec && traits_of(*spec).reboots && !spec->keeps_available;
}

Result<JobSpec> Runbook::expand(const JobSpec& request, bool is_inherited) const {
  constexpr std::chrono::minutes time_for_event{5};  // the receiver's later messages wait for this job
  if (is_skipped) return fail(Errc::conflict, description);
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
  spec->runbook = {name, *values, digest, std::exchange(spec->select, request.select), is_inherited};
  spec->env = request.env;
  spec->retry_of = request.retry_of;
  spec->is_dry_run = request.is_dry_run;
  spec->is_attached = request.is_attached;
  if (auto* const command = std::get_if<CommandJob>(&spec->work)) command->has_pipefail = !is_inherited;
  if (is_inherited && reboots_without_keep_available()) spec->accept.add(Risk::Kind::outage);
  if (request.keeps_available) spec->accept = without_outages(spec->accept);
  spec->accept.add(request.accept);
  spec->is_forced = spec->is_forced || request.is_forced;
  if (request.is_forced) spec->waits_for_jobs = false;
  if (request.keeps_available || request.ignores_services) {
    spec->keeps_available = request.keeps_available;
    spec->ignores_services = request.ignores_services;
  }
  if (auto fits = complete_job_spec(*spec); !fits) return fail(fits.error());
  return spec;
}

Value with_visible_job(Value members) {
  Value job = std::as_const(members)["job"];
  for (auto& [key, member] : job.make_object())
    if (member == Value::object()) member = Value("{}");
  members.set("job", std::move(job));
  return members;
}

/// They read "runbook NAME: ..." or "rule ID already lets USER run NAME".
bool is_runbook_warning(std::string_view warning, const std::string& name) {
  if (warning.starts_with("rule ")) return warning.substr(warning.rfind(' ') + 1) == name;
  warning.remove_prefix(warning.find(' ') + 1);
  return warning.substr(0, warning.find(':')) == name;
}

}  // namespace p2p
