// Several folders with one service name, such as `report` and its copy `report-2024-12-01`: one of them serves,
// always the same one, and the others are shown as failed with a reason that names both folders.
//
// It is the folder that is named like the service, else one that is not named like a backup, else the one with the
// shorter name, since copies get longer ones. When it turns out to hold another service, the others are loaded again.
// When it is removed, a copy of it waits for the operator: an old backup must not serve because someone has stopped the
// service. Only folders that are no copies, such as `shop-v2` beside `shop-v1`, take over by themselves, and the same
// folder under a new name.
#include <algorithm>
#include <tuple>

#include "framework/service_registry.hpp"

namespace p2p {
namespace {

constexpr std::chrono::milliseconds holder_check{50};  // while the folder that must give up the name is busy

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

bool has_precedence(const std::string& folder, const std::string& other, const std::string& service) {
  const auto rank = [&](const std::string& name) {
    return std::tuple(name != service, is_named_like_a_backup(name), name.size(), name);
  };
  return rank(folder) < rank(other);
}

/// Whether `folder`, which holds the same service as `removed`, looks like a backup of it. `mv hello hello-old` makes one
/// too: people switch a service off like that.
bool is_copy_of(const std::string& folder, bool is_renamed, const std::string& removed,
                const std::string& service) {
  if (is_renamed) return is_named_like_a_backup(folder);
  return removed == service || folder.starts_with(removed) ||
         (is_named_like_a_backup(folder) && !is_named_like_a_backup(removed));
}

}  // namespace

/// Another folder with this service name. Until a folder is loaded, its own name counts, so that a copy which
/// loads faster does not serve first.
ServiceRegistry::Slot* ServiceRegistry::rival_of(const Slot& at, std::string_view name) const {
  Slot* found = nullptr;
  for (const auto& [folder, slot] : slots_) {
    const bool has_no_claim =
        !slot->is_occupied() && (slot->order == Order::remove || !slot->refused_name.empty());
    if (slot.get() == &at || slot->service != name || has_no_claim) continue;
    if (found == nullptr || slot->is_occupied()) found = slot.get();
  }
  return found;
}

void ServiceRegistry::refuse_name(Slot& at, const Slot& holder, const std::string& name) {
  at.refused_name = name;
  if (at.running == nullptr) at.service = at.folder;
  reject(at, {"load",
              "the folders " + holder.folder + " and " + at.folder + " both hold the service " + name + "; " +
                  holder.folder + " is used. Move " + at.folder +
                  " out of the services folder, or give it another SERVICE_NAME",
              {},
              0,
              0,
              {}});
}

/// Until it is loaded, a folder is listed under its own name; that entry must not stay.
void ServiceRegistry::rename(Slot& at, const std::string& name) {
  if (at.service == name) return;
  const std::string before = std::exchange(at.service, name);
  if (slot_of(before) == nullptr) methods_.remove(before);
  offer_free_name(before);
}

/// Decides which of the two folders has the name. What runs in the folder that loses it goes on until the new
/// version has started, as in a reload.
void ServiceRegistry::take_name(Slot& at, Slot& holder, ServiceOffer offer) {
  const std::string name = offer.instance->name();
  if (!has_precedence(at.folder, holder.folder, name)) {
    offer.instance->unload();
    return refuse_name(at, holder, name);
  }
  if (!holder.is_idle() || holder.candidate != nullptr) {
    at.queue(std::move(offer));
    executor_.post_at(executor_.clock().now() + holder_check, [this, folder = at.folder] {
      const auto found = slots_.find(folder);
      if (found != slots_.end() && found->second->activity == Activity::idle)
        start_queued_change(*found->second);
    });
    return;
  }
  cancel_retry(holder);
  at.running = std::move(holder.running);
  if (at.running != nullptr)
    at.running->instance().on_unexpected_exit(
        [this, folder = at.folder, number = at.running->number()](std::string why) {
          on_process_exit(folder, number, std::move(why));
        });
  rename(at, name);
  refuse_name(holder, at, name);
  if (at.running != nullptr) publish(at, ServiceStatus::running);
  make_candidate(at, std::move(offer));
}

/// Loads the folders again that could not get this name before. `removed`: the folder that had it, if it is gone.
void ServiceRegistry::offer_free_name(const std::string& name, const std::string& removed) {
  if (stopping_) return;
  const bool is_gone = !removed.empty() && slot_of(name) == nullptr;
  for (const auto& [folder, slot] : slots_) {
    if (slot->refused_name != name) continue;
    if (is_gone && is_copy_of(folder, slot->is_renamed, removed, name)) {
      slot->copy_of = removed;
      hold_back(*slot);
      continue;
    }
    if (is_gone)
      log_.warn("Registry",
                "{}: its folder {} was removed; the folder {} has a service of the same name, which is "
                "loaded instead",
                name, removed, folder);
    slot->refused_name.clear();
    executor_.post([this, again = folder] { request_reload(again); });
  }
}

void ServiceRegistry::hold_back(Slot& at) {
  reject(at, {"load",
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

void ServiceRegistry::report_renamed(const std::string& folder) {
  if (const auto found = slots_.find(folder); found != slots_.end()) found->second->is_renamed = true;
}

void ServiceRegistry::allow_copy(const std::string& folder) {
  const auto found = slots_.find(folder);
  if (found == slots_.end() || std::exchange(found->second->copy_of, {}).empty()) return;
  found->second->refused_name.clear();
}

/// Copies that waited for the operator are ordinary ones again, now that another folder holds the service.
void ServiceRegistry::refuse_copies(const Slot& holder) {
  for (const auto& [folder, slot] : slots_)
    if (slot.get() != &holder && slot->refused_name == holder.service &&
        !std::exchange(slot->copy_of, {}).empty())
      refuse_name(*slot, holder, holder.service);
}

}  // namespace p2p
