// The kind of job that changes settings of nodes, with one request to each. The feature `settings` has the machine's side.
#include "config/managed_settings.hpp"
#include "config/shown_values.hpp"
#include "feature/settings_requests.hpp"
#include "jobs/kinds/job_kind.hpp"

namespace p2p {
namespace {

class ConfigCall final : public MachineCall {
 public:
  ConfigCall(CommandCalls& calls, Where where, std::string node, RemoteCommandListener& job)
      : calls_(calls), where_(std::move(where)), node_(std::move(node)), job_(job) {}

  void start(Value params) override {
    Peers& peers = calls_.peers;
    if (!calls_.is_up(node_)) return reporter()(Value{{"error", "the machine is off"}, {"code", "off"}});
    if (node_ != peers.self())
      return peers.request(change_settings_route,
                           {.node = node_, .body = std::move(params), .timeout = where_.timeout}, reporter());
    Caller self;
    self.subject = node_;
    for (const Peers::Handled& own : peers.handlers())
      if (own.route.pattern == change_settings_route.pattern) own.handler({self, params}, reporter());
  }
  void resume() override {
    reporter()(fail(Errc::unavailable, "the node that stores the job was restarted or lost"));
  }
  void take_over(Value /*params*/, std::chrono::milliseconds /*age*/) override { resume(); }
  void cancel() override {}  // the machine finishes or undoes its change within seconds

 private:
  NodeDone reporter() {
    return [this, &loop = calls_.loop, alive = std::weak_ptr(alive_)](const Result<Value>& response) {
      loop.post([this, alive, response] {
        if (!alive.expired()) job_.on_end(where_.index, end_of(response));
      });
    };
  }

  CommandEnd end_of(const Result<Value>& response) {
    if (!response)
      return {
          .certainty = Certainty::unknown,
          .error = "outcome unknown: " + response.error().message() + "; check it with `config show --node`"};
    const std::string code = text_in((*response)["code"]);
    const bool is_refusal =
        code == "invalid_params" || code == "forbidden" || code == "overloaded" || code == "off";
    if (!(*response)["lines"].is_array())
      return {.status = code == "off" ? JobNodeStatus::unreachable : JobNodeStatus::failed,
              .certainty = is_refusal ? Certainty::not_run : Certainty::ran,
              .error = text_in((*response)["error"]),
              .is_busy = code == "overloaded"};
    Value lines = Value::array();
    for (const Value& line : (*response)["lines"].as_array())
      lines.push_back(Value{{"stream", "stdout"}, {"text", text_in(line)}});
    job_.on_output(where_.index, Value{{"lines", std::move(lines)}});
    const auto took = std::chrono::ceil<std::chrono::milliseconds>(calls_.loop.clock().now() - began_);
    return {.status = JobNodeStatus::done,
            .return_code = 0,
            .duration_ms = took.count(),
            .changes = (*response)["changes"]};
  }

  CommandCalls& calls_;
  const Where where_;
  const std::string node_;
  RemoteCommandListener& job_;
  const Instant began_ = calls_.loop.clock().now();
  const std::shared_ptr<const void> alive_ = std::make_shared<int>();
};

class ConfigJobKind final : public JobKind {
 public:
  [[nodiscard]] std::string_view name() const override { return "config"; }
  [[nodiscard]] JobTraits traits(const JobSpec& /*spec*/) const override {
    return {.right = {.action = Action::run, .account = "root"}};
  }

  [[nodiscard]] Result<void> read(const Value& body, JobSpec& spec) const override {
    Result<Value> changes = stored_settings_of(body["config"]);
    if (!changes) return fail(changes.error());
    spec.work = ConfigJob{*std::move(changes)};
    return {};
  }
  [[nodiscard]] Result<void> complete(JobSpec& spec) const override {
    if (spec.wait_offline) return invalid_job("wait_offline_ms: not valid with config");
    spec.batch = spec.batch.value_or(Peers::request_rules.batch);
    return check_setting_changes(of(spec));
  }
  void write(const JobSpec& spec, Value& request) const override { request.set("config", of(spec)); }

  [[nodiscard]] std::string text(const JobSpec& spec) const override {
    std::string set, unset;
    for (const auto& [key, value] : of(spec).as_object())
      value.is_null() ? unset += ' ' + key : set += ' ' + key + '=' + text_in(value);
    return "config" + (set.empty() ? "" : " set" + set) + (unset.empty() ? "" : " unset" + unset);
  }
  void describe(const JobRecord& job, JobDescription& work) const override { work.config = of(job.spec); }

  /// The requests carry no token, so the scopes must permit commands on every machine.
  [[nodiscard]] Result<CallerPtr> admit(const JobSpec& spec, const Rights& rights, const CallerPtr& by,
                                        const Rights::Nodes& nodes) const override {
    if (by->role != Role::admin || !by->rules.empty())
      return fail(Errc::forbidden, "config: requires the admin role");
    return JobKind::admit(spec, rights, by, nodes);
  }

  [[nodiscard]] std::unique_ptr<MachineCall> make_call(CommandCalls& calls, MachineCall::Where where,
                                                       const JobNode& node,
                                                       RemoteCommandListener& listener) const override {
    return std::make_unique<ConfigCall>(calls, std::move(where), node.id, listener);
  }
  [[nodiscard]] Value call_params(const JobRecord& job, const JobNode& /*node*/) const override {
    return Value{{"actor", forwarded_actor(job.by)}, {"job", job.id}, {"config", of(job.spec)}};
  }

 private:
  static const Value& of(const JobSpec& spec) { return std::get<ConfigJob>(spec.work).changes; }
};

}  // namespace

const JobKind& config_kind() {
  static const ConfigJobKind kind;
  return kind;
}

}  // namespace p2p
