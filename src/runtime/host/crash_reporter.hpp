// CrashReporter: keeps the last lines of one process of a service, and reports its crash or failed start to ProcessWatch.
// A failure has several symptoms, such as a message and then an exit, so only the first report counts.
//
// Threads: the main loop's.
#pragma once

#include <cstddef>
#include <deque>
#include <memory>
#include <string>
#include <string_view>

#include "framework/process_watch.hpp"

namespace p2p {

class CrashReporter {
 public:
  static constexpr std::size_t max_lines = 24, max_line_bytes = 300, max_reason_bytes = 1000;
  static constexpr std::size_t cut_message_bytes = std::size_t{16} << 10;  ///< LONGEST in the Python SDK

  /// Without `watch` it does nothing. `content` is the hash of the version.
  CrashReporter(std::shared_ptr<ProcessWatch> watch, std::string folder, std::string content)
      : watch_(std::move(watch)), folder_(std::move(folder)), content_(std::move(content)) {}

  /// `text` may have several lines.
  void add_output(std::string_view text);
  /// A program's runner has chosen these lines, which replace the last ones.
  void use_excerpt(std::string_view text);
  /// Its start has succeeded.
  void note_ready() noexcept { is_starting_ = false; }
  /// The node or the kernel has killed it at its limit of memory.
  void note_out_of_memory() noexcept { is_out_of_memory_ = true; }
  /// The node ends the process on purpose.
  void cancel() noexcept { is_done_ = true; }
  void report(std::string_view reason, ProcessExit exit = {});

 private:
  const std::shared_ptr<ProcessWatch> watch_;
  const std::string folder_, content_;
  std::deque<std::string> lines_;
  bool is_starting_ = true, is_done_ = false, is_out_of_memory_ = false;
};

}  // namespace p2p
