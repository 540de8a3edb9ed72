// OutputPage: the rows of a job's output that fit into one result. A line that is longer than a page is split into rows with
// `continues`, and the cursor is then "POSITION:OFFSET" instead of a row's position.
//
// Pure. Threads: any.
#pragma once

#include <cstddef>
#include <cstdint>

#include <p2p/value.hpp>

namespace p2p::mcp {

class OutputPage {
 public:
  /// `cursor` is the tool's argument `after`. An invalid one is passed on to the route, which refuses it.
  explicit OutputPage(Value cursor);

  /// Adds the rows of a response of GET /jobs/{id}/output. False if the page is full and some remain.
  [[nodiscard]] bool add(const Value& response);

  /// For the next request to the route.
  [[nodiscard]] Value after() const;
  /// For the next call of the tool.
  [[nodiscard]] Value next() const;
  [[nodiscard]] const Array& rows() const noexcept { return rows_; }

 private:
  bool add_row(Value row);

  Value position_;
  std::size_t offset_ = 0;  // how much of the row at `position_` was returned; 0: all
  Array rows_;
  std::size_t bytes_ = 1;
};

}  // namespace p2p::mcp
