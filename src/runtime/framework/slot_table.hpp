// SlotTable: owns the ServiceSlot of each folder, and finds it by the name of the folder or of its service.
//
// Lifetime: a slot keeps its address until it is erased.
//
// Threads: the main loop.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "framework/service_slot.hpp"

namespace p2p {

class SlotTable {
 public:
  ServiceSlot& get_or_add(const std::string& folder);
  void erase(const std::string& folder) { slots_.erase(folder); }

  /// Null if there is none.
  [[nodiscard]] ServiceSlot* of_folder(std::string_view folder) const;
  /// Null if there is none. If several folders claim the name, the one that runs or will run the service.
  [[nodiscard]] ServiceSlot* of_service(std::string_view service) const;
  /// Null unless the folder is still pausing for the candidate with this number.
  [[nodiscard]] ServiceSlot* pausing_for(const std::string& folder, std::uint64_t candidate) const;
  [[nodiscard]] bool is_running(std::string_view service) const;

  /// Pairs of a folder and its slot, ordered by folder.
  [[nodiscard]] auto begin() const noexcept { return slots_.begin(); }
  [[nodiscard]] auto end() const noexcept { return slots_.end(); }

 private:
  std::map<std::string, std::unique_ptr<ServiceSlot>, std::less<>> slots_;
};

}  // namespace p2p
