#include "runner/output_excerpt.hpp"

#include <algorithm>
#include <map>
#include <utility>

#include <fmt/format.h>

namespace p2p {
namespace {

constexpr std::size_t max_first_lines = 6, max_cause_lines = 3, max_last_lines = 10, max_excerpt_line = 2048;
constexpr std::size_t lines_before_trace = 2;     // the exception, and what the program says about it
constexpr std::uint64_t max_lines_in_trace = 10;  // unindented ones; after more, a new trace begins
constexpr std::uint64_t max_trace_age = 200;      // in lines; an older trace has not ended the program

/// The JVM starts each line about its own crash with '#'.
bool is_frame(std::string_view line) {
  return line.starts_with(' ') || line.starts_with('\t') || line.starts_with('#');
}

}  // namespace

void OutputExcerpt::add(std::string line) {
  if (line.size() > max_excerpt_line) line = "(a long line; see the log)\n";
  if (line == "\n" || (!last_.empty() && last_.back().text == line)) return;
  ++count_;
  if (is_frame(line)) note_frame();
  const Line numbered{count_, std::move(line)};
  if (first_.size() < max_first_lines && (count_ == 1 || !first_.empty())) first_.push_back(numbered);
  if (!cause_.empty() && cause_.size() < max_cause_lines) cause_.push_back(numbered);
  last_.push_back(numbered);
  if (last_.size() > max_last_lines) last_.pop_front();
  if (count_ - last_frame_ > max_trace_age) {
    first_.clear();
    cause_.clear();
  }
}

void OutputExcerpt::note_frame() {
  const std::uint64_t previous = std::exchange(last_frame_, count_), between = count_ - previous - 1;
  if (between == 0) return;
  if (previous != 0 && between <= max_lines_in_trace) {
    cause_ = {last_.back()};
    return;
  }
  first_.assign(last_.end() - static_cast<std::ptrdiff_t>(std::min(last_.size(), lines_before_trace)),
                last_.end());
  cause_.clear();
}

std::string OutputExcerpt::text() const {
  std::map<std::uint64_t, std::string_view> lines;
  for (const std::deque<Line>* part : {&first_, &cause_, &last_})
    for (const Line& line : *part) lines[line.number] = line.text;
  std::string text;
  std::uint64_t previous = 0;
  for (const auto& [number, line] : lines) {
    if (const std::uint64_t left_out = number - std::exchange(previous, number) - 1; left_out > 0)
      text += fmt::format("... {} {} left out ...\n", left_out, left_out == 1 ? "line" : "lines");
    text += line;
  }
  return text;
}

void OutputExcerpt::edit(const std::function<void(std::string& line)>& change) {
  for (std::deque<Line>* part : {&first_, &cause_, &last_})
    for (Line& line : *part) change(line.text);
}

}  // namespace p2p
