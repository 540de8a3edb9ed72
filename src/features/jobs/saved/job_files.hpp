// JobFiles: the records of jobs in the state directory, JOB.json, and reading them back with their logs after a restart.
//
// The file of a job on many machines is a Journal of its steps. Release 1.2.0 refuses such a file as a whole, so it never
// resumes a job from an outdated state.
//
// When a record cannot be saved, its job starts no further commands, and its user is told so. That promise must hold after
// a restart too, although the record on disk still has waiting nodes. So an empty file JOB.stopped is left beside it, for
// which even a full disk has room.
//
// In a folder that was restored from a backup, nodes that wait in a record may have run the command since. The file `origin`
// holds the inode and creation time of the empty file `anchor`, which no copy preserves; if they differ, those nodes are
// not started.
//
// Threads: any; all functions block. Lifetime: the state directory outlives it.
#pragma once

#include <filesystem>
#include <memory>
#include <string>
#include <vector>

#include "base/log/log.hpp"
#include "jobs/output/job_log.hpp"
#include "jobs/saved/job.hpp"
#include "state/journal.hpp"

namespace p2p {

class JobFiles {
 public:
  /// `folder`: relative to the state directory; it is created.
  [[nodiscard]] static Result<JobFiles> open(const StateDir& state, std::string folder);

  struct Loaded {
    JobRecord job;
    std::shared_ptr<JobLog> log;
  };
  /// The oldest first. Records that cannot be read are reported in `log`.
  [[nodiscard]] std::vector<Loaded> load(Log& log) const;

  [[nodiscard]] std::shared_ptr<JobLog> new_log(const std::string& job, std::uint64_t takeovers = 0) const;
  [[nodiscard]] Journal journal_of(const std::string& job) const { return {*state_, record_of(job)}; }
  /// Whether its steps may be appended. Call it on the main loop.
  [[nodiscard]] bool may_append(const JobRecord& job) const;
  /// SpareFiles::retry for a whole record.
  [[nodiscard]] Result<void> retry_in_spare(Result<void> attempt, const std::string& job,
                                            std::string_view record) const;
  /// Leaves JOB.stopped.
  [[nodiscard]] bool mark_stopped(const std::string& job) const;
  void remove(const std::string& job, JobLog& log) const;

 private:
  JobFiles(const StateDir& state, std::string folder, std::filesystem::path path)
      : state_(&state), folder_(std::move(folder)), path_(std::move(path)) {}

  [[nodiscard]] Result<JobRecord> read_record(const std::string& id) const;
  [[nodiscard]] bool is_restored() const;
  [[nodiscard]] Result<void> stop_restored_jobs(std::vector<Loaded>& all, Log& log) const;
  [[nodiscard]] Result<void> record_origin() const;
  [[nodiscard]] std::string record_of(const std::string& job) const { return folder_ + '/' + job + ".json"; }
  [[nodiscard]] std::filesystem::path mark_of(const std::string& job) const {
    return path_ / (job + ".stopped");
  }

  const StateDir* state_;
  std::string folder_;
  std::filesystem::path path_;
};

}  // namespace p2p
