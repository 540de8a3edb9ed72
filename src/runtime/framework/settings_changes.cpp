#include "framework/settings_changes.hpp"

#include "framework/results_content.hpp"

namespace p2p {
namespace {

bool can_apply_without_reload(const ServiceSlot& at, const ServiceSettings& settings) {
  const bool keeps_running = at.running != nullptr && at.candidate == nullptr && at.queued == nullptr &&
                             at.finishing == nullptr && at.order == ServiceSlot::Order::run;
  if (!keeps_running || at.running->program() != nullptr) return false;
  const ServiceSettings& current = at.running->settings();
  return current.role == settings.role && current.exclusive == settings.exclusive &&
         current.stateful == settings.stateful && current.process == settings.process;
}

/// Cached results end twice when `config` changes:
///
/// 1. The service gets the new values, and its config_changed() begins. Calls continue meanwhile.
/// 2. A call sees some of the new values. Its result must not reach nodes that have the old ones, or all of the new ones.
/// 3. config_changed() returns, or fails and the old values return. Either way, that result is out of date.
void apply_and_end_results(LiveService& service, ServiceSettings settings,
                           std::function<void(std::optional<FailureReason>)> done) {
  if (settings.config != service.settings().config)
    for (const MethodEntry* method : service.generation()->methods())
      if (method->cache != nullptr) method->cache->begin_change();
  service.apply(std::move(settings),
                [&service, done = std::move(done)](std::optional<FailureReason> failure) {
                  const std::string content = results_content(service);
                  for (const MethodEntry* method : service.generation()->methods())
                    if (method->cache != nullptr) method->cache->end_change(content);
                  done(std::move(failure));
                });
}

}  // namespace

bool SettingsChanges::apply(const std::string& folder, ServiceSettings settings, std::string content) {
  ServiceSlot* const found = slots_.of_folder(folder);
  if (is_stopping_ || found == nullptr || !can_apply_without_reload(*found, settings)) return false;
  ServiceSlot& at = *found;
  if (add_vars && add_vars(folder, at.service, settings)) return false;  // the reload reports the failure
  if (settings.config != at.running->settings().config && !at.running->instance().has_config_changed())
    return false;  // it may have read `config` only at its start
  if (at.applying) {
    at.applying->next.emplace(std::move(settings), std::move(content));
    return true;
  }
  at.applying.emplace();
  at.restart_policy = settings.restart;
  at.start_timeout = settings.start;
  apply_and_end_results(
      *at.running, std::move(settings),
      [this, folder, number = at.running->number(), content](std::optional<FailureReason> failure) {
        if (ServiceSlot* const slot = applying_slot(folder, number))
          on_settings_applied(*slot, content, std::move(failure));
      });
  return true;
}

/// Null unless the version with this number still runs in the folder, and is applying a change.
ServiceSlot* SettingsChanges::applying_slot(const std::string& folder, std::uint64_t number) const {
  ServiceSlot* const at = slots_.of_folder(folder);
  if (at == nullptr || at->running == nullptr) return nullptr;
  return at->running->number() == number && at->applying ? at : nullptr;
}

void SettingsChanges::on_settings_applied(ServiceSlot& at, const std::string& content,
                                          std::optional<FailureReason> failure) {
  const auto ended = *std::exchange(at.applying, std::nullopt);
  if (failure) {
    failures_.reject(at, *std::move(failure));
  } else {
    at.pending = false;
    at.update_reason.reset();
    publisher_.publish(at, ServiceStatus::running);
    publisher_.notify_loaded(at.service, content, true);
    log_.info("Registry", "{}: new settings applied without a reload", at.service);
    publisher_.notify_changed(at);
  }
  apply_next(at, ended);
}

void SettingsChanges::apply_next(ServiceSlot& at, const ServiceSlot::SettingsChange& ended) {
  if (ended.next && !apply(at.folder, ended.next->first, ended.next->second)) fallbacks_.reload(at.folder);
}

void SettingsChanges::change_config(const std::string& folder, Value config,
                                    std::function<void(const FailureReason&)> on_refusal) {
  ServiceSlot& at = *slots_.of_folder(folder);
  ServiceSettings settings = at.running->settings();
  settings.config = std::move(config);
  if (at.running->program() != nullptr) return renew_program(at, std::move(settings), std::move(on_refusal));
  at.applying.emplace();
  apply_and_end_results(*at.running, std::move(settings),
                        [this, folder, number = at.running->number(),
                         on_refusal = std::move(on_refusal)](const std::optional<FailureReason>& failure) {
                          ServiceSlot* const slot = applying_slot(folder, number);
                          if (slot == nullptr) return;
                          const auto ended = *std::exchange(slot->applying, std::nullopt);
                          if (failure)
                            on_refusal(*failure);
                          else
                            publisher_.publish(*slot, ServiceStatus::running);
                          publisher_.notify_changed(*slot);
                          apply_next(*slot, ended);
                        });
}

/// A program reads its variables when it starts, so it has to be replaced.
void SettingsChanges::renew_program(ServiceSlot& at, ServiceSettings settings,
                                    std::function<void(const FailureReason&)> on_refusal) {
  if (at.activity != ServiceSlot::Activity::idle) return;  // the waiting version gets the values
  if (const std::string why = at.running->instance().obstacle_to_restart(); !why.empty())
    return on_refusal({"account", why, {}, 0, 0, {}});
  at.on_refusal = std::move(on_refusal);
  fallbacks_.renew(at, {at.running->instance().factory(), std::move(settings)});
}

}  // namespace p2p
