#include "exec/exec_steps.hpp"

#include <utility>

#include <fmt/format.h>

namespace p2p {

Result<std::string> read_bounded_text(const Value& object, const char* member, std::size_t max_size) {
  const Value& text = object[member];
  if (text.is_null()) return std::string();
  if (text.is_string() && text.as_string().size() <= max_size) return text.as_string();
  return fail(Errc::invalid_params, fmt::format("{}: expected a text of at most {} bytes", member, max_size));
}

Result<ExecStep> ExecStep::read(const Value& message) {
  Result<std::string> id = read_bounded_text(message, "step", max_exec_id);
  if (!id) return fail(id.error());
  Result<std::string> name = read_bounded_text(message, "name", max_exec_name);
  if (!name) return fail(name.error());
  return ExecStep{*std::move(id), *std::move(name)};
}

void StepTally::begin_command(const ExecStep& step) {
  if (commands_++ == 0) first_id_ = step.id;
  if (!step.id.empty() && step.id == last_.id) return;
  ++steps_;
  last_ = step;
  has_last_failed_ = false;
}

void StepTally::fail_command() {
  if (std::exchange(has_last_failed_, true)) return;
  ++failed_steps_;
  if (!last_.name.empty() && failed_names_.size() < max_named_failures) failed_names_.push_back(last_.name);
}

void StepTally::describe_in(Value& params) const {
  params.set("commands", commands_)
      .set("steps", steps_)
      .set("first_step", first_id_)
      .set("last_step", last_.id)
      .set("failed_steps", failed_steps_)
      .set("failed_names", Value(Array(failed_names_.begin(), failed_names_.end())));
}

}  // namespace p2p
