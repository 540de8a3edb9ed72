// JobReading: one reader of a job's log. It turns the log's chunks of bytes into a row for each line, or passes them on.
//
// The position of a line, or of a slice of a large chunk, is where its bytes end in the log.
//
// Threads: as in system/node_jobs.hpp.
#pragma once

#include <memory>
#include <string_view>
#include <vector>

#include <system/node_jobs.hpp>

#include "jobs/output/job_feed.hpp"
#include "model/byte_rows.hpp"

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
  void add_part(const JobLog::Part& part, std::vector<Value>& rows);
  /// These three: `end` is the position after the row.
  void add_row(const ByteRow& stored, std::uint64_t end, std::vector<Value>& rows);
  void add_lines(const Value& chunk, std::string_view bytes, std::uint64_t end, std::vector<Value>& rows);
  void add_slices(const Value& chunk, std::string_view bytes, std::uint64_t end,
                  std::vector<Value>& rows) const;
  void add_gap(std::uint64_t until, std::string_view why, std::vector<Value>& rows) const;

  const std::shared_ptr<JobFeed> feed_;
  const system_service::JobQuery query_;
  std::uint64_t position_;
  std::uint64_t row_begin_ = 0;  // of a row at or before `position_`
  bool has_ended_ = false;
};

}  // namespace p2p
