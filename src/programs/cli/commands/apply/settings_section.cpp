// [[settings]]: the values of `config set`. Each step is the job that `config set` or `config unset` would start.
#include <algorithm>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/interrupted.hpp"
#include "cli/commands/apply/file_section.hpp"
#include "cli/commands/apply/settings_plan.hpp"
#include "cli/commands/jobs/job_following.hpp"
#include "cli/output/cells.hpp"
#include "model/value_text.hpp"

namespace p2p {
namespace {

/// Its document at the end. The job continues while its node is unreachable.
Result<Value> await_settings_job(const std::string& id, const ApplyConnection& connection) {
  constexpr std::chrono::minutes longest_outage{5};
  constexpr std::chrono::milliseconds longest_pause{1000};
  NodeSession& session = connection.session;
  Instant last_response = connection.cli.clock.now();
  for (std::chrono::milliseconds pause{20};; pause = std::min(pause * 3 / 2, longest_pause)) {
    Result<Value> job = session.client().get(job_path(id));
    if (job && (*job)["status"] != Value("running")) return job;
    const Instant now = connection.cli.clock.now();
    if (job) {
      last_response = now;
    } else {
      const bool is_late =
          now - last_response > longest_outage || now >= session.deadline().value_or(Instant::max());
      const Errc code = job.error().code();
      const bool is_outage = code == Errc::node_unreachable || code == Errc::node_not_found ||
                             code == Errc::unavailable || code == Errc::draining || code == Errc::timeout;
      if (is_late || !is_outage) return job;
      session.fail_over();
    }
    if (!session.client().wait(pause)) return fail(interrupted_error());
  }
}

/// A machine that went off before the job started is no failure.
Result<void> check_settings_job(const Value& job, ApplyPlan& outcome) {
  if (job["status"] == Value("done")) return {};
  std::map<std::string, std::vector<std::string>> failures;
  bool has_off = false;
  for (std::size_t i = 0; i < job["nodes"].size(); ++i) {
    const Value& row = job["nodes"][i];
    const std::string id = cell_text(row["node_id"]);
    if (row["was_off"] == Value(true)) {
      has_off = true;
      outcome.remainders.push_back({Remainder::Kind::unknown, "machine " + id, "it is off"});
    } else if (row["status"] != Value("done")) {
      failures[cell_text(row[string_or_empty(row["error"]).empty() ? "status" : "error"])].push_back(id);
    }
  }
  if (failures.empty() && has_off) return {};
  std::string text = "the job has ended as " + cell_text(job["status"]);
  for (const auto& [why, ids] : failures) text += fmt::format("; {}: {}", names_text(ids), why);
  return fail(Errc::method_failed, text);
}

class SettingsSection final : public FileSection {
 public:
  [[nodiscard]] std::string_view name() const override { return "settings"; }
  [[nodiscard]] Value schema(Value& named) const override { return settings_entries_schema(named); }

  [[nodiscard]] Result<void> read(const TomlNode& node, const std::filesystem::path&, CliContext&) override {
    Result<std::vector<SettingsEntry>> entries = read_settings_entries(node);
    if (!entries) return fail(entries.error());
    entries_ = *std::move(entries);
    return {};
  }

  [[nodiscard]] Result<void> fetch(const ApplyConnection& connection, const NodeRows& machines) override {
    std::vector<std::string> ids;  // asking a machine that is off would delay the response
    for (const NodeRow& row : machines)
      if (!row.is_off()) ids.push_back(row.id);
    const Value select = Value::object().set("among", Array(ids.begin(), ids.end()));
    const Result<Value> response =
        connection.session.client().post("/cluster/config", Value::object().set("select", select));
    if (!response) return fail(response.error());
    known_ = read_cluster_settings(ids, *response);
    return {};
  }

  void describe(PlanInput& input) const override {
    std::ranges::move(secret_setting_commands(entries_, known_, input.future),
                      std::back_inserter(input.secret_commands));
  }

  [[nodiscard]] Result<void> plan(const PlanInput& input, ApplyPlan& plan) const override {
    return plan_settings(entries_, known_, input, plan);
  }

  /// Machines with different changes are in different jobs, and the pause between batches also separates those.
  [[nodiscard]] Result<void> prepare(const ApplyStep& step, const ApplyConnection& connection) override {
    const std::chrono::milliseconds pause(step.body["batch_wait_ms"].get<std::int64_t>(0));
    const bool follows_job = std::exchange(has_started_job_, true);
    if (follows_job && pause.count() > 0 && !connection.session.client().wait(pause))
      return fail(interrupted_error());
    return {};
  }

  /// The final comparison reports the restarts that are needed, and the values that are overridden.
  [[nodiscard]] Result<void> finish(const ApplyStep&, const Value& response,
                                    const ApplyConnection& connection, ApplyPlan& outcome) override {
    const std::string id = cell_text(response["job_id"]);
    const Result<Value> job = await_settings_job(id, connection);
    Result<void> ended = job ? check_settings_job(*job, outcome) : fail(job.error());
    if (!ended)
      ended.error().with("hint", fmt::format("{}: p2p_admin jobs attach {}",
                                             job ? "to see the job" : "the job may still be running", id));
    return ended;
  }

  [[nodiscard]] std::string exported(const ClusterModel& now, ApplyPlan& gaps) const override {
    return exported_settings(known_, now, gaps);
  }

 private:
  std::vector<SettingsEntry> entries_;
  ClusterSettings known_;
  bool has_started_job_ = false;
};

}  // namespace

std::unique_ptr<FileSection> make_settings_section() { return std::make_unique<SettingsSection>(); }

}  // namespace p2p
