#include "node/own_problems.hpp"

namespace p2p {
namespace {

/// Null when nothing is wrong with the service.
Value problem_of(const std::string& name, const Value& service) {
  const Value& status = service["status"];
  const bool is_well = status == Value("running") || status == Value("starting");
  if (is_well && service["waits_long"].is_null() && service["update"]["reason"].is_null() &&
      service["problem"].is_null())
    return {};
  Value problem{{"kind", "service"}, {"service", name}, {"status", status}};
  for (const char* key : {"reason", "update", "problem", "step", "waits_long"})
    if (const Value& value = service[key]; !value.is_null()) problem.set(key, value);
  return problem;
}

}  // namespace

Value OwnProblems::document() const {
  Value problems = Value::array(), programs = Value::object();
  if (!audit.empty()) problems.push_back(Value{{"kind", "audit"}, {"reason", audit}});
  if (!config.empty())
    problems.push_back(Value{{"kind", "config"},
                             {"reason", "the configuration was refused (" + config +
                                            "), so the node would fail to start if it were restarted"}});
  for (const FeatureProblem& problem : of_features)
    problems.push_back(Value{{"kind", problem.kind}, {"reason", problem.reason}});
  for (const std::string& problem : of_folder)
    problems.push_back(Value{{"kind", "folder"}, {"reason", problem}});
  for (const auto& [name, service] : services.as_object()) {
    if (Value problem = problem_of(name, service); !problem.is_null()) problems.push_back(std::move(problem));
    if (const Value& program = service["program"]; !program.is_null())
      programs.set(name, Value{{"version", service["info"]["version"]}, {"program", program}});
  }
  return Value{{"problems", std::move(problems)}, {"programs", std::move(programs)}};
}

}  // namespace p2p
