#include "jobs/saved/job.hpp"

#include <algorithm>
#include <array>

#include "jobs/kinds/job_kind.hpp"
#include "jobs/output/job_output_rows.hpp"
#include "model/protocol_level.hpp"

namespace p2p {
namespace {

constexpr std::size_t max_shown_command = 4096, max_title = 300;
constexpr std::array<std::string_view, 7> node_statuses{"waiting",   "running",     "done",   "failed",
                                                        "cancelled", "unreachable", "skipped"};

template <std::size_t N>
std::size_t index_of(const std::array<std::string_view, N>& names, const Value& name) {
  const auto found = std::ranges::find_if(names, [&](std::string_view each) { return name == Value(each); });
  return found == names.end() ? 0 : static_cast<std::size_t>(found - names.begin());
}

std::int64_t number_of(const Value& value) {
  return value.kind() == Value::Kind::integer ? value.as_int() : 0;
}

/// Rows of earlier releases have no `outcome`.
Certainty certainty_of(const Value& row, JobNodeStatus status) {
  if (row["may_still_run"] == Value(true)) return Certainty::lost;
  if (row["outcome"] == Value("unknown") || row["unknown"] == Value(true)) return Certainty::unknown;
  if (row["was_off"] == Value(true)) return Certainty::was_off;
  const bool has_not_run = row["outcome"] == Value("not_run") || status == JobNodeStatus::skipped ||
                           status == JobNodeStatus::unreachable;
  return has_not_run ? Certainty::not_run : Certainty::ran;
}

Value outcomes_value(const std::map<std::string, std::string>& outcomes) {
  Value members = Value::object();
  for (const auto& [node, outcome] : outcomes) members.make_object().push_back({node, outcome});
  return members;
}

void read_node(const Value& row, JobNode& node) {
  node.status = static_cast<JobNodeStatus>(index_of(node_statuses, row["status"]));
  node.certainty = certainty_of(row, node.status);
  if (!row["return_code"].is_null()) node.return_code = number_of(row["return_code"]);
  node.duration_ms = number_of(row["duration_ms"]);
  node.last_line = text_in(row["last_line"]);
  node.error = text_in(row["error"]);
  node.protocol_level = std::max<std::int64_t>(1, number_of(row["protocol_level"]));
  node.output_bytes = unsigned_in(row["output_bytes"]);
  if (row["waited_for"] == Value(true)) node.absence = Absence::off;  // until the job has looked again
  node.call = row["call"];
  std::vector<std::string> services, warnings;
  if (read_job_texts(row, "services", services)) node.services.insert(services.begin(), services.end());
  if (read_job_texts(row, "warnings", warnings)) node.add_warnings(warnings);
  node.has_dropped_output = row["output_dropped"] == Value(true);
}

std::string runbook_title(const RunbookUse& runbook) {
  std::string title = "runbook " + runbook.name;
  if (runbook.params.is_object())
    for (const auto& [name, value] : runbook.params.as_object()) title += ' ' + name + '=' + text_in(value);
  return title;
}

std::optional<std::string> unless_empty(std::string_view text) {
  if (text.empty()) return std::nullopt;
  return std::string(text);
}

JobOptions shown_options(const JobSpec& spec) {
  JobOptions options{.runbook = spec.runbook.name,
                     .first = spec.first,
                     .wait_offline = spec.wait_offline,
                     .accept = spec.accept,
                     .is_forced = spec.is_forced,
                     .waits_for_jobs = spec.waits_for_jobs,
                     .keeps_available = spec.keeps_available,
                     .ignores_services = spec.ignores_services};
  if (!spec.runbook.name.empty()) options.params = spec.runbook.params;
  return options;
}

/// Release 1.5.0 may continue the job. It ignores `accept`, and accepts every outage unless it finds `keep_available`.
void save_acceptance(const JobSpec& spec, Value& saved) {
  if (!traits_of(spec).restarts_nodes) return;
  saved.set("accept", spec.accept.to_value()).set("withdraws_acceptance", spec.keeps_available);
  saved.set("keep_available", !accepted_by(spec).covers(Risk::Kind::outage));
}

Result<void> read_saved_acceptance(const Value& saved, JobSpec& spec) {
  if (auto read = read_job_acceptance(saved, spec.accept); !read) return read;
  const bool is_inherited = saved["accept"].is_null();
  spec.keeps_available = saved[is_inherited ? "keep_available" : "withdraws_acceptance"] == Value(true);
  if (is_inherited && !spec.keeps_available && traits_of(spec).reboots) spec.accept.add(Risk::Kind::outage);
  return {};
}

}  // namespace

std::string_view JobNode::outcome() const noexcept {
  if (!has_ended()) return {};
  switch (certainty) {
    case Certainty::ran: return status == JobNodeStatus::done ? "ok" : "failed";
    case Certainty::not_run:
    case Certainty::was_off: return "not_run";
    case Certainty::unknown:
    case Certainty::lost: break;
  }
  return "unknown";
}

void JobNode::leave_out(JobNodeStatus as, std::string why) {
  status = as;
  certainty = Certainty::not_run;
  error = std::move(why);
  warnings.clear();
}

bool JobNode::add_warnings(const std::vector<std::string>& texts) {
  constexpr std::size_t max_warnings = 20, max_warning = 400;  // they are part of the job's record
  const std::size_t before = warnings.size();
  for (const std::string& whole : texts) {
    const std::string text = shortened(whole, max_warning);
    if (warnings.size() > max_warnings || std::ranges::count(warnings, text) > 0) continue;
    warnings.push_back(warnings.size() < max_warnings ? text : "further warnings are left out");
  }
  return warnings.size() > before;
}

JobNodeRow JobNode::row() const {
  return {.id = id,
          .status = std::string(node_statuses[static_cast<std::size_t>(status)]),
          .outcome = unless_empty(outcome()),
          .return_code = return_code,
          .duration_ms = duration_ms,
          .last_line = unless_empty(last_line),
          .error = unless_empty(error),
          .output_bytes = output_bytes,
          .protocol_level = protocol_level,
          .was_off = certainty == Certainty::was_off,
          .may_still_run = certainty == Certainty::lost,
          .was_awaited = absence != Absence::none,
          .is_awaited = is_awaited(),
          .is_beside_job = is_beside_job,
          .goes_alone = goes_alone,
          .waits_for = status == JobNodeStatus::waiting && !is_awaited() ? waits_for : "",
          .services = {services.begin(), services.end()},
          .warnings = warnings,
          .call = call,
          .lacks_output = lacks_output(),
          .accepts_input = accepts_input && !has_ended()};
}

JobSummary JobRecord::summary(bool with_nodes) const {
  const auto count = [&](auto is) { return static_cast<std::uint64_t>(std::ranges::count_if(nodes, is)); };
  JobSummary job{
      .id = id,
      .command = text(),
      .status = std::string(job_statuses[static_cast<std::size_t>(status)]),
      .node_id = node_id,
      .by = by.subject,
      .started_at = started_at,
      .ended_at = unless_empty(ended_at),
      .total_count = nodes.size(),
      .success_count = count([](const JobNode& each) { return each.status == JobNodeStatus::done; }),
      .failed_count = count(&JobNode::has_failed),
      .unknown_count = count([](const JobNode& each) { return each.outcome() == "unknown"; }),
      .stopped_by = unless_empty(stopped_by),
      .retry_of = unless_empty(spec.retry_of),
      .protocol_level = protocol_level,
      .work = description(),
      .warning_count = count([](const JobNode& each) { return !each.warnings.empty(); }),
      .is_automatic = is_automatic(),
      .takeovers = takeovers,
      .rules = by.rules,
      .attempt = attempt,
      .successor = successor,
      .is_restored = is_restored};
  if (spec.wait_offline) {
    job.awaits_until = awaits_until();
    job.offline_count = count(&JobNode::is_awaited);
  }
  if (!with_nodes) return job;
  job.earlier_outcomes = earlier_outcomes;
  job.nodes.reserve(nodes.size());
  for (const JobNode& each : nodes) job.nodes.push_back(each.row());
  return job;
}

std::string JobRecord::text() const {
  return hides_text() ? shortened(runbook_title(spec.runbook), max_shown_command)
                      : kind_of(spec).text(spec).substr(0, max_shown_command);
}

Value JobRecord::shown_request() const { return hides_text() ? runbook_request(spec) : saved_request(spec); }

JobDescription JobRecord::description() const {
  const JobKind& kind = kind_of(spec);
  std::string title =
      shortened(spec.runbook.name.empty() ? kind.title(spec) : runbook_title(spec.runbook), max_title);
  std::ranges::replace(title, '\n', ' ');
  JobDescription work{.kind = std::string(kind.name()),
                      .title = std::move(title),
                      .name = spec.name,
                      .is_attached = spec.is_attached,
                      .options = shown_options(spec)};
  kind.describe(*this, work);
  if (hides_text() && work.reboot) work.reboot->check.reset();
  if (hides_text() && work.patch) work.patch->check.reset();
  return work;
}

Value JobRecord::audit_params() const {
  Value params{{"nodes", nodes.size()}};
  for (const Value options = to_response(shown_options(spec));
       const auto& [member, value] : options.as_object())
    params.set(member, value);
  kind_of(spec).audit(spec, params);
  if (spec.env.size() > 0) params.set("env", env_names(spec));
  if (!spec.retry_of.empty()) params.set("retry_of", spec.retry_of);
  return params;
}

std::vector<std::string> JobRecord::node_ids() const {
  std::vector<std::string> ids;
  ids.reserve(nodes.size());
  for (const JobNode& node : nodes) ids.push_back(node.id);
  return ids;
}

Value JobNode::to_saved() const {
  Value saved = to_response(row());
  if (!gaps.empty()) {
    Value pairs = Value::array();
    for (const auto& [begin, end] : gaps) pairs.push_back(Value::array({begin, end}));
    saved.set("gaps", std::move(pairs)).set("only_gaps", !has_dropped_output);
  }
  if (tunnels > 0) saved.set("tunnels", tunnels);
  if (lines > 0) saved.set("lines", lines);
  if (!instance.empty()) saved.set("instance", instance);
  return saved;
}

Value JobRecord::saved_state() const {
  return {{"status", job_statuses[static_cast<std::size_t>(status)]},
          {"node_id", node_id},
          {"takeovers", takeovers},
          {"ended_at", ended_at.empty() ? Value() : Value(ended_at)},
          {"stopped_by", stopped_by.empty() ? Value() : Value(stopped_by)},
          {"cancelled", is_cancelled},
          {"log_end", log_end},
          {"owes_report", owes_report},
          {"reported_count", reported_count},
          {"successor", successor},
          {"group", group},
          {"joining", is_joining}};
}

Value JobRecord::to_saved(bool with_nodes) const {
  Value saved = to_response(summary(false)), rows = Value::array();
  for (const Value state = saved_state(); const auto& [member, value] : state.as_object())
    saved.set(member, value);
  for (std::size_t i = 0; with_nodes && i < nodes.size(); ++i) rows.push_back(nodes[i].to_saved());
  if (with_nodes) saved.set("nodes", std::move(rows));
  save_acceptance(spec, saved);
  if (const auto* const shell = std::get_if<CommandJob>(&spec.work); shell != nullptr && shell->has_pipefail)
    saved.set("pipefail", true);
  Value scopes = Value::array();
  for (const Scope& scope : by.scopes) scopes.push_back(scope.text);
  saved.set("request", saved_request(spec))
      .set("earlier_outcomes", outcomes_value(earlier_outcomes))
      .set("restarts_nodes", traits_of(spec).restarts_nodes)
      .set("started_seconds", started_seconds)
      .set("runbook_digest", spec.runbook.digest)
      .set("caller", Value{{"subject", by.subject},
                           {"role", role_name(by.role)},
                           {"jti", by.jti},
                           {"amr", by.amr},
                           {"user_id", by.user_id},
                           {"credential", by.credential ? by.credential->to_value() : Value()},
                           {"scopes", std::move(scopes)}});
  return saved;
}

Result<JobRecord> JobRecord::from_saved(const Value& saved) {
  Result<JobSpec> spec = read_saved_request(saved["request"]);
  if (!spec) return fail(spec.error());
  JobRecord job;
  job.id = text_in(saved["job_id"]);
  job.node_id = text_in(saved["node_id"]);
  job.started_at = text_in(saved["started_at"]);
  job.ended_at = text_in(saved["ended_at"]);
  job.stopped_by = text_in(saved["stopped_by"]);
  job.is_cancelled = saved["cancelled"] == Value(true) || job.stopped_by == "cancel";
  job.log_end = unsigned_in(saved["log_end"]);
  job.group = text_in(saved["group"]);
  job.takeovers = unsigned_in(saved["takeovers"]);
  job.started_seconds = number_of(saved["started_seconds"]);
  job.status = static_cast<JobStatus>(index_of(job_statuses, saved["status"]));
  job.spec = *std::move(spec);
  job.spec.name = text_in(saved["name"]);
  job.spec.is_attached = saved["attached"] == Value(true);
  if (auto read = read_saved_acceptance(saved, job.spec); !read) return fail(read.error());
  if (auto* const shell = std::get_if<CommandJob>(&job.spec.work))
    shell->has_pipefail = saved["pipefail"] == Value(true);
  job.spec.is_forced = saved["force"] == Value(true);
  job.spec.waits_for_jobs = saved["wait_jobs"] == Value(true);
  job.spec.ignores_services = saved["ignore_services"] == Value(true);
  job.spec.runbook.digest = text_in(saved["runbook_digest"]);
  job.owes_report = saved["owes_report"].is_null() ? job.ended_at.empty() && !job.is_cancelled
                                                   : saved["owes_report"] == Value(true);
  job.reported_count = unsigned_in(saved["reported_count"]);
  job.attempt = unsigned_in(saved["attempt"]);
  job.is_restored = saved["restored"] == Value(true);
  job.successor = text_in(saved["successor"]);
  if (const Value& earlier = saved["earlier_outcomes"]; earlier.is_object())
    for (const auto& [node, outcome] : earlier.as_object())
      job.earlier_outcomes.emplace(node, text_in(outcome));
  const Value& caller = saved["caller"];
  job.by.subject = text_in(caller["subject"]);
  job.by.role = role_of(text_in(caller["role"]));
  job.by.jti = text_in(caller["jti"]);
  job.by.amr = text_in(caller["amr"]);
  job.by.expires = WallTime::max();
  job.by.credential = TokenOrigin::read(caller["credential"]);
  if (!job.by.credential && !job.is_automatic())  // saved by an earlier release
    job.by.credential = {job.by.subject, job.by.jti, WallTime(std::chrono::seconds(job.started_seconds))};
  job.by.user_id = number_of(caller["user_id"]);
  if (job.by.credential) job.by.rules = job.by.credential->rules;
  if (const Value& scopes = caller["scopes"]; scopes.is_array())
    for (const Value& scope : scopes.as_array()) job.by.scopes.push_back({text_in(scope)});
  if (job.id.empty() || !saved["nodes"].is_array())
    return fail(Errc::parse_error, "the file does not contain a saved job");
  for (const Value& row : saved["nodes"].as_array()) {
    JobNode& node = job.nodes.emplace_back();
    node.id = text_in(row["node_id"]);
    read_node(row, node);
    node.lines = unsigned_in(row["lines"]);
    node.instance = text_in(row["instance"]);
    node.is_beside_job = row["beside_job"] == Value(true);
    node.goes_alone = row["alone"] == Value(true) || node.is_beside_job ||
                      (node.id == job.node_id && traits_of(job.spec).restarts_nodes);
    for (std::size_t i = 0; i < row["gaps"].size(); ++i)
      node.gaps.emplace(unsigned_in(row["gaps"][i][0]), unsigned_in(row["gaps"][i][1]));
    if (row["only_gaps"] == Value(true)) node.has_dropped_output = false;
    node.tunnels = unsigned_in(row["tunnels"]);
  }
  // Release 1.2.0 shares a job only when it starts a command.
  const auto is_untouched = [](const JobNode& node) { return node.is_awaited() && node.instance.empty(); };
  job.is_joining = saved["joining"].is_null()
                       ? job.takeovers == 0 && std::ranges::all_of(job.nodes, is_untouched)
                       : saved["joining"] == Value(true);
  return job;
}

void JobNode::apply_row(const Value& row) {
  if (!has_ended()) read_node(row, *this);
}

std::size_t JobRecord::reachable_count() const {
  if (spec.wait_offline) return nodes.size();
  return static_cast<std::size_t>(
      std::ranges::count_if(nodes, [](const JobNode& each) { return each.certainty != Certainty::was_off; }));
}

std::size_t JobRecord::batch_size(std::size_t reachable) const {
  return spec.batch ? spec.batch->resolve(reachable, 1) : std::max<std::size_t>(1, reachable);
}

void JobRecord::skip(JobNode& node) const {
  node.leave_out(stopped_by == "cancel" ? JobNodeStatus::cancelled : JobNodeStatus::skipped, {});
}

void JobRecord::give_up(JobNode& node, std::string_view why) {
  node.status = JobNodeStatus::failed;
  node.certainty = Certainty::unknown;
  node.error = std::string("outcome unknown: ").append(why).append("; check the machine before you retry");
}

std::uint64_t JobRecord::unsuccessful_count() const noexcept {
  return static_cast<std::uint64_t>(std::ranges::count_if(
      nodes, [](const JobNode& each) { return each.has_ended() && each.status != JobNodeStatus::done; }));
}

bool JobRecord::has_undelivered_cancel() const noexcept {
  return is_cancelled && std::ranges::find(nodes, Certainty::lost, &JobNode::certainty) != nodes.end();
}

void JobRecord::end(std::string now) {
  if (ended_at.empty()) ended_at = std::move(now);
  const bool is_done =
      std::ranges::all_of(nodes, [](const JobNode& each) { return each.status == JobNodeStatus::done; });
  const bool is_unknown = std::ranges::find(nodes, Certainty::unknown, &JobNode::certainty) != nodes.end();
  status = is_done                  ? JobStatus::done
           : stopped_by == "cancel" ? JobStatus::cancelled
           : is_unknown             ? JobStatus::interrupted
                                    : JobStatus::failed;
}

}  // namespace p2p
