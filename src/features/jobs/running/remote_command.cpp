#include "jobs/running/remote_command.hpp"

#include <algorithm>

#include "jobs/restarts/restart_findings.hpp"
#include "jobs/running/job_vars.hpp"
#include "model/may_have_run.hpp"

namespace p2p {
namespace {

using std::chrono::seconds;

constexpr seconds probe_time{10}, start_time{30}, read_time{30}, stop_time{10};
constexpr seconds pause_between_tries{1}, pause_between_stops{5};
/// While the listener has no room, the other node is still called so often: without a reader it would drop output.
constexpr seconds keepalive_interval{10};
/// After a takeover. Later, a detached command that has run could have been forgotten by its node.
constexpr seconds time_to_start_for_other{240};
constexpr int max_starts = 5;
constexpr unsigned max_halvings = 4;

/// Whether the method has certainly not run, so that the error is final.
bool has_surely_not_run(const Error& error) {
  if (const std::optional<bool> known = may_have_run(error)) return !*known;
  switch (error.code()) {
    case Errc::node_unreachable:
    case Errc::timeout:
    case Errc::cancelled:
    case Errc::internal:
    case Errc::audit_unavailable: return false;
    default: return true;
  }
}

bool is_unreachable(const Error& error) {
  const std::string_view outcome = outcome_of(error);
  return outcome == "unreachable" || outcome == "dead";
}

CommandEnd refused_start(const Error& error) {
  return {.status = is_unreachable(error) ? JobNodeStatus::unreachable : JobNodeStatus::failed,
          .certainty = Certainty::not_run,
          .error = error.message(),
          .was_never_sent = is_unreachable(error),
          .is_busy = error.code() == Errc::overloaded,
          .is_locked = error.detail()["reason"] == Value("locked")};
}

CommandEnd reported_end(const Value& ended) {
  CommandEnd end{.error = text_in(ended["error"]),
                 .note = text_in(ended["note"]),
                 .duration_ms = static_cast<std::int64_t>(unsigned_in(ended["duration_ms"]))};
  if (ended["status"] == Value("done")) end.status = JobNodeStatus::done;
  if (ended["status"] == Value("cancelled")) end.status = JobNodeStatus::cancelled;
  if (ended["started"] == Value(false)) end.certainty = Certainty::not_run;
  if (ended["return_code"].kind() == Value::Kind::integer) end.return_code = ended["return_code"].as_int();
  end.has_skipped_reboot = ended["rebooted"] == Value(false);
  if (!read_job_texts(ended, "warnings", end.warnings))
    end.warnings = {"the machine's warnings cannot be read"};
  return end;
}

}  // namespace

RemoteCommand::RemoteCommand(CommandCalls& calls, Where where, const JobNode& node,
                             RemoteCommandListener& listener)
    : calls_(calls),
      where_(std::move(where)),
      node_(node.id),
      listener_(listener),
      window_(
          calls,
          [this](Value params) {
            return request("read_command", std::move(params.set("job", where_.job).set("attach", true)),
                           read_time);
          },
          [this] {
            if (state_ == State::reading_ahead) schedule(State::pausing, {}, &RemoteCommand::read_ahead);
          }),
      is_lost_(node.certainty == Certainty::lost),
      read_until_(node.output_bytes),
      first_start_(now()),
      known_since_(first_start_) {}

RemoteCommand::~RemoteCommand() {
  state_ = State::ended;
  calls_.loop.cancel(timer_);
  while (is_calling_)
    calls_.peers.cancel(*this);  // the second time it does not wait for the audit record either
}

void RemoteCommand::start(Value params) {
  params_ = std::move(params);
  may_start_again_ = true;
  if (where_.probes_first) return schedule(State::probing, {}, &RemoteCommand::send_probe);
  schedule(State::starting, {}, &RemoteCommand::send_start);
}

void RemoteCommand::resume() { schedule(State::pausing, {}, &RemoteCommand::retry); }

void RemoteCommand::take_over(Value params, std::chrono::milliseconds age) {
  params_ = std::move(params);
  may_start_again_ = true;
  known_since_ = first_start_ - age;
  startable_until_ = first_start_ + time_to_start_for_other;
  resume();
}

void RemoteCommand::cancel() {
  wants_stop_ = true;
  if (state_ != State::probing && state_ != State::starting && state_ != State::ended) send_stop();
}

void RemoteCommand::release() {
  if (!end_) return;
  const Value params{{"job", where_.job}, {"after", read_until_}, {"max_bytes", 0}, {"release", true}};
  calls_.peers.call(request("read_command", params, stop_time), "job", [](const Result<Value>&) {});
}

void RemoteCommand::proceed() {
  if (state_ == State::waiting_for_room) schedule(State::pausing, {}, &RemoteCommand::read_ahead);
  if (state_ == State::reading_ahead) window_.fill(read_until_);
}

void RemoteCommand::schedule(State state, std::chrono::milliseconds pause, void (RemoteCommand::*step)()) {
  state_ = state;
  calls_.loop.cancel(timer_);
  timer_ = calls_.loop.post_at(now() + pause, [this, step] {
    timer_ = 0;
    (this->*step)();
  });
}

CallRequest RemoteCommand::request(const char* method, Value params, std::chrono::nanoseconds timeout) const {
  CallRequest request;
  request.path = {"system", method};
  request.target = node_;
  request.params = std::move(params);
  request.caller = where_.by;
  request.options.timeout_ns = timeout.count();
  return request;
}

void RemoteCommand::call(const char* method, Value params, std::chrono::nanoseconds timeout) {
  is_calling_ = true;
  called_at_ = now();
  calls_.peers.call(request(method, std::move(params), timeout), *this);
}

void RemoteCommand::send_probe() {
  call("read_command", Value{{"job", where_.job}, {"after", 0}, {"max_bytes", 0}}, probe_time);
}

/// Any response will do; the usual one is that the node does not know the job.
void RemoteCommand::on_probe(const Result<Value>& result) {
  if (result || wants_stop_ || !(is_unreachable(result.error()) || result.error().code() == Errc::timeout))
    return schedule(State::starting, {}, &RemoteCommand::send_start);
  end({.status = JobNodeStatus::unreachable,
       .certainty = Certainty::not_run,
       .error = result.error().message(),
       .was_never_sent = true});
}

void RemoteCommand::send_start() {
  if (wants_stop_) return end({.status = JobNodeStatus::cancelled, .certainty = Certainty::not_run});
  Result<Value> params = with_var_values(calls_, node_, params_);
  // After a restart of this node, the other's release and labels may not be known yet.
  if (!params && !calls_.is_up(node_) && now() < where_.wait_until)
    return schedule(State::starting, pause_between_tries, &RemoteCommand::send_start);
  if (!params) return end({.certainty = Certainty::not_run, .error = "not run: " + params.error().message()});
  ++starts_;
  call("start_command", *std::move(params), start_time);
  if (!is_calling_) return;
  if (const std::size_t room = listener_.room(); room > 0) window_.read_with_start(room);
}

/// The command's end is the confirmation. Until then the stop is repeated with the reads.
void RemoteCommand::send_stop() {
  stop_sent_at_ = now();
  calls_.peers.call(request("stop_command", Value{{"job", where_.job}}, stop_time), "job",
                    [](const Result<Value>&) {});
}

void RemoteCommand::repeat_stop() {
  if (wants_stop_ && (!stop_sent_at_ || now() - *stop_sent_at_ >= pause_between_stops)) send_stop();
}

void RemoteCommand::read() {
  state_ = State::reading;
  repeat_stop();
  Value params{{"job", where_.job}, {"after", read_until_}, {"attach", true}};
  // After a failure it first asks for nothing, which the other node answers without waiting for output.
  const bool is_probe = is_lost_ || unreachable_since_.has_value();
  call("read_command", std::move(params.set("max_bytes", is_probe ? 0 : listener_.room() >> timeouts_)),
       read_time);
}

/// An error of the other node is confirmed by an ordinary read, since the window's may have overtaken the start.
void RemoteCommand::read_ahead() {
  while (const std::optional<Result<Value>> item = window_.take(read_until_)) {
    if (!*item) return item->error().code() == Errc::timeout ? on_read_failed(item->error()) : read();
    on_item(**item);
    if (end_) return end(*end_);
  }
  repeat_stop();
  state_ = State::reading_ahead;
  const bool has_room = listener_.room() > 0;
  if (has_room && timeouts_ == 0) window_.fill(read_until_);
  if (!window_.is_empty()) return;
  if (has_room) return read();
  schedule(State::waiting_for_room, keepalive_interval, &RemoteCommand::read);
}

void RemoteCommand::on_confirmed() {
  may_start_again_ = false;
  if (!std::exchange(is_confirmed_, true)) listener_.on_started(where_.index);
}

void RemoteCommand::on_item(const Value& item) {
  unreachable_since_.reset();
  if (std::exchange(is_lost_, false)) listener_.on_found(where_.index);
  on_confirmed();
  if (const Value& ended = item["ended"]; !ended.is_null()) end_ = reported_end(ended);
  read_until_ = std::max(read_until_, unsigned_in(item["next"]));
  listener_.on_output(where_.index, item);
}

void RemoteCommand::on_result(Result<Value> result) {
  is_calling_ = false;
  if (state_ == State::ended) return;
  if (state_ == State::probing) return on_probe(result);
  if (state_ == State::starting) return on_start(result);
  if (result && timeouts_ > 0 && now() - called_at_ < pause_between_tries) --timeouts_;
  if (result) {
    const std::uint64_t before = read_until_;
    on_item(*result);
    window_.note(*result, read_until_ - before, now() - called_at_);
  }
  if (end_) return end(*end_);
  if (result) return schedule(State::pausing, {}, &RemoteCommand::read_ahead);
  on_read_failed(result.error());
}

void RemoteCommand::on_start(const Result<Value>& result) {
  if (result) {
    if (const std::string warning = text_in((*result)["warning"]); !warning.empty())
      listener_.on_warning(where_.index, warning);
    on_confirmed();
    return schedule(State::pausing, {}, &RemoteCommand::read_ahead);
  }
  window_.clear();
  if (!has_surely_not_run(result.error()) || (!start_error_.empty() && is_unreachable(result.error()))) {
    start_error_ = result.error().message();
    unreachable_since_ = called_at_;
  } else {
    // The node was known when the job began: after a restart, the nodes or their services are not all there yet.
    const Error& error = result.error();
    const bool is_starting = error.code() == Errc::node_not_found ||
                             (error.code() == Errc::unavailable && may_have_run(error) == false);
    const bool may_come = (is_starting && now() - first_start_ < grace_after_restart) ||
                          (is_unreachable(error) && now() < where_.wait_until);
    if (!may_come) return end(refused_start(error));
    --starts_;
    return schedule(State::starting, pause_between_tries, &RemoteCommand::send_start);
  }
  schedule(State::pausing, {}, &RemoteCommand::read);
}

void RemoteCommand::on_read_failed(const Error& error) {
  if (error.code() == Errc::not_found) return on_not_found(error);
  if (error.code() == Errc::forbidden)
    return end({.certainty = Certainty::unknown, .error = "outcome unknown: " + error.message()});
  if (error.code() == Errc::timeout) timeouts_ = std::min(timeouts_ + 1, max_halvings);
  on_unreachable(error);
}

/// The other node does not know the command: the start did not arrive, or the node has been restarted since.
void RemoteCommand::on_not_found(const Error& error) {
  if (error.detail()["reason"] == Value("task_is_gone"))
    return end({.certainty = Certainty::unknown, .error = "outcome unknown: " + error.message()});
  const std::chrono::milliseconds uptime(unsigned_in(error.detail()["uptime_ms"]));
  if (!may_start_again_ || now() > startable_until_ || uptime <= now() - known_since_)
    return end({.certainty = Certainty::unknown,
                .error =
                    "outcome unknown: this node or the node that stores the job was restarted before the "
                    "command's result was recorded; check whether the command took effect before you retry"});
  unreachable_since_.reset();
  if (!is_lost_ && !wants_stop_ && starts_ < max_starts)
    return schedule(State::starting, pause_between_tries, &RemoteCommand::send_start);
  if (wants_stop_) return end({.status = JobNodeStatus::cancelled, .certainty = Certainty::not_run});
  end({.status = is_lost_ ? JobNodeStatus::unreachable : JobNodeStatus::failed,
       .certainty = Certainty::not_run,
       .error = "the command did not start: " + start_error_});
}

std::chrono::milliseconds RemoteCommand::grace() const {
  const bool is_overdue = where_.timeout.count() > 0 && now() > first_start_ + where_.timeout;
  if (wants_stop_ || is_overdue) return short_grace;
  if (calls_.dials_out(node_))
    return std::max<std::chrono::milliseconds>(where_.time_to_return, grace_for_dial_out);
  if (where_.time_to_return.count() > 0) return where_.time_to_return;
  return calls_.is_up(node_) ? long_grace : short_grace;
}

void RemoteCommand::on_unreachable(const Error& error) {
  if (!unreachable_since_) unreachable_since_ = now();
  if (!is_lost_ && now() - *unreachable_since_ >= short_grace && grace() > long_grace &&
      std::exchange(reported_absence_, unreachable_since_) != unreachable_since_)
    listener_.on_away(where_.index);
  stop_sent_at_.reset();
  schedule(State::pausing, pause_between_tries, &RemoteCommand::retry);
  if (is_lost_ || now() < where_.wait_until || now() - *unreachable_since_ < grace()) return;
  is_lost_ = true;
  listener_.on_end(
      where_.index,
      {.status = JobNodeStatus::unreachable,
       .certainty = Certainty::lost,
       .error = "outcome unknown: the node became unreachable, and the command may still be running there (" +
                error.message() + ')'});
}

void RemoteCommand::retry() {
  if (is_lost_ && !calls_.is_up(node_))
    return schedule(State::pausing, pause_between_tries, &RemoteCommand::retry);
  read();
}

void RemoteCommand::end(CommandEnd end) {
  // A start that is still in the network is refused then.
  if (end.certainty == Certainty::not_run && !start_error_.empty()) {
    send_stop();
    end.is_busy = false;
  }
  state_ = State::ended;
  window_.clear();
  params_ = Value();
  listener_.on_end(where_.index, std::move(end));
}

}  // namespace p2p
