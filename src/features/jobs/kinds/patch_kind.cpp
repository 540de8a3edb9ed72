// The kind of job that installs the machines' own updates. packaging/patch does that, and reboot.hpp has the steps around it.
#include <array>

#include "jobs/kinds/job_kind.hpp"
#include "jobs/restarts/restart_findings.hpp"
#include "jobs/running/remote_command.hpp"
#include "model/documents/known_members.hpp"

namespace p2p {
namespace {

class PatchKind final : public JobKind {
 public:
  [[nodiscard]] std::string_view name() const override { return "patch"; }

  [[nodiscard]] JobTraits traits(const JobSpec& spec) const override {
    const PatchJob& patch = of(spec);
    return {.right = {.action = Action::run, .account = "root"},
            .account = "root",
            .restarts_nodes = patch.reboot,
            .reboots = patch.reboot,
            .completes_batches = !patch.preview,
            .runs_in_task = true,
            .time_to_return = patch.reboot ? patch.reboot_timeout : RemoteCommand::grace_for_detached,
            .time_for_services = patch.reboot_timeout,
            .away_notice = "waiting for the machine to return"};
  }

  [[nodiscard]] Result<void> read(const Value& body, JobSpec& spec) const override {
    constexpr std::array<std::string_view, 5> known{"security", "reboot", "preview", "check",
                                                    "reboot_timeout_ms"};
    const Value& given = body["patch"];
    PatchJob& patch = spec.work.emplace<PatchJob>();
    for (const Result<void>& valid :
         {check_known_members(given, known), read_job_flag(given, "security", patch.security),
          read_job_flag(given, "reboot", patch.reboot), read_job_flag(given, "preview", patch.preview)})
      if (!valid) return invalid_job("patch: " + valid.error().message());
    if (!given["check"].is_null()) patch.check = text_in(given["check"]);
    patch.reboot_timeout = time_in(given["reboot_timeout_ms"]).value_or(patch.reboot_timeout);
    return {};
  }

  [[nodiscard]] Result<void> complete(JobSpec& spec) const override {
    PatchJob& patch = std::get<PatchJob>(spec.work);
    if (patch.preview) {
      patch = {.security = patch.security, .preview = true};
      spec.is_forced = spec.waits_for_jobs = spec.ignores_services = false;
    } else {
      spec.batch = spec.batch.value_or(Batch{.number = 10, .percent = true});
      spec.max_failures = spec.max_failures.value_or(Batch{0});
    }
    spec.timeout = spec.timeout.value_or(std::chrono::hours(1));
    if (patch.reboot_timeout < std::chrono::seconds(1) || patch.reboot_timeout > std::chrono::days(1))
      return invalid_job(
          "patch.reboot_timeout_ms (--reboot-timeout): expected a time from 1 second to a day");
    if (!patch.check) return {};
    if (patch.check->size() > max_job_command) return invalid_job("patch.check: longer than 96 KiB");
    return check_shell_text(*patch.check, "patch.check");
  }

  void write(const JobSpec& spec, Value& request) const override {
    request.set("patch", to_request(of(spec)));
  }

  [[nodiscard]] std::string text(const JobSpec& spec) const override {
    const PatchJob& patch = of(spec);
    return std::string(patch.preview ? "preview" : "install") +
           (patch.security ? " security updates" : " all updates") +
           (patch.reboot ? ", reboot if needed" : "") + (patch.check ? ", and check: " + *patch.check : "");
  }

  void describe(const JobRecord& job, JobDescription& work) const override {
    work.patch = of(job.spec);
    work.account = "root";
    work.timeout = job.timeout();
  }

  [[nodiscard]] Result<CallerPtr> admit(const JobSpec& spec, const Rights& rights, const CallerPtr& by,
                                        const Rights::Nodes& nodes) const override {
    if (spec.runbook.name.empty() && (by->role != Role::admin || !by->rules.empty()))
      return fail(Errc::forbidden, "patch: requires the admin role");
    return JobKind::admit(spec, rights, by, nodes);
  }

 private:
  static const PatchJob& of(const JobSpec& spec) { return std::get<PatchJob>(spec.work); }
};

}  // namespace

const JobKind& patch_kind() {
  static const PatchKind kind;
  return kind;
}

}  // namespace p2p
