#include "simulated_fleet.hpp"

#include <algorithm>
#include <regex>
#include <set>
#include <stdexcept>

#include <fmt/format.h>

#include "model/method_path.hpp"
#include "simulated_store.hpp"

namespace p2p::detail {
namespace {

constexpr std::size_t most_running_jobs = 4, most_daily_starts = 200, most_finished_jobs = 20;

Error start_failure(const std::string& reason) {
  if (reason == "no_writer")
    return {Errc::unavailable, "start_runbook: there is no writer",
            Value{{"reason", reason}, {"sent", false}, {"retry_after", 1}}};
  if (reason == "outcome_unknown")
    return {Errc::unavailable, "start_runbook: outcome unknown: the response was lost",
            Value{{"reason", reason}, {"sent", true}}};
  if (reason == "not_placed")
    return {Errc::forbidden, "start_runbook: this copy has been replaced", Value{{"reason", reason}}};
  throw std::invalid_argument("fail_start: expected no_writer, outcome_unknown or not_placed, got " + reason);
}

/// Requests that mean the same are equal afterwards.
Value checked_start(Value request, const std::string& default_key) {
  const std::string& name = request["name"].as_string();
  require_valid(is_service_name(name) && name.size() <= 56, "name: expected the name of a runbook");
  const auto key = request["key"].get<std::string>(default_key);
  require_valid(!key.empty() && key.size() <= 255, "key: expected 1 to 255 bytes");
  request.set("key", key);
  if (request["nodes"].is_null()) return request;
  const auto listed = request["nodes"].get<std::vector<std::string>>();
  require_valid(!listed.empty(), "nodes: expected a list of at least one machine");
  const std::set<std::string> sorted(listed.begin(), listed.end());
  return request.set("nodes", Array(sorted.begin(), sorted.end()));
}

TestFleet::Strings parameter_values(const TestFleet::Runbook& runbook, TestFleet::Strings values) {
  for (const auto& [name, value] : values)
    require_valid(runbook.params.contains(name), "unknown parameter " + name);
  values.insert(runbook.defaults.begin(), runbook.defaults.end());
  for (const auto& [name, pattern] : runbook.params) {
    require_valid(values.contains(name),
                  fmt::format("parameter {}: has no default, and needs a value", name));
    const std::string& value = values[name];
    if (value.size() > 2048 || value.contains('\0') || !std::regex_match(value, std::regex(pattern)))
      throw Error(Errc::invalid_params,
                  fmt::format("parameter {}: expected at most 2,048 bytes that match {}", name, pattern),
                  Value{{"param", name}});
  }
  return values;
}

cluster::MachineResult result_on(const cluster::Machine& machine, const TestFleet::Runbook& runbook,
                                 const TestFleet::Strings& values) {
  if (machine.status == "dead" || machine.status == "left")
    return {machine.id, "unreachable", "not_run", {}, "not run: the machine is off (" + machine.status + ')',
            {}};
  const auto [code, last_line, error] = runbook.run ? runbook.run(machine.id, values) : TestFleet::Outcome();
  if (code == 0 && !error) return {machine.id, "done", "ok", code, error, last_line};
  return {machine.id, "failed", code ? "failed" : "unknown", code, error, last_line};
}

}  // namespace

void SimulatedFleet::set_node(const std::string& id, const Node& node) {
  if (!std::set<std::string>{"alive", "suspected", "dead", "left"}.contains(node.status))
    throw std::invalid_argument("set_node: expected alive, suspected, dead or left, got " + node.status);
  machines_[id] = {id, node.address, node.role, node.status, node.labels};
}

void SimulatedFleet::remove_node(const std::string& id) {
  if (machines_.erase(id) == 0) throw std::invalid_argument("remove_node: there is no machine " + id);
}

void SimulatedFleet::revoke(const std::string& name) {
  if (runbooks_.erase(name) == 0) throw std::invalid_argument("revoke: " + name + " is not granted");
  for (Job& each : jobs_) {
    if (each.start.runbook != name || !is_running(each)) continue;
    each.is_cancelled = true;
    each.ends = now_();
  }
}

void SimulatedFleet::fail_start(const std::string& reason, int times, bool applied) {
  failure_ = start_failure(reason);
  failures_left_ = times;
  is_applied_ = applied && reason == "outcome_unknown";
}

void SimulatedFleet::fail_as_planned(const Value& key) {
  if (!failure_ || failures_left_ <= 0) return;
  --failures_left_;
  if (failure_->detail()["sent"] == Value(true)) failure_->with("key", key);
  throw Error(*failure_);
}

std::vector<TestFleet::StartedJob> SimulatedFleet::started() const {
  std::vector<StartedJob> starts(jobs_.size());
  std::ranges::transform(jobs_, starts.begin(), &Job::start);
  return starts;
}

Value SimulatedFleet::nodes(const Value& /*params*/) const {
  Value rows = Value::array();
  for (const auto& [id, machine] : machines_) rows.push_back(to_value(machine));
  return rows;
}

Value SimulatedFleet::start_runbook(const Value& params) {
  const Value request = checked_start(params, fmt::format("generated-{}", ++requests_));
  if (!is_applied_) fail_as_planned(request["key"]);
  if (const std::string& name = request["name"].as_string(); !runbooks_.contains(name))
    throw Error(Errc::forbidden,
                "runbook " + name +
                    ": it is not granted to this service; a cluster needs `runbook set --for`, and a test "
                    "fleet().grant",
                Value{{"reason", "not_granted"}});
  const Job* found = find_repeated(request);
  if (found == nullptr) found = &begin(request);
  fail_as_planned(request["key"]);
  return found->start.id;
}

bool SimulatedFleet::is_of_last_day(const Job& job) const {
  return Duration{now_().ns - job.began.ns} < 1440_min;
}

const SimulatedFleet::Job* SimulatedFleet::find_kept(const std::string& id) const {
  const auto found = std::ranges::find_if(jobs_, [&](const Job& each) { return each.start.id == id; });
  if (found == jobs_.end()) return nullptr;
  const auto has_ended_later = [&](const Job& each) { return !is_running(each) && each.ends > found->ends; };
  return std::cmp_less(std::ranges::count_if(jobs_, has_ended_later), most_finished_jobs) ? &*found : nullptr;
}

const SimulatedFleet::Job* SimulatedFleet::find_repeated(const Value& request) const {
  const auto found = std::ranges::find_if(
      jobs_, [&](const Job& each) { return each.request["key"] == request["key"] && is_of_last_day(each); });
  if (found == jobs_.end()) return nullptr;
  const std::string& id = found->start.id;
  if (found->request != request)
    throw Error(Errc::conflict, "key: it has started job " + id + " with another request; use a new key",
                Value{{"job_id", id}});
  if (const Job* kept = find_kept(id)) return kept;
  throw Error(Errc::conflict, "key: it was used for job " + id + ", which is no longer kept",
              Value{{"reason", "key_used"}, {"job_id", id}});
}

const SimulatedFleet::Job& SimulatedFleet::begin(const Value& request) {
  const std::string& name = request["name"].as_string();
  const Runbook& runbook = runbooks_.at(name);
  const StartedJob start{fmt::format("{:08x}-test", jobs_.size() + 1), name, select(name, request["nodes"]),
                         parameter_values(runbook, request["params"].get<Strings>()),
                         request["key"].as_string()};
  check_limits(start);
  Job made{start, request, now_(), now_()};
  for (const std::string& id : start.nodes) {
    made.results.push_back(result_on(machines_.at(id), runbook, start.params));
    if (made.results.back().outcome != "not_run") ++made.reached;
  }
  if (made.reached > 0) made.ends.ns += runbook.duration.ns;
  return jobs_.emplace_back(std::move(made));
}

std::vector<std::string> SimulatedFleet::select(const std::string& name, const Value& wanted) const {
  const auto& selection = runbooks_.at(name).nodes;
  std::vector<std::string> own;
  for (const auto& [id, machine] : machines_)
    if (!selection || std::ranges::count(*selection, id) > 0) own.push_back(id);
  if (own.empty()) throw Error(Errc::node_not_found, "no node matches");
  std::vector<std::string> chosen = wanted.get(own);
  for (const std::string& id : chosen)
    require_valid(std::ranges::binary_search(own, id),
                  fmt::format("runbook {}: it does not select {}", name, id));
  return chosen;
}

void SimulatedFleet::check_limits(const StartedJob& start) const {
  std::size_t running = 0, recent = 0, busy = 0;
  for (const Job& each : jobs_) {
    if (is_of_last_day(each)) ++recent;
    if (is_running(each)) ++running;
    if (is_running(each) && each.start.runbook == start.runbook) busy += each.reached;
  }
  if (running >= most_running_jobs)
    throw Error(Errc::rate_limited, "the service has 4 running jobs, which is the limit",
                Value{{"reason", "running"}, {"retry_after", 10}});
  if (recent >= most_daily_starts)
    throw Error(Errc::rate_limited, "the service has started 200 jobs in a day, which is the limit",
                Value{{"reason", "daily"}, {"retry_after", 600}});
  const std::size_t batch = runbooks_.at(start.runbook).batch;
  if (batch > 0 && busy > 0 && busy + start.nodes.size() > batch)
    throw Error(Errc::conflict, "runbook " + start.runbook +
                                    ": a job is still running, and another one would exceed its batch");
}

std::string SimulatedFleet::status_of(const Job& job) const {
  if (is_running(job)) return "running";
  if (job.is_cancelled) return "cancelled";
  if (std::ranges::all_of(job.results, [](const auto& each) { return each.outcome == "ok"; })) return "done";
  const auto is_unknown = [](const auto& each) { return each.outcome == "unknown"; };
  return std::ranges::any_of(job.results, is_unknown) ? "interrupted" : "failed";
}

Value SimulatedFleet::job(const Value& params) const {
  const std::string& id = params["id"].as_string();
  const auto wait = params["wait"].get<double>();
  require_valid(!id.empty(), "id: expected the id of a job");
  require_valid(wait >= 0 && wait <= 3600, "wait: expected 0 to 3600 seconds");
  const Job* const found = find_kept(id);
  if (found == nullptr) throw Error(Errc::not_found, "this service has no job " + id);
  const std::string status = status_of(*found);
  cluster::RunbookJob shown{
      id, found->start.runbook, status, status == "running", status == "done", found->results};
  for (cluster::MachineResult& row : shown.nodes) {
    if (row.outcome == "not_run") continue;
    if (shown.running) row = {row.id, status, {}, {}, {}, {}};
    if (found->is_cancelled) row = {row.id, status, "failed", {}, {}, {}};
  }
  return to_value(shown);
}

}  // namespace p2p::detail
