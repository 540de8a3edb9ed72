// LineBuffer: splits the body of a streamed response into lines, or into rows with attached bytes.
//
// Threads: one. Limits: an incomplete line may grow to `limit` bytes.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>

#include "client/p2p_client.hpp"
#include "model/byte_rows.hpp"

namespace p2p {

class LineBuffer {
 public:
  LineBuffer(LineHandler take, std::size_t limit, bool has_byte_rows)
      : take_(std::move(take)), limit_(limit), has_byte_rows_(has_byte_rows) {}
  enum class State { more, enough, too_long };
  State feed(std::string_view piece) {
    if (has_byte_rows_) return feed_rows(piece);
    const std::size_t searched = rest_.size();
    rest_ += piece;
    std::size_t start = 0;
    for (std::size_t end; (end = rest_.find('\n', std::max(start, searched))) != rest_.npos;
         start = end + 1) {
      const std::string_view line = std::string_view(rest_).substr(start, end - start);
      if (!line.empty() && !take_(line)) return State::enough;
    }
    rest_.erase(0, start);
    return rest_.size() > limit_ ? State::too_long : State::more;
  }
  /// Delivers a last line without a line end.
  void finish() {
    if (!rest_.empty() && !has_byte_rows_) take_(rest_);
  }

 private:
  State feed_rows(std::string_view piece) {
    std::string_view unread = rest_.append(piece);
    for (; const auto row = first_byte_row(unread); unread.remove_prefix(row->size()))
      if (!row->line.empty() && !take_(unread.substr(0, row->size()))) return State::enough;
    rest_.erase(0, rest_.size() - unread.size());
    return rest_.size() > limit_ ? State::too_long : State::more;
  }

  LineHandler take_;
  std::size_t limit_;
  bool has_byte_rows_;
  std::string rest_;
};

}  // namespace p2p
