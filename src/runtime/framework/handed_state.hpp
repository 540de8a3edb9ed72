// Moves the state of a service from hand_over() of one version to take_over() of the next, through
// ServiceSlot::handed_over_state. An update fails if either of them does.
//
// Threads: the main loop.
#pragma once

#include <optional>
#include <string>

#include "base/log/log.hpp"
#include "base/time/clock.hpp"
#include "framework/live_versions.hpp"
#include "framework/service_slot.hpp"

namespace p2p {

/// Without "stop-first", a service inside the node relies on this order: hand_over() precedes its cleanup(), which may clear
/// the state, and take_over() follows its initialize(), which may reset it.
[[nodiscard]] bool transfers_while_running(LiveService& live);

/// Takes the state from the slot's running or halted version.
[[nodiscard]] std::optional<FailureReason> save_state(ServiceSlot& at, LiveService& from, const Clock& clock,
                                                      Log& log);
/// Passes the state to `to`, if there is any.
[[nodiscard]] std::optional<FailureReason> restore_state(ServiceSlot& at, LiveService& to);
/// The failure of an update whose old version has ended without its state. It stops a rollout before other copies lose theirs.
[[nodiscard]] FailureReason lost_state(const std::string& cause);
/// Returns the failure of a hand-over, with advice. A return to the previous version continues without the state instead, since
/// nothing else replaces a faulty version. So does a restart, once the state is gone. `versions` reports that loss.
[[nodiscard]] std::optional<FailureReason> unless_returning(const ServiceSlot& at,
                                                            std::optional<FailureReason> failure,
                                                            LiveVersions& versions);

}  // namespace p2p
