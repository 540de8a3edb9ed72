#include "jobs/routes/unit_broadcast.hpp"

#include "base/time/calendar_time.hpp"
#include "jobs/kinds/job_kind.hpp"
#include "jobs/planning/job_request.hpp"
#include "jobs/saved/job_keepers.hpp"
#include "model/rights.hpp"
#include "service_layer/rpc/broadcasts.hpp"

namespace p2p {
namespace {

/// For a machine that was not called, or whose response the job does not have.
Value row_without_call(const JobNodeRow& node, std::string_view stopped_by, std::string failure) {
  const std::string& id = node.id;
  if (node.outcome == "ok") return FanOutRow::of(id, Value::object()).take_value();
  Error why(Errc::method_failed, std::move(failure));
  if (node.was_off)
    why = Error(Errc::node_unreachable, why.message(), Value{{"reason", "dead"}, {"sent", false}});
  else if (node.outcome == "not_run" && !node.error)
    why = Error(Errc::cancelled,
                stopped_by == "max_failures"
                    ? "not called: more nodes have already failed than max_failures allows"
                    : why.message(),
                Value{{"started", false}});
  else if (node.status == "unreachable")
    why = Error(Errc::node_unreachable, why.message(), Value{{"sent", node.outcome != "not_run"}});
  return FanOutRow::of(id, fail(std::move(why))).take_value();
}

Value unit_broadcast_document(const JobSummary& job, WallTime now) {
  const std::string stopped_by = job.stopped_by.value_or("");
  Value results = Value::array(), outcomes = Value::object();
  for (const JobNodeRow& node : job.nodes) {
    if (!node.outcome) continue;
    const Value row = unit_broadcast_row(node, stopped_by, node.error.value_or(node.status));
    const std::string outcome = text_in(row["outcome"]);
    outcomes.set(outcome, outcomes[outcome].get<std::int64_t>() + 1);
    results.push_back(row);
  }
  const auto time_of = [&](const std::string& text) { return read_rfc3339(text).value_or(now); };
  return Value{
      {"broadcast_id", job.id},
      {"job_id", job.id},
      {"results", std::move(results)},
      {"success_count", job.success_count},
      {"total_count", job.total_count},
      {"outcomes", std::move(outcomes)},
      {"stopped_by", !job.stopped_by ? Value() : Value(stopped_by == "cancel" ? "deleted" : stopped_by)},
      {"quorum_reached", nullptr},
      {"duration_ms", milliseconds(time_of(job.ended_at.value_or("")) - time_of(job.started_at))},
      {"self_excluded", false},
      {"target_domain", nullptr},
      {"running", job.is_running()},
      {"complete", !job.is_running() && job.success_count == job.total_count},
      {"trace_id", job.work.trace_id}};
}

Result<Value> visible_unit_job(const Caller& caller, const Result<Value>& job) {
  if (!job && job.error().code() != Errc::node_not_found) return job;
  const JobSummary summary = job ? readable_part<JobSummary>(*job) : JobSummary();
  if (summary.work.kind != unit_kind().name())
    return fail(Errc::not_found, "no broadcast or unit change has this id; GET /jobs lists the jobs");
  if (!is_visible_to_token(caller, summary)) return fail(check_command_scopes(caller).error());
  return job;
}

void serve_unit_job(const Jobs& jobs, ApiContext& api, const Request& request, HttpExchange& exchange) {
  const auto respond = [&api, send = responder(api, request, exchange)](const Result<Value>& job) {
    send(job ? unit_broadcast_document(readable_part<JobSummary>(*job), api.clock.wall()) : job);
  };
  call_keeper(
      jobs, api, request, "get_job", Value::object(),
      [&jobs, &api, respond, copy = std::make_unique<WholeRequestCopy>(request)](const Result<Value>& found) {
        const Request& asked = copy->request;
        const Result<Value> job = visible_unit_job(*asked.caller, found);
        if (!job || asked.route->verb == "GET") return respond(job);
        cancel_at_keeper(jobs, api, asked, respond);
      });
}

}  // namespace

/// Cancelling a call does not stop systemd.
Value unit_broadcast_row(const JobNodeRow& node, std::string_view stopped_by, std::string failure) {
  const Value& call = node.call;
  Value row = call.is_object() ? call : row_without_call(node, stopped_by, std::move(failure));
  if (node.outcome == "unknown" && (call.is_null() || call["outcome"] == Value("cancelled")))
    row.set("outcome", "unknown")
        .set("error", Value(row["error"]).set("message", node.error ? Value(*node.error) : Value()));
  return row;
}

std::vector<Route> unit_broadcast_routes(const Jobs& jobs, const RoutePolicy& policy_of_jobs) {
  std::vector<Route> routes = broadcast_id_routes();
  for (Route& route : routes)
    route.handler = [&jobs, policy_of_jobs, of_broadcast = std::move(route.handler)](
                        ApiContext& api, const Request& request, HttpExchange& exchange) {
      const std::string_view id = request.path_params[0];
      if (id.starts_with("bc-") || origin_of_job(id).empty()) return of_broadcast(api, request, exchange);
      const Caller& caller = *request.caller;
      if (auto allowed = check_access(policy_of_jobs, caller, api.runner.rights().actions_held(caller));
          !allowed)
        return respond_error(api, request, exchange, allowed.error());
      serve_unit_job(jobs, api, request, exchange);
    };
  return routes;
}

}  // namespace p2p
