// Whether a unit has the state that an action asks for, and if not, why. Pure functions.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "unit_texts.hpp"

namespace system_service {

/// Whether the action is start or restart.
[[nodiscard]] bool starts_unit(std::string_view action) noexcept;

/// Whether systemd skipped the last start of a unit because of a condition. Nothing when the state does not tell: systemd
/// forgets an inactive unit that nothing refers to.
[[nodiscard]] std::optional<bool> is_skipped(const UnitState& state) noexcept;
/// The same from the unit's lines in the journal. Nothing when they do not have the end of a start yet.
[[nodiscard]] std::optional<bool> is_skipped(const std::vector<std::string>& journal) noexcept;

/// The first line of systemctl's standard error that is no warning about a changed file; empty when there is none.
[[nodiscard]] std::string_view systemctl_complaint(std::string_view errors) noexcept;

/// What the user should know even if the action has succeeded; else empty. `errors`: systemctl's standard error.
[[nodiscard]] std::string unit_warning(std::string_view unit, const UnitState& state,
                                       std::string_view errors);

/// Whether a unit that has just been started has a process that may still fail. Tasks that end (Type=oneshot), timers and
/// sockets have not.
[[nodiscard]] bool may_still_fail(const UnitState& state) noexcept;

/// Why the unit has not the state that `action` asks for: "nginx.service has failed: its process ended with exit code 1".
/// Empty when it has. `first`: its state when systemctl had ended; a unit that was started again since then has failed.
[[nodiscard]] std::string explain_state(std::string_view unit, std::string_view action,
                                        const UnitState& first, const UnitState& state);

}  // namespace system_service
