// Moves the state of a service from hand_over() of one version to take_over() of the next, through
// ServiceSlot::handed_over_state. An update fails if either of them does.
//
// Threads: the main loop.
#pragma once

#include <optional>
#include <string>

#include "base/log/log.hpp"
#include "base/time/clock.hpp"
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
[[nodiscard]] FailureReason lost_state(const ServiceSlot& at, const std::string& cause);

}  // namespace p2p
