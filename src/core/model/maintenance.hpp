// is_maintenance: whether a call is work on the machine itself: commands, units, processes. A node that was drained still
// takes such calls from administrators, since it is often drained for them.
#pragma once

#include <algorithm>
#include <array>
#include <string_view>

#include "model/method_path.hpp"

namespace p2p {

/// Whether the call watches or stops a job that has started already. These work also while the audit log cannot be written:
/// a command that fills the disk must remain visible and cancellable.
[[nodiscard]] inline bool is_job_follow_up(const MethodPath& path) noexcept {
  constexpr std::array<std::string_view, 7> methods{
      "read_command", "follow_command", "stop_command", "list_jobs", "get_job", "read_job", "cancel_job"};
  return path.service == "system" && std::ranges::find(methods, path.method) != methods.end();
}

[[nodiscard]] inline bool is_maintenance(const MethodPath& path) noexcept {
  constexpr std::array<std::string_view, 7> methods{"start_command",     "execute_command", "service_action",
                                                    "terminate_process", "list_services",   "list_processes",
                                                    "retry_job"};
  return is_job_follow_up(path) ||
         (path.service == "system" && std::ranges::find(methods, path.method) != methods.end());
}

}  // namespace p2p
