#include "node/own_problems.hpp"

#include <algorithm>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "model/value_text.hpp"
#include "node/inherited_state.hpp"
#include "service_layer/status/problem_rows.hpp"

namespace p2p {
namespace {

FeatureProblem as_warning_if_inherited(FeatureProblem problem, const std::string& folder,
                                       const InheritedFaults* inherited) {
  if (inherited == nullptr || problem.is_warning || !is_inherited_problem(*inherited, problem.id, folder))
    return problem;
  problem.is_warning = true;
  problem.reason += "; this is only a warning, because it dates from before the upgrade";
  return problem;
}

/// `service["health"]` is HealthChecker::describe.
void add_health_rows(const std::string& name, const Value& service, const InheritedFaults* inherited,
                     ProblemReport& report) {
  const Value& health = service["health"];
  const auto add = [&](ProblemCode code, std::string_view argument) -> ProblemRow& {
    const FeatureProblem problem = as_warning_if_inherited(make_problem(code, {name, argument}),
                                                           plain_text(service["folder"]), inherited);
    return (problem.is_warning ? report.warnings : report.problems)
        .emplace_back(ProblemRow::of_service(problem));
  };
  if (health["state"] == Value("unhealthy"))
    add(ProblemCode::service_unhealthy, health["reason"].as_string()).since = plain_text(health["since"]);
  if (health["state"] == Value("warning")) add(ProblemCode::health_warning, health["reason"].as_string());
  if (health["warning"].is_string()) add(ProblemCode::health_warning, health["warning"].as_string());
  if (health["keeps_restarting"] == Value(true)) add(ProblemCode::service_restarting, {});
  for (const auto& [member, code] : {std::pair{"failing_timers", ProblemCode::timer_failing},
                                     {"broken_methods", ProblemCode::method_broken},
                                     {"overdue_timers", ProblemCode::timer_overdue},
                                     {"crashed_tasks", ProblemCode::task_crashed}})
    if (const Value& names = health[member]; names.is_array())
      for (const Value& each : names.as_array()) add(code, each.as_string());
  const Value& broken = health["broken_methods"];
  if (const Value& failing = health["failing_methods"]; failing.is_array())
    for (const Value& each : failing.as_array())
      if (!broken.is_array() || std::ranges::count(broken.as_array(), each) == 0)
        add(ProblemCode::method_failing, each.as_string());
}

void add_limit_row(const std::string& name, const Value& limits, ProblemReport& report) {
  std::vector<std::string> weak;
  for (std::size_t i = 0; i < limits.size(); ++i)
    if (const Value& controller = limits[i]["missing_controller"]; controller.is_string())
      weak.push_back(
          fmt::format("limits.{} (no {} controller)", limits[i]["name"].as_string(), controller.as_string()));
  if (weak.empty()) return;
  report.warnings.push_back(ProblemRow::of_service(
      make_problem(ProblemCode::limit_without_controller, {name, fmt::format("{}", fmt::join(weak, ", "))})));
}

/// A failed service stays a problem while it is being tried again, which may take as long as the pause between its tries.
std::optional<ProblemRow> row_of_service_state(const std::string& name, const Value& service) {
  if (service["retrying"] != Value(true)) return ProblemRow::of_state(name, service);
  Value failed = service;
  return ProblemRow::of_state(name, failed.set("status", "failed"));
}

/// Not while it waits for something else, or is being reloaded while its calls wait.
bool is_starting_unaided(const Value& service) {
  const bool is_reload =
      service["kind"] != Value("program") && service["loaded_at"].is_string() && service["reason"].is_null();
  return service["status"] == Value("starting") && !is_reload && service["waits_long"] != Value(true) &&
         service["problem"].is_null();
}

/// A copy that is skipped gets too few calls to notice by itself that they fail.
ProblemRow failing_copy_row(const LoadBalancer::FailingCopy& copy) {
  const std::size_t slash = copy.path.find('/');
  ProblemRow row = ProblemRow::of_service(
      make_problem(ProblemCode::copy_avoided, {copy.path.substr(0, slash), copy.path.substr(slash + 1)}));
  row.about = copy.node;
  return row;
}

}  // namespace

Value OwnProblems::document() const {
  ProblemReport report;
  const auto add = [&report](const FeatureProblem& problem) {
    (problem.is_warning ? report.warnings : report.problems)
        .push_back(problem.id.is(ProblemCode::service_raised) ? ProblemRow::of_service(problem)
                                                              : ProblemRow::of(problem));
  };
  if (!audit.empty()) add(make_problem(ProblemCode::audit_unwritable, {audit}));
  if (!config.empty()) add(make_problem(ProblemCode::config_refused, {config}));
  for (const FeatureProblem& problem : of_features) add(as_warning_if_inherited(problem, {}, inherited));
  for (const std::string& problem : of_folder)
    add(make_problem(ProblemCode::services_folder_invalid, {problem}));
  std::vector<std::string>& running = report.running.emplace();
  for (const auto& [name, service] : services.as_object()) {
    if (auto row = row_of_service_state(name, service)) report.problems.push_back(*std::move(row));
    add_health_rows(name, service, inherited, report);
    add_limit_row(name, service["confinement"]["limits"], report);
    if (service["status"] == Value("running")) running.push_back(plain_text(service["folder"]));
    if (is_starting_unaided(service))
      report.starting[plain_text(service["folder"])] =
          service["step"].is_string() ? service["step"].as_string() : "";
    if (!service["program"].is_string()) continue;
    ReportedVersion& loaded = report.programs[name];
    loaded.program = service["program"].as_string();
    loaded.package = string_or_empty(service["package"]);
    if (const Value& version = service["info"]["version"]; version.is_string())
      loaded.version = version.as_string();
  }
  for (const LoadBalancer::FailingCopy& copy : failing_copies)
    report.warnings.push_back(failing_copy_row(copy));
  return to_response(report);
}

}  // namespace p2p
