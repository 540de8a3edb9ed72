// /jobs: commands on many nodes. A job is kept by the node where it was started, whose id is a part of the job's id, or by a
// coordinator that has taken it over. Every node passes requests for it on, as calls of the service `system` with the rights of the user.
#include <algorithm>
#include <functional>

#include "fleet/broadcast.hpp"
#include "jobs/job_follow.hpp"
#include "jobs/job_keepers.hpp"
#include "jobs/jobs_feature.hpp"
#include "service_layer/api_context.hpp"
#include "service_layer/lists/read_nodes.hpp"
#include "service_layer/lists/where.hpp"

namespace p2p {
namespace {

/// The audit record job.read, which is written once the job has been found. One reading takes many requests: pages, polls
/// and new connections. They have the same `reader`, or else resume after a position.
class ReadRecord {
 public:
  ReadRecord(const Request& request, const Value& params)
      : event_(make_audit_event(request, "job.read", std::string(request.path_params[0].substr(0, 300)))) {
    const std::string reader = params["reader"].get<std::string>().substr(0, 255);
    const std::int64_t after = params["after"].get<std::int64_t>();
    event_.outcome = "ok";
    reading_ =
        "job " + event_.object + ' ' + request.caller->subject + ' ' + request.caller->jti + ' ' + reader;
    starts_over_ = reader.empty() && after == 0;
    reads_nothing_ = request.http.method == "HEAD" || after == last_position;
  }

  /// The response does not wait for the disk: a command that fills it must remain visible.
  void write(ApiContext& api) const {
    if (reads_nothing_) return;
    if (api.audit_readers.begins_to_read(reading_, api.clock.now()) || starts_over_)
      api.node.audit().record(event_);
  }

 private:
  static constexpr std::int64_t last_position =
      999'999'999'999'999'999;  // a follower that leaves asks for it

