// ReleaseOutput: collects the output of a release command. The last lines go into its reports, and the whole into a file.
//
// Pure. Threads: the caller's.
#pragma once

#include <string>
#include <string_view>

#include "deploy/releases/release_run.hpp"

namespace p2p {

class ReleaseOutput {
 public:
  static constexpr std::size_t max_log_bytes = std::size_t{8} << 20;

  /// Adds whole lines, and updates `output` and `lines` of the report.
  void add(std::string_view text, ReleaseRun& report);
  /// The content of the file. If that is cut, its last line says so.
  [[nodiscard]] std::string log() const;

 private:
  std::string log_;
  std::size_t dropped_bytes_ = 0;
};

/// At most ReleaseRun::max_line bytes of valid UTF-8.
[[nodiscard]] std::string release_line(std::string_view text);

}  // namespace p2p
