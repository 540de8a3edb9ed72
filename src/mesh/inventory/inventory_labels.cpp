// The labels in the Inventory: which ones count, and which of two versions wins.
#include <algorithm>
#include <chrono>
#include <utility>

#include "inventory/inventory.hpp"

namespace p2p {

Labels Inventory::labels_of(const Machine& machine) const {
  const SignedLabels& labels = machine.labels;
  if (labels.values.empty() || machine.is_dropped() || labels.epoch != notary_.epoch_of(machine.name))
    return {};
  return labels.values;
}

Result<void> Inventory::sign_labels(Machine& machine, Labels values, std::uint64_t after,
                                    WallTime wall) const {
  const auto now = std::chrono::floor<std::chrono::milliseconds>(wall).time_since_epoch().count();
  SignedLabels labels{.values = std::move(values),
                      .serial = std::max({after + 1, label_horizon_ + 1,
                                          static_cast<std::uint64_t>(std::max<std::int64_t>(now, 0))}),
                      .epoch = notary_.epoch_of(machine.name)};
  if (auto done = notary_.sign(machine.name, labels); !done) return done;
  machine.labels = std::move(labels);
  return {};
}

/// Without the time, they get the lowest possible serial number: after a restore, later changes must overrule them.
void Inventory::resume_labels(Machine& returned) const {
  const SignedLabels& labels = returned.suspended_labels;
  const bool are_valid = !labels.values.empty() && labels.epoch == notary_.epoch_of(returned.name) &&
                         notary_.is_genuine(returned.name, labels);
  if (!are_valid || sign_labels(returned, labels.values, returned.labels.serial, {}))
    returned.suspended_labels = {};
}

Result<void> Inventory::set_labels(std::string_view name, Labels values, WallTime wall) {
  const auto known = machines_.find(name);
  if (known == machines_.end()) return {};
  Machine& machine = known->second;
  if (auto done = sign_labels(machine, std::move(values), machine.labels.serial, wall); !done) return done;
  machine.joined_with.clear();
  machine.suspended_labels = {};
  revise(machine);
  return {};
}

Result<void> Inventory::recover_labels(std::string_view name, SignedLabels offered, WallTime wall) {
  const auto known = machines_.find(name);
  if (known == machines_.end()) return {};
  Machine& machine = known->second;
  if (offered.serial <= machine.labels.serial || !notary_.is_genuine(name, offered)) return {};
  // They may be those of a machine whose entry was deleted. Its own copy has to be overruled.
  const bool may_be_outdated = machine.labels.serial == 0 && offered.serial <= label_horizon_;
  if (!machine.is_dropped() && !may_be_outdated)
    machine.labels = std::move(offered);
  else if (auto done = sign_labels(machine, {}, offered.serial, wall); !done)
    return done;
  machine.joined_with.clear();
  machine.suspended_labels = {};
  revise(machine);
  return {};
}

Result<void> Inventory::clear_reusable_names(WallTime wall) {
  for (const auto& [name, machine] : machines_)
    if (machine.labels.serial == 0 && (machine.is_ephemeral || machine.is_dropped()))
      if (auto done = set_labels(name, {}, wall); !done) return done;
  return {};
}

SignedLabels Inventory::newer_labels(const Machine& offered, const SignedLabels& held) const {
  const SignedLabels& labels = offered.labels;
  if (labels == held || (labels.serial >= held.serial && notary_.is_genuine(offered.name, labels)))
    return labels;
  // A coordinator of an earlier release forgets a machine without signing anything.
  return offered.is_dropped() ? SignedLabels{.serial = held.serial} : held;
}

LabelsByMachine Inventory::unverified_labels(const Value& changes) const {
  LabelsByMachine unverified;
  const Value& rows = changes["machines"];
  if (!rows.is_array() || rows.size() > max_machines) return unverified;  // `merge` reports what is invalid
  for (const Value& row : rows.as_array()) {
    Result<SignedLabels> labels = SignedLabels::read(row["labels"]);
    if (!labels || labels->signature.empty() || !row["name"].is_string()) continue;
    const Machine* const known = find(row["name"].as_string());
    if (known == nullptr || (*labels != known->labels && labels->serial >= known->labels.serial))
      unverified.emplace(row["name"].as_string(), *std::move(labels));
  }
  return unverified;
}

bool Inventory::take_labels(std::string_view name, const SignedLabels& labels) {
  const auto known = machines_.find(name);
  if (known == machines_.end()) return false;
  Machine offered = known->second;
  offered.labels = labels;
  known->second.labels = newer_labels(offered, known->second.labels);
  unsaved_.insert(known->first);
  return known->second.labels == labels && labels_of(known->second) == labels.values;
}

}  // namespace p2p
