// CopyReport: what cp shows: its progress, changed and failed files as they are reported, and a result for each node.
//
// Threads: any.
#pragma once

#include <mutex>
#include <string>
#include <vector>

#include "cli/cli_context.hpp"
#include "files/copy_listener.hpp"

namespace p2p {

class CopyReport {
 public:
  /// A document lists the changed and failed files of a node up to this size, and counts the others.
  static constexpr std::size_t max_listed_bytes = std::size_t{4} << 20;

  struct Options {
    bool is_dry_run = false;
    bool lists_files = false;     ///< also those that have changed, and not only those that have failed
    bool keeps_stdout = false;    ///< stdout has the file, so only failures are shown
    bool is_sandboxed = false;    ///< there is no --as
    std::uint64_t all_bytes = 0;  ///< for one node; 0: not known
  };
  struct Outcome {
    bool has_failed = false;
    bool used_source = false;  ///< data has been sent to it, or its source has failed
  };

  CopyReport(CliContext& cli, const std::vector<std::string>& nodes, Options options);

  /// Valid as long as the report.
  [[nodiscard]] CopyListener listener(std::size_t node);
  void set_source(std::size_t node, const std::string& source);
  /// Call it once for each node.
  Outcome finish_node(std::size_t node, const Result<void>& copied);
  /// Instead of `finish_node`, when an earlier batch has failed.
  void skip_node(std::size_t node);
  /// Redraws the line of progress, if stderr is a terminal.
  void show_progress();
  /// From outside, only while no node is being copied to or from.
  void clear_progress();
  /// Prints the summary or the document, and returns the exit status.
  [[nodiscard]] int finish();

 private:
  struct Row {
    std::string node, source{}, source_error{};
    std::uint64_t changed = 0, unchanged = 0, failed = 0, sent = 0, passed_on = 0;
    Value files = Value::array();
    std::size_t listed_bytes = 0;
    std::optional<Error> error{};
    bool is_skipped = false;  // documents count it as failed too, because its files are not in place

    [[nodiscard]] std::string_view status() const;
    [[nodiscard]] Value document() const;
  };
  void add_result(Row& row, const CopyMessage& result, const std::string& diff);
  void print_diff(std::string_view diff);
  void print_failure(const Row& row, const std::string& message);
  [[nodiscard]] bool prints_text() const;
  [[nodiscard]] std::string_view changed_word() const;

  CliContext& cli_;
  const Options options_;
  const Instant began_;
  std::mutex mutex_;  // guards the terminal and all below
  std::vector<Row> rows_;
  std::size_t finished_ = 0, name_width_ = 0;
  bool shows_progress_ = false, was_denied_ = false;
};

}  // namespace p2p
