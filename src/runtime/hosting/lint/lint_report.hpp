// LintReport: the errors and warnings of lint and the methods of the service, as text (file:line:column:
// error: ..., which editors understand) and as JSON.
#pragma once

#include <string>
#include <vector>

#include <p2p/value.hpp>

#include "framework/failure_reason.hpp"

namespace p2p {

struct LintFinding {
  enum class Level { error, warning };
  Level level = Level::error;
  std::string message;
  std::string file;  ///< a path that the user can open; empty: the whole folder
  int line = 0, column = 0;

  [[nodiscard]] std::string text() const;
  [[nodiscard]] Value value() const;
};

struct LintReport {
  std::string folder;   ///< as it was given
  std::string service;  ///< name of the service; that of the folder until it is known
  std::vector<LintFinding> findings;
  Value description;         ///< see hosting/lint/service_description.hpp; null if it could not be loaded
  std::string build_log;     ///< command and output of the compiler; empty when nothing was compiled
  bool interrupted = false;  ///< by a signal: the result is incomplete

  [[nodiscard]] std::size_t count(LintFinding::Level level) const;
  [[nodiscard]] bool ok() const { return !interrupted && count(LintFinding::Level::error) == 0; }
  [[nodiscard]] Value value() const;
  /// The findings, a table of the methods, and a summary line.
  [[nodiscard]] std::string text() const;
};

}  // namespace p2p
