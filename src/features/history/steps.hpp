// Range: which minutes a request wants, and how many make one step. Steps: the records of a range, combined so that
// each step keeps its average and its peak. No I/O.
#pragma once

#include <chrono>
#include <cstddef>
#include <string_view>
#include <vector>

#include "base/result.hpp"
#include "base/time/clock.hpp"
#include "history/minute_record.hpp"

namespace p2p::history {

/// The parameters of a request; empty: the default.
struct RangeText {
  std::string_view since{}, until{}, step{};
};

struct Range {
  Minute first{}, last{};  ///< both are included
  std::chrono::minutes step{1};
  bool is_clamped = false;  ///< the request began before the oldest minute that is kept

  /// invalid_request for text that is not valid, and for a range in which no minute is kept.
  [[nodiscard]] static Result<Range> read(const RangeText& text, WallTime now);
};

class Steps {
 public:
  /// Steps begin at multiples of their length, so that a chart keeps its shape while time passes.
  explicit Steps(const Range& range);

  [[nodiscard]] const Range& range() const { return range_; }
  /// A record outside the range is ignored.
  void add(const MinuteRecord& record);
  void count_damaged_record() { ++damaged_records_; }

  /// The response of GET /cluster/nodes/{id}/history, without the members about the node.
  [[nodiscard]] Value document() const;

 private:
  Range range_;
  Minute start_;
  std::vector<Summaries> steps_;
  std::size_t damaged_records_ = 0;
};

}  // namespace p2p::history
