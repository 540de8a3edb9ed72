// The methods of `system` that require the admin role, and what a service can do instead of calling them. The node and the
// C++ test kit use this; sdk/python/service_framework/testing_calls.py has the same list.
#pragma once

#include <algorithm>
#include <array>
#include <string>
#include <string_view>

namespace p2p {

[[nodiscard]] inline bool is_admin_method_of_system(std::string_view method) {
  constexpr auto methods = std::to_array<std::string_view>(
      {"execute_command", "start_command", "read_command", "follow_command", "stop_command", "list_jobs",
       "get_job", "read_job", "cancel_job", "retry_job", "terminate_process", "service_action",
       "read_journal", "read_audit", "verify_audit"});
  return std::ranges::find(methods, method) != methods.end();
}

inline constexpr std::string_view runbook_advice =
    "to act on machines, grant the service a runbook (p2p_admin runbook set NAME ... --for SERVICE) and call "
    "cluster.start_runbook";

/// The end of the message that refuses `subject` the method `path` ("system/execute_command"); empty for users.
[[nodiscard]] inline std::string advice_after_refusal(std::string_view subject, std::string_view path) {
  constexpr std::string_view prefix = "system/";
  if (!subject.starts_with("service:") || !path.starts_with(prefix)) return {};
  return is_admin_method_of_system(path.substr(prefix.size())) ? "; " + std::string(runbook_advice) : "";
}

}  // namespace p2p
