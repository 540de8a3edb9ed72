// OutputExcerpt: the lines of a program's output that best explain why it has ended. They are the start of its latest stack
// trace (without one, the start of its output), the last cause that the trace names, and the last lines. Pure.
//
// A stack trace is recognised in any language by its indented lines.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <string>

namespace p2p {

class OutputExcerpt {
 public:
  /// `line` ends with a line feed. An empty line, and a repetition of the previous one, is ignored.
  void add(std::string line);
  /// At most 22 lines. One such as "... 40 lines left out ..." stands for the others.
  [[nodiscard]] std::string text() const;
  /// Applies `change` to each line that is kept.
  void edit(const std::function<void(std::string& line)>& change);

 private:
  struct Line {
    std::uint64_t number = 0;  // from 1
    std::string text;
  };

  void note_frame();

  std::deque<Line> first_, cause_, last_;
  std::uint64_t count_ = 0;
  std::uint64_t last_frame_ = 0;  // the number of the latest indented line; 0: none
};

}  // namespace p2p
