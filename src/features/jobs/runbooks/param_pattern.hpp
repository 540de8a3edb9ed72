// ParamPattern: the compiled pattern of a runbook's parameter, in RE2's syntax. No I/O. Threads: any.
#pragma once

#include <memory>
#include <string>

#include "base/result.hpp"

namespace re2 {
class RE2;
}

namespace p2p {

class ParamPattern {
 public:
  /// Of all patterns of a runbook together. Each start compiles them, at about a microsecond per instruction.
  static constexpr int max_extended_size = 400'000;

  /// invalid_params
  [[nodiscard]] static Result<ParamPattern> compile(const std::string& pattern);
  /// A warning about a pattern that lacks letters which its author probably expects, or nothing.
  [[nodiscard]] static std::string doubt(const std::string& pattern);

  /// invalid_params, with a message such as "does not match [a-z]+".
  [[nodiscard]] Result<void> match(const std::string& value) const;
  /// Its instructions if release 1.3.0 refuses it as too large, and otherwise 0.
  [[nodiscard]] int extended_size() const { return extended_size_; }

 private:
  std::shared_ptr<const re2::RE2> compiled_;
  int extended_size_ = 0;
};

}  // namespace p2p
