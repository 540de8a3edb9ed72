// BroadcastResults: the state of a broadcast while responses arrive: one row for each selected node from the
// start, in the order of the selectors, with the outcome or `waiting`. Does no I/O: it is fed the JSON
// objects of the API and returns text.
//
//   web-1  ok               12 ms  {"restarted":true}
//   db-1   timeout          30.0 s no response in 30 s
//   1 of 2 ok, 1 timeout
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/result.hpp"
#include "cli/output/table.hpp"

namespace p2p {

class BroadcastResults {
 public:
  /// How rows show a result; by default as JSON.
  std::string (*result_text)(const Value& result) = nullptr;

  /// One object of the API's stream: start, waiting, summary, or a row. Returns the index of a finished row.
  std::optional<std::size_t> apply(Value piece);
  /// A response of the API that came as one document instead of a stream.
  void apply_document(const Value& document);
  /// Ends the rows that still wait, because no more responses will come. Returns their indexes.
  std::vector<std::size_t> mark_unfinished(std::string_view outcome, const Error& why);

  [[nodiscard]] std::size_t total() const noexcept { return rows_.size(); }
  [[nodiscard]] std::size_t ok() const noexcept { return ok_; }
  /// Null until it has arrived.
  [[nodiscard]] const Value& summary() const noexcept { return summary_; }
  [[nodiscard]] const Value& row(std::size_t at) const { return rows_[at]; }

  /// Without a line end. Results and errors are cut to the width of the terminal.
  [[nodiscard]] std::string row_text(std::size_t at, const TableStyle& style) const;
  /// "2 of 3 ok, 1 timeout"
  [[nodiscard]] std::string count_text() const;
  /// All rows and the counts. With over 30 rows, or more than fit into `room` lines: a progress bar and only
  /// the rows that are not ok. No row moves from one call to the next.
  [[nodiscard]] std::string text(const TableStyle& style, std::size_t room) const;
  /// The same at the end. When the rows do not fit into `room` lines, those that are not ok come first, nodes whose results
  /// look the same share a row, and of the others there is only a number.
  [[nodiscard]] std::string final_text(const TableStyle& style, std::size_t room) const;
  /// The document that the API gives without streaming, with the rows known so far.
  [[nodiscard]] Value document() const;
  /// The command to look into the first node that did not respond; empty when all did.
  [[nodiscard]] std::string hint() const;

 private:
  std::string bar_text(const TableStyle& style, std::size_t room) const;
  std::string shown_result(std::size_t at, const TableStyle& style) const;
  std::string result_of_any_node(std::size_t at, const TableStyle& style) const;
  std::string line_text(const std::string& name, const std::string& outcome, const std::string& time,
                        const std::string& result, const TableStyle& style) const;

  std::vector<Value> rows_;            // in the order of the start
  std::vector<std::size_t> finished_;  // in the order they finished
  std::size_t ok_ = 0, name_width_ = 0;
  Value id_, summary_;
};

}  // namespace p2p
