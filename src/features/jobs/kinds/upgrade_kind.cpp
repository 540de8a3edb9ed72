// The kind of job that replaces p2p_admin itself, returns to the version before, or deletes that version.
#include <algorithm>
#include <array>

#include "jobs/kinds/job_kind.hpp"
#include "jobs/kinds/upgrade_command.hpp"
#include "jobs/planning/job_plan.hpp"
#include "jobs/restarts/restart_rule.hpp"
#include "jobs/running/remote_command.hpp"
#include "model/documents/known_members.hpp"
#include "model/value_text.hpp"

namespace p2p {
namespace {

bool replaces_program(const UpgradeJob& upgrade) {
  return upgrade.action == "install" || upgrade.action == "rollback";
}

bool share_a_package(const UpgradeJob& one, const UpgradeJob& other) {
  return std::ranges::find_first_of(one.packages, other.packages) != one.packages.end();
}

/// A job that only waits for machines that are off does not compete.
Result<void> check_competing_upgrades(const UpgradeJob& upgrade, const JobSummaries& jobs) {
  for (const JobSummary& job : jobs) {
    const std::optional<UpgradeJob> other = upgrade_in(job.command);
    if (!other || !replaces_program(*other) || !job.is_running()) continue;
    const std::string& id = job.id;
    if (other->action == "rollback" && share_a_package(upgrade, *other))
      return fail(Errc::conflict,
                  "the job " + id + " is still rolling these packages back, and would undo this upgrade",
                  Value{{"hint", "p2p_admin jobs cancel " + id}});
    if (job.unfinished_count() > 0)
      return fail(Errc::conflict, "the job " + id + " is still upgrading machines",
                  Value{{"hint", "p2p_admin upgrade watch"}});
  }
  return {};
}

/// The steps before an upgrade job starts. Each waiting step keeps the object alive.
class UpgradePreparation : public std::enable_shared_from_this<UpgradePreparation> {
 public:
  UpgradePreparation(const JobRecord& plan, JobMachines machines, OtherJobs others, JobKind::Prepared done)
      : result_{plan.spec},
        nodes_(plan.node_ids()),
        machines_(std::move(machines)),
        others_(std::move(others)),
        done_(std::move(done)) {}

  void begin() {
    if (auto fit = check_coordinators(); !fit) return done_(fail(fit.error()));
    others_.list(then(upgrade().action == "rollback" ? &UpgradePreparation::find_what_to_undo
                                                     : &UpgradePreparation::check_machines));
  }

 private:
  static constexpr std::chrono::hours longest_check{1};

  UpgradeJob& upgrade() { return std::get<UpgradeJob>(result_.spec.work); }

  template <class T>
  std::function<void(const Result<T>&)> then(void (UpgradePreparation::*step)(const T&)) {
    return [self = shared_from_this(), step](const Result<T>& result) {
      result ? (*self.*step)(*result) : self->done_(fail(result.error()));
    };
  }

  /// Beyond the restart rule: a new version may not start, and a coordinator that is off cannot step in.
  Result<void> check_coordinators() {
    if (!replaces_program(upgrade())) return {};
    std::string stopped;
    bool restarts_one = false;
    for (const std::string& id : machines_.central()) {
      const JobMachine& central = machines_[id];
      const auto is_there = [&](const std::string& node) { return machines_[node].shares_machine(central); };
      if (central.is_coordinator && !central.is_up) stopped = id;
      if (central.is_coordinator && central.is_up && std::ranges::any_of(nodes_, is_there))
        restarts_one = true;
    }
    if (stopped.empty() || !restarts_one) return {};
    Result<void> allowed =
        result_.spec.accept.check({{.kind = Risk::Kind::cluster,
                                    .text = "the coordinator " + stopped +
                                            " is off, so it could not step in while another one restarts"}});
    if (!allowed)
      allowed.error().with("hint",
                           "start or remove it, or select only nodes on machines without a coordinator");
    return allowed;
  }

  /// Machines that are off check themselves when they return.
  void check_machines(const JobSummaries& jobs) {
    if (auto alone = check_competing_upgrades(upgrade(), jobs); !alone) return done_(fail(alone.error()));
    std::vector<std::string> live = nodes_;
    std::erase_if(live, [this](const std::string& id) { return !machines_[id].off_status.empty(); });
    if (upgrade().action != "install") return finish({});
    if (live.empty() || !upgrade().checks_machines) return finish(live);
    UpgradeJob check = upgrade();
    check.action = "check";
    check.is_prepared = true;
    others_.run({.work = std::move(check),
                 .select = selection_of(live),
                 .timeout = longest_check,
                 .name = result_.spec.name},
                then(&UpgradePreparation::on_checked));
  }

