#include "jobs/saved/job_keepers.hpp"

#include <algorithm>

#include "model/may_have_run.hpp"
#include "service_layer/lists/read_nodes.hpp"

namespace p2p {
namespace {

bool is_keeper_away(const Error& error) {
  const Errc code = error.code();
  return code == Errc::node_unreachable || code == Errc::node_not_found || code == Errc::timeout ||
         code == Errc::draining;
}

/// One call to each of the possible keepers in turn, until one has the job. That is repeated while a takeover is to be expected.
struct KeeperSearch {
  /// After an election, this node may not have read the record of a new job yet.
  static constexpr std::chrono::seconds time_for_record{3}, time_for_takeover{20};
  static constexpr std::chrono::milliseconds pause{250};
  static constexpr int max_moves = 8;

  const Jobs& jobs;
  ApiContext& api;
  std::string job, method, peer;
  Value params;
  CallerPtr caller;
  CallOptions options;
  NodeDone done;
  Instant began = api.clock.now();
  std::vector<std::string> nodes{};
  std::optional<Error> error{};  ///< not_found only if all have said so
  int moves = 0;                 ///< from one attempt of a job to a later one

  static void begin(const std::shared_ptr<KeeperSearch>& search) {
    search->nodes = possible_keepers(search->jobs, search->api, search->job);
    search->error.reset();
    ask(search, 0);
  }

  static void ask(const std::shared_ptr<KeeperSearch>& search, std::size_t index) {
    CallRequest call;
    call.path = {"system", search->method};
    call.target = search->nodes[index];
    call.params = search->params;
    call.caller = search->caller;
    call.options = search->options;
    search->api.node.peers().call(std::move(call), search->peer, [search, index](Result<Value> result) {
      if (!result && search->method == "retry_job") {
        const Error& refusal = result.error();
        if (const Value& next = refusal.detail()["successor"];
            next.is_string() && ++search->moves <= max_moves) {
          search->params.set("job", search->job = next.as_string());
          return begin(search);
        }
        if (may_have_run(refusal).value_or(false)) return search->done(std::move(result));
      }
      if (result || (result.error().code() != Errc::not_found && !is_keeper_away(result.error())))
        return search->done(std::move(result));
      if (!search->error || search->error->code() == Errc::not_found)
        search->error = std::move(result.error());
      if (index + 1 < search->nodes.size()) return ask(search, index + 1);
      if (!is_keeper_away(*search->error)) return search->done(fail(*search->error));
      if (!search->expects_takeover())
        return search->done(fail(search->error->with(
            "hint",
            "the job is stored only on that node; `p2p_admin audit` shows what has run on the others")));
      search->api.node.peers().loop().post_at(search->api.clock.now() + pause, [search] { begin(search); });
    });
  }

  [[nodiscard]] bool expects_takeover() const {
    const Leadership& leadership = api.node.leadership();
    return leadership.store().is_shared() && !leadership.store().is_down() &&
           std::ranges::count(leadership.coordinators(), origin_of_job(job)) > 0 &&
           api.clock.now() - began < (jobs.is_shared(job) ? time_for_takeover : time_for_record);
  }
};

/// One cancel. Among three or more coordinators it lasts until a majority knows of it.
struct JobCancel {
  static constexpr std::chrono::seconds time_for_majority{4};
  static constexpr std::chrono::milliseconds pause{50};

  const Jobs& jobs;
  ApiContext& api;
  const WholeRequestCopy copy;
  NodeDone done;
  Instant deadline{};

  static void send(const std::shared_ptr<JobCancel>& self) {
    call_keeper(self->jobs, self->api, self->copy.request, "cancel_job", Value::object(),
                [self](Result<Value> job) {
                  self->deadline = self->api.clock.now() + time_for_majority;
                  await_majority(self, std::move(job));
                });
  }

