#include "deploy/releases/release_output.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "base/text/cut_text.hpp"
#include "base/text/text_encoding.hpp"

namespace p2p {

std::string release_line(std::string_view text) {
  std::string line = cut_text(text, ReleaseRun::max_line);
  for (std::size_t valid = valid_utf8_bytes(line); valid < line.size(); valid = valid_utf8_bytes(line))
    line[valid] = '?';
  return line;
}

void ReleaseOutput::add(std::string_view text, ReleaseRun& report) {
  const std::string_view kept = text.substr(0, max_log_bytes - log_.size());
  log_ += kept;
  dropped_bytes_ += text.size() - kept.size();
  while (!text.empty()) {
    const std::string_view line = text.substr(0, text.find('\n'));
    text.remove_prefix(std::min(text.size(), line.size() + 1));
    report.output += release_line(line) + '\n';
    if (line.size() > ReleaseRun::max_line) report.has_cut_lines = true;
    ++report.lines;
  }
  if (const std::size_t size = report.output.size(); size > ReleaseRun::max_output)
    report.output.erase(0, report.output.find('\n', size - ReleaseRun::max_output - 1) + 1);
}

std::string ReleaseOutput::log() const {
  if (dropped_bytes_ == 0) return log_;
  return fmt::format("{}\n[{} more bytes are not kept, because this file is limited to {} MiB]\n", log_,
                     dropped_bytes_, max_log_bytes >> 20);
}

}  // namespace p2p
