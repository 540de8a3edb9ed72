// ProgramOutput: passes a program's output to the node, and buffers it while the node is slow or absent, so that the
// program never waits. It keeps or drops whole lines, because the node cannot mask a part of a secret.
//
// Lifetime: until the loop has stopped.
#pragma once

#include <array>
#include <optional>
#include <string>
#include <utility>

#include "base/files/unique_fd.hpp"
#include "base/result.hpp"
#include "base/secrets/secret_mask.hpp"
#include "net/loop/fd_watch.hpp"
#include "runner/output_excerpt.hpp"

namespace p2p {

class ProgramOutput {
 public:
  using Pipes = std::array<UniqueFd, 2>;  ///< standard output and standard error

  explicit ProgramOutput(Loop& loop) : loop_(loop) {}

  /// Returns the program's ends.
  [[nodiscard]] Result<Pipes> open();
  /// `unknown` has the values that this node cannot mask.
  void attach(Pipes node, SecretMask unknown);
  /// Adds a line of the runner's own.
  void warn(const std::string& text);
  /// After the program's end: passes on the rest, and waits up to a second for the node to take it.
  void finish();
  [[nodiscard]] std::string excerpt() const { return excerpt_.text(); }
  /// The bytes that were dropped since the last call.
  [[nodiscard]] std::size_t take_dropped() { return std::exchange(dropped_, 0); }

 private:
  struct Stream {
    UniqueFd program, node;
    std::optional<FdWatch> watch;
    std::string line;         // incomplete
    std::string buffer;       // whole lines
    std::size_t written = 0;  // of the buffer's first line
  };

  void mask(std::string& lines) const;
  bool read(Stream& stream);
  void end_line(Stream& stream);
  void flush();
  bool write(Stream& stream);

  Loop& loop_;
  std::array<Stream, 2> streams_;
  SecretMask mask_;
  OutputExcerpt excerpt_;
  std::size_t dropped_ = 0;  // bytes
  Executor::TimerId retry_ = 0;
};

}  // namespace p2p
