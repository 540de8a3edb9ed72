#include "vars/service_vars.hpp"

#include <algorithm>
#include <ranges>
#include <set>

#include <fmt/format.h>

#include "base/secrets/known_secrets.hpp"
#include "framework/health_checker.hpp"
#include "framework/program_times.hpp"
#include "hosting/accounts/owned_service.hpp"
#include "hosting/service_loader.hpp"
#include "model/problems/var_advice.hpp"
#include "model/rights.hpp"
#include "model/value_text.hpp"
#include "vars/var_commands.hpp"
#include "vars/var_owners.hpp"

namespace p2p {
namespace {

std::string busy_var_note(const std::string& folder, const ServiceSlot* slot) {
  const std::string note = folder + " is loading or applying the value";
  return slot == nullptr || slot->step.empty() ? note : note + " (step: " + slot->step + ')';
}

/// Beyond VarRollout::time_to_apply, which covers a reload with the usual limits.
std::chrono::milliseconds extra_time_for_vars(const ServiceSettings& settings) {
  if (settings.process.program) return longest_program_change(settings);
  const ServiceSettings usual;
  return settings.health.warm_up +
         std::max(settings.start + settings.stop - usual.start - usual.stop, std::chrono::milliseconds());
}

/// Whether the copy is down for a moment when it takes other values.
bool stops_for_vars(const ServiceSlot& slot) {
  if (slot.running == nullptr) return false;
  const ServiceSettings& settings = slot.running->settings();
  return (settings.process.program || !slot.running->instance().has_config_changed()) &&
         slot.stops_before(settings);
}

}  // namespace

ServiceVars::ServiceVars(VarsContext& node) : node_(node) {
  node.services.settings_changes().add_vars = [this](
                                                  const std::string& folder, const std::string& service,
                                                  ServiceSettings& settings) -> std::optional<FailureReason> {
    note_owned_services();  // before the first output of a new version
    if (settings.vars.empty() && !readers_.contains(folder)) return std::nullopt;
    Reader& reader = readers_.try_emplace(folder, Reader{.touched_by = change_}).first->second;
    keep_inherited_types(folder, settings);
    reader.service = service;
    reader.offered.vars = settings.vars;
    reader.offered.process = settings.process;
    reader.offered.role = settings.role;
    reader.offered.var_types = settings.var_types;
    reader.offered.implied_types = settings.implied_types;
    reader.extra_time = extra_time_for_vars(settings);
    reader.loaded_with = mark_of(folder);
    std::optional<FailureReason> missing = fill(folder, settings);
    hide_secrets(folder, settings);
    reader.lacks_value = missing.has_value();
    return missing;
  };
  node.fill_for_task = std::bind_front(&ServiceVars::fill_for_task, this);
  node.check_secrets_for_owner = std::bind_front(&ServiceVars::check_secrets_for_owner, this);
}

void ServiceVars::keep_inherited_types(const std::string& folder, ServiceSettings& settings) const {
  if (!node_.loader.keeps_text_vars(folder, settings)) return;
  for (const auto& [key, type] : settings.implied_types) settings.var_types.erase(key);
}

/// Users know a service by its own name and by that of its folder.
Result<const VarEntry*> ServiceVars::entry_for(const std::string& folder, const std::string& name) const {
  const auto reader = readers_.find(folder);
  auto chosen = choose_var(entries_, node_.facts.node_id, name,
                           reader == readers_.end() ? folder : reader->second.service);
  if (chosen || chosen.error().code() != Errc::not_found) return chosen;
  return choose_var(entries_, node_.facts.node_id, name, folder);
}

/// The variables of the running and of the offered version.
std::set<std::string> ServiceVars::names_of(const std::string& folder) const {
  std::set<std::string> names;
  for (const auto& [key, name] : readers_.at(folder).offered.vars) names.insert(name);
  if (const ServiceSlot* const slot = node_.services.find_folder(folder);
      slot != nullptr && slot->running != nullptr)
    for (const auto& [key, name] : slot->running->settings().vars) names.insert(name);
  return names;
}

/// A text that changes whenever one of the service's variables is set.
std::string ServiceVars::mark_of(const std::string& folder) const {
  std::string mark;
  for (const std::string& name : names_of(folder)) {
    const auto entry = entry_for(folder, name);
    mark += entry ? fmt::format("{} {}\n", (*entry)->key(), (*entry)->stamp) : entry.error().message();
  }
  return mark;
}

Result<Value> ServiceVars::value_for(const std::string& folder, const ServiceSettings& settings,
                                     const std::string& key) const {
  const auto entry = entry_for(folder, settings.vars.at(key));
  if (!entry) return fail(entry.error());
  if (const std::string obstacle =
          (*entry)->is_by_owner ? obstacle_to_owners_value(**entry, folder, settings) : "";
      !obstacle.empty())
    return fail(Errc::forbidden,
                fmt::format("the variable {} was set by an owner, so this version does not get it: {}; or "
                            "let an administrator set the value",
                            (*entry)->name, obstacle));
  const VarType type = settings.var_types.contains(key) ? settings.var_types.at(key) : VarType::string;
  if (std::optional<Value> value = typed_var_value(type, (*entry)->value)) return *std::move(value);
  return fail(Errc::invalid_params,
              fmt::format("the variable {} is not {}, which {}.{} requires; set another value with `{}`",
                          (*entry)->name, var_type_rule(type),
                          settings.implied_types.contains(key) ? "config" : "vars", key,
                          var_repeat_command(**entry)));
}

std::set<std::string> ServiceVars::unfilled_keys(const std::string& folder) const {
  std::set<std::string> keys;
  if (const ServiceSlot* const slot = node_.services.find_folder(folder);
      slot != nullptr && slot->running != nullptr)
    for (const auto& [key, name] : slot->running->settings().vars)
      if (!value_for(folder, slot->running->settings(), key)) keys.insert(key);
  return keys;
}

std::optional<FailureReason> ServiceVars::fill(const std::string& folder, ServiceSettings& settings) const {
  std::string missing;
  for (const auto& [key, name] : settings.vars) {
    if (const Result<Value> value = value_for(folder, settings, key))
      settings.config.set(key, *value);
    else
      missing += missing.empty() ? value.error().message() : "; it also needs " + name;
  }
  if (missing.empty()) return std::nullopt;
  return FailureReason{"vars", missing, settings.file, 0, 0, {}};
}

/// It notes nothing about the service, whose running version may be another one.
Result<std::vector<std::string>> ServiceVars::fill_for_task(const std::string& folder,
                                                            ServiceSettings& settings) const {
  keep_inherited_types(folder, settings);
  if (const std::optional<FailureReason> missing = fill(folder, settings))
    return fail(Errc::unavailable, missing->message);
  std::vector<std::string> secrets;
  for (const auto& [key, name] : settings.vars)
    if (const auto entry = entry_for(folder, name); entry && (*entry)->is_secret) {
      node_.log.hide_secret((*entry)->value);
      add_service_secret(folder, (*entry)->value);
      secrets.push_back((*entry)->value);
    }
  return secrets;
}

Result<void> ServiceVars::check_secrets_for_owner(const std::string& folder, const ServiceSettings& settings,
                                                  const std::vector<std::string>& owned) const {
  for (const SharedSecret& secret : secrets_shared_by(entries_, node_.facts.node_id, folder))
    if (std::ranges::count(settings.vars | std::views::values, secret.name) > 0 &&
        std::ranges::count(owned, secret.other_service) == 0)
      return fail(secret.refusal(folder));
  return {};
}

std::string ServiceVars::obstacle_to_owners_value(const VarEntry& entry, const std::string& folder,
                                                  const ServiceSettings& settings) const {
  if (std::string obstacle = obstacle_to_owner(settings); !obstacle.empty()) return obstacle;
  // A value such as the address of a database can lead a secret to the owner. It stays in use when the user's rule has ended.
  const std::vector<std::string> owned =
      node_.peers.rights().owned_services(entry.set_by, node_.facts.node_id);
  if (auto unshared = check_secrets_for_owner(folder, settings, owned);
      !unshared && std::ranges::count(owned, folder) > 0)
    return "it reads a secret that is shared with a service of someone else; give it a secret of its own";
  const ServiceSlot* const slot = node_.services.find_folder(folder);
  const bool runs_shared = slot != nullptr && slot->running != nullptr &&
                           !slot->running->instance().confinement().why_shared.empty();
  if (node_.loader.gives_accounts() && !runs_shared) return {};
  return "it shares the node's account on this machine; enable the launcher there";
}

void ServiceVars::hide_secrets(const std::string& folder, const ServiceSettings& settings) const {
  for (const auto& [key, name] : settings.vars)
    if (const auto entry = entry_for(folder, name); entry && (*entry)->is_secret) {
      node_.log.hide_secret((*entry)->value);
      add_service_secret(readers_.at(folder).service, (*entry)->value);
    }
}

void ServiceVars::note_versions(const std::string& folder, Reader& reader) const {
  const ServiceSlot* const slot = node_.services.find_folder(folder);
  if (slot == nullptr || slot->running == nullptr) return;
  const ServiceSettings& running = slot->running->settings();
  for (const auto& [key, name] : running.vars)
    if (const Result<Value> value = value_for(folder, running, key); value && running.config[key] == *value)
      reader.versions[key] = (*entry_for(folder, name))->version;
}

bool ServiceVars::is_on_hold(const std::string& folder) const {
  const ServiceSlot* const slot = node_.services.find_folder(folder);
  if (slot == nullptr || slot->order == ServiceSlot::Order::remove || node_.loader.is_disabled(folder))
    return false;
  return node_.loader.is_held(folder) ||
         (slot->order == ServiceSlot::Order::disable && slot->lease == ServiceSlot::Lease::none &&
          (node_.loader.is_busy(folder) || slot->status == ServiceStatus::starting));
}

/// `entries` are only borrowed.
std::set<std::string> ServiceVars::readers_touched_by(VarEntries& entries) {
  std::set<std::string> touched;
  for (const auto& [folder, reader] : readers_) {
    const std::string mark = mark_of(folder);
    entries_.swap(entries);
    if (mark_of(folder) != mark) touched.insert(folder);
    entries_.swap(entries);
  }
  return touched;
}

/// A value that is still on trial must not decide whether a copy returns from its backup:
///
///  1. A backup holds db, and a change gives it a value with which it cannot start.
///  2. The backup ends, and db starts with the value that it had. The backup succeeds.
///  3. Only now does db try the new value, and the change is undone as usual.
void ServiceVars::use(VarEntries entries, std::int64_t change, bool is_trial) {
  const bool was_postponed = std::exchange(postponed_, std::nullopt).has_value();
  std::set<std::string> touched = is_trial ? readers_touched_by(entries) : std::set<std::string>();
  const auto must_wait = [&](const std::string& folder) {
    return is_on_hold(folder) || (was_postponed && is_busy(folder));
  };
  if (std::ranges::none_of(touched, must_wait)) return apply(std::move(entries), change, is_trial);
  postponed_ = {std::move(entries), change, std::move(touched)};
}

bool ServiceVars::is_trying(const std::string& folder) const {
  if (postponed_ && postponed_->readers.contains(folder)) return true;
  const auto reader = readers_.find(folder);
  return is_trial_ && reader != readers_.end() && reader->second.is_on_trial &&
         reader->second.touched_by == change_;
}

Result<void> ServiceVars::check_restart(const std::string& folder) const {
  const ServiceSlot* const slot = node_.services.find_folder(folder);
  if (slot == nullptr || slot->running == nullptr) return {};
  ServiceSettings next = slot->running->settings();
  if (const std::optional<FailureReason> missing = fill(folder, next))
    return fail(Errc::conflict, missing->message);
  for (const auto& [key, name] : next.vars)
    if (next.config[key] != slot->running->settings().config[key])
      return fail(Errc::conflict,
                  "it does not run with the present value of " + name + "; see `p2p_admin status`");
  return {};
}

void ServiceVars::apply(VarEntries entries, std::int64_t change, bool is_trial) {
  std::map<std::string, std::string> marks;
  std::map<std::string, std::set<std::string>> unfilled;
  for (auto& [folder, reader] : readers_) {
    note_versions(folder, reader);  // it may have started since the last tick
    marks[folder] = mark_of(folder);
    unfilled[folder] = unfilled_keys(folder);
  }
  const VarEntries before = std::exchange(entries_, std::move(entries));
  if (std::exchange(change_, change) != change) stopped_.clear();
  is_trial_ = is_trial;
  for (auto& [folder, reader] : readers_) {
    const ServiceSlot* const slot = node_.services.find_folder(folder);
    if (slot == nullptr || marks[folder] == mark_of(folder)) continue;
    reader.touched_by = change;
    reader.touched_at = node_.clock.now();
    reader.was_working = slot->running == nullptr
                             ? !slot->reason
                             : node_.health.health_of(slot->service) <= Health::healthy &&
                                   !node_.health.is_warming_up(slot->service) &&
                                   slot->running->background().crashed_tasks.empty();
    reader.is_on_trial = is_trial;
    const std::set<std::string> still_unfilled = unfilled_keys(folder);
    reader.has_regained_value =
        still_unfilled != unfilled[folder] && std::ranges::includes(unfilled[folder], still_unfilled);
    if (reader.reload == VarReload::failed && !reader.had_failed_update)
      node_.services.forget_failed_update(folder);
    reader.reload = next_var_reload(reader.reload, names_of(folder), before, entries_);
  }
  update();
}

bool ServiceVars::is_busy(const std::string& folder) const {
  const ServiceSlot* const slot = node_.services.find_folder(folder);
  return node_.loader.is_busy(folder) ||
         (slot != nullptr && !slot->is_idle() && slot->activity != ServiceSlot::Activity::waiting);
}

/// A service under the node's account may know the secrets of others, so all of them stay masked in its output.
void ServiceVars::note_owned_services() const {
  std::set<std::string, std::less<>> owned;
  const Rights& rights = node_.peers.rights();
  for (const auto& [user, holder] : rights.holders()) {
    if (std::ranges::none_of(holder.rules, [](const Rule& rule) { return rule.kind() == Action::own; }))
      continue;
    for (std::string& service : rights.owned_services(user, node_.facts.node_id)) {
      const ServiceSlot* const slot = node_.services.find_folder(service);
      const bool runs_shared = slot != nullptr && slot->running != nullptr &&
                               (!slot->running->settings().process.asks_for_account() ||
                                !slot->running->instance().confinement().why_shared.empty());
      if (!runs_shared) owned.insert(std::move(service));
    }
  }
  if (!owned.empty() && !node_.loader.gives_accounts()) owned.clear();
  if (!owned.empty() || has_owned_services()) set_owned_services(std::move(owned));
}

void ServiceVars::update() {
  if (std::optional<Postponed>& trial = postponed_) use(std::move(trial->entries), trial->change, true);
  note_owned_services();
  std::erase_if(readers_, [&](const auto& reader) {
    const ServiceSlot* const slot = node_.services.find_folder(reader.first);
    const bool has_left =
        slot == nullptr || (slot->order != ServiceSlot::Order::run && !is_on_hold(reader.first));
    if (has_left && reader.second.is_on_trial && reader.second.was_working &&
        reader.second.touched_by == change_)
      stopped_ = reader.first;
    return has_left;
  });
  for (auto& [folder, reader] : readers_) {
    const ServiceSlot& slot = *node_.services.find_folder(folder);
    // A new value may be what a program lacks that hangs in its start.
    const bool can_interrupt = slot.is_recovering() && !node_.loader.is_busy(folder);
    if (!node_.is_stopping && !is_on_hold(folder) && (!is_busy(folder) || can_interrupt))
      update(slot, reader);
  }
}

void ServiceVars::begin_reload(const ServiceSlot& slot, Reader& reader) {
  reader.reload = VarReload::running;
  reader.had_failed_update = slot.update_reason.has_value();
  reader.refusal = "it has not been reloaded yet";
  node_.log.info("Vars", "{}: reloading with changed variables", slot.service);
  node_.services.request_reload(slot.folder);
}

/// A program gets every new value by a new start, and so does a service that is not running.
bool ServiceVars::follow_reload(const ServiceSlot& slot, Reader& reader) {
  if (slot.running == nullptr || slot.running->settings().process.program) reader.reload = VarReload::none;
  if (reader.reload == VarReload::none) return false;
  if (reader.reload == VarReload::due) {
    if (ServiceSettings wanted = slot.running->settings(); fill(slot.folder, wanted)) return false;
    begin_reload(slot, reader);
    return true;
  }
  if (!slot.is_idle()) return true;
  reader.reload = slot.update_reason ? VarReload::failed : VarReload::none;
  const SecretScope secrets(slot.folder);
  if (slot.update_reason)
    reader.refusal = "its reload failed: " + first_line(node_.log.masked(slot.update_reason->message));
  return slot.update_reason.has_value();
}

void ServiceVars::update(const ServiceSlot& slot, Reader& reader) {
  if (follow_reload(slot, reader)) return;
  const std::string mark = mark_of(slot.folder);
  if ((slot.running == nullptr || reader.lacks_value || !slot.is_idle()) &&
      std::exchange(reader.loaded_with, mark) != mark)
    return node_.services.request_reload(slot.folder);
  if (slot.running == nullptr) return;
  note_versions(slot.folder, reader);
  const ServiceSettings& running = slot.running->settings();
  ServiceSettings wanted = running;
  if (const auto missing = fill(slot.folder, wanted); missing || wanted.config == running.config) {
    reader.refusal = missing ? missing->message : "";
    return reader.tried.clear();
  }
  const bool needs_reload = !running.process.program && !slot.running->instance().has_config_changed();
  if (needs_reload && slot.pending) {
    reader.refusal =
        "it has no config_changed(), and a reload would also load the changed files that wait in its folder "
        "(--reload allows that)";
    return;
  }
  // A program that has refused the value may have been started again, as a new generation.
  const std::string attempt = mark + (running.process.program ? "" : std::to_string(slot.running->number()));
  if (std::exchange(reader.tried, attempt) == attempt) return;
  if (needs_reload) return begin_reload(slot, reader);
  reader.refusal = "it has not taken the new value yet";
  node_.log.info("Vars", "{}: applying changed variables", slot.service);
  hide_secrets(slot.folder, wanted);
  node_.services.settings_changes().change_config(
      slot.folder, std::move(wanted.config), [this, folder = slot.folder](const FailureReason& reason) {
        const SecretScope secrets(folder);
        node_.log.error("Vars", "{}: {}", folder, reason.message);
        if (const auto found = readers_.find(folder); found != readers_.end())
          found->second.refusal = first_line(node_.log.masked(reason.message));
      });
}

std::vector<VarReport::Use> ServiceVars::uses() const {
  std::vector<VarReport::Use> all;
  for (const auto& [folder, reader] : readers_) {
    const ServiceSlot* const slot = node_.services.find_folder(folder);
    const bool runs = slot != nullptr && slot->running != nullptr;
    const ServiceSettings& settings = runs ? slot->running->settings() : reader.offered;
    for (const auto& [key, name] : settings.vars) {
      const auto entry = entry_for(folder, name);
      const Result<Value> value = value_for(folder, settings, key);
      VarReport::Use& use =
          all.emplace_back(entry && !(*entry)->is_for(reader.service) ? folder : reader.service, name);
      if (runs && reader.versions.contains(key)) use.version = reader.versions.at(key);
      if (settings.var_types.contains(key))
        use.type = var_type_name(settings.var_types.at(key));
      else if (settings.implied_types.contains(key))
        use.replaces = var_type_name(settings.implied_types.at(key));
      use.is_running = runs;
      if (!value)
        use.problem = value.error().message();
      else if (!runs)
        use.problem = "it is not running";
      else if (settings.config[key] == *value)
        use.version = (*entry)->version;
      else if (!is_busy(folder))
        use.problem = reader.refusal;
      if (value && runs && !use.problem.empty() && unfilled_keys(folder).empty())
        use.problem += fmt::format("; {}, or set another value with `{}`", var_reload_advice,
                                   var_repeat_command(**entry));
    }
  }
  return all;
}

/// A service that does not run, or whose new version waits for the value, rejects one of the wrong type too.
Result<void> ServiceVars::check_changed_types(const std::string& folder) const {
  const ServiceSettings& settings = readers_.at(folder).offered;
  for (const auto& [key, name] : settings.vars)
    if (const auto entry = entry_for(folder, name); entry && (*entry)->version == change_)
      if (const Result<Value> value = value_for(folder, settings, key); !value) return fail(value.error());
  return {};
}

bool ServiceVars::has_changed_values(const std::string& folder, const ServiceSettings& running) const {
  return std::ranges::all_of(running.vars, [&](const auto& var) {
    const auto entry = entry_for(folder, var.second);
    if (!entry || (*entry)->version != change_) return true;
    const Result<Value> value = value_for(folder, running, var.first);
    return value && *value == running.config[var.first];
  });
}

/// `done` gets a remark or null, or a conflict if the service counts against the change, or `unavailable` if it is too early
/// to tell.
void ServiceVars::judge_one(const std::string& folder, NodeDone done) {
  const Reader& reader = readers_.at(folder);
  const ServiceSlot& slot = *node_.services.find_folder(folder);
  if (const Result<void> fits = check_changed_types(folder); !fits)
    return done(fail(Errc::conflict, folder + ": " + fits.error().message()));
  // A running service gets its values only as a whole, and several changes may be needed to complete them:
  //  1. The cluster is rebuilt while a program keeps running, so its machine has none of its variables.
  //  2. The first one is set. The program still lacks the second, which is no reason to undo the first. That change
  //     ends as incomplete.
  //  3. The second one is set, and the program tries both.
  // A change of a value that it already had fails instead, because the old one would stay in use.
  if (reader.has_regained_value && !unfilled_keys(folder).empty()) {
    const std::string remark = folder + " keeps its earlier values until it has all: " + reader.refusal;
    if (is_trial_ || has_changed_values(folder, slot.running->settings())) return done(Value(remark));
    return done(fail(Errc::conflict, remark));
  }
  if (slot.running != nullptr && !reader.refusal.empty())
    return done(fail(Errc::conflict, folder + ": " + reader.refusal));
  if (slot.running == nullptr && !slot.is_idle())
    return done(Value(folder + " has not started: it must " + slot.step));
  auto conclude = [this, folder, service = slot.service, was_working = reader.was_working,
                   stale = node_.services.program_listings().proxy_problem(slot.service),
                   kill = node_.services.versions().kill_since(slot.service, reader.touched_at),
                   is_trial = is_trial_, is_excused = is_trial_ || reader.lacks_value,
                   done = std::move(done)](const Result<void>& works) mutable {
    if (works && stale.empty() && kill.empty()) return done(Value());
    // The value is not at fault, so it passes its trial. The change then ends as incomplete.
    if (const std::string remark = folder + " works, but " + (kill.empty() ? stale : "before that " + kill);
        works)
      return done(is_trial ? Result<Value>(remark) : fail(Errc::conflict, remark));
    // A backup that has waited for the trial may stop the copy during the last check.
    if (is_on_hold(folder)) return done(fail(Errc::unavailable, folder + " is being backed up or restored"));
    if (was_working && node_.health.is_warming_up(service))
      return done(fail(Errc::unavailable, folder + " is warming up"));
    const SecretScope secrets(folder);
    const std::string text = folder + (was_working ? " no longer works: " : " still does not work: ") +
                             first_line(node_.log.masked(works.error().message()));
    done(was_working || !is_excused ? fail(Errc::conflict, text) : Result<Value>(text));
  };
  if (slot.running == nullptr)
    return conclude(fail(Errc::unavailable, slot.reason ? slot.reason->message : "it is not running"));
  // A program starts again so quickly that its checks may never notice.
  if (const ServiceSlot::Crash* const crash = slot.crash_of_running_version();
      crash != nullptr && is_trial_ && reader.is_on_trial && crash->at > reader.touched_at)
    return conclude(fail(Errc::unavailable, crash->message));
  node_.health.check(slot.service, std::move(conclude));
}

/// The time that has passed extends the writer's limit, so the copy still has all of that afterwards.
VarProgress ServiceVars::wait_for_hold(const std::string& folder) {
  if (!waits_since_) waits_since_ = node_.clock.now();
  const auto reader = readers_.find(folder);
  return {
      .note = "waiting for the backup or restore of " + folder,
      .extra_time = std::chrono::duration_cast<std::chrono::milliseconds>(node_.clock.now() - *waits_since_) +
                    (reader == readers_.end() ? std::chrono::milliseconds() : reader->second.extra_time)};
}

void ServiceVars::judge(std::function<void(VarProgress)> done) {
  using Kind = VarProgress::Kind;
  update();
  if (!node_.loader.first_scan_done() || node_.is_stopping)
    return done({Kind::busy, "the node is starting or stopping"});
  if (postponed_)
    for (const std::string& folder : postponed_->readers)
      if (is_on_hold(folder) || is_busy(folder)) return done(wait_for_hold(folder));
  if (is_trial_ && !stopped_.empty())
    return done({Kind::failed, stopped_ + " was stopped or moved while it tried the value"});
  std::vector<std::string> touched;
  for (const auto& [folder, reader] : readers_)
    if (reader.touched_by == change_) touched.push_back(folder);
  std::vector<std::string> awaited = touched;  // also those whose settings have not been read yet
  for (const VarEntry& entry : entries_)
    if (entry.version == change_) awaited.insert(awaited.end(), entry.services.begin(), entry.services.end());
  for (const std::string& folder : awaited)
    if (is_on_hold(folder)) return done(wait_for_hold(folder));
  waits_since_.reset();
  for (const std::string& folder : awaited)
    if (is_busy(folder))
      return done({.note = busy_var_note(folder, node_.services.find_folder(folder)),
                   .extra_time = readers_.contains(folder) ? readers_.at(folder).extra_time
                                                           : std::chrono::milliseconds(),
                   .is_about_service = true});
  const bool stops_first = std::ranges::any_of(touched, [this](const std::string& folder) {
    return stops_for_vars(*node_.services.find_folder(folder));
  });
  std::chrono::milliseconds extra_time{};
  for (const std::string& folder : touched) extra_time = std::max(extra_time, readers_.at(folder).extra_time);
  std::string proxy_failure;
  for (const std::string& folder : touched)
    if (const ServiceSlot& slot = *node_.services.find_folder(folder);
        proxy_failure.empty() && slot.running != nullptr && slot.running->program() != nullptr &&
        slot.running->program()->auto_port)
      proxy_failure = node_.services.program_listings().proxy_failure(slot.service);
  fan_out(
      node_.loop, std::move(touched), {.batch = {100, true}},
      [this](std::size_t, const std::string& folder, NodeDone reply) { judge_one(folder, std::move(reply)); },
      [stops_first, extra_time, proxy_failure, done = std::move(done)](const std::vector<FanOutRow>& rows) {
        std::vector<std::string> remarks;
        for (const FanOutRow& row : rows) {
          if (row.error)
            return done({.kind = row.error->code() == Errc::unavailable ? Kind::busy : Kind::failed,
                         .note = row.error->message(),
                         .extra_time = extra_time,
                         .is_about_service = true});
          if (row.result.is_string()) remarks.push_back(row.result.as_string());
        }
        done({.kind = Kind::fine,
              .note = names_text(remarks),
              .stops_first = stops_first,
              .proxy_failure = proxy_failure});
      });
}

}  // namespace p2p
