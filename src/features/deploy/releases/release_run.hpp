// ReleaseRun: one run of a service's `program.release`. The table of deployments stores it, and the machine that runs the
// command reports its progress in the same form.
//
// Only values.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>

#include "model/documents/document.hpp"

namespace p2p {

struct ReleaseRun {
  static constexpr std::size_t max_output = 8192, max_line = 500;  ///< bytes

  enum class Status {
    preparing,  ///< the machine gets the files; the command must not start yet
    running,    ///< it may have started
    done,
    failed,
    unknown  ///< it no longer runs, and may have done any part of its work
  };

  std::string at{}, by{};  ///< of the deployment that it belongs to
  std::string package{}, node{};
  std::string command{};  ///< only for display
  std::chrono::milliseconds timeout{};
  Status status = Status::preparing;
  /// Chosen at random by the node when it is ready. Only the process that has chosen it may start the command.
  std::string ticket{};
  std::string error{};
  std::string output{};        ///< its last lines, each with a line end
  std::uint64_t lines = 0;     ///< in the whole output
  bool has_cut_lines = false;  ///< some line was longer than `max_line`
  std::string log{};  ///< the file on `node` with the whole output; empty until the command has ended
  UnknownMembers unknown{};
  static const DocumentType document;

  [[nodiscard]] bool is_active() const noexcept {
    return status == Status::preparing || status == Status::running;
  }
  void take_output_of(const ReleaseRun& report) {
    output = report.output;
    lines = report.lines;
    has_cut_lines = report.has_cut_lines;
    log = report.log;
  }
};

}  // namespace p2p
