// The kind of job that reboots machines. reboot.hpp has the steps on each of them.
#include "jobs/kinds/job_kind.hpp"

namespace p2p {
namespace {

class RebootKind final : public JobKind {
 public:
  [[nodiscard]] std::string_view name() const override { return "reboot"; }

  /// A machine that is still down may be lost, which must stop the job before further machines go down.
  [[nodiscard]] JobTraits traits(const JobSpec& spec) const override {
    return {.right = {.action = Action::reboot},
            .account = "root",
            .restarts_nodes = true,
            .reboots = true,
            .reboots_if_needed_now = of(spec).if_needed.value_or(false),
            .completes_batches = true,
            .time_to_return = spec.timeout.value_or(default_timeout),
            .time_for_services = spec.timeout.value_or(default_timeout),
            .away_notice = "waiting for the machine to return from its reboot",
            .lost_error =
                "the machine did not return within the time limit after its reboot; check it on its console"};
  }

  [[nodiscard]] Result<void> read(const Value& body, JobSpec& spec) const override {
    if (!body["reboot"].is_object()) return invalid_job("reboot: expected an object, which may be empty");
    RebootJob& reboot = spec.work.emplace<RebootJob>();
    for (const auto& [member, value] : body["reboot"].as_object()) {
      if (member == "check")
        reboot.check = text_in(value);
      else if (member != "if_needed")
        return invalid_job("reboot: unknown member " + member.substr(0, 64) +
                           "; expected check or if_needed");
      else if (value.kind() != Value::Kind::boolean)
        return invalid_job("reboot.if_needed: expected true or false");
      else
        reboot.if_needed = value.as_bool();
    }
    return {};
  }

  /// One machine at a time, and none after a failure.
  [[nodiscard]] Result<void> complete(JobSpec& spec) const override {
    spec.batch = spec.batch.value_or(Batch{1});
    spec.max_failures = spec.max_failures.value_or(Batch{0});
    spec.timeout = spec.timeout.value_or(default_timeout);
    if (spec.timeout->count() == 0) return invalid_job("timeout_ms: a reboot needs a time limit");
    if (spec.wait_offline) return invalid_job("wait_offline_ms: not valid with reboot");
    const std::optional<std::string>& check = of(spec).check;
    if (!check) return {};
    if (check->size() > max_job_command) return invalid_job("reboot.check: longer than 96 KiB");
    return check_shell_text(*check, "reboot.check");
  }

  void write(const JobSpec& spec, Value& request) const override {
    request.set("reboot", to_request(of(spec)));
  }

  [[nodiscard]] std::string text(const JobSpec& spec) const override {
    const RebootJob& reboot = of(spec);
    return (reboot.if_needed.value_or(false) ? "reboot if needed" : "reboot") +
           (reboot.check ? ", and check: " + *reboot.check : "");
  }

  void describe(const JobRecord& job, JobDescription& work) const override {
    work.reboot = of(job.spec);
    work.timeout = job.spec.timeout.value_or(default_timeout);
  }

  [[nodiscard]] Result<CallerPtr> admit(const JobSpec& spec, const Rights& rights, const CallerPtr& by,
                                        const Rights::Nodes& nodes) const override {
    Result<CallerPtr> admitted = JobKind::admit(spec, rights, by, nodes);
    if (!admitted || !spec.runbook.name.empty()) return admitted;
    return rights.admit_job(*admitted, {}, to_request(of(spec)), nodes);  // the check runs as root
  }

 private:
  static constexpr std::chrono::minutes default_timeout{10};

  static const RebootJob& of(const JobSpec& spec) { return std::get<RebootJob>(spec.work); }
};

}  // namespace

const JobKind& reboot_kind() {
  static const RebootKind kind;
  return kind;
}

}  // namespace p2p
