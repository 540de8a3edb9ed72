#include "jobs/grants/grant_calls.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "feature/placements.hpp"
#include "framework/service_registry.hpp"

namespace p2p {
namespace {

using GrantVerb = GrantRequest::Verb;

constexpr std::chrono::nanoseconds min_grant_pause = std::chrono::milliseconds(20),
                                   max_grant_pause = std::chrono::milliseconds(500);
/// Short, so that a writer without power does not use up the time for the election.
constexpr std::chrono::milliseconds grant_ticket_timeout{2000};

Error start_outcome_unknown(const RunbookStart& start, const Error& why) {
  return {
      Errc::unavailable,
      fmt::format(
          "runbook {}: outcome unknown: {}; repeat the call with the key '{}', which starts at most one job",
          start.name, why.message(), start.key.value_or("")),
      Value{{"reason", "outcome_unknown"}, {"sent", true}, {"key", start.key.value_or("")}}};
}

Error grant_writer_missed(const GrantRequest& request, const Error& why) {
  const std::string what = request.start ? "runbook " + request.start->name + ": nothing was started"
                                         : "job " + request.job + ": cannot be read";
  return {Errc::unavailable, what + ": " + why.message() + "; see `p2p_admin status`",
          Value{{"reason", "no_writer"}, {"sent", false}, {"retry_after", 1}}};
}

}  // namespace

GrantCalls::GrantCalls(JobsContext& node, GrantWriter& writer, NodeMethods& methods)
    : node_(node), link_(node, writer) {
  methods.add("start_runbook", std::bind_front(&GrantCalls::start_runbook, this));
  methods.add("job", std::bind_front(&GrantCalls::job, this));
}

void GrantCalls::start_runbook(const NodeMethods::Call& call, NodeMethods::Reply reply) {
  Result<RunbookStart> start = from_request<RunbookStart>(call.params);
  if (!start) return reply(fail(start.error()));
  if (!start->key) start->key = fmt::format("{:016x}{:016x}", node_.random.next(), node_.random.next());
  TraceId trace = call.options.trace;
  if (trace == TraceId()) trace = {node_.random.next(), node_.random.next()};  // a timer has none
  const std::string traceparent = fmt::format("00-{}-{:016x}-01", trace_text(trace), node_.random.next());
  open(call, {.start = *std::move(start), .traceparent = traceparent}, {}, std::move(reply));
}

void GrantCalls::job(const NodeMethods::Call& call, NodeMethods::Reply reply) {
  const Result<JobWait> wanted = from_request<JobWait>(call.params);
  if (!wanted) return reply(fail(wanted.error()));
  open(call, {.verb = wanted->seconds > 0 ? GrantVerb::is_running : GrantVerb::read, .job = wanted->id},
       std::chrono::ceil<std::chrono::nanoseconds>(std::chrono::duration<double>(wanted->seconds)),
       std::move(reply));
}

void GrantCalls::open(const NodeMethods::Call& call, GrantRequest request, std::chrono::nanoseconds wait,
                      NodeMethods::Reply reply) {
  const ServiceSlot* const slot = node_.services.find(call.service);
  request.folder = slot == nullptr ? call.service : slot->folder;
  request.node = node_.facts.node_id;
  request.epoch = node_.placements->epoch(request.folder, request.node).value_or(0);
  if (slot == nullptr ||
      (node_.leadership.is_networked() && !node_.placements->has_installed(request.folder)))
    return reply(copy_not_placed(request));
  if (open_calls_[request.folder] >= max_open_calls)
    return reply(fail(
        Errc::rate_limited,
        fmt::format(
            "{}: it has reached the limit of {} open calls of start_runbook and job; wait for their results",
            request.folder, max_open_calls),
        Value{{"reason", "calls"}, {"retry_after", 1}}));
  ++open_calls_[request.folder];
  const std::chrono::nanoseconds timeout(call.options.timeout_ns);
  const auto margin = std::min<std::chrono::nanoseconds>(timeout / 4, std::chrono::seconds(2));
  const Instant now = node_.clock.now();
  const auto opened = std::make_shared<OpenCall>(
      OpenCall{.request = std::move(request),
               .reply = std::move(reply),
               .began = now,
               .deadline = now + std::min(wait + time_to_find_writer, timeout - margin / 4),
               .wait_until = now + std::min(wait, timeout - margin)});
  send(opened, opened->request.verb);
}

void GrantCalls::send(const CallPtr& call, GrantVerb verb) {
  using std::chrono::milliseconds;
  const milliseconds left = std::chrono::ceil<milliseconds>(call->deadline - node_.clock.now());
  const milliseconds longest =
      verb == GrantVerb::ticket ? grant_ticket_timeout : GrantWriter::ticket_lifetime;
  call->request.verb = verb;
  link_.send(call->request, std::clamp(left, milliseconds(1), longest), [this, call](Result<Value> result) {
    if (!result) return on_error(call, result.error());
    on_result(call, *std::move(result));
  });
}

void GrantCalls::send_later(const CallPtr& call, GrantVerb verb, std::chrono::nanoseconds pause) {
  node_.loop.post_at(node_.clock.now() + pause, [this, call, verb] { send(call, verb); });
}

void GrantCalls::on_result(const CallPtr& call, Value result) {
  const Instant now = node_.clock.now();
  if (call->request.verb == GrantVerb::ticket) {
    if (now >= call->deadline)
      return on_error(call, {Errc::unavailable, "the writer has responded too late"});
    call->request.not_after = static_cast<std::int64_t>(unsigned_in(result));
    return send(call, GrantVerb::start);
  }
  if (call->request.verb != GrantVerb::is_running) return finish(call, std::move(result));
  if (result != Value(true) || now >= call->wait_until || node_.is_stopping)
    return send(call, GrantVerb::read);
  const auto pause =
      std::clamp<std::chrono::nanoseconds>((now - call->began) / 10, min_grant_pause, max_grant_pause);
  send_later(call, GrantVerb::is_running, std::min<std::chrono::nanoseconds>(pause, call->wait_until - now));
}

void GrantCalls::on_error(const CallPtr& call, const Error& error) {
  const GrantRequest& request = call->request;
  const bool is_lost = error.code() == Errc::node_unreachable,
             may_pass = is_lost || error.code() == Errc::unavailable;
  if (is_lost && request.verb == GrantVerb::start) call->may_have_started = true;
  if (may_pass && !node_.is_stopping && node_.clock.now() + 2 * max_grant_pause < call->deadline)
    return send_later(call, request.start ? GrantVerb::ticket : request.verb, max_grant_pause);
  if (request.start && call->may_have_started)
    return finish(call, fail(start_outcome_unknown(*request.start, error)));
  finish(call, fail(may_pass ? grant_writer_missed(request, error) : error));
}

/// The service's next call must not arrive in the middle of a submission.
void GrantCalls::finish(const CallPtr& call, Result<Value> result) {
  --open_calls_[call->request.folder];
  node_.loop.post([call, outcome = std::move(result)]() mutable { call->reply(std::move(outcome)); });
}

}  // namespace p2p
