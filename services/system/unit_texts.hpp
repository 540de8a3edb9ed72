// Parses the output of systemctl, and validates unit names. Pure functions.
#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <system/api.hpp>

namespace system_service {

/// Parses `systemctl list-units --plain --no-legend --full`: UNIT LOAD ACTIVE SUB DESCRIPTION, separated by
/// any number of blanks. Skips marks before the name, headings and lines with too few columns.
[[nodiscard]] std::vector<UnitRow> parse_units(std::string_view text);

/// Properties of a unit from `systemctl show`; empty if missing.
struct UnitState {
  std::string active, sub, load;       ///< "active", "running", "loaded"
  std::string type, result;            ///< of a service: "notify"; "success" or how it failed
  std::string exit_code, exit_status;  ///< how its main process ended: si_code and si_status of waitid()
  std::string invocation;              ///< another one after each start
  std::string condition_met, condition_time;  ///< "no" with a time: its last start was skipped
  std::string needs_daemon_reload;            ///< "yes": systemd uses an older version of its file
  std::string file_state;                     ///< "enabled", "disabled", "static", "masked"
  std::string required, requisite,
      bound_to;  ///< the units without which it does not start, separated by blanks
};
/// Their names, for `systemctl show --property=`.
inline constexpr std::string_view unit_properties =
    "ActiveState,SubState,LoadState,Type,Result,ExecMainCode,ExecMainStatus,InvocationID,ConditionResult,"
    "ConditionTimestamp,NeedDaemonReload,UnitFileState,Requires,Requisite,BindsTo";
[[nodiscard]] UnitState parse_unit_state(std::string_view text);

/// ^[A-Za-z0-9@._:\\-]{1,255}$, not starting with `-`: so it cannot be a path, an option, a pattern or shell
/// code.
[[nodiscard]] bool is_unit_name(std::string_view name) noexcept;
/// The same plus * ? [ ] !, for list_services.
[[nodiscard]] bool is_unit_pattern(std::string_view pattern) noexcept;

/// The name as systemctl completes it: `nginx` is `nginx.service`. This name is checked and used.
[[nodiscard]] std::string full_unit_name(std::string_view name);
[[nodiscard]] bool matches_any(const std::string& unit, const std::vector<std::string>& globs);

}  // namespace system_service
