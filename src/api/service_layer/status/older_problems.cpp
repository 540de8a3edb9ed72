#include "service_layer/status/older_problems.hpp"

#include <algorithm>

#include "model/problems/problem_table.hpp"
#include "model/value_text.hpp"

namespace p2p {
namespace {

bool older_is_of_cluster(std::string_view kind, std::string_view subject) {
  constexpr std::string_view always[]{"contact", "deployment", "schedule", "scheduled_run", "versions"};
  constexpr std::string_view usually[]{"access",  "coordinators", "hubs",    "notify",
                                       "runbook", "store",        "variable"};
  if (std::ranges::count(always, kind) > 0 || subject.starts_with("receiver ")) return true;
  for (const char* of_machine : {"the hub ", "etcd", "in memory", "to this node", "still uses version"})
    if (subject.contains(of_machine)) return false;
  return std::ranges::count(usually, kind) > 0 && subject != "the access table";
}

/// A placeholder stands for one word, or in the middle for none, because subjects omit numbers. `name` gets that of {0}.
bool fits_subject(std::string_view pattern, std::string_view subject, std::string_view& name) {
  if (pattern.empty() || subject.empty()) return pattern == subject;
  const auto first = [](std::string_view text) { return text.substr(0, text.find(' ')); };
  const auto rest = [&](std::string_view text) {
    return text.substr(std::min(text.size(), first(text).size() + 1));
  };
  if (!pattern.starts_with('{'))
    return first(pattern) == first(subject) && fits_subject(rest(pattern), rest(subject), name);
  if (!fits_subject(rest(pattern), rest(subject), name)) return fits_subject(rest(pattern), subject, name);
  if (first(pattern) == "{0}") name = first(subject);
  return true;
}

/// The code whose subject fits, or else the only one of the kind whose subject has no fixed words.
ProblemCode older_code(const Problem& row, std::string_view& name) {
  if (row.id.kind == "versions")
    return row.service.empty() ? ProblemCode::releases_differ : ProblemCode::service_versions_differ;
  std::vector<ProblemCode> others;
  for (const ProblemType& type : problem_types()) {
    if (type.kind != row.id.kind || type.is_warning != row.is_warning()) continue;
    if (!std::string_view(type.subject).contains(' '))
      others.push_back(type.code);
    else if (fits_subject(type.subject, row.id.subject, name))
      return type.code;
  }
  name = row.id.subject;
  return others.size() == 1 ? others.front() : ProblemCode::unclassified;
}

}  // namespace

ProblemIdentity older_identity(const Problem& row) {
  std::string_view name;
  const ProblemCode code = older_code(row, name);
  ProblemIdentity id = make_problem(row.id.kind, code, {name}).id;
  id.subject = row.id.subject;
  id.scope.machine = !older_is_of_cluster(id.kind, id.subject);
  if (!row.service.empty()) id.scope.service = row.service;
  return id;
}

ProblemIdentity older_identity(const ProblemRow& row, bool is_warning) {
  const std::string& kind = row.id.kind;
  if (kind == "service")
    return make_problem(row.state.service_code().value_or(ProblemCode::service_impaired), {row.service}).id;
  std::string text = row.detail ? text_of_reason(*row.detail) : row.state.reason.text();
  if (kind == "audit" || (kind == "health" && !is_warning)) text.clear();
  for (const char* before_machines : {" left for ", " for etcd on "})
    text.resize(std::min(text.size(), text.find(before_machines)));
  return older_identity(
      Problem{.id = {.kind = kind, .subject = problem_subject(std::move(text))},
              .service = row.service,
              .severity = is_warning ? Problem::Severity::warning : Problem::Severity::problem});
}

}  // namespace p2p
