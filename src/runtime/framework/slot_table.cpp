#include "framework/slot_table.hpp"

namespace p2p {

ServiceSlot& SlotTable::get_or_add(const std::string& folder) {
  auto& place = slots_[folder];
  if (place == nullptr) {
    place = std::make_unique<ServiceSlot>();
    place->folder = place->service = folder;
  }
  return *place;
}

ServiceSlot* SlotTable::of_folder(std::string_view folder) const {
  const auto found = slots_.find(folder);
  return found == slots_.end() ? nullptr : found->second.get();
}

ServiceSlot* SlotTable::of_service(std::string_view service) const {
  ServiceSlot* found = nullptr;
  for (const auto& [folder, slot] : slots_) {
    if (slot->service != service) continue;
    if (slot->running != nullptr) return slot.get();
    if (found == nullptr || (!found->is_occupied() && slot->is_occupied())) found = slot.get();
  }
  return found;
}

ServiceSlot* SlotTable::pausing_for(const std::string& folder, std::uint64_t candidate) const {
  ServiceSlot* const at = of_folder(folder);
  if (at == nullptr || at->activity != ServiceSlot::Activity::pausing) return nullptr;
  return at->candidate->number() == candidate ? at : nullptr;
}

bool SlotTable::is_running(std::string_view service) const {
  const ServiceSlot* at = of_service(service);
  return at != nullptr && at->running != nullptr;
}

}  // namespace p2p
