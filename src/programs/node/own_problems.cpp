#include "node/own_problems.hpp"

#include "service_layer/status/cluster_problems.hpp"

namespace p2p {
namespace {

/// Null when nothing is wrong with the service.
Value problem_of(const std::string& name, const Value& service) {
  const Value& status = service["status"];
  const bool is_healthy =
      status == Value("running") || status == Value("starting") || service["standby"] == Value(true);
  if (is_healthy && service["waits_long"].is_null() && service["update"]["reason"].is_null() &&
      service["problem"].is_null())
    return {};
  Value problem{{"kind", "service"}, {"service", name}, {"status", status}};
  for (const char* key : {"reason", "update", "problem", "step", "waits_long"})
    if (const Value& value = service[key]; !value.is_null()) problem.set(key, value);
  return problem;
}

/// `health`: HealthChecker::describe.
void add_health_rows(const std::string& name, const Value& health, Value& problems, Value& warnings) {
  if (health["state"] == Value("unhealthy"))
    problems.push_back(
        service_problem_row("health", name, health["reason"].as_string()).set("since", health["since"]));
  if (health["state"] == Value("warning"))
    warnings.push_back(service_problem_row("health", name, health["reason"].as_string()));
  if (health["warning"].is_string())
    warnings.push_back(service_problem_row("health", name, health["warning"].as_string()));
  if (health["keeps_restarting"] == Value(true))
    problems.push_back(service_problem_row(
        "restarts", name,
        "it has failed and was restarted several times, most recently within the last minute"));
  if (const Value& timers = health["failing_timers"]; timers.is_array())
    for (const Value& timer : timers.as_array())
      problems.push_back(service_problem_row(
          "timer", name, "the timer " + timer.as_string() + " has failed at least three times in a row"));
  if (const Value& methods = health["failing_methods"]; methods.is_array())
    for (const Value& method : methods.as_array())
      warnings.push_back(service_problem_row(
          "method", name,
          "the method " + method.as_string() + " has failed at least half of its calls in the last minute"));
}

/// A copy that is skipped gets too few calls to notice by itself that they fail.
Value failing_copy_row(const LoadBalancer::FailingCopy& copy) {
  const std::size_t slash = copy.path.find('/');
  return service_problem_row(
             "method", copy.path.substr(0, slash),
             "the method " + copy.path.substr(slash + 1) + " keeps failing, so its calls go to other copies")
      .set("about", copy.node);
}

}  // namespace

Value OwnProblems::document() const {
  Value problems = Value::array(), warnings = Value::array(), running = Value::array(),
        programs = Value::object();
  if (!audit.empty()) problems.push_back(Value{{"kind", "audit"}, {"reason", audit}});
  if (!config.empty())
    problems.push_back(Value{{"kind", "config"},
                             {"reason", "the configuration was refused (" + config +
                                            "), so the node would fail to start if it were restarted"}});
  for (const FeatureProblem& problem : of_features) {
    Value& rows = problem.is_warning ? warnings : problems;
    rows.push_back(Value{{"kind", problem.id.kind}, {"reason", problem.reason}});
  }
  for (const std::string& problem : of_folder)
    problems.push_back(Value{{"kind", "folder"}, {"reason", problem}});
  for (const auto& [name, service] : services.as_object()) {
    if (Value problem = problem_of(name, service); !problem.is_null()) problems.push_back(std::move(problem));
    add_health_rows(name, service["health"], problems, warnings);
    if (service["status"] == Value("running")) running.push_back(service["folder"]);
    if (const Value& program = service["program"]; !program.is_null())
      programs.set(name, Value{{"version", service["info"]["version"]}, {"program", program}});
  }
  for (const LoadBalancer::FailingCopy& copy : failing_copies) warnings.push_back(failing_copy_row(copy));
  return Value{{"problems", std::move(problems)},
               {"programs", std::move(programs)},
               {"warnings", std::move(warnings)},
               {"running", std::move(running)}};
}

}  // namespace p2p
