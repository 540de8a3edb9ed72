// JobReading: one reader of a job's log. It turns the log's chunks of bytes into a row for each line, or passes them on.
//
// A line or a slice inside a chunk has the position of the chunk's row plus its own end within the chunk. The row is longer
// than its bytes, so these positions are unique and ascending.
//
// Threads: as in system/node_jobs.hpp.
#pragma once

#include <memory>
#include <string_view>
#include <vector>

#include <system/node_jobs.hpp>

#include "jobs/job_feed.hpp"

namespace p2p {

class JobReading final : public system_service::JobRows {
 public:
  JobReading(std::shared_ptr<JobFeed> feed, system_service::JobQuery query);
  JobReading(const JobReading&) = delete;
  JobReading& operator=(const JobReading&) = delete;
  /// On any thread. A callback of `notify` must have been removed before.
  ~JobReading() override;

  [[nodiscard]] std::vector<Value> next() override;
  [[nodiscard]] std::int64_t position() const override { return static_cast<std::int64_t>(position_); }
  [[nodiscard]] bool has_ended() const override { return has_ended_; }
  void notify(std::function<void()> callback) override;

 private:
  struct Span {  // of a row in the log
    std::uint64_t begin = 0, end = 0;
  };

  void add_part(const JobLog::Part& part, std::vector<Value>& rows);
  void add_row(std::string_view line, Span span, std::vector<Value>& rows);
  void add_lines(const Value& chunk, Span span, std::vector<Value>& rows);
  void add_slices(Value chunk, Span span, std::vector<Value>& rows) const;
  void add_gap(std::uint64_t until, std::string_view why, std::vector<Value>& rows) const;

  const std::shared_ptr<JobFeed> feed_;
  const system_service::JobQuery query_;
  std::uint64_t position_;
  bool has_ended_ = false;
};

}  // namespace p2p
