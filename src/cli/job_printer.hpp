// JobPrinter: writes the output of a job in the format that the user chose: lines with the node in front, identical outputs
// once, or a JSON or YAML document that is written row by row.
//
//   web-1 | active
//   db-1  | inactive
//
// Text of the nodes cannot control the terminal (job_text.hpp).
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "cli/cli_context.hpp"
#include "cli/job_groups.hpp"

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
  bool is_inside_line_ = false;
  std::uint64_t rows_ = 0;  // of the document
};

}  // namespace p2p
