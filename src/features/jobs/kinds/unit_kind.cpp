// The kind of job that changes a unit of systemd, with one call of system.service_action on each machine. The machine keeps no
// record of that call, so it is never repeated, and its outcome is unknown when the response is lost.
#include <algorithm>
#include <array>

#include "jobs/kinds/job_kind.hpp"
#include "model/documents/known_members.hpp"
#include "model/failure_rule.hpp"
#include "model/may_have_run.hpp"

namespace p2p {
namespace {

CommandEnd unknown_unit_end(const std::string& why) {
  return {.certainty = Certainty::unknown,
          .error = "outcome unknown: " + why + "; check the unit before you retry"};
}

CommandEnd end_of_unit_error(const Error& error) {
  const std::string_view outcome = outcome_of(error);
  const bool is_away = outcome == "unreachable" || outcome == "dead";
  const bool is_refusal = outcome == "denied" || outcome == "no_such_method" ||
                          error.code() == Errc::invalid_params || error.code() == Errc::node_not_found;
  if (!may_have_run(error).value_or(!is_refusal) || error.detail()["reason"] == Value("action_not_begun"))
    return {.status = is_away ? JobNodeStatus::unreachable : JobNodeStatus::failed,
            .certainty = Certainty::not_run,
            .error = error.message(),
            .was_never_sent = is_away,
            .is_busy = error.code() == Errc::overloaded};
  const bool is_of_method = !may_have_run(error).has_value() &&
                            (error.code() == Errc::method_failed || error.code() == Errc::unavailable);
  return is_of_method ? CommandEnd{.error = error.message()} : unknown_unit_end(error.message());
}

/// The unit's log lines and its state, as an item of system.follow_command.
Value unit_output(const Value& result) {
  Value lines = Value::array();
  if (result["log"].is_array())
    for (const Value& line : result["log"].as_array())
      lines.push_back(Value{{"stream", "stderr"}, {"text", line}});
  if (!text_in(result["warning"]).empty())
    lines.push_back(Value{{"stream", "stderr"}, {"text", "warning: " + text_in(result["warning"])}});
  lines.push_back(
      Value{{"stream", "stdout"},
            {"text", text_in(result["active_state"]) + " (" + text_in(result["sub_state"]) + ')'}});
  return Value{{"lines", std::move(lines)}};
}

class UnitCall final : public MachineCall, private RpcCall {
 public:
  UnitCall(CommandCalls& calls, Where where, std::string node, RemoteCommandListener& job)
      : calls_(calls), where_(std::move(where)), node_(std::move(node)), job_(job) {}
  ~UnitCall() override {
    is_closed_ = true;
    calls_.loop.cancel(timer_);
    while (is_calling_) calls_.peers.cancel(*this);  // the second time it does not wait for the audit record
  }

  void start(Value params) override {
    params_ = std::move(params);
    after({}, [this] { send(); });
  }
  void resume() override {
    after({}, [this] {
      job_.on_end(where_.index,
                  unknown_unit_end("the node that stores the job was restarted or lost during the call"));
    });
  }
  void take_over(Value /*params*/, std::chrono::milliseconds /*age*/) override { resume(); }
  void cancel() override {
    if (!std::exchange(is_cancelled_, true) && is_calling_)
      after(time_to_finish, [this] { calls_.peers.cancel(*this); });
  }

 private:
  /// Cancelling the call would not stop systemd, so it is better to learn the outcome.
  static constexpr std::chrono::seconds time_to_finish{3};
  /// A machine runs eight systemctl at a time, and may refuse the one that reads the state after the action.
  static constexpr std::size_t max_calls_per_machine = 6;

  void after(std::chrono::milliseconds pause, Job step) {
    calls_.loop.cancel(timer_);
    timer_ = calls_.loop.post_at(calls_.loop.clock().now() + pause, std::move(step));
  }

  void send() {
    if (is_cancelled_)
      return job_.on_end(where_.index, {.status = JobNodeStatus::cancelled, .certainty = Certainty::not_run});
    if (calls_.open_calls.count(node_) >= max_calls_per_machine)
      return job_.on_end(
          where_.index,
          {.certainty = Certainty::not_run, .error = "other jobs are changing its units", .is_busy = true});
    CallRequest request;
    request.path = {"system", "service_action"};
    request.target = node_;
    request.params = params_;
    request.caller = where_.by;
    request.options.timeout_ns = std::chrono::nanoseconds(where_.timeout).count();
    request.options.trace = where_.trace;
    is_calling_ = true;
    calls_.open_calls.insert(node_);
    sent_at_ = calls_.loop.clock().now();
    calls_.peers.call(std::move(request), *this);
  }

  void on_result(Result<Value> result) override {
    if (std::exchange(is_calling_, false)) calls_.open_calls.erase(calls_.open_calls.find(node_));
    if (!is_closed_) after({}, [this, result = std::move(result)] { report(result); });
  }

