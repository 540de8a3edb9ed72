// LinePipe: receives the output of a child process line by line. Its write end becomes the child's stdout or
// stderr. Known secrets are masked before a line is cut.
//
// Threads: the loop's own.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "base/files/unique_fd.hpp"
#include "base/result.hpp"
#include "base/secrets/secret_mask.hpp"
#include "net/loop/fd_watch.hpp"

namespace p2p {

class LinePipe {
 public:
  static constexpr std::size_t max_line_length = 8 * 1024;  ///< bytes; longer lines are cut
  using Line = std::function<void(std::string_view line)>;

  /// `service`: whose output it is, as for SecretScope.
  LinePipe(Loop& loop, Line line, std::string service = {});
  LinePipe(const LinePipe&) = delete;
  LinePipe& operator=(const LinePipe&) = delete;

  /// The write end for the child; close it after starting the child. Invalid when no descriptors were left.
  [[nodiscard]] UniqueFd take_write_end() noexcept { return std::move(write_end_); }
  /// Delivers all remaining output, including a last line without a line end.
  void finish();

 private:
  [[nodiscard]] bool read();
  void split_lines(std::string_view bytes);

  Line line_;
  const std::string service_;
  SecretMask::Stream masking_;
  std::string partial_line_;  // an incomplete line
  bool too_long_ = false;     // ... that is cut
  UniqueFd read_end_, write_end_;
  std::optional<FdWatch> watch_;
};

}  // namespace p2p