  /// A machine that has something to install prints it.
  void on_checked(const JobSummary& job) {
    std::vector<std::string> outdated;
    std::map<std::string, std::vector<std::string>> failures;
    for (const JobNodeRow& node : job.nodes) {
      if (node.status != "done")
        failures[node.error.value_or(node.last_line.value_or(node.status))].push_back(node.id);
      if (node.last_line) outdated.push_back(node.id);
    }
    if (failures.empty()) return finish(outdated);
    std::string message = "no machine was changed, because the check has failed";
    for (const auto& [why, ids] : failures) message += "; " + names_text(ids, ids.size()) + ": " + why;
    done_(fail(
        Errc::conflict, std::move(message),
        Value{
            {"check_job", job.id},
            {"hint", "check the package files, fix those machines, or leave them out with --node '!NAME'"}}));
  }

  void find_what_to_undo(const JobSummaries& listed) {
    JobSummaries jobs = listed;
    std::ranges::sort(jobs, std::greater(), &JobSummary::started_at);
    for (JobSummary& job : jobs) {
      const std::optional<UpgradeJob> other = upgrade_in(job.command);
      if (!other || other->action != "install") continue;
      if (upgrade().packages.empty()) upgrade().packages = other->packages;
      if (!share_a_package(upgrade(), *other)) continue;
      if (result_.spec.name.empty()) result_.spec.name = job.work.name;
      if (job.is_running() && !result_.spec.is_dry_run) unfinished_.push_back(std::move(job));
    }
    if (upgrade().packages.empty())
      return done_(fail(Errc::not_found, "no upgrade is among the jobs of the reachable nodes",
                        Value{{"hint", "name the new package to undo: p2p_admin upgrade rollback FILE"}}));
    cancel_next({});
  }

  /// They would install the packages again.
  void cancel_next(const Value& /*last*/) {
    if (cancelled_.size() == unfinished_.size()) {
      result_.cancelled_jobs = cancelled_;
      return finish({});
    }
    const JobSummary& job = unfinished_[cancelled_.size()];
    cancelled_.push_back(job.id);
    others_.cancel(job, then(&UpgradePreparation::cancel_next));
  }

  /// A node that roams may leave, and one that dials out is hard to repair.
  [[nodiscard]] int rank_as_canary(const std::string& id) const {
    const JobMachine& node = machines_[id];
    return !machines_.central_beside(id).empty() ? 0 : node.roams ? 1 : node.dials_out ? 2 : 3;
  }

  /// One worker with work to do goes first, and then the coordinators and hubs.
  void finish(const std::vector<std::string>& outdated) {
    upgrade().is_prepared = true;
    result_.spec.select = selection_of(nodes_);
    if (!replaces_program(upgrade())) return done_(std::move(result_));
    std::vector<std::string>& first = result_.spec.first;
    const auto canary =
        std::ranges::max_element(outdated, {}, [this](const std::string& id) { return rank_as_canary(id); });
    if (first.empty() && canary != outdated.end() && rank_as_canary(*canary) > 0) first.push_back(*canary);
    for (std::string& id : central_nodes(nodes_, machines_))
      if (first.size() < max_first_nodes && std::ranges::count(first, id) == 0)
        first.push_back(std::move(id));
    done_(std::move(result_));
  }

  PreparedJob result_;
  const std::vector<std::string> nodes_;
  const JobMachines machines_;
  const OtherJobs others_;
  const JobKind::Prepared done_;
  JobSummaries unfinished_;
  std::vector<std::string> cancelled_;
};

class UpgradeKind final : public JobKind {
 public:
  [[nodiscard]] std::string_view name() const override { return "upgrade"; }

  [[nodiscard]] JobTraits traits(const JobSpec& spec) const override {
    const UpgradeJob& upgrade = of(spec);
    return {.right = {.action = Action::run, .account = "root"},
            .restarts_nodes = replaces_program(upgrade),
            .downgrades = upgrade.action == "rollback",
            .runs_in_task = true,
            .has_rivals = upgrade.action == "install" || upgrade.action == "finish",
            .keeps_latest = upgrade.action == "install",
            .time_to_return = RemoteCommand::grace_for_detached,
            .time_for_locks = upgrade.timeout,
            .time_for_services = upgrade.timeout + upgrade.healthy_for};
  }

  [[nodiscard]] Result<void> read(const Value& body, JobSpec& spec) const override {
    constexpr std::array<std::string_view, 6> known{"action",         "packages",   "previous",
                                                    "healthy_for_ms", "timeout_ms", "check"};
    const Value& given = body["upgrade"];
    UpgradeJob& upgrade = spec.work.emplace<UpgradeJob>();
    if (!given["action"].is_null()) upgrade.action = text_in(given["action"]);
    for (const auto& [member, time] :
         {std::pair{"healthy_for_ms", &upgrade.healthy_for}, {"timeout_ms", &upgrade.timeout}}) {
      const std::chrono::milliseconds exact = time_in(given[member]).value_or(*time);
      if (exact.count() < 0 || exact > std::chrono::days(180))
        return invalid_job(std::string("upgrade.") + member +
                           ": expected whole milliseconds, at most 180 days");
      *time = std::chrono::ceil<std::chrono::seconds>(exact);
    }
    for (const Result<void>& valid :
         {check_known_members(given, known), read_job_texts(given, "packages", upgrade.packages),
          read_job_texts(given, "previous", upgrade.previous),
          read_job_flag(given, "check", upgrade.checks_machines)})
      if (!valid) return invalid_job("upgrade: " + valid.error().message());
    return {};
  }

