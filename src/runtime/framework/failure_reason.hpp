// FailureReason: why a service is not running, or why its new version was rejected. Shown in /local/services
// and logged.
#pragma once

#include <string>

#include <p2p/value.hpp>

namespace p2p {

struct FailureReason {
  std::string step;  ///< "folder", "compile", "load", "dependencies", "initialize"
  std::string message;
  std::string file;  ///< relative to the services folder
  int line = 0, column = 0;
  std::string log;        ///< the whole build log, relative to the state directory
  std::string service{};  ///< whose output the message may quote, as for SecretScope

  /// "compile: my_service/main.cpp:18:5: no member named ... (log build/my_service/3f9c0d.log
  /// in the state directory)"
  [[nodiscard]] std::string text() const;
  [[nodiscard]] Value to_value() const;
  /// Copies `file` and `line` from an error's detail, where present.
  void set_location(const Value& detail);
};

}  // namespace p2p
