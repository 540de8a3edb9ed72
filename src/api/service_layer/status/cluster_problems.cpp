#include "service_layer/status/cluster_problems.hpp"

#include <algorithm>
#include <functional>

#include <fmt/format.h>

#include "base/json/json.hpp"

namespace p2p {
namespace {

void insert_names(std::set<std::string>& names, const Value& list) {
  if (!list.is_array()) return;
  for (const Value& name : list.as_array())
    if (name.is_string()) names.insert(name.as_string());
}

/// Rows that would be shown alike are one row, whichever release reports them.
std::string problem_row_key(ProblemRow row) {
  row.id = {.kind = row.id.kind};
  // The same failure has another build log on each node.
  for (ProblemReason* reason : {&row.state.reason, &row.state.update.reason})
    if (reason->failure) reason->failure->log.clear();
  return json::dump(to_response(row));
}

/// A stopped copy reports the files that it last loaded, but loads the present ones when it is enabled.
bool reports_stopped_copy(const ProblemReport& report, const std::string& service) {
  return std::ranges::any_of(report.problems, [&](const ProblemRow& row) {
    return row.service == service && row.state.status == "stopped";
  });
}

/// " yet: it is starting on web-1 (initialize, attempt 2, for up to 1m) and 2 more"
std::string starting_copies_text(const std::map<std::string, std::string>& steps) {
  const auto& [node, step] = *steps.begin();
  std::string text = " yet: it is starting on " + node;
  if (!step.empty()) text += " (" + step + ')';
  if (steps.size() > 1) text += fmt::format(" and {} more", steps.size() - 1);
  return text;
}

}  // namespace

void ClusterProblems::add(const std::string& node, const ProblemReport& report) {
  for (const ProblemRow& row : report.problems)
    problems_.try_emplace(problem_row_key(row), row).first->second.nodes.push_back(node);
  for (const ProblemRow& row : report.warnings) add_warning(node, row);
  for (const auto& [service, program] : report.programs)
    if (!reports_stopped_copy(report, service)) add_version(programs_[service], program, node);
  if (report.running) running_.insert(report.running->begin(), report.running->end());
  for (const auto& [folder, step] : report.starting) starting_[folder][node] = step;
}

/// A warning with `about` concerns that node, and several nodes may report it.
void ClusterProblems::add_warning(const std::string& node, ProblemRow row) {
  const std::string about = row.about.empty() ? node : std::exchange(row.about, {});
  const std::string key = problem_row_key(row);
  if (warned_.emplace(key, about).second)
    warnings_.try_emplace(key, row).first->second.nodes.push_back(about);
}

void ClusterProblems::expect_running(const Value& folders, const Value& rows) {
  std::set<std::string> expected;
  insert_names(expected, folders);
  for (const Value& row : rows.as_array()) {  // of nodes that have not answered, and during a reload
    if (row["status"] != Value("alive")) continue;
    std::set<std::string> offered;
    insert_names(offered, row["services"]);
    // A node's own answer is more recent, and the catalogue keeps a stopped program until its successor has started.
    for (const auto& [folder, steps] : starting_)
      if (steps.contains(row["node_id"].as_string())) offered.erase(folder);
    running_.merge(offered);
  }
  for (const std::string& folder : expected) {
    if (running_.contains(folder)) continue;
    const auto starting = starting_.find(folder);
    const std::string remark = starting == starting_.end() ? "" : starting_copies_text(starting->second);
    const ProblemRow row =
        ProblemRow::of_service(make_problem(ProblemCode::service_runs_nowhere, {folder, remark}));
    problems_.emplace(problem_row_key(row), row);
  }
}

void ClusterProblems::add_version(Versions& versions, const ReportedVersion& version,
                                  const std::string& node) {
  ReportedVersion& known = versions.try_emplace({version.version, version.program}, version).first->second;
  known.nodes.push_back(node);
  if (known.package != version.package) known.package.clear();  // no package names all of these copies
}

void ClusterProblems::append_difference(ProblemList& list, Versions versions, const std::string& service) {
  if (versions.size() < 2) return;
  // A copy that has failed has no version, which is no difference if it has the same files.
  const ReportedVersion &first = versions.begin()->second, &last = versions.rbegin()->second;
  if (versions.size() == 2 && first.program == last.program && (!first.version || !last.version)) return;
  const ProblemCode code =
      service.empty() ? ProblemCode::releases_differ : ProblemCode::service_versions_differ;
  ProblemRow row{.id = make_problem(code, {service}).id, .service = service};
  for (auto& [key, version] : versions) row.versions.push_back(std::move(version));
  std::ranges::sort(row.versions, std::greater(), [](const ReportedVersion& each) {
    return std::tuple(each.nodes.size(), !each.version, each.version, each.program);
  });
  list.problems.push_back(std::move(row));
}

ProblemList ClusterProblems::take(const Value& rows) {
  ProblemList list;
  for (const auto& [folder, steps] : starting_) list.starting.push_back(folder);
  for (auto& [key, row] : problems_) list.problems.push_back(std::move(row));
  for (auto& [key, row] : warnings_) list.warnings.push_back(std::move(row));
  // Nodes respond in any order, but `status` should name the same first copy each time.
  for (std::vector<ProblemRow>* listed : {&list.problems, &list.warnings})
    for (ProblemRow& row : *listed) std::ranges::sort(row.nodes);
  Versions of_nodes;
  for (const Value& row : rows.as_array())
    if (const Value& version = row["metadata"]["version"];
        row["status"] == Value("alive") && version.is_string() && !version.as_string().empty())
      add_version(of_nodes, {.version = version.as_string()}, row["node_id"].as_string());
  append_difference(list, std::move(of_nodes), {});
  for (auto& [service, versions] : programs_) append_difference(list, std::move(versions), service);
  return list;
}

}  // namespace p2p
