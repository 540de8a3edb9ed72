// The JSON form of a JobSpec: the body of POST /jobs, and the member `request` of a saved job. No I/O. Threads: any.
#pragma once

#include <chrono>
#include <span>
#include <string>
#include <vector>

#include "feature/job_spec.hpp"

namespace p2p {

/// The result has passed `complete_job_spec`, unless it names a runbook. invalid_request and invalid_params name the member.
[[nodiscard]] Result<JobSpec> read_job_spec(const Value& body);
/// Checks the values, and adds the defaults of the job's kind. The planner checks the selection.
[[nodiscard]] Result<void> complete_job_spec(JobSpec& spec);
/// Without the values of `env`. Release 1.2.0 ignores a saved job whose request has a member that it does not know, so
/// `name`, `attached` and the options of restarts, such as `force`, are left out, and saved beside it.
[[nodiscard]] Value saved_request(const JobSpec& spec);
/// The reverse, also for the job of a runbook.
[[nodiscard]] Result<JobSpec> read_saved_request(Value request);
/// What its user has sent for the job of a runbook.
[[nodiscard]] Value runbook_request(const JobSpec& spec);

/// `env`, and a variable for each parameter of the job's runbook.
[[nodiscard]] Value env_with_params(const JobSpec& spec);
/// The names in `env`, as a list.
[[nodiscard]] Value env_names(const JobSpec& spec);
/// `env` with null for each value.
[[nodiscard]] Value env_without_values(const JobSpec& spec);

// ---------------------------------------------------------------- for readers of requests

[[nodiscard]] inline std::unexpected<Error> invalid_job(std::string message) {
  return fail(Errc::invalid_params, std::move(message));
}
/// A command line or a script: neither blank nor with a NUL byte.
[[nodiscard]] Result<void> check_shell_text(const std::string& text, const std::string& member);
/// These two leave `to` alone if the member is null.
[[nodiscard]] Result<void> read_job_flag(const Value& object, const std::string& member, bool& to);
[[nodiscard]] Result<void> read_job_texts(const Value& object, const std::string& member,
                                          std::vector<std::string>& to);
/// `accept`, and `allow_outage`, which is how release 1.5.0 stores and sends the acceptance of `cluster`.
[[nodiscard]] Result<void> read_job_acceptance(const Value& object, Acceptance& to);
/// Another type than a whole number gives a negative time, which every check refuses.
[[nodiscard]] std::optional<std::chrono::milliseconds> time_in(const Value& value);

inline constexpr std::size_t max_job_command = std::size_t{96}
                                               << 10;  ///< what the kernel takes as one argument
inline constexpr std::size_t max_first_nodes = 64;

/// The text; empty when it is none.
[[nodiscard]] inline std::string text_in(const Value& value) {
  return value.is_string() ? value.as_string() : std::string();
}

/// The number; 0 when it is none or negative.
[[nodiscard]] inline std::uint64_t unsigned_in(const Value& value) {
  return value.kind() == Value::Kind::integer && value.as_int() > 0
             ? static_cast<std::uint64_t>(value.as_int())
             : 0;
}

[[nodiscard]] inline Value string_array(const std::vector<std::string>& texts) {
  return Value(Array(texts.begin(), texts.end()));
}

}  // namespace p2p
