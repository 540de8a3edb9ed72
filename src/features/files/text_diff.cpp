#include "files/text_diff.hpp"

#include <algorithm>
#include <span>
#include <vector>

#include <fmt/format.h>

namespace p2p {
namespace {

constexpr std::size_t diff_context = 3;
/// With more changed lines the diff is correct but not the shortest. Memory grows with the square: 4 MB.
constexpr int max_diff_edits = 1000;

using DiffLines = std::span<const std::string_view>;

std::vector<std::string_view> lines_with_ends(std::string_view text) {
  std::vector<std::string_view> lines;
  while (!text.empty()) {
    lines.push_back(text.substr(0, std::min(text.find('\n'), text.size() - 1) + 1));
    text.remove_prefix(lines.back().size());
  }
  return lines;
}

/// Myers' algorithm. Row d has, for each diagonal -d..d, how many old lines a path with d edits can pass.
class EditSearch {
 public:
  /// One character for each line of the diff: ' ', '-' or '+'.
  std::string script(DiffLines before, DiffLines after) {
    const auto old_size = static_cast<int>(before.size()), new_size = static_cast<int>(after.size());
    for (int edits = 0; edits <= max_diff_edits; ++edits) {
      rows_.emplace_back((2 * edits) + 1);
      for (int diagonal = -edits; diagonal <= edits; diagonal += 2) {
        int& x = reach(edits, diagonal) = start(edits, diagonal);
        while (x < old_size && x - diagonal < new_size &&
               before[static_cast<std::size_t>(x)] == after[static_cast<std::size_t>(x - diagonal)])
          ++x;
        if (x == old_size && x - diagonal == new_size) return trace_back(edits, diagonal);
      }
    }
    return std::string(before.size(), '-').append(after.size(), '+');
  }

 private:
  int& reach(int edits, int diagonal) {
    const int column = diagonal + edits;
    return rows_[static_cast<std::size_t>(edits)][static_cast<std::size_t>(column)];
  }
  bool is_insertion(int edits, int diagonal) {
    return diagonal == -edits ||
           (diagonal != edits && reach(edits - 1, diagonal - 1) < reach(edits - 1, diagonal + 1));
  }
  int start(int edits, int diagonal) {
    if (edits == 0) return 0;
    return is_insertion(edits, diagonal) ? reach(edits - 1, diagonal + 1)
                                         : reach(edits - 1, diagonal - 1) + 1;
  }
  std::string trace_back(int edits, int diagonal) {
    std::string steps;
    for (;; --edits) {
      steps.append(static_cast<std::size_t>(reach(edits, diagonal) - start(edits, diagonal)), ' ');
      if (edits == 0) return {steps.rbegin(), steps.rend()};
      steps += is_insertion(edits, diagonal) ? '+' : '-';
      diagonal += steps.back() == '+' ? 1 : -1;
    }
  }

  std::vector<std::vector<int>> rows_;
};

/// Changes with little between them share a hunk.
std::size_t end_of_hunk(const std::string& script, std::size_t change) {
  while (true) {
    const std::size_t equal = std::min(script.find(' ', change), script.size());
    change = script.find_first_not_of(' ', equal);
    if (change == script.npos || change - equal > 2 * diff_context)
      return std::min(equal + diff_context, script.size());
  }
}

std::string hunk_range(std::size_t begin, std::size_t end) {
  return fmt::format("{},{}", begin == end ? begin : begin + 1, end - begin);
}

}  // namespace

std::string unified_diff(std::string_view before, std::string_view after) {
  if (before == after) return {};
  if (before.contains('\0') || after.contains('\0')) return "Binary contents differ.\n";
  const std::vector<std::string_view> old_lines = lines_with_ends(before), new_lines = lines_with_ends(after);
  const std::string script = EditSearch().script(old_lines, new_lines);
  std::string text;
  std::size_t at = 0, old_at = 0, new_at = 0;
  for (std::size_t change = 0; (change = script.find_first_not_of(' ', at)) != script.npos;) {
    const std::size_t skipped = change - at - std::min(change - at, diff_context);
    const std::size_t old_begin = old_at += skipped, new_begin = new_at += skipped;
    std::string hunk;
    at += skipped;
    for (const std::size_t end = end_of_hunk(script, change); at < end; ++at) {
      const std::string_view line = script[at] == '+' ? new_lines[new_at] : old_lines[old_at];
      if (script[at] != '+') ++old_at;
      if (script[at] != '-') ++new_at;
      hunk.append(1, script[at])
          .append(line)
          .append(line.ends_with('\n') ? "" : "\n\\ No newline at end of file\n");
    }
    text +=
        fmt::format("@@ -{} +{} @@\n{}", hunk_range(old_begin, old_at), hunk_range(new_begin, new_at), hunk);
  }
  return text;
}

}  // namespace p2p
