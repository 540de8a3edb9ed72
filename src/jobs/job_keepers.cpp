#include "jobs/job_keepers.hpp"

#include <algorithm>

#include "service_layer/lists/read_nodes.hpp"

namespace p2p {
namespace {

/// One call to each of the possible keepers in turn, until one has the job.
struct KeeperSearch {
  Peers& peers;
  std::vector<std::string> nodes;
  std::string method, peer;
  Value params;
  CallerPtr caller;
  CallOptions options;
  NodeDone done;
  std::optional<Error> error{};  ///< not_found only if all have said so

  static void ask(const std::shared_ptr<KeeperSearch>& search, std::size_t index) {
    CallRequest call;
    call.path = {"system", search->method};
    call.target = search->nodes[index];
    call.params = search->params;
    call.caller = search->caller;
    call.options = search->options;
    search->peers.call(std::move(call), search->peer, [search, index](Result<Value> result) {
      const Errc code = result ? Errc::internal : result.error().code();
      if (code != Errc::not_found && code != Errc::node_unreachable && code != Errc::node_not_found &&
          code != Errc::timeout && code != Errc::draining)
        return search->done(std::move(result));
      if (!search->error || search->error->code() == Errc::not_found)
        search->error = std::move(result.error());
      index + 1 < search->nodes.size() ? ask(search, index + 1) : search->done(fail(*search->error));
    });
  }
};

/// One cancel. Among three or more coordinators it lasts until a majority knows of it, and waits for the takeover of a job whose
/// coordinator is lost.
struct JobCancel {
  static constexpr std::chrono::seconds time_for_majority{4}, time_for_takeover{20};

  const Jobs& jobs;
  ApiContext& api;
  const WholeRequestCopy copy;
  NodeDone done;
  const Instant began;
  Instant delivered_at{};

  static void send(const std::shared_ptr<JobCancel>& self, const char* method) {
    call_keeper(self->jobs, self->api, self->copy.request, method, Value::object(),
                [self, method](Result<Value> job) {
                  const bool is_cancel = std::string_view(method) == "cancel_job";
                  const Instant now = self->api.clock.now();
                  if (job && is_cancel) self->delivered_at = now;
                  if (!job)
                    return may_be_taken_over(*self, job.error())
                               ? retry(self, now < self->began + time_for_takeover, "cancel_job")
                               : self->done(std::move(job));
                  if ((*job)["cancel_pending"] == Value(true))
                    return retry(self, now < self->delivered_at + time_for_majority, "get_job");
                  const bool is_uncancelled =
                      !is_cancel && (*job)["status"] == Value("running") && (*job)["stopped_by"].is_null();
                  is_uncancelled ? send(self, "cancel_job") : self->done(std::move(job));
                });
  }

  static bool may_be_taken_over(const JobCancel& self, const Error& error) {
    const Leadership& leadership = self.api.node.leadership();
    return leadership.store().is_shared() &&
           std::ranges::count(leadership.coordinators(), origin_of_job(self.copy.request.path_params[0])) >
               0 &&
           (error.code() == Errc::node_unreachable || error.code() == Errc::timeout ||
            error.code() == Errc::draining);
  }

  static void retry(const std::shared_ptr<JobCancel>& self, bool has_time, const char* method) {
    if (!has_time)
      return self->done(fail(
          Errc::unavailable,
          "a majority of the coordinators has not confirmed the cancel, so one of them may continue the job",
          Value{{"hint",
                 "check 'p2p_admin coordinators', and cancel the job again on a coordinator that reaches a "
                 "majority"}}));
    const std::chrono::milliseconds pause(std::string_view(method) == "get_job" ? 50 : 250);
    self->api.node.peers().loop().post_at(self->api.clock.now() + pause,
                                          [self, method] { send(self, method); });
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
  KeeperSearch::ask(
      std::make_shared<KeeperSearch>(
          api.node.peers(), possible_keepers(jobs, api, job), method, request.http.client_name().text(),
          std::move(params.set("job", job)), cluster_reader(request, method),
          std::string_view(method) == "cancel_job" ? request.call_options() : cluster_read_options(request),
          std::move(done)),
      0);
}

void cancel_at_keeper(const Jobs& jobs, ApiContext& api, const Request& request, NodeDone done) {
  JobCancel::send(std::shared_ptr<JobCancel>(
                      new JobCancel{jobs, api, WholeRequestCopy(request), std::move(done), api.clock.now()}),
                  "cancel_job");
}

}  // namespace p2p
