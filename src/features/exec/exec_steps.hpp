// What the audit log says about the commands of an exec channel. A *step* is a sequence of commands that the client has
// given one id, such as those of one Ansible task.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "base/result.hpp"

namespace p2p {

/// In bytes: of a title or the name of a step, and of a group or the id of a step.
inline constexpr std::size_t max_exec_name = 200, max_exec_id = 64;

/// The text in an optional member; invalid_params if it is no text or too long.
[[nodiscard]] Result<std::string> read_bounded_text(const Value& object, const char* member,
                                                    std::size_t max_size);

struct ExecStep {
  std::string id, name;

  [[nodiscard]] static Result<ExecStep> read(const Value& message);
  [[nodiscard]] Value to_value() const { return Value{{"step", id}, {"name", name}}; }
};

class StepTally {
 public:
  /// Further ones are only counted.
  static constexpr std::size_t max_named_failures = 20;

  void begin_command(const ExecStep& step);
  /// The command that began last has not exited with status 0.
  void fail_command();

  [[nodiscard]] bool is_empty() const noexcept { return commands_ == 0; }
  /// Sets `commands`, `steps`, `first_step`, `last_step`, `failed_steps` and `failed_names`.
  void describe_in(Value& params) const;

 private:
  std::size_t commands_ = 0, steps_ = 0, failed_steps_ = 0;
  std::string first_id_;
  ExecStep last_;
  bool has_last_failed_ = false;
  std::vector<std::string> failed_names_;
};

}  // namespace p2p