  static void await_majority(const std::shared_ptr<JobCancel>& self, Result<Value> job) {
    if (!job || !readable_part<JobSummary>(*job).is_cancel_pending) return self->done(std::move(job));
    if (self->api.clock.now() >= self->deadline)
      return self->done(fail(
          Errc::unavailable,
          "a majority of the coordinators has not confirmed the cancel, so one of them may continue the job",
          Value{{"hint",
                 "check 'p2p_admin coordinators', and cancel the job again on a coordinator that reaches a "
                 "majority"}}));
    self->api.node.peers().loop().post_at(self->api.clock.now() + pause, [self] {
      call_keeper(self->jobs, self->api, self->copy.request, "get_job", Value::object(),
                  [self](Result<Value> now) {
                    const JobSummary seen = now ? readable_part<JobSummary>(*now) : JobSummary();
                    const bool was_taken_over = seen.is_running() && !seen.stopped_by;
                    was_taken_over ? send(self) : await_majority(self, std::move(now));
                  });
    });
  }
};

}  // namespace

std::vector<std::string> possible_keepers(const Jobs& jobs, const ApiContext& api, std::string_view job) {
  const std::string &self = api.settings.self.node_id, origin(origin_of_job(job));
  const ClusterViewPtr view = api.node.peers().members();
  const ClusterMember* const first = view->find(origin);
  if (first != nullptr && first->role() != "coordinator" && !jobs.has(job)) return {origin};
  std::vector<std::string> nodes{jobs.has(job) ? self : origin};
  const std::vector<std::string> others = api.node.leadership().other_coordinators();
  for (const std::string& other : others)
    if (other != nodes.front()) nodes.push_back(other);
  if (!others.empty() && nodes.front() != self) nodes.push_back(self);
  if (nodes.size() > 1 && nodes.front() != self && (first == nullptr || first->status != MemberStatus::alive))
    std::rotate(nodes.begin(), nodes.begin() + 1, nodes.end());
  return nodes;
}

void call_keeper(const Jobs& jobs, ApiContext& api, const Request& request, const char* method, Value params,
                 NodeDone done) {
  const std::string_view job = request.path_params[0], origin = origin_of_job(job);
  if (origin.empty())
    return done(fail(Errc::not_found, "no job " + std::string(job.substr(0, 300)),
                     Value{{"hint", "GET /jobs lists the jobs; an id looks like k7m2xq-web-1"}}));
  if (auto allowed = api.node.leadership().check_may_order(); !allowed && origin != api.settings.self.node_id)
    return done(fail(allowed.error()));
  const bool is_retry = std::string_view(method) == "retry_job";  // the new job needs the scopes of the token
  KeeperSearch::begin(std::make_shared<KeeperSearch>(
      jobs, api, std::string(job), method, request.http.client_name().text(),
      std::move(params.set("job", job)),
      is_retry ? with_job_method(*request.caller, method) : cluster_reader(request, method),
      is_retry || std::string_view(method) == "cancel_job" ? request.call_options()
                                                           : cluster_read_options(request),
      std::move(done)));
}

CallerPtr with_job_method(const Caller& by, std::string_view method) {
  auto caller = std::make_shared<Caller>(by);
  if (!by.scopes.empty()) caller->scopes.push_back({"rpc:system/" + std::string(method)});
  return caller;
}

CallerPtr automatic_caller(std::string subject) {
  auto caller = std::make_shared<Caller>();
  caller->subject = std::move(subject);
  caller->role = Role::admin;
  caller->expires = WallTime::max();
  return caller;
}

void ask_keepers(Peers& peers, const Leadership& leadership, const Caller& by, std::string_view method,
                 Value params, std::function<void(Result<KeeperResponses>)> done) {
  std::vector<std::string> nodes =
      leadership.is_networked() ? leadership.other_coordinators() : peers.live_others();
  if (nodes.empty()) return done(KeeperResponses());
  BroadcastOrigin origin{with_job_method(by, method), "job"};
  origin.options.idempotent = true;
  const auto found = std::make_shared<KeeperResponses>();
  read_nodes(
      peers, std::move(origin), method, std::move(params), std::move(nodes),
      [found](FanOutRow& row) {
        if (!row.ok() && (!row.error || row.error->code() != Errc::not_found)) found->is_complete = false;
        row.ok() ? found->results.push_back(std::move(row.result)) : found->silent.push_back(row.node);
      },
      [found, done = std::move(done)](const Array&) { done(std::move(*found)); });
}

void cancel_at_keeper(const Jobs& jobs, ApiContext& api, const Request& request, NodeDone done) {
  AuditEvent event =
      make_audit_event(request, "job.cancel", std::string(request.path_params[0].substr(0, 300)));
  event.outcome = "started";
  api.node.audit().record(event);
  JobCancel::send(
      std::shared_ptr<JobCancel>(new JobCancel{jobs, api, WholeRequestCopy(request), std::move(done)}));
}

}  // namespace p2p
