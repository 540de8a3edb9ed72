// /jobs: work on many nodes. A job is kept by the node where it was started, whose id is a part of the job's id, or by a
// coordinator that has taken it over. Every node passes requests for it on, as calls of the service `system` with the rights of the user.
#include <algorithm>
#include <charconv>
#include <functional>

#include "bridge/selector_checks.hpp"
#include "jobs/jobs_feature.hpp"
#include "jobs/output/job_follow.hpp"
#include "jobs/routes/job_list.hpp"
#include "jobs/routes/patch_report.hpp"
#include "jobs/routes/unit_broadcast.hpp"
#include "jobs/saved/job_keepers.hpp"
#include "service_layer/api_context.hpp"
#include "service_layer/dry_run.hpp"
#include "service_layer/lists/read_nodes.hpp"

namespace p2p {
namespace {

/// The audit record job.read, which is written once the job has been found. One reading takes many requests: pages, polls
/// and new connections. They have the same `reader`, or else resume after a position.
class ReadRecord {
 public:
  ReadRecord(const Request& request, std::string_view job, const Value& params)
      : event_(make_audit_event(request, "job.read", std::string(job.substr(0, 300)))) {
    const std::string reader = params["reader"].get<std::string>().substr(0, 255);
    const std::int64_t after = params["after"].get<std::int64_t>();
    event_.outcome = "ok";
    event_.call = 0;  // in POST /jobs, job.start has ended the request's record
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

/// Scopes for commands are checked for each job, since a unit job needs none.
constexpr RoutePolicy job_policy{
    .min_role = Role::admin,
    .scope = policies::run_jobs.scope,
    .rules = actions_of(Action::run, Action::reboot, Action::unit, Action::runbook, Action::own)};

struct ClientWatch final : HttpExchangeListener {
  void on_client_disconnected() override { is_gone = true; }
  bool is_gone = false;
};

/// Runs `handler` unless the scopes of the token rule out the job in the path, or all jobs.
RouteHandler within_scopes(const Jobs& jobs, RouteHandler handler) {
  return
      [&jobs, handler = std::move(handler)](ApiContext& api, const Request& request, HttpExchange& exchange) {
        const Result<void> all = check_command_scopes(*request.caller);
        if (!all && !has_unit_scope(*request.caller))
          return respond_error(api, request, exchange, all.error());
        if (all || request.path_params[0].empty()) return handler(api, request, exchange);
        call_keeper(jobs, api, request, "get_job", Value::object(),
                    [&api, &exchange, handler, all,
                     copy = std::make_unique<WholeRequestCopy>(request)](const Result<Value>& job) {
                      if (job && is_visible_to_token(*copy->request.caller, readable_part<JobSummary>(*job)))
                        return handler(api, copy->request, exchange);
                      respond_error(api, copy->request, exchange, job ? all.error() : job.error());
                    });
      };
}

void retry_job(Jobs& jobs, JobIntake& intake, ApiContext& api, const Request& request,
               HttpExchange& exchange) {
  const Result<Value> body = read_body(api, request);
  const Result<JobRetryOptions> options = body ? JobRetryOptions::read(*body) : fail(body.error());
  if (!options) return respond_error(api, request, exchange, options.error());
  const std::string id(request.path_params[0]);
  if (const JobRecord* const job = jobs.record_of(id); job == nullptr || !job->successor.empty())
    return call_keeper(jobs, api, request, "retry_job", Value{{"options", *body}},
                       responder(api, request, exchange));
  intake.retry(id, *options, {.by = request.caller, .request = make_audit_event(request, {}, {})},
               responder(api, request, exchange));
}

bool is_on(std::string_view flag) { return flag == "1" || flag == "true"; }

void show_job(Jobs& jobs, ApiContext& api, const Request& request, HttpExchange& exchange) {
  const auto query = parse_query(api, request, exchange);
  if (!query) return;
  Value params = is_on(query->get("request")) ? Value{{"with_request", true}} : Value::object();
  call_keeper(jobs, api, request, "get_job", std::move(params), responder(api, request, exchange));
}

/// If no command ends by itself first.
void add_cancel_effects(const JobSummary& job, Differences& differences) {
  const std::string object = "job " + job.id;
  const bool has_failed = job.stopped_by.value_or("cancel") != "cancel";  // the first reason to stop stays
  const char* const unstarted = has_failed ? "skipped" : "cancelled";
  if (job.is_running()) differences.add(object, "status", job.status, has_failed ? "failed" : "cancelled");
  for (const JobNodeRow& node : job.nodes)
    if (node.status == "running" || node.status == "waiting")
      differences.add(object, node.id + ".status", node.status,
                      node.status == "waiting" ? unstarted : "cancelled");
    else if (node.may_still_run)
      differences.add(object, node.id + ".may_still_run", true, false);
}

void cancel_job(Jobs& jobs, ApiContext& api, const Request& request, HttpExchange& exchange) {
  const auto query = parse_query(api, request, exchange);
  if (!query) return;
  const Result<Preview> preview = preview_of(*query);
  if (!preview) return respond_error(api, request, exchange, preview.error());
  if (!*preview) return cancel_at_keeper(jobs, api, request, responder(api, request, exchange));
  call_keeper(jobs, api, request, "get_job", Value::object(),
              [differences = *preview, respond = responder(api, request, exchange)](Result<Value> job) {
                if (job) add_cancel_effects(readable_part<JobSummary>(*job), *differences);
                respond(with_preview(std::move(job), differences));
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

/// `first_row` may be empty.
void follow_output(const Jobs& jobs, ApiContext& api, const Request& request, HttpExchange& exchange,
                   const Value& document, Value params, bool events, std::string_view first_row = {}) {
  if (const auto admitted = api.streams.admit(job_streams); !admitted)
    return respond_error(api, request, exchange, admitted.error());
  const bool has_bytes = params["format"] == Value("bytes");
  events = events && !has_bytes;
  const char* const text_type = events ? "text/event-stream" : "application/x-ndjson";
  begin_stream(api, request, exchange, has_bytes ? "application/octet-stream" : text_type);
  if (request.http.method == "HEAD") return exchange.end();
  if (!first_row.empty()) exchange.send(first_row);
  const std::string job = text_in(document["job_id"]);
  std::vector<std::string> keepers = possible_keepers(jobs, api, job);
  if (const auto known = std::ranges::find(keepers, text_in(document["node_id"])); known != keepers.end())
    std::iter_swap(keepers.begin(), known);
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

/// The parameters of system.read_job.
Result<Value> read_job_params(const Query& query) {
  Value params = Value::object();
  if (const std::string_view after = query.get("after"); !after.empty()) {
    if (after.size() > 18 || !std::ranges::all_of(after, [](char c) { return c >= '0' && c <= '9'; }))
      return fail(Errc::invalid_request,
                  "after: expected a number: the position of an output row, or the value of "
                  "`next` in the previous response");
    params.set("after", std::stoll(std::string(after)));
  }
  for (const char* name : {"node", "reader"})
    if (query.has(name)) params.set(name, query.get(name));
  const std::string_view format = query.get("format");
  if (format.empty() || format == "lines") return params;
  if (format != "chunks" && (format != "bytes" || !is_on(query.get("follow"))))
    return fail(Errc::invalid_request, "format: expected lines, chunks or bytes; bytes requires follow=1");
  return params.set("format", format);
}

/// A runbook has its own selection, and a command in a service's environment runs on one machine that has the service.
Result<void> check_requested_machines(Jobs& jobs, const Value& body) {
  if (auto valid = check_select_member(body); !valid) return valid;
  if (body["select"].is_null() && body["runbook"].is_null() && body["in"].is_null())
    return fail(Errc::invalid_params,
                R"(select: missing; name the machines, or select all with {"nodes": ["*"]} (--node '*'))",
                Value{{"reason", "empty_selector"}});
  const NodeSelector exclusions = exclusions_of(body["select"]);
  return exclusions.empty() ? Result<void>() : check_exclusions(exclusions, jobs.read_machines());
}

/// `strict_select` is a condition for this request, and no part of the job.
Result<JobSpec> read_submission(Jobs& jobs, Value body) {
  bool is_strict = false;
  if (auto read = read_job_flag(body, "strict_select", is_strict); !read) return fail(read.error());
  if (body.is_object())
    std::erase_if(body.make_object(), [](const auto& member) { return member.first == "strict_select"; });
  Result<JobSpec> spec = read_job_spec(body);
  if (!spec) return spec;
  if (auto named = check_requested_machines(jobs, body); !named) return fail(named.error());
  if (!is_strict) return spec;
  const Value& select = spec->select;
  const Result<NodeSelector> terms = read_selector(
      Value{{"nodes", select["nodes"]}, {"tags", select["tags"]}, {"labels", select["labels"]}});
  if (!terms) return fail(terms.error());
  const auto is_id = [&](const std::string& name) { return !jobs.machines()[name].id.empty(); };
  const auto excludes = [](const std::string& term) { return term.starts_with('!'); };
  if (std::ranges::all_of(terms->nodes, is_id) && std::ranges::none_of(terms->tags, excludes) &&
      std::ranges::none_of(terms->labels, excludes))
    return spec;  // without the rows of all machines
  const std::vector<NodeSelector::Unmatched> unmatched = terms->unmatched(jobs.read_machines());
  if (unmatched.empty()) return spec;
  return invalid_job("select: '" + unmatched.front().term +
                     "', or a part of it, matches no node; correct or remove it");
}

void start_job(Jobs& jobs, JobIntake& intake, ApiContext& api, const Request& request,
               HttpExchange& exchange) {
  const auto query = parse_query(api, request, exchange);
  if (!query) return;
  const Result<Value> params = read_job_params(*query);
  const Result<Value> body = params ? json::parse(request.http.body, api.settings.json) : params;
  Result<JobSpec> spec = body ? read_submission(jobs, *body) : fail(body.error());
  if (!spec) return respond_error(api, request, exchange, spec.error());
  const auto client = std::make_shared<ClientWatch>();
  exchange.set_listener(client.get());
  const bool follows = is_on(query->get("follow")) && !spec->is_dry_run;
  intake.submit(*std::move(spec),
                {request.caller, text_in((*body)["key"]), make_audit_event(request, {}, {}),
                 [client] { return client->is_gone; }},
                [&jobs, &api, &exchange, client, follows, params = *params,
                 copy = copy_request(request)](Result<Value> job) {
                  exchange.set_listener(nullptr);
                  if (!job) return respond_error(api, **copy, exchange, job.error());
                  // The job runs, so the limit of streams must not look like a refusal.
                  if (!follows || client->is_gone || !api.streams.admit(job_streams))
                    return respond_json(api, **copy, exchange, *job);
                  ReadRecord(**copy, text_in((*job)["job_id"]), params).write(api);
                  follow_output(jobs, api, **copy, exchange, *job, params, false, json::dump(*job) + '\n');
                });
}

void job_output(Jobs& jobs, ApiContext& api, const Request& request, HttpExchange& exchange) {
  const auto query = parse_query(api, request, exchange);
  if (!query) return;
  const Result<Value> read = read_job_params(*query);
  if (!read) return respond_error(api, request, exchange, read.error());
  const Value& params = *read;
  const ReadRecord record(request, request.path_params[0], params);
  if (!is_on(query->get("follow")))
    return call_keeper(jobs, api, request, "read_job", params,
                       [&api, record, respond = responder(api, request, exchange)](Result<Value> rows) {
                         if (!rows) return respond(rows);
                         record.write(api);
                         respond(output_document(*std::move(rows)));
                       });
  // The job is looked up before the stream begins, so that an unknown one is an error with its status.
  call_keeper(
      jobs, api, request, "get_job", Value::object(),
      [&jobs, &api, &exchange, record, params, copy = copy_request(request),
       wants_events = request.headers.accept.contains("text/event-stream")](const Result<Value>& found) {
        if (!found) return respond_error(api, **copy, exchange, found.error());
        record.write(api);
        follow_output(jobs, api, **copy, exchange, *found, params, wants_events);
      });
}

/// Reads the output of a patch job until a page of its report is full.
struct PackageReading {
  const Jobs& jobs;
  ApiContext& api;
  WholeRequestCopy copy;
  Value params;
  NodeDone respond;
  std::optional<PatchReport> report{};
};

void read_packages(const std::shared_ptr<PackageReading>& self) {
  call_keeper(
      self->jobs, self->api, self->copy.request, "read_job", self->params, [self](Result<Value> rows) {
        if (!rows) return self->respond(std::move(rows));
        const Value page = output_document(*std::move(rows));
        const Array& lines = page["output"].as_array();
        if (lines.empty() || !std::ranges::all_of(lines, std::bind_front(&PatchReport::add, &*self->report)))
          return self->respond(self->report->finish());
        self->params.set("after", page["next"]);
        read_packages(self);
      });
}

void job_packages(Jobs& jobs, ApiContext& api, const Request& request, HttpExchange& exchange) {
  constexpr std::int64_t max_rows = 1000;
  const auto query = parse_query(api, request, exchange);
  if (!query) return;
  const auto number = [&](const char* name, std::int64_t value) -> std::int64_t {
    const std::string_view text = query->get(name);
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
    return text.empty() || (error == std::errc() && end == text.data() + text.size()) ? value : -1;
  };
  const std::int64_t after = number("cursor", 0), limit = number("limit", 100);
  if (after < 0 || limit < 1 || limit > max_rows)
    return respond_error(api, request, exchange,
                         Error(Errc::invalid_request, after < 0 ? "cursor: invalid; start again without it"
                                                                : "limit: expected a number from 1 to 1000"));
  const std::string node(query->get("node"));
  const std::shared_ptr<PackageReading> self(new PackageReading{jobs, api, WholeRequestCopy(request),
                                                                Value{{"after", after}, {"node", node}},
                                                                responder(api, request, exchange)});
  call_keeper(jobs, api, request, "get_job", Value::object(), [self, node, limit](Result<Value> found) {
    if (!found) return self->respond(std::move(found));
    JobSummary job = readable_part<JobSummary>(*found);
    if (job.work.kind != patch_kind().name())
      return self->respond(fail(Errc::invalid_params, "the job is not a patch job, so it lists no packages"));
    if (!node.empty() && std::ranges::count(job.nodes, node, &JobNodeRow::id) == 0)
      return self->respond(fail(Errc::node_not_found, "node: the job does not include this machine"));
    ReadRecord(self->copy.request, self->copy.request.path_params[0], self->params).write(self->api);
    self->report.emplace(std::move(job), node, static_cast<std::size_t>(limit));
    read_packages(self);
  });
}

}  // namespace

std::vector<Route> job_routes(Jobs& jobs, JobIntake& intake) {
  // clang-format off
  std::vector<Route> routes{
      {.verb = "POST", .pattern = "/jobs",
       .handler = std::bind_front(&start_job, std::ref(jobs), std::ref(intake)), .policy = job_policy,
       .query = {"follow", "format", "reader"},
       .doc = {.id = "startJob", .tag = "Administration", .summary = "Start or plan a job on many nodes",
               .description = "The job is saved to disk before the response is sent, and continues if the "
                              "client disconnects. With `follow=1`, the job is the first line of the stream of its "
                              "output.",
               .parameters = {{"format", "job_format"}, {"reader", "job_reader"}},
               .body = "JobRequest", .example = R"({"command": "uptime"})",
               .response = R"({"anyOf": [{"$ref": "#/components/schemas/Job"}, {"$ref": "#/components/schemas/JobPlan"}]})",
               .other_types = {&JobPlan::document},
               .errors = {Errc::invalid_params, Errc::node_not_found, Errc::overloaded, Errc::unavailable,
                          Errc::conflict, Errc::audit_unavailable}}},
      {.verb = "POST", .pattern = "/jobs/{id}/retry",
       .handler = std::bind_front(&retry_job, std::ref(jobs), std::ref(intake)), .policy = job_policy,
       .doc = {.id = "retryJob", .tag = "Administration", .summary = "Run a job again where no attempt has succeeded",
               .description = "Returns the new job or its plan. `job_id` is null if there is nothing to retry.",
               .parameters = {{"id", "job_id"}}, .body = "JobRetry", .example = R"({"dry_run": true})",
               .response = R"({"anyOf": [{"$ref": "#/components/schemas/Job"}, {"$ref": "#/components/schemas/JobPlan"},
                 {"type": "object", "required": ["job_id", "total_count", "nodes", "batches", "left_unknown"], "properties": {
                 "job_id": {"type": "null"}, "total_count": {"type": "integer"},
                 "nodes": {"type": "array", "items": {"$ref": "#/components/schemas/JobNode"}},
                 "batches": {"type": "array", "items": {"type": "array", "items": {"type": "string"}}},
                 "left_unknown": {"type": "array", "items": {"type": "string"}}}}]})",
               .errors = {Errc::not_found, Errc::conflict, Errc::invalid_params, Errc::overloaded, Errc::unavailable,
                          Errc::audit_unavailable}}},
      {.verb = "GET", .pattern = "/jobs", .handler = &respond_job_list, .policy = job_policy,
       .query = {"limit", "node", "state", "kind", "since", "runbook"},
       .doc = {.id = "listJobs", .tag = "Administration",
               .summary = "List the jobs of all nodes, newest first",
               .parameters = {{"node", "jobs_node"}, {"state", "jobs_state"}, {"kind", "jobs_kind"}},
               .response = R"({"type": "object", "required": ["jobs", "total", "nodes"], "properties": {
                 "jobs": {"type": "array", "items": {"$ref": "#/components/schemas/Job"}},
                 "total": {"type": "integer"}, "nodes": {"$ref": "#/components/schemas/ReadNodes"}}})"}},
      {.verb = "GET", .pattern = "/jobs/{id}", .handler = bound(&show_job, jobs), .policy = job_policy,
       .query = {"request"},
       .doc = {.id = "getJob", .tag = "Administration", .summary = "Get a job and the progress of each node",
               .parameters = {{"id", "job_id"}, {"request", "job_request"}}, .response_type = &JobSummary::document,
               .errors = {Errc::not_found, Errc::node_not_found}}},
      {.verb = "GET", .pattern = "/jobs/{id}/output", .handler = bound(&job_output, jobs), .policy = job_policy,
       .query = {"after", "node", "follow", "format", "reader"},
       .doc = {.id = "getJobOutput", .tag = "Administration", .summary = "Get a job's output",
               .parameters = {{"id", "job_id"}, {"node", "job_node"}, {"format", "job_format"},
                              {"reader", "job_reader"}},
               .response = "JobOutput", .streams = true, .errors = {Errc::not_found, Errc::node_not_found}}},
      {.verb = "GET", .pattern = "/jobs/{id}/packages", .handler = bound(&job_packages, jobs), .policy = job_policy,
       .query = {"node", "limit", "cursor"},
       .doc = {.id = "getJobPackages", .tag = "Administration", .summary = "List the packages of a patch job",
               .parameters = {{"id", "job_id"}, {"node", "job_node"}},
               .response = "JobPackages",
               .errors = {Errc::not_found, Errc::node_not_found, Errc::invalid_params}}},
      {.verb = "DELETE", .pattern = "/jobs/{id}", .handler = bound(&cancel_job, jobs), .policy = job_policy, .query = {"dry_run"},
       .doc = {.id = "cancelJob", .tag = "Administration", .summary = "Cancel a job on all nodes",
               .parameters = {{"id", "job_id"}}, .response_type = &JobSummary::document,
               .errors = {Errc::not_found, Errc::node_not_found}}},
  };
  // clang-format on
  for (Route& route : routes) route.handler = within_scopes(jobs, std::move(route.handler));
  std::ranges::move(unit_broadcast_routes(jobs, job_policy), std::back_inserter(routes));
  return routes;
}

}  // namespace p2p
