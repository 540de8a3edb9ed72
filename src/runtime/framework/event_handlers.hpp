// `events` of service.toml: whether the methods that it names can handle events, and which subscriptions are in force.
#pragma once

#include "framework/service_slot.hpp"

namespace p2p {

/// As the code declares them; the overrides in `settings` are applied here. `is_public` has an item for each method.
[[nodiscard]] std::optional<FailureReason> check_event_handlers(const ServiceSettings& settings,
                                                                const std::vector<MethodInfo>& methods,
                                                                const std::vector<bool>& is_public);

/// {event: method}. They stay while the service is reloaded, since its calls wait. `slot` may be null.
[[nodiscard]] Value subscriptions_of(const ServiceSlot* slot);

}  // namespace p2p