  void report(const Result<Value>& result) {
    const Instant now = calls_.loop.clock().now();
    CommandEnd end = result ? end_of_result(*result) : end_of_unit_error(result.error());
    if (end.was_never_sent && now < where_.wait_until)
      return after(std::chrono::seconds(1), [this] { send(); });
    if (result) job_.on_output(where_.index, unit_output(*result));
    FanOutRow row = FanOutRow::of(node_, result);
    if (result && end.status != JobNodeStatus::done) row.outcome = failed_outcome;
    if (row.error && row.outcome == "cancelled") row.error->with("started", true);
    end.duration_ms = std::chrono::ceil<std::chrono::milliseconds>(now - sent_at_).count();
    row.duration_ms = static_cast<double>(end.duration_ms);
    end.call = row.take_value();
    job_.on_end(where_.index, std::move(end));
  }

  static CommandEnd end_of_result(const Value& result) {
    CommandEnd end{.error = text_in(result["reason"])};
    // systemctl was ended by the time limit, which does not stop systemd.
    if (const Value& code = result["return_code"]; code.kind() == Value::Kind::integer && code.as_int() < 0)
      return unknown_unit_end(end.error);
    if (result["success"] == Value(true) && end.error.empty()) end.status = JobNodeStatus::done;
    if (result["return_code"].kind() == Value::Kind::integer)
      end.return_code = result["return_code"].as_int();
    return end;
  }

  [[nodiscard]] std::string peer() const override { return "job " + where_.job; }

  CommandCalls& calls_;
  const Where where_;
  const std::string node_;
  RemoteCommandListener& job_;
  Value params_;
  Instant sent_at_{};
  Executor::TimerId timer_ = 0;
  bool is_calling_ = false, is_cancelled_ = false, is_closed_ = false;
};

class UnitKind final : public JobKind {
 public:
  [[nodiscard]] std::string_view name() const override { return "unit"; }

  [[nodiscard]] JobTraits traits(const JobSpec& spec) const override {
    return {.right = {.action = Action::unit, .object = of(spec).name},
            .changed_unit = of(spec).name,
            .quota = "unit job"};
  }

  [[nodiscard]] Result<void> read(const Value& body, JobSpec& spec) const override {
    const Value& unit = body["unit"];
    spec.work = UnitJob{text_in(unit["name"]), text_in(unit["action"])};
    const Result<void> known = check_known_members(unit, std::array<std::string_view, 2>{"name", "action"});
    return known ? known : invalid_job("unit: " + known.error().message() + "; it takes name and action");
  }

  /// Each machine checks the name.
  [[nodiscard]] Result<void> complete(JobSpec& spec) const override {
    constexpr std::array<std::string_view, 6> actions{"start",  "stop",   "restart",
                                                      "reload", "enable", "disable"};
    constexpr std::size_t max_name = 1024;
    if (of(spec).name.empty() || of(spec).name.size() > max_name)
      return invalid_job("unit.name: expected the name of a unit, such as nginx");
    if (std::ranges::count(actions, of(spec).action) == 0)
      return invalid_job("unit.action: expected start, stop, restart, reload, enable or disable");
    if (spec.wait_offline) return invalid_job("wait_offline_ms: not valid with unit");
    spec.batch = spec.batch.value_or(FanOutRules().batch);
    return {};
  }

  void write(const JobSpec& spec, Value& request) const override {
    request.set("unit", to_request(of(spec)));
  }
  [[nodiscard]] std::string text(const JobSpec& spec) const override {
    return "unit " + of(spec).action + ' ' + of(spec).name;
  }
  void describe(const JobRecord& job, JobDescription& work) const override {
    work.unit = of(job.spec);
    if (job.trace != TraceId()) work.trace_id = trace_text(job.trace);
  }

  /// The token keeps its scopes, so each call is checked against them, as in a broadcast.
  [[nodiscard]] Result<CallerPtr> admit(const JobSpec& spec, const Rights& rights, const CallerPtr& by,
                                        const Rights::Nodes& nodes) const override {
    if (!has_unit_scope(*by))
      return fail(Errc::forbidden,
                  "the token lacks the scope rpc:system/service_action, which admin:* does not include",
                  Value{{"reason", "scope"}, {"hint", "a unit job needs that scope and admin:broadcast"}});
    return rights.admit(by, traits_of(spec).right, nodes);
  }

  [[nodiscard]] std::unique_ptr<MachineCall> make_call(CommandCalls& calls, MachineCall::Where where,
                                                       const JobNode& node,
                                                       RemoteCommandListener& listener) const override {
    return std::make_unique<UnitCall>(calls, std::move(where), node.id, listener);
  }
  [[nodiscard]] Value call_params(const JobRecord& job, const JobNode& /*node*/) const override {
    return Value{{"service_name", of(job.spec).name}, {"action", of(job.spec).action}};
  }

 private:
  static const UnitJob& of(const JobSpec& spec) { return std::get<UnitJob>(spec.work); }
};

}  // namespace

const JobKind& unit_kind() {
  static const UnitKind kind;
  return kind;
}

}  // namespace p2p
