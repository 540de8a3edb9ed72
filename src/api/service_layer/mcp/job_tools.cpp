// The tools for jobs. The routes under /jobs make every decision; these tools wait for a job, and word its result.
#include <algorithm>
#include <ranges>

#include <fmt/format.h>

#include "service_layer/mcp/output_page.hpp"
#include "service_layer/mcp/route_tools.hpp"

namespace p2p::mcp {
namespace {

/// Many clients give up on a tool after a minute.
constexpr std::chrono::milliseconds usual_job_wait{20'000}, longest_job_wait{50'000};
constexpr std::chrono::milliseconds first_job_poll{25}, slowest_job_poll{1000};

bool is_job_running(const Value& job) { return job["status"] == Value("running"); }
bool is_machine_off(const Value& row) {
  return row["was_off"] == Value(true) || row["offline"] == Value(true);
}

std::vector<std::string> machines_with_outcome(const Value& job, const char* outcome) {
  return machines_where(job["nodes"], [&](const Value& row) {
    return row["outcome"] == Value(outcome) && !is_machine_off(row);
  });
}

/// Machines on which an earlier attempt has not succeeded, and which this one leaves out.
std::vector<std::string> machines_not_retried(const Value& job) {
  std::set<std::string> ids;
  for (const Value& id : items_of(job["left_unknown"])) ids.insert(id.get<std::string>());
  if (const Value& earlier = job["earlier_outcomes"]; earlier.is_object())
    for (const Member& machine : earlier.as_object())
      if (machine.second != Value("ok")) ids.insert(machine.first);
  for (const Value& row : items_of(job["nodes"])) ids.erase(row["node_id"].get<std::string>());
  return {ids.begin(), ids.end()};
}

Verdict job_headline(const Value& job) {
  if (job["dry_run"] == Value(true)) return {"This is a plan; the job was not started."};
  if (job["job_id"].is_null()) return {"There is nothing to do, so no job was started."};
  const std::string id = job["job_id"].get<std::string>();
  if (is_job_running(job))
    return {"Job " + id + " is still running. Do not start it again; call follow_job for its result.", true};
  if (job["status"] == Value("done") && job["changed_count"] == Value(0))
    return {"Job " + id + " rolled nothing back: no selected machine has these packages from an upgrade.",
            true};
  return {fmt::format("Job {} has the status {}: it succeeded on {} of {} machines.", id,
                      job["status"].get<std::string>(), job["success_count"].get<std::int64_t>(),
                      job["total_count"].get<std::int64_t>()),
          job["status"] != Value("done")};
}

/// Warnings make no error, because an assistant would repeat a job that has succeeded.
std::string job_warnings_text(const Value& job) {
  constexpr std::size_t max_quoted = 5;
  std::set<std::string> all;
  for (const Value& warning : items_of(job["warnings"])) all.insert(warning.get<std::string>());
  for (const Value& row : items_of(job["nodes"]))
    for (const Value& warning : items_of(row["warnings"])) all.insert(warning.get<std::string>());
  std::string text;
  for (const std::string& warning : all | std::views::take(max_quoted)) text += " Warning: " + warning + '.';
  if (all.size() > max_quoted) text += " The others are in `warnings` of the job and its machines.";
  return text;
}

/// For plans too.
Verdict judge_job(const Value& job) {
  Verdict verdict = job_headline(job);
  report_machines(verdict, "Off", machines_where(job["nodes"], &is_machine_off));
  report_machines(verdict, "Failed", machines_with_outcome(job, "failed"));
  report_machines(verdict, "Not run", machines_with_outcome(job, "not_run"));
  report_machines(verdict, "Outcome unknown, so it may have run", machines_with_outcome(job, "unknown"));
  report_machines(verdict, "Not retried, although an earlier attempt failed or has an unknown outcome",
                  machines_not_retried(job));
  verdict.summary += job_warnings_text(job);
  if (job["notes"].size() > 0) verdict.summary += " Tell the user the `notes`.";
  if (job["lacking"].size() > 0)
    verdict.summary += " The machines in `lacking` lack a fact and were left out.";
  if (job["where_warnings"].size() > 0) verdict.summary += " A condition may mislead; read `where_warnings`.";
  return verdict;
}

Verdict judge_cancel(const Value& job) {
  if (job["dry_run"] == Value(true))
    return {"This is a dry run; the job was not cancelled. `changes` has what a cancel would do."};
  Verdict verdict = judge_job(job);
  const bool is_cancelled = job["status"] == Value("cancelled");
  verdict.is_error = !is_cancelled || !machines_with_outcome(job, "unknown").empty();
  if (!is_cancelled)
    verdict.summary.insert(0,
                           is_job_running(job) ? "The cancel was requested. " : "The cancel came too late. ");
  return verdict;
}

Verdict judge_job_list(const Value& list) {
  Verdict verdict{
      fmt::format("Listed {} of {} matching jobs.", list["jobs"].size(), list["total"].get<std::int64_t>())};
  if (std::ranges::any_of(items_of(list["jobs"]),
                          [](const Value& job) { return !job["warning_count"].is_null(); }))
    verdict.summary += " The jobs with a `warning_count` have warnings; follow_job shows them.";
  report_machines(
      verdict, "Jobs may be missing, because these nodes could not be read",
      machines_where(list["nodes"], [](const Value& row) { return row["outcome"] != Value("ok"); }));
  return verdict;
}

Verdict judge_packages(const Value& page) {
  Verdict verdict{"The job has the status " + page["status"].get<std::string>() + '.',
                  page["status"] != Value("done") || page["complete"] != Value(true)};
  if (page["complete"] != Value(true)) verdict.summary += " Packages may be missing from this list.";
  if (page["next_cursor"].is_string()) verdict.summary += " More rows remain; pass next_cursor as cursor.";
  return verdict;
}

/// Waits for the end of a job and then reads its output, which in this order is complete if the job has ended.
class JobWatch : public std::enable_shared_from_this<JobWatch> {
 public:
  using Judge = Verdict (*)(const Value&);

