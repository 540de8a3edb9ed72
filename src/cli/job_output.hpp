// JobOutput: takes the rows of GET /jobs/{id}/output, joins chunks into lines for JobPrinter or writes their exact bytes, and
// checks that nothing is missing.
//
// Every chunk has its offset in the output of its node, and the job's document has the totals. So a repeated chunk is
// skipped and a gap is noticed, wherever between the command and this program it arose.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "cli/job_printer.hpp"

namespace p2p {

enum class JobView { lines, groups, raw };

class JobOutput {
 public:
  /// A longer line is printed in pieces. That shows only when other output comes between them, or as `continues` in JSON.
  static constexpr std::size_t max_line_bytes = std::size_t{16} << 20;

  /// `job`: its document.
  JobOutput(CliContext& cli, const Value& job, JobView view);

  /// `bytes`: those that follow the row in a stream.
  void show(const Value& row, std::string_view bytes = {});
  /// The rows will be lines although the job has chunks, so bytes cannot be counted. Gaps still have their rows.
  void expect_lines() noexcept { expects_lines_ = true; }
  /// After the last row; prints the summary. `job`: the document at its end, or as it is now. Returns whether all of the
  /// output was printed.
  bool finish(Value job);
  /// The rest of the output cannot be read. Prints what has come and the error, and returns the exit status.
  [[nodiscard]] int abort(const Error& error);

  /// Where to continue after a broken connection.
  [[nodiscard]] std::int64_t resume_position() const noexcept;

 private:
  struct NodeOutput {
    std::uint64_t offset = 0, missing = 0;
    std::array<std::string, 2> unfinished;  // the last lines of stdout and stderr
    std::vector<Value> states;              // rows that were shown
  };

  void show_chunk(const Value& row, std::string_view bytes);
  void show_lines(std::string_view bytes, bool continues, std::string& unfinished);
  void show_text(const Value& row);
  void show_state(const Value& row);
  void end_lines(const std::string& node, NodeOutput& output);
  [[nodiscard]] std::string missing_text(const Value& job);

  CliContext& cli_;
  const JobView view_;
  const Value job_;
  JobPrinter printer_;
  std::map<std::string, NodeOutput> outputs_;
  std::int64_t position_ = 0, furthest_position_ = 0;
  bool has_chunks_ = false, has_gap_ = false, expects_lines_ = false;
};

}  // namespace p2p
