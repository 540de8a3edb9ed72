#include "jobs/saved/job_files.hpp"

#include <algorithm>
#include <map>

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/files/unique_fd.hpp"
#include "base/json/json.hpp"
#include "jobs/running/job_progress.hpp"
#include "jobs/saved/job_text.hpp"
#include "model/byte_rows.hpp"
#include "state/cluster_keys.hpp"
#include "state/generation.hpp"
#include "state/restore_mark.hpp"
#include "state/spare_files.hpp"

namespace p2p {
namespace {

struct LoggedOutput {
  std::uint64_t bytes = 0, lines = 0;
};

void apply_logged_row(const Value& row, JobRecord& job, const JobProgress& nodes,
                      std::map<std::string, LoggedOutput>& outputs) {
  if (const auto index = nodes.find(text_in(row["node"]["node_id"])))
    job.nodes[*index].apply_row(row["node"]);
  if (const Value& lines = row["read"]; !lines.is_null())
    outputs[text_in(row["node_id"])].lines = unsigned_in(lines);
  if (const Value& size = row["size"]; !size.is_null() && row["late"].is_null())
    outputs[text_in(row["node_id"])].bytes = unsigned_in(row["offset"]) + unsigned_in(size);
  if (row.find("dropped") == nullptr) return;
  if (const auto index = nodes.find(text_in(row["node_id"]))) job.nodes[*index].has_dropped_output = true;
}

/// The log is written more often than the record but is not synced, so after a crash either may be the newer one. The
/// output of a running command is read again from where the log ends.
void apply_log(JobRecord& job, const JobLog& log) {
  std::map<std::string, LoggedOutput> outputs;
  const JobProgress saved(job);
  for (std::uint64_t at = 0;;) {
    const Result<JobLog::Part> part = log.read(at, at);
    if (!part || part->rows.empty()) break;
    at = part->begin + part->rows.size();
    for (std::string_view text = part->rows; const auto next = first_byte_row(text);
         text.remove_prefix(next->size()))
      if (const Result<Value> row = json::parse(next->line, saved_job_limits))
        apply_logged_row(*row, job, saved, outputs);
  }
  for (const std::size_t index : saved.running())  // the log may end with a row from before the start
    if (job.nodes[index].status == JobNodeStatus::waiting) job.nodes[index].status = JobNodeStatus::running;
  for (JobNode& node : job.nodes) {
    if (log.begin() > log.origin() && !outputs.contains(node.id)) continue;
    const LoggedOutput& logged = outputs[node.id];
    if (node.has_ended() && node.certainty != Certainty::lost) {
      node.has_dropped_output =
          node.has_dropped_output || (node.gaps.empty() && logged.bytes < node.output_bytes);
    } else {
      node.output_bytes = logged.bytes;
      node.lines = logged.lines;
    }
  }
  job.log_end = log.end();
}

bool has_lost_node(const JobRecord& job) {
  return std::ranges::find(job.nodes, Certainty::lost, &JobNode::certainty) != job.nodes.end();
}

/// False when no node of the job was waiting.
bool give_up_waiting_nodes(JobRecord& job) {
  bool has_waiting = false;
  for (JobNode& node : job.nodes) {
    if (node.status != JobNodeStatus::waiting) continue;
    has_waiting = true;
    JobRecord::give_up(node, "the job was restored from a backup, and the command may have run since");
  }
  return has_waiting;
}

}  // namespace

Result<JobFiles> JobFiles::open(const StateDir& state, std::string folder) {
  Result<std::filesystem::path> path = state.directory(folder);
  if (!path) return fail(path.error());
  return JobFiles(state, std::move(folder), *std::move(path));
}

std::vector<JobFiles::Loaded> JobFiles::load(Log& log) const {
  constexpr std::string_view ending = ".json";
  std::map<std::string, std::vector<std::uint64_t>> pieces;
  std::vector<std::string> ids;
  std::error_code failed;
  for (const auto& file : std::filesystem::directory_iterator(path_, failed)) {
    std::string name = file.path().filename().string(), job;
    std::uint64_t begin = 0;
    if (JobLog::parse_name(name, job, begin)) pieces[job].push_back(begin);
    if (name.ends_with(ending)) ids.push_back(name.substr(0, name.size() - ending.size()));
  }
  std::vector<Loaded> all;
  for (const std::string& id : ids) {
    Result<JobRecord> job = read_record(id);
    if (!job) {
      log.warn(
          "Jobs",
          "the job file {} in the state directory cannot be read, so this job is not listed or resumed: {}",
          record_of(id), job.error().message());
      continue;
    }
    std::ranges::sort(pieces[id]);
    auto rows = std::make_shared<JobLog>(path_, id, std::move(pieces[id]), job->log_end);
    if (job->ended_at.empty() || has_lost_node(*job)) apply_log(*job, *rows);
    all.push_back({*std::move(job), std::move(rows)});
  }
  std::ranges::sort(all, {}, [](const Loaded& each) -> const std::string& { return each.job.started_at; });
  Result<void> settled = is_restored() ? stop_restored_jobs(all, log) : Result<void>();
  if (settled) settled = record_origin();
  if (!settled)
    log.warn("Jobs",
             "the file {}/origin, with which the node detects jobs restored from a backup, cannot be saved: "
             "{}; check that the state directory is writable and has free space",
             folder_, settled.error().message());
  return all;
}

bool JobFiles::is_restored() const { return is_restored_folder(*state_, folder_); }

Result<void> JobFiles::stop_restored_jobs(std::vector<Loaded>& all, Log& log) const {
  Result<void> result;
  // `restore` has done this itself, but an archive may be unpacked by hand.
  if (const auto origin = state_->read(folder_ + "/origin"); origin && origin->reveal() != "restored\n")
    if (auto marked = mark_schedules_as_restored(*state_, identity_of_file(path_ / "anchor")); !marked)
      result = fail(marked.error());
  for (Loaded& each : all) {
    each.job.is_restored = true;
    if (give_up_waiting_nodes(each.job))
      log.warn(
          "Jobs",
          "job {} was restored from a backup, so it does not start on its remaining nodes; check whether "
          "the command has already run there before you use `jobs retry`",
          each.job.id);
    if (auto saved = journal_of(each.job.id).replace(json::dump(each.job.to_saved())); !saved) {
      (void)mark_stopped(each.job.id);
      result = saved;
    }
  }
  return result;
}

Result<void> JobFiles::record_origin() const {
  const auto anchor = state_->read_or_create(folder_ + "/anchor", [] { return Secret(); });
  if (!anchor) return fail(anchor.error());
  if (!is_restored() && state_->read(folder_ + "/origin")) return {};
  return state_->write(folder_ + "/origin", identity_of_file(path_ / "anchor"));
}

Result<JobRecord> JobFiles::read_record(const std::string& id) const {
  const Result<Secret> text = state_->read(record_of(id));
  Result<Array> entries = text ? Journal::parse(text->reveal(), saved_job_limits) : fail(text.error());
  if (!entries) return fail(entries.error());
  for (std::size_t i = 1; i < entries->size(); ++i)
    if (auto applied = JobText::apply((*entries)[i], entries->front()); !applied)
      return fail(applied.error());
  Result<JobRecord> job = JobRecord::from_saved(entries->front());
  if (job && job->id != id) return fail(Errc::parse_error, "it contains a different job id");
  std::error_code ignored;
  if (job && job->ended_at.empty() && job->stopped_by.empty() &&
      std::filesystem::exists(mark_of(id), ignored))
    job->stopped_by = "write_failed";
  return job;
}

std::shared_ptr<JobLog> JobFiles::new_log(const std::string& job, std::uint64_t takeovers) const {
  return std::make_shared<JobLog>(path_, job, std::vector<std::uint64_t>(),
                                  takeovers * JobLog::positions_per_keeper);
}

bool JobFiles::may_append(const JobRecord& job) const {
  constexpr std::size_t least_machines = 64;  // a smaller record has only a few blocks
  return job.nodes.size() >= least_machines && allow_journals(*state_);
}

Result<void> JobFiles::retry_in_spare(Result<void> attempt, const std::string& job,
                                      std::string_view record) const {
  return SpareFiles(path_).retry(std::move(attempt), state_->path() / record_of(job), record);
}

bool JobFiles::mark_stopped(const std::string& job) const {
  const UniqueFd mark(::open(mark_of(job).c_str(), O_WRONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600));
  const UniqueFd folder(::open(path_.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  return mark && folder && sync_file(folder.get(), path_.native());
}

void JobFiles::remove(const std::string& job, JobLog& log) const {
  std::error_code ignored;
  std::filesystem::remove(state_->path() / record_of(job), ignored);
  std::filesystem::remove(mark_of(job), ignored);
  log.remove();
}

}  // namespace p2p
