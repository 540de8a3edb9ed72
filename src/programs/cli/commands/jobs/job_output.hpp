// JobOutput: takes the rows of GET /jobs/{id}/output, joins chunks into lines for JobPrinter or writes their exact bytes, and
// checks that nothing is missing.
//
// Every chunk has its offset in the output of its node, and the job's document has the totals. So a repeated chunk is
// skipped and a gap is noticed, wherever between the command and this program it arose.
//
// JobPrinter: writes the output of a job in the format that the user chose: lines with the node in front, identical outputs
// once, or a JSON or YAML document that is written row by row.
//
//   web-1 | active
//   db-1  | inactive
//
// Text of the nodes cannot control the terminal (job_text.hpp).
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cli/cli_context.hpp"
#include "cli/commands/jobs/job_groups.hpp"

namespace p2p {

/// One stream of one node.
struct OutputSource {
  std::string node;
  bool is_stderr = false;
  bool operator==(const OutputSource&) const = default;
};

struct OutputLine {
  std::string_view text;  ///< without its line end
  std::int64_t position = 0;
  bool is_plain = false;   ///< known to be printable ASCII
  bool continues = false;  ///< a piece of a line that is too long to be held
};

class JobPrinter {
 public:
  /// `job`: its document.
  JobPrinter(CliContext& cli, const Value& job, bool groups);

  /// Lines belong to the source that was set last. They are buffered until `flush`, or until the source changes.
  void set_source(const OutputSource& source);
  void add_line(const OutputLine& line);
  void flush();
  /// Whether a line of binary data was written as text to a file or a pipe, from which its bytes cannot be recovered.
  [[nodiscard]] bool has_altered_binary() const noexcept { return has_altered_binary_; }

  /// A row that is not output of a command: a notice with `text`, or the state of a node.
  void add_row(const Value& row);
  /// `members`: of the document besides `output`: `job`, perhaps `error`. An error when output is missing from the groups.
  [[nodiscard]] Result<void> finish(const Value& members);

  /// Whether a document has been begun on stdout, so that an error has to become one of its members.
  [[nodiscard]] bool has_open_document() const noexcept {
    return rows_ > 0 && cli_.output != OutputFormat::ndjson;
  }

 private:
  [[nodiscard]] std::string label(const OutputSource& source) const;
  void begin_row();
  void add_document_row(const Value& row);
  void add_json_line(const OutputLine& line);
  void finish_document(const Value& members);

  CliContext& cli_;
  std::map<std::string, std::size_t> colours_;  // by node
  std::size_t width_ = 0;                       // of the names
  std::optional<JobGroups> groups_;
  OutputSource source_;
  std::string prefix_;  // of the source's lines: its label, or members of JSON
  std::string buffer_;
  bool is_inside_line_ = false, has_altered_binary_ = false;
  std::uint64_t rows_ = 0;  // of the document
};

enum class JobView { lines, groups, raw, summary };

class JobOutput {
 public:
  /// A longer line is printed in pieces. That shows only when other output comes between them, or as `continues` in JSON.
  static constexpr std::size_t max_line_bytes = std::size_t{16} << 20;

  /// `job`: its document.
  JobOutput(CliContext& cli, const Value& job, JobView view);

  /// `bytes`: those that follow the row in a stream.
  void show(const Value& row, std::string_view bytes = {});
  /// After the last row; prints the summary. `job`: the document at its end, or as it is now. Returns whether all of the
  /// output was printed, and whether binary output is unaltered.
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
    bool has_sandbox_error = false;
  };

  void show_chunk(const Value& row, std::string_view bytes);
  void show_lines(std::string_view bytes, bool continues, std::string& unfinished);
  void show_text(const Value& row);
  void show_state(const Value& row);
  void end_lines(const std::string& node, NodeOutput& output);
  [[nodiscard]] std::string missing_text(const Value& job);
  [[nodiscard]] bool has_failed_in_sandbox(const Value& job);

  CliContext& cli_;
  const JobView view_;
  const Value job_;
  JobPrinter printer_;
  std::map<std::string, NodeOutput> outputs_;
  std::int64_t position_ = 0, furthest_position_ = 0;
  bool has_chunks_ = false, has_gap_ = false;
  bool has_only_lines_ = false;  // raw output of a job of release 1.1.0
  bool is_altered_ = false;      // raw output in which a secret was masked
};

}  // namespace p2p