  JobWatch(RouteCallPtr call, Judge judge, const Value& arguments)
      : call_(std::move(call)),
        judge_(judge),
        wait_(arguments["wait_ms"]),
        node_(arguments["node"]),
        output_(arguments["after"]) {}

  /// `operation` responds with the job.
  void begin(std::string_view operation, Value arguments) {
    if (wait_.is_null()) wait_ = usual_job_wait.count();
    if (wait_.kind() != Value::Kind::integer || wait_.as_int() < 0 ||
        wait_.as_int() > longest_job_wait.count())
      return call_->finish(
          {fmt::format("wait_ms: expected milliseconds, 0 to {}", longest_job_wait.count()), true});
    deadline_ = now() + std::chrono::milliseconds(wait_.as_int());
    std::erase_if(arguments.make_object(), [](const Member& member) { return member.first == "wait_ms"; });
    call_->request(operation, arguments, std::bind_front(&JobWatch::on_job, shared_from_this()));
  }

 private:
  [[nodiscard]] Instant now() const { return call_->loop().clock().now(); }

  void read(std::string_view operation, Value arguments, void (JobWatch::*next)(const Value&)) {
    call_->request(operation, arguments.set("id", job_["job_id"]), std::bind_front(next, shared_from_this()),
                   std::bind_front(&JobWatch::on_problem, shared_from_this()));
  }

  void on_job(const Value& job) {
    // Only the first response has members such as `warnings`.
    for (const auto& [member, value] : job.as_object()) job_.set(member, value);
    if (job_["job_id"].is_null() || job["dry_run"] == Value(true)) return call_->finish(judge_(job_), job_);
    if (!is_job_running(job_) || now() >= deadline_ || call_->should_stop()) return read_output();
    call_->loop().post_at(std::min<Instant>(deadline_, now() + pause_), [self = shared_from_this()] {
      self->read("getJob", Value::object(), &JobWatch::on_job);
    });
    pause_ = std::min(2 * pause_, slowest_job_poll);
  }

  void read_output() {
    read("getJobOutput", Value{{"after", output_.after()}, {"node", node_}}, &JobWatch::on_output);
  }

  void on_output(const Value& page) {
    if (!output_.add(page)) return finish(judge_(job_), true);
    if (page["output"].size() == 0) return finish(judge_(job_), false);
    // A job that keeps writing must not prolong the wait.
    is_job_running(job_) && now() >= deadline_ + slowest_job_poll ? finish(judge_(job_), true)
                                                                  : read_output();
  }

  /// The job exists, so the assistant must learn its id and must not take this for a refusal.
  void on_problem(const Value& problem) {
    finish({fmt::format("Following the job failed: {}\nIts last known state: {}", problem_message(problem),
                        judge_(job_).summary),
            true},
           true);
  }

  void finish(Verdict verdict, bool has_more) {
    if (has_more) verdict.summary += " For the remaining output, call follow_job with `next` as `after`.";
    job_.set("output", output_.rows()).set("more_output", has_more).set("next", output_.next());
    call_->finish(verdict, std::move(job_));
  }