  void recognise(JobSpec& spec) const override {
    const CommandJob* const command = std::get_if<CommandJob>(&spec.work);
    if (command == nullptr || command->form != CommandJob::Form::line || command->account != "root" ||
        command->has_input || command->working_dir || !spec.env.is_null() || !command->vars.empty())
      return;
    if (std::optional<UpgradeJob> upgrade = upgrade_in(command->text)) spec.work = *std::move(upgrade);
  }

  [[nodiscard]] Result<void> complete(JobSpec& spec) const override {
    UpgradeJob& upgrade = std::get<UpgradeJob>(spec.work);
    if (upgrade.is_prepared) return {};
    if (auto valid = check_packages(upgrade); !valid) return valid;
    if (!upgrade.checks_machines && !spec.is_dry_run && upgrade.keep.count() == 0 &&
        upgrade.action == "install")
      return invalid_job("upgrade.check: only a dry run may skip the check of the machines");
    if (!replaces_program(upgrade) || upgrade.keep.count() > 0) return {};
    const std::chrono::milliseconds wait = spec.wait_offline.value_or(std::chrono::days(30));
    spec.wait_offline = wait.count() == 0 ? std::nullopt : std::optional(wait);
    upgrade.keep = std::chrono::duration_cast<std::chrono::seconds>(wait) + std::chrono::days(1);
    spec.batch = spec.batch.value_or(Batch{.number = 10, .percent = true});
    spec.max_failures = spec.max_failures.value_or(Batch{0});
    spec.time_to_return = spec.time_to_return.value_or(2 * upgrade.timeout + time_to_restore);
    return {};
  }

  void write(const JobSpec& spec, Value& request) const override {
    request.set("as", "root").set("command", text(spec));
  }
  [[nodiscard]] std::string text(const JobSpec& spec) const override { return command_of_upgrade(of(spec)); }

  [[nodiscard]] std::string title(const JobSpec& spec) const override {
    const UpgradeJob& upgrade = of(spec);
    std::string line = upgrade.action == "install" ? "upgrade" : "upgrade " + upgrade.action;
    if (!spec.name.empty()) return line + ' ' + spec.name;
    for (const std::string& hash : upgrade.packages) line += ' ' + hash.substr(0, 12);
    return line;
  }

  void describe(const JobRecord& job, JobDescription& work) const override {
    work.account = "root";
    work.upgrade = of(job.spec);
    if (work.upgrade->action != "rollback") return;
    work.changed_count = std::ranges::count_if(job.nodes, [](const JobNode& node) {
      return node.last_line.starts_with("runs ");  // see packaging/upgrade/attempt.py
    });
  }

  [[nodiscard]] bool needs_preparation(const JobSpec& spec) const override { return !of(spec).is_prepared; }
  /// Each machine repeats its own check before it installs.
  void renew(JobSpec& spec) const override {
    UpgradeJob& upgrade = std::get<UpgradeJob>(spec.work);
    if (upgrade.action == "check") return;
    upgrade.is_prepared = upgrade.checks_machines = false;
    spec.first.clear();
  }
  void prepare(const JobRecord& plan, const JobMachines& machines, const OtherJobs& others,
               const Prepared& done) const override {
    std::make_shared<UpgradePreparation>(plan, machines, others, done)->begin();
  }
  [[nodiscard]] Result<void> check_rivals(const JobSpec& spec, const JobSummaries& jobs) const override {
    return check_competing_upgrades(of(spec), jobs);
  }

 private:
  /// Besides the time limit: for the installation, the restarts and a rollback.
  static constexpr std::chrono::minutes time_to_restore{15};
  static constexpr std::size_t max_packages =
      50;  // their command must fit into the member `command` of a job

  static const UpgradeJob& of(const JobSpec& spec) { return std::get<UpgradeJob>(spec.work); }

  static Result<void> check_packages(const UpgradeJob& upgrade) {
    if (!replaces_program(upgrade) && upgrade.action != "finish")
      return invalid_job("upgrade.action: expected install, rollback or finish");
    if (upgrade.action == "finish" && !upgrade.packages.empty())
      return invalid_job("upgrade.packages: not valid with the action finish");
    if (upgrade.action != "install" && !upgrade.previous.empty())
      return invalid_job("upgrade.previous: only valid with the action install");
    if ((upgrade.action == "install" && upgrade.packages.empty()) ||
        upgrade.packages.size() + upgrade.previous.size() > max_packages ||
        !std::ranges::all_of(upgrade.packages, is_sha256_text) ||
        !std::ranges::all_of(upgrade.previous, is_sha256_text))
      return invalid_job(
          "upgrade.packages, upgrade.previous: expected the SHA-256 hashes of 1 to 50 uploaded packages, in "
          "lower case");
    return {};
  }
};

}  // namespace

const JobKind& upgrade_kind() {
  static const UpgradeKind kind;
  return kind;
}

}  // namespace p2p