  AuditEvent event_;
  std::string reading_;
  bool starts_over_ = false, reads_nothing_ = false;
};

void start_job(Jobs& jobs, ApiContext& api, const Request& request, HttpExchange& exchange) {
  Result<Value> body = json::parse(request.http.body, api.settings.json);
  if (!body) return respond_error(api, request, exchange, body.error());
  const bool is_only_here = (*body)["select"]["nodes"] == Value::array({api.settings.self.node_id});
  if (auto allowed = api.node.leadership().check_may_order(); !allowed && !is_only_here)
    return respond_error(api, request, exchange, allowed.error());
  const auto record = [&api, event = make_audit_event(request, "job.start", {})](
                          const Value& job, Value what_runs,
                          std::function<void(Result<void>)> recorded) mutable {
    const auto refusal = [&api] {
      return fail(api.node.audit().cannot_record("the job was not started on any node"));
    };
    if (!api.node.audit().writable()) return recorded(refusal());
    event.object = job["job_id"].as_string();
    if (const Value& rules = job["rules"]; !rules.is_null()) {
      auto admitted = std::make_shared<Caller>(*event.caller);
      admitted->rules = rules.get<std::vector<std::string>>();
      event.caller = std::move(admitted);
    }
    event.outcome = "started";
    event.params = Value{{"nodes", job["total_count"]}};
    for (Member& member : what_runs.make_object()) event.params.set(member.first, std::move(member.second));
    api.node.audit().record(event, [refusal, recorded = std::move(recorded)](bool written) {
      recorded(written ? Result<void>() : refusal());
    });
  };
  jobs.start({*std::move(body), *request.caller, request.trace, record, responder(api, request, exchange)});
}

bool is_on(std::string_view flag) { return flag == "1" || flag == "true"; }

void show_job(Jobs& jobs, ApiContext& api, const Request& request, HttpExchange& exchange) {
  const auto query = parse_query(api, request, exchange);
  if (!query) return;
  Value params = is_on(query->get("request")) ? Value{{"with_request", true}} : Value::object();
  call_keeper(jobs, api, request, "get_job", std::move(params), responder(api, request, exchange));
}

void cancel_job(Jobs& jobs, ApiContext& api, const Request& request, HttpExchange& exchange) {
  AuditEvent event =
      make_audit_event(request, "job.cancel", std::string(request.path_params[0].substr(0, 300)));
  event.outcome = "started";
  api.node.audit().record(event);
  cancel_at_keeper(jobs, api, request, responder(api, request, exchange));
}

/// Running jobs are always listed, however old they are: the list is how users find them again.
void keep_newest(Array& jobs, std::size_t limit) {
  std::ranges::sort(jobs, std::greater(), [](const Value& job) {
    return std::pair(job["started_at"].get<std::string>(), job["job_id"].get<std::string>());
  });
  const auto is_running = [](const Value& job) { return job["status"] == Value("running"); };
  std::size_t room =
      limit - std::min(limit, static_cast<std::size_t>(std::ranges::count_if(jobs, is_running)));
  Array kept;
  for (Value& job : jobs) {
    if (!is_running(job) && room == 0) continue;
    if (!is_running(job)) --room;
    kept.push_back(std::move(job));
  }
  jobs = std::move(kept);
}

void list_jobs(ApiContext& api, const Request& request, HttpExchange& exchange) {
  const auto query = parse_query(api, request, exchange);
  if (!query) return;
  const Result<std::size_t> limit = query->count("limit", 100, 1000);
  if (!limit) return respond_error(api, request, exchange, limit.error());
  struct Found {
    Array jobs;
    std::size_t total = 0;
  };
  const auto found = std::make_shared<Found>();
  BroadcastOptions all;
  all.include_self = true;
  all.include_left = true;
  read_nodes(
      api, request, "list_jobs", query->has("node") ? Value{{"node", query->get("node")}} : Value::object(),
      choose_nodes(all, api.node.known_nodes(), {}).ids,
      [found, limit = *limit](FanOutRow& row) {
        if (!row.ok() || !row.result.is_array()) return;
        found->total += row.result.size();
        std::ranges::move(row.result.make_array(), std::back_inserter(found->jobs));
        keep_newest(found->jobs, limit);  // many nodes may have some hundred each
      },
      [found, respond = responder(api, request, exchange)](Array accounts) {
        respond(Value{{"jobs", Value(std::move(found->jobs))},
                      {"total", found->total},
                      {"nodes", Value(std::move(accounts))}});
      });
}

/// The rows, and where to read on.
Value output_document(Value result) {
  Array rows = result.is_array() ? std::move(result.make_array()) : Array();
  Value next;
  if (!rows.empty() && rows.back().find("next") != nullptr) {
    next = rows.back()["next"];
    rows.pop_back();
  }
  return Value{{"output", Value(std::move(rows))}, {"next", std::move(next)}};
}

void follow_output(ApiContext& api, const Request& request, HttpExchange& exchange, const std::string& job,
                   std::vector<std::string> keepers, Value params, bool events) {
  if (const auto admitted = api.streams.admit(job_streams); !admitted)
    return respond_error(api, request, exchange, admitted.error());
  const bool has_bytes = params["format"] == Value("bytes");
  events = events && !has_bytes;
  const char* const text_type = events ? "text/event-stream" : "application/x-ndjson";
  begin_stream(api, request, exchange, has_bytes ? "application/octet-stream" : text_type);
  if (request.http.method == "HEAD") return exchange.end();
  params.set("job", job).set("follow", true);
  follow_job(api, exchange,
             {.job = job,
              .keepers = std::move(keepers),
              .params = std::move(params),
              .caller = cluster_reader(request, "read_job"),
              .peer = request.http.client_name().text(),
              .options = cluster_read_options(request)},
             events ? FollowedStream::Format::event_stream : FollowedStream::Format::ndjson, *request.caller);
}

void job_output(Jobs& jobs, ApiContext& api, const Request& request, HttpExchange& exchange) {
  const auto query = parse_query(api, request, exchange);
  if (!query) return;
  Value params = Value::object();
  if (const std::string_view after = query->get("after"); !after.empty()) {
    if (after.size() > 18 || !std::ranges::all_of(after, [](char c) { return c >= '0' && c <= '9'; }))
      return respond_error(api, request, exchange,
                           Error(Errc::invalid_request,
                                 "after: expected a number: the position of an output row, or the value of "
                                 "`next` in the previous response"));
    params.set("after", std::stoll(std::string(after)));
  }
  for (const char* name : {"node", "reader"})
    if (query->has(name)) params.set(name, query->get(name));
  const std::string_view format = query->get("format");
  const bool follows = is_on(query->get("follow"));
  if (!format.empty() && format != "lines" && format != "chunks" && (format != "bytes" || !follows))
    return respond_error(
        api, request, exchange,
        Error(Errc::invalid_request, "format: expected lines, chunks or bytes; bytes requires follow=1"));
  if (!format.empty() && format != "lines") params.set("format", format);
  const ReadRecord record(request, params);
  if (!follows)
    return call_keeper(jobs, api, request, "read_job", std::move(params),
                       [&api, record, respond = responder(api, request, exchange)](Result<Value> rows) {
                         if (!rows) return respond(rows);
                         record.write(api);
                         respond(output_document(*std::move(rows)));
                       });
  // The job is looked up before the stream begins, so that an unknown one is an error with its status.
  call_keeper(
      jobs, api, request, "get_job", Value::object(),
      [&jobs, &api, &exchange, record, params, copy = copy_request(request),
       job = std::string(request.path_params[0]),
       wants_events = request.headers.accept.contains("text/event-stream")](const Result<Value>& found) {
        if (!found) return respond_error(api, **copy, exchange, found.error());
        record.write(api);
        std::vector<std::string> keepers = possible_keepers(jobs, api, job);
        if (const auto known = std::ranges::find(keepers, text_in((*found)["node_id"]));
            known != keepers.end())
          std::iter_swap(keepers.begin(), known);
        follow_output(api, **copy, exchange, job, std::move(keepers), params, wants_events);
      });
}

}  // namespace

std::vector<Route> job_routes(Jobs& jobs) {
  // clang-format off
  return {
      {.verb = "POST", .pattern = "/jobs", .handler = with_where(bound(&start_job, jobs)), .policy = policies::run_jobs,
       .doc = {.id = "startJob", .tag = "Administration", .summary = "Run a shell command on many nodes",
               .description = "The job is saved to disk before the response is sent, and continues if the "
                              "client disconnects.",
               .body = "JobRequest", .example = R"({"command": "uptime"})", .response = "Job",
               .errors = {Errc::invalid_params, Errc::node_not_found, Errc::overloaded, Errc::unavailable,
                          Errc::audit_unavailable}}},
      {.verb = "GET", .pattern = "/jobs", .handler = &list_jobs, .policy = policies::run_jobs,
       .query = {"limit", "node"},
       .doc = {.id = "listJobs", .tag = "Administration",
               .summary = "List the jobs of all nodes, newest first",
               .parameters = {{"node", "jobs_node"}},
               .response = R"({"type": "object", "required": ["jobs", "total", "nodes"], "properties": {
                 "jobs": {"type": "array", "items": {"$ref": "#/components/schemas/Job"}},
                 "total": {"type": "integer"}, "nodes": {"$ref": "#/components/schemas/ReadNodes"}}})"}},
      {.verb = "GET", .pattern = "/jobs/{id}", .handler = bound(&show_job, jobs), .policy = policies::run_jobs,
       .query = {"request"},
       .doc = {.id = "getJob", .tag = "Administration", .summary = "Get a job and the progress of each node",
               .parameters = {{"id", "job_id"}, {"request", "job_request"}}, .response = "Job",
               .errors = {Errc::not_found, Errc::node_not_found}}},
      {.verb = "GET", .pattern = "/jobs/{id}/output", .handler = bound(&job_output, jobs), .policy = policies::run_jobs,
       .query = {"after", "node", "follow", "format", "reader"},
       .doc = {.id = "getJobOutput", .tag = "Administration", .summary = "Get a job's output",
               .parameters = {{"id", "job_id"}, {"node", "job_node"}, {"format", "job_format"},
                              {"reader", "job_reader"}},
               .response = "JobOutput", .streams = true, .errors = {Errc::not_found, Errc::node_not_found}}},
      {.verb = "DELETE", .pattern = "/jobs/{id}", .handler = bound(&cancel_job, jobs), .policy = policies::run_jobs,
       .doc = {.id = "cancelJob", .tag = "Administration", .summary = "Cancel a job on all nodes",
               .parameters = {{"id", "job_id"}}, .response = "Job",
               .errors = {Errc::not_found, Errc::node_not_found}}},
  };
  // clang-format on
}

}  // namespace p2p
