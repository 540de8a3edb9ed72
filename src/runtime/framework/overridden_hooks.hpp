// Which of the optional functions of BaseService a service in C++ has overridden. It also works for libraries that were built
// with an earlier SDK.
//
// Threads: any.
#pragma once

#include <cstring>

#include <p2p/service.hpp>

namespace p2p {

/// C++ cannot ask this, so it compares the tables of virtual functions, whose order is part of the SDK's ABI.
[[nodiscard]] inline bool overrides_config_changed(const BaseService& service) {
  constexpr std::size_t place = 4;  // after two destructors, initialize and cleanup
  const auto function_of = [](const BaseService& object) {
    const void* const* table = nullptr;
    std::memcpy(static_cast<void*>(&table), static_cast<const void*>(&object), sizeof table);
    return table[place];
  };
  static const void* const inherited = function_of(BaseService());
  return function_of(service) != inherited;
}

}  // namespace p2p