  const RouteCallPtr call_;
  const Judge judge_;
  Value wait_, node_, job_ = Value::object();
  Instant deadline_{};
  std::chrono::milliseconds pause_ = first_job_poll;
  OutputPage output_;
};

template <JobWatch::Judge judge>
void request_and_watch(const RouteCallPtr& call, std::string_view operation, Value arguments) {
  const auto watch = std::make_shared<JobWatch>(call, judge, arguments);
  watch->begin(operation, std::move(arguments));
}

void only_watch(const RouteCallPtr& call, std::string_view, Value arguments) {
  std::make_shared<JobWatch>(call, &judge_job, arguments)->begin("getJob", Value{{"id", arguments["id"]}});
}

/// Assistants use a read-only tool without approval, so it must not start the job that checks an upgrade.
void only_plan(const RouteCallPtr& call, std::string_view operation, Value arguments) {
  if (Value upgrade = arguments["upgrade"]; upgrade.is_object()) {
    if (!upgrade["check"].is_null() && upgrade["check"] != Value(false))
      return call->finish(
          {"upgrade.check: plan_job runs nothing on the machines; use start_job with dry_run", true});
    arguments.set("upgrade", upgrade.set("check", false));
  }
  call->request(operation, arguments.set("dry_run", true),
                [call](const Value& plan) { call->finish(judge_job(plan), plan); });
}

}  // namespace

std::vector<RouteTool> job_tools() {
  const Member wait{"wait_ms",
                    Value{{"type", "integer"},
                          {"minimum", 0},
                          {"maximum", longest_job_wait.count()},
                          {"default", usual_job_wait.count()},
                          {"description", "How long to wait for the job to end; it continues afterwards"}}};
  const Member select{
      "select",
      Value{
          {"description",
           R"(The machines. Required, except with `runbook` or `in`; {"nodes": ["*"]} selects all. Each given )"
           R"(selector must match: {"nodes": ["web-*", "!web-3"], "labels": ["env=prod"], "where": )"
           R"(["os.id=debian"]})"}}};
  const Member accept{
      "accept",
      Value{
          {"type", "array"},
          {"items", Value{{"type", "string"}}},
          {"description",
           R"(The risks that the user has agreed to, as a refusal names them: ["outage:db"]. Omit it at first, )"
           "and never accept a risk without asking the user"}}};
  const Member after{"after", Value{{"type", Value::array({"integer", "string"})},
                                    {"description", "`next` of the previous result, unchanged"}}};
  // `stdin` and `attached` need a connection that lasts as long as the job.
  return {
      {.name = "plan_job",
       .operation = "startJob",
       .description =
           "Shows on which machines and in which batches start_job would run with the same arguments. "
           "Runs nothing. Example: {\"reboot\": {}, \"select\": {\"nodes\": [\"web-*\"]}, \"batch\": "
           "\"25%\"}",
       .only_reads = true,
       .without = {"stdin", "attached", "retry_of", "dry_run", "follow", "format", "reader"},
       .arguments = {select, accept},
       .run = &only_plan},
      {.name = "start_job",
       .operation = "startJob",
       .description = "Starts a job on many machines, and follows it as follow_job does. Give exactly one of "
                      "command, script, config, patch, reboot, unit, upgrade and runbook. With a unique "
                      "`key`, repeating the "
                      "call starts no "
                      "second job. Example: {\"command\": \"uptime\", \"select\": {\"nodes\": [\"web-*\"]}}",
       .without = {"stdin", "attached", "retry_of", "follow", "format", "reader"},
       .arguments = {select, accept, wait},
       .run = &request_and_watch<&judge_job>},
      {.name = "list_jobs",
       .operation = "listJobs",
       .description =
           "Lists the jobs of the cluster, newest first. Example: {\"state\": \"failed\", \"since\": \"1h\"}",
       .only_reads = true,
       .judge = &judge_job_list},
      {.name = "follow_job",
       .operation = "getJobOutput",
       .description =
           "Waits for a job to end, and returns each machine's result and a page of the output. The result "
           "is an error until the job has succeeded on every machine. While `status` is running or "
           "`more_output` is true, call it again with `next` as `after`",
       .only_reads = true,
       .without = {"follow", "format", "reader"},
       .arguments = {wait, after},
       .run = &only_watch},
      {.name = "list_job_packages",
       .operation = "getJobPackages",
       .description =
           "Lists the packages of a patch job with their old and new versions, and then each machine's "
           "result. "
           "To see what a patch would install, use start_job with {\"patch\": {\"preview\": true}}",
       .only_reads = true,
       .paged_rows = "packages",
       .judge = &judge_packages},
      {.name = "cancel_job",
       .operation = "cancelJob",
       .description =
           "Cancels a job on all machines and waits for it to end. What has already run is not undone",
       .arguments = {wait},
       .run = &request_and_watch<&judge_cancel>},
      {.name = "retry_job",
       .operation = "retryJob",
       .description =
           "Runs a job again on the machines where no attempt has succeeded, and follows the new job as "
           "follow_job does. With dry_run, returns only the plan",
       .without = {"stdin", "attached"},
       .arguments = {accept, wait},
       .run = &request_and_watch<&judge_job>}};
}

}  // namespace p2p::mcp
