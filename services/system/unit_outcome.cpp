#include "unit_outcome.hpp"

#include "text_scan.hpp"

namespace system_service {
namespace {

bool ends_by_itself(const UnitState& state) { return state.type == "oneshot"; }

/// How the main process ended, as waitid() says it.
std::string end_of_process(const UnitState& state) {
  constexpr std::string_view exited = "1", killed = "2", dumped = "3", no_program = "203";
  if (state.exit_code == exited && state.exit_status == no_program) return "its program cannot be run";
  if (state.exit_code == exited && state.exit_status != "0")
    return "its process exited with status " + state.exit_status;
  if (state.exit_code == killed || state.exit_code == dumped)
    return "its process was killed by signal " + state.exit_status;
  return "one of its start or stop commands failed";
}

/// By the property Result of systemd.
std::string reason_of_failure(std::string_view unit, const UnitState& state) {
  if (state.result == "timeout") return "it exceeded a systemd time limit, such as TimeoutStartSec";
  if (state.result == "watchdog") return "its watchdog timed out";
  if (state.result == "oom-kill") return "it ran out of memory";
  if (state.result == "resources") return "the machine lacks a file or resource that the unit needs";
  if (state.result == "protocol") return "it exited without reporting that it was ready";
  if (state.result == "start-limit-hit")
    return "it was started too often in a short time; wait, or run: systemctl reset-failed " +
           std::string(unit);
  return end_of_process(state);
}

std::string explain_load(const std::string& unit, const UnitState& state) {
  if (state.load == "not-found") return "there is no unit " + unit;
  if (state.load == "masked") return unit + " is masked; to allow it again: systemctl unmask " + unit;
  if (state.load == "error" || state.load == "bad-setting")
    return "the unit file of " + unit + " is invalid; see: systemd-analyze verify " + unit;
  return {};
}

std::string explain_start(const std::string& unit, const UnitState& first, const UnitState& state) {
  if (state.active == "failed") return unit + " has failed: " + reason_of_failure(unit, state);
  if (state.sub == "auto-restart")
    return unit + " has failed, and systemd is restarting it: " + reason_of_failure(unit, state);
  if (state.active == "deactivating") return unit + " is still stopping (" + state.sub + ')';
  if (state.active == "activating") return unit + " is still starting (" + state.sub + ')';
  if (state.active == "active" || state.active == "reloading") {
    if (state.invocation == first.invocation) return {};
    return unit + " failed after it started, and systemd has restarted it";
  }
  if (state.active == "inactive" && ends_by_itself(state)) return {};
  return unit + " is not running: it exited on its own";
}

std::string explain_stop(const std::string& unit, const UnitState& state) {
  if (state.active == "inactive" || state.active == "failed") return {};
  if (state.active == "deactivating") return unit + " is still stopping (" + state.sub + ')';
  return unit +
         " is running again: something, such as its socket or another unit, started it after it was stopped";
}

/// systemctl exits with 0 also for a unit that cannot be enabled or disabled.
std::string explain_file_state(const std::string& unit, std::string_view action, const UnitState& state) {
  if (state.file_state == "static")
    return unit + " cannot be " + std::string(action) + "d: its unit file has no [Install] section";
  if (action == "enable" && state.file_state == "disabled") return unit + " is still disabled";
  if (action == "disable" && state.file_state.starts_with("enabled"))
    return unit + " is still " + state.file_state + ": a link outside /etc/systemd/system enables it";
  return {};
}

}  // namespace

bool starts_unit(std::string_view action) noexcept { return action == "start" || action == "restart"; }

std::optional<bool> is_skipped(const UnitState& state) noexcept {
  if (state.active != "inactive" && state.active != "failed") return false;
  if (state.result == "exec-condition") return true;
  if (state.condition_met == "no" && !state.condition_time.empty()) return true;
  return state.active == "failed" ? std::optional(false) : std::nullopt;
}

std::optional<bool> is_skipped(const std::vector<std::string>& journal) noexcept {
  std::optional<bool> skipped;
  for (const std::string& line : journal) {
    if (!line.contains(" systemd[")) continue;
    if (line.contains("]: Starting ")) skipped.reset();
    if (line.contains("]: Finished ") || line.contains("]: Started ")) skipped = false;
    if (line.contains("was skipped because") || line.contains("being skipped") ||
        line.contains("Skipped due to"))
      skipped = true;
  }
  return skipped;
}

std::string_view systemctl_complaint(std::string_view errors) noexcept {
  while (!errors.empty()) {
    const std::string_view line = next_line(errors);
    const bool is_progress = line.starts_with("Synchronizing state") || line.starts_with("Executing: ");
    if (!line.empty() && !line.contains("daemon-reload") && !is_progress) return line;
  }
  return {};
}

std::string unit_warning(std::string_view unit, const UnitState& state, std::string_view errors) {
  if (state.needs_daemon_reload == "yes" || errors.contains("daemon-reload"))
    return "the unit file of " + std::string(unit) +
           " has changed, but systemd still uses the old version; run: systemctl daemon-reload";
  if (errors.contains("can still be activated by") || errors.contains("triggering units are still active"))
    return std::string(unit) +
           " can be started again by its socket, timer or path unit, which is still active";
  return {};
}

bool may_still_fail(const UnitState& state) noexcept {
  return state.active == "active" && !state.type.empty() && !ends_by_itself(state) && state.sub == "running";
}

std::string explain_state(std::string_view name, std::string_view action, const UnitState& first,
                          const UnitState& state) {
  const std::string unit(name);
  if (state.active.empty()) return {};  // systemd did not report it
  const bool needs_its_file = action != "stop" && action != "disable";
  if (std::string why = explain_load(unit, state); !why.empty() && needs_its_file) return why;
  if (action == "enable" || action == "disable") return explain_file_state(unit, action, state);
  return action == "stop" ? explain_stop(unit, state) : explain_start(unit, first, state);
}

}  // namespace system_service
