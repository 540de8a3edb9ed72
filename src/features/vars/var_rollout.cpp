#include "vars/var_rollout.hpp"

#include <algorithm>
#include <utility>

namespace p2p {
namespace {

using VarState = VarChange::State;

std::string late_var_note(const VarProgress& progress) {
  return "not confirmed within " + rounded_text(VarRollout::time_to_apply + progress.extra_time) +
         (progress.note.empty() ? "" : ": " + progress.note);
}

/// If a node vanishes after it has received the value, the value may have crashed it.
VarProgress var_trial_progress(const VarChange::Machine& machine, VarProgress progress) {
  if (progress.kind == VarProgress::Kind::off)
    return {VarProgress::Kind::failed, "it became unreachable while it tried the value"};
  if (!progress.instance.empty() && progress.instance != machine.instance)
    return {VarProgress::Kind::failed, "its node restarted while it tried the value"};
  return progress;
}

/// No order of batches may exist in which a password that a server and its clients share passes its trial:
///
///  1. A client's machine is in the first batch, and the client gets the new password.
///  2. The server still has the old one, so the client fails, and the change is undone.
std::string shared_var_advice(const VarTable& table) {
  for (const VarEntry& entry : table.changes.back().entries)
    if (const VarEntry* const old = find_var(table.entries, entry);
        old != nullptr && !old->is_removed && !entry.is_removed && entry.services.size() > 1 &&
        entry.services == old->services)
      return "; if a server and its clients must change " + entry.name +
             " together, set it with --force, and then reload the services that have failed";
  return {};
}

/// Why no further batch may begin; usually empty. A proxy that cannot load its list reaches only the copies that still have
/// their old ports.
std::string proxy_obstacle(const VarChange& change, const VarRollout::Look& look) {
  for (const std::string& id : VarRollout::watched(change))
    if (const std::string failure = look(id).proxy_failure; !failure.empty())
      return "the next batch would stop copies that a proxy still uses (repair it, or continue anyway with "
             "--batch 100%): " +
             failure;
  return {};
}

void undo_next_batch(VarChange& change) {
  std::size_t count = 0;
  for (VarChange::Machine& machine : change.machines)
    if (machine.state == VarState::passed && count++ < change.batch) machine.state = VarState::settling;
}

}  // namespace

std::vector<std::string> VarRollout::watched(const VarChange& change) {
  std::vector<std::string> ids;
  for (const VarChange::Machine& machine : change.machines)
    if (machine.state == VarState::trying || machine.state == VarState::settling) ids.push_back(machine.id);
  return ids;
}

bool VarRollout::advance(VarTable& table, const Look& look, Instant now) {
  if (std::exchange(version_, table.version) != table.version) {
    began_ = now;
    extra_time_ = {};
    fine_since_.clear();
    seeks_since_.reset();
  }
  waits_for_.clear();
  VarChange& change = table.changes.back();
  return change.phase == VarChange::Phase::trying ? try_batch(table, look, now) : settle(change, look, now);
}

bool VarRollout::is_overdue(const VarProgress& progress, Instant::duration waited) {
  extra_time_ = std::max(extra_time_, progress.extra_time);
  return waited >= time_to_apply + extra_time_;
}

void VarRollout::note_wait(const std::string& machine, const VarProgress& progress, Instant now) {
  constexpr std::chrono::seconds usual_time{3};
  if (waits_for_.empty() && progress.kind == VarProgress::Kind::busy && now - began_ >= usual_time)
    waits_for_ = machine + ": " + (progress.note.empty() ? "it has not reported yet" : progress.note);
}

bool VarRollout::try_batch(VarTable& table, const Look& look, Instant now) {
  using Kind = VarProgress::Kind;
  VarChange& change = table.changes.back();
  bool has_passed = true;
  std::string error;
  for (VarChange::Machine& machine : change.machines) {
    if (machine.state != VarState::trying) continue;
    const std::string& id = machine.id;
    const VarProgress progress = var_trial_progress(machine, look(id));
    note_wait(id, progress, now);
    const bool is_late =
        progress.kind == Kind::busy && is_overdue(progress, now - began_ - change.healthy_for);
    if (progress.kind == Kind::fine) machine.stops_first = progress.stops_first;
    if (error.empty() && (is_late || progress.kind == Kind::failed)) {
      error = id + ": " + (is_late ? late_var_note(progress) : progress.note);
      if (progress.is_about_service) error += shared_var_advice(table);
      machine.stops_first = false;  // so that it is restored first
    }
    if (progress.kind != Kind::fine) fine_since_.erase(id);
    if (progress.kind == Kind::busy ||
        (progress.kind == Kind::fine &&
         now - fine_since_.emplace(id, now).first->second < change.healthy_for))
      has_passed = false;
  }
  if (error.empty()) return has_passed && start_batch(table, look, now);
  table.decide(error);
  return true;
}

/// The earlier batches are watched again with the last one, since a value can take a while to do harm.
bool VarRollout::start_batch(VarTable& table, const Look& look, Instant now) {
  VarChange& change = table.changes.back();
  std::vector<VarChange::Machine*> next;
  std::string unanswered;
  for (VarChange::Machine& machine : change.machines) {
    if (machine.state != VarState::waiting) continue;
    const VarProgress progress = look(machine.id);
    if (progress.kind == VarProgress::Kind::off) continue;
    machine.is_reader = progress.may_read.value_or(machine.is_reader);
    if (machine.is_reader && !progress.instance.empty()) next.push_back(&machine);
    if (!progress.may_read) unanswered = machine.id + ": " + late_var_note(progress);
  }
  if (next.empty()) {
    if (!seeks_since_) seeks_since_ = now;
    if (!unanswered.empty() && now - *seeks_since_ < time_to_apply) return false;
    table.decide(unanswered);
    return true;
  }
  if (std::string obstacle = proxy_obstacle(change, look); !obstacle.empty()) {
    table.decide(std::move(obstacle));
    return true;
  }
  for (VarChange::Machine& machine : change.machines)
    if (machine.state != VarState::waiting)
      machine.state = next.size() <= change.batch ? VarState::trying : VarState::passed;
  next.resize(std::min(next.size(), change.batch));
  for (VarChange::Machine* machine : next) {
    machine->state = VarState::trying;
    machine->instance = look(machine->id).instance;
  }
  return true;
}

bool VarRollout::settle(VarChange& change, const Look& look, Instant now) {
  using Kind = VarProgress::Kind;
  bool has_changed = false;
  for (VarChange::Machine& machine : change.machines) {
    if (machine.state != VarState::settling) continue;
    const VarProgress progress = look(machine.id);
    note_wait(machine.id, progress, now);
    if (progress.kind == Kind::busy && !is_overdue(progress, now - began_)) continue;
    const VarState success = change.error.empty() ? VarState::applied : VarState::restored;
    machine.state = progress.kind == Kind::fine  ? success
                    : progress.kind == Kind::off ? VarState::offline
                                                 : VarState::failed;
    machine.note = progress.kind == Kind::busy ? late_var_note(progress) : progress.note;
    has_changed = true;
  }
  if (!watched(change).empty()) return has_changed;
  undo_next_batch(change);
  if (watched(change).empty()) change.phase = VarChange::Phase::ended;
  return true;
}

}  // namespace p2p
