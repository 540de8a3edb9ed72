#include "framework/name_claims.hpp"

#include <algorithm>
#include <tuple>

namespace p2p {
namespace {

/// Whether a word of the folder's name says so: weather_old, weather-bak2, weather-2024-12-01.
bool is_named_like_a_backup(std::string_view folder) {
  constexpr std::string_view digits = "0123456789";
  while (!folder.empty()) {
    const std::string_view word = folder.substr(0, folder.find_first_of("-_"));
    folder.remove_prefix(std::min(folder.size(), word.size() + 1));
    const std::string_view text = word.substr(0, word.find_last_not_of(digits) + 1);
    if (text.empty() && word.size() >= 4) return true;  // a year or a date
    for (const std::string_view backup :
         {"old", "bak", "backup", "copy", "orig", "prev", "previous", "saved"})
      if (text == backup) return true;
  }
  return false;
}

/// Whether `folder`, which holds the same service as `removed`, looks like a backup of it. That includes
/// `mv hello hello-old`, with which people disable a service.
bool is_copy_of(const std::string& folder, bool is_renamed, const std::string& removed,
                const std::string& service) {
  if (is_renamed) return is_named_like_a_backup(folder);
  return removed == service || folder.starts_with(removed) ||
         (is_named_like_a_backup(folder) && !is_named_like_a_backup(removed));
}

}  // namespace

bool NameClaims::has_precedence(const std::string& folder, const std::string& other,
                                const std::string& service) {
  const auto rank = [&](const std::string& name) {
    return std::tuple(name != service, is_named_like_a_backup(name), name.size(), name);
  };
  return rank(folder) < rank(other);
}

ServiceSlot* NameClaims::rival_of(const ServiceSlot& at, std::string_view name) const {
  ServiceSlot* found = nullptr;
  for (const auto& [folder, slot] : slots_) {
    const bool has_no_claim =
        !slot->is_occupied() && (slot->order == ServiceSlot::Order::remove || !slot->refused_name.empty());
    if (slot.get() == &at || slot->service != name || has_no_claim) continue;
    if (found == nullptr || slot->is_occupied()) found = slot.get();
  }
  return found;
}

void NameClaims::grant_name(ServiceSlot& at, const std::string& name) {
  at.copy_of.clear();
  at.refused_name.clear();
  rename(at, name);
  refuse_copies(at);
}

/// Until it is loaded, a folder is published under its own name. That entry must be removed.
void NameClaims::rename(ServiceSlot& at, const std::string& name) {
  if (at.service == name) return;
  const std::string before = std::exchange(at.service, name);
  if (slots_.of_service(before) == nullptr) publisher_.unpublish(before);
  offer_free_name(before);
}

void NameClaims::refuse_name(ServiceSlot& at, const ServiceSlot& holder, const std::string& name) {
  at.refused_name = name;
  if (at.running == nullptr) at.service = at.folder;
  failures_.reject(at, {"load",
                        "the folders " + holder.folder + " and " + at.folder + " both hold the service " +
                            name + "; " + holder.folder + " is used. Move " + at.folder +
                            " out of the services folder, or give it another SERVICE_NAME",
                        {},
                        0,
                        0,
                        {}});
}

void NameClaims::hold_back_copy(ServiceSlot& at) {
  failures_.reject(at, {"load",
                        "the folder " + at.copy_of + " was removed, and " + at.folder +
                            ", a copy of it, does not take over " + at.refused_name +
                            " automatically. To use it, rename the folder to " + at.refused_name +
                            " or run `p2p_admin service reload " + at.folder +
                            "`; otherwise move it out of the services folder",
                        {},
                        0,
                        0,
                        {}});
}

/// An old backup must not serve just because someone has removed the service:
///   1. `report` serves, and its copy `report-2024-12-01` was refused the name.
///   2. The operator removes `report` in order to stop the service.
///   3. The copy is held back until the operator renames or reloads it.
/// A folder that is no copy, such as `shop-v2` beside `shop-v1`, takes over by itself. So does a renamed folder.
void NameClaims::offer_free_name(const std::string& name, const std::string& removed) {
  if (is_stopping_) return;
  const bool is_gone = !removed.empty() && slots_.of_service(name) == nullptr;
  for (const auto& [folder, slot] : slots_) {
    if (slot->refused_name != name) continue;
    if (is_gone && is_copy_of(folder, slot->is_renamed, removed, name)) {
      slot->copy_of = removed;
      hold_back_copy(*slot);
      continue;
    }
    if (is_gone)
      log_.warn("Registry",
                "{}: its folder {} was removed; the folder {} has a service of the same name, which is "
                "loaded instead",
                name, removed, folder);
    slot->refused_name.clear();
    executor_.post([this, again = folder] { reload_(again); });
  }
}

/// Now that `holder` has the name, copies that were held back are refused like any other rival.
void NameClaims::refuse_copies(const ServiceSlot& holder) {
  for (const auto& [folder, slot] : slots_)
    if (slot.get() != &holder && slot->refused_name == holder.service &&
        !std::exchange(slot->copy_of, {}).empty())
      refuse_name(*slot, holder, holder.service);
}

void NameClaims::report_renamed(const std::string& folder) {
  if (ServiceSlot* const found = slots_.of_folder(folder); found != nullptr) found->is_renamed = true;
}

void NameClaims::allow_copy(const std::string& folder) {
  ServiceSlot* const found = slots_.of_folder(folder);
  if (found == nullptr || std::exchange(found->copy_of, {}).empty()) return;
  found->refused_name.clear();
}

}  // namespace p2p
