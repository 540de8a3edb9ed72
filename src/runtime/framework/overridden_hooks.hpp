// Which of the optional functions of BaseService a service in C++ has overridden. It also works for libraries that were built
// with an earlier SDK.
//
// Threads: any.
#pragma once

#include <cstring>

#include <p2p/service.hpp>

namespace p2p {

/// C++ cannot ask this, so it compares the tables of virtual functions, whose order is part of the SDK's ABI.
template <std::size_t Place>
[[nodiscard]] bool overrides_function(const BaseService& service) {
  const auto function_of = [](const BaseService& object) {
    const void* const* table = nullptr;
    std::memcpy(static_cast<void*>(&table), static_cast<const void*>(&object), sizeof table);
    return table[Place];
  };
  static const void* const inherited = function_of(BaseService());
  return function_of(service) != inherited;
}

[[nodiscard]] inline bool overrides_config_changed(const BaseService& service) {
  return overrides_function<4>(service);  // after two destructors, initialize and cleanup
}

[[nodiscard]] inline bool overrides_hand_over(const BaseService& service) {
  return overrides_function<7>(service);  // after config_changed, get_service_info and health_check
}

}  // namespace p2p
