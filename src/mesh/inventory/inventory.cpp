#include "inventory/inventory.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

#include <fmt/format.h>

#include "state/node_id.hpp"

namespace p2p {
namespace {

using MachineState = Machine::State;

MachineState machine_state_of(const ClusterMember* member) {
  if (member != nullptr && member->is_living()) return MachineState::online;
  return member != nullptr && member->status == MemberStatus::left ? MachineState::left : MachineState::dead;
}

/// Tags that change while a node runs, such as its health, say nothing about a machine that is off.
gossip::Tags lasting_tags(const ClusterMember& member) {
  gossip::Tags tags = member.operator_tags();
  for (const char* key : {"inst", "proto_level", "role", "svc", "ver"})
    if (const std::string_view value = member.tag(key); !value.empty()) tags[key] = value;
  for (const auto& [key, value] : member.tags)
    if (key.starts_with('@')) tags[key] = value;
  return tags;
}

void describe_machine(Machine& machine, const ClusterMember& member,
                      const Inventory::ServicesOf& services_of) {
  std::optional<std::string> services = services_of(member);
  if (!services && machine.tags.contains("svc")) services = machine.tags["svc"];
  machine.endpoint = member.endpoint;
  machine.tags = lasting_tags(member);
  if (services && services->size() <= Inventory::max_text) machine.tags["svc"] = *std::move(services);
}

ClusterMember absent_member(const Machine& machine, Instant now, WallTime wall) {
  ClusterMember member;
  member.id = machine.name;
  member.endpoint = machine.endpoint;
  member.tags = machine.tags;
  member.status = machine.state == MachineState::left ? MemberStatus::left : MemberStatus::dead;
  member.status_since = member.last_seen = now - std::max(wall - machine.last_seen, WallTime::duration());
  member.hostname = machine.hostname;
  return member;
}

/// A forgotten machine may return. A removed one stays in gossip for a moment, and only a new start of it counts.
bool has_returned(const Machine& dropped, const ClusterMember& member) {
  const auto instance = dropped.tags.find("inst");
  return member.is_living() && (instance == dropped.tags.end() || instance->second != member.tag("inst"));
}

/// Whether a start with the tag `instance` is the first sign of a machine that has joined. It counts even if it has ended already.
bool is_first_start(const Machine& known, std::string_view instance) {
  const auto of_predecessor = known.tags.find("inst");
  return known.state == MachineState::joining && !known.is_ephemeral && !known.is_expected() &&
         (of_predecessor == known.tags.end() || of_predecessor->second != instance);
}

void add_known_facts(ClusterMember& member, const Machine& machine) {
  member.hostname = machine.hostname;
  member.is_ephemeral = machine.is_ephemeral;
  member.is_dropped = machine.is_dropped() && !has_returned(machine, member);
  // Gossip may have only the beginning of the list.
  if (const auto services = machine.tags.find("svc"); !member.is_living() && services != machine.tags.end())
    member.tags.set("svc", services->second);
}

}  // namespace

bool is_host_name(std::string_view text) noexcept {
  return !text.empty() && text.size() <= 253 &&
         std::ranges::all_of(text, [](char c) { return c >= ' ' && c <= '~'; });
}

const Machine* Inventory::find(std::string_view name) const {
  const auto found = machines_.find(name);
  return found == machines_.end() ? nullptr : &found->second;
}

ClusterView Inventory::complete(const ClusterView& view, Instant now, WallTime wall) const {
  std::vector<ClusterMember> members = view.members();
  for (ClusterMember& member : members)
    if (const Machine* machine = find(member.id)) {
      // Gossip remembers for a day what it was before it began to dial out.
      if (!member.is_living() && !member.dials_out() && machine->tags.contains(dial_out_tag) &&
          machine->is_expected())
        member = absent_member(*machine, now, wall);
      add_known_facts(member, *machine);
    }
  for (const auto& [name, machine] : machines_)
    if (machine.is_expected() && view.find(name) == nullptr)
      members.push_back(absent_member(machine, now, wall));
  for (ClusterMember& member : members)
    if (const Machine* machine = find(member.id)) member.labels = labels_of(*machine);
  return view.with_members(std::move(members));
}

void Inventory::touch(const ClusterView& view, WallTime wall) {
  for (const ClusterMember& member : view.members())
    if (const auto known = machines_.find(member.id);
        known != machines_.end() && member.status == MemberStatus::alive)
      known->second.last_seen = wall;
}

void Inventory::revise(Machine& machine) {
  machine.revision = ++revision_;
  unsaved_.insert(machine.name);
}

void Inventory::store(Machine machine) {
  revise(machine);
  away_since_.erase(machine.name);
  const std::string name = machine.name;
  machines_.insert_or_assign(name, std::move(machine));
}

bool Inventory::observe(const ClusterView& view, const ServicesOf& services_of, WallTime wall) {
  bool has_entered = false;
  for (const ClusterMember& member : view.members()) {
    if (!member.is_node() || !is_node_id(member.id)) continue;
    const Machine* const known = find(member.id);
    if (known == nullptr && is_full()) continue;
    if (known != nullptr && !member.is_living() && !is_first_start(*known, member.tag("inst"))) continue;
    if (known != nullptr && known->is_dropped() && !has_returned(*known, member)) continue;
    Machine seen = known != nullptr ? *known : Machine{.name = member.id};
    seen.state = machine_state_of(&member);
    describe_machine(seen, member, services_of);
    if (known != nullptr && std::tie(seen.state, seen.endpoint, seen.tags) ==
                                std::tie(known->state, known->endpoint, known->tags))
      continue;
    seen.last_seen = wall;
    seen.dropped_at = {};
    resume_labels(seen);
    if ((known == nullptr || known->is_dropped()) && member.role() == "worker")
      presumed_permanent_.insert(member.id);
    has_entered =
        has_entered || known == nullptr || known->state == MachineState::joining || known->is_dropped();
    store(std::move(seen));
  }
  for (auto& [name, machine] : machines_) {
    const ClusterMember* const member = view.find(name);
    const MachineState state = machine_state_of(member);
    if (machine.state != MachineState::online || state == MachineState::online) continue;
    machine.state = state;
    revise(machine);
  }
  touch(view, wall);
  return has_entered;
}

Result<void> Inventory::enrol(Machine joining, WallTime wall, const std::function<Result<void>()>& save) {
  const Machine* const known = find(joining.name);
  if (known == nullptr && is_full())
    return fail(Errc::conflict, fmt::format("the inventory is full ({} machines)", max_machines),
                Value{{"hint", "remove machines that no longer exist: p2p_admin forget NODE"}});
  // Also without labels: those of an earlier machine with this name must not be recovered.
  if (auto done =
          sign_labels(joining, joining.labels.values, known == nullptr ? 0 : known->labels.serial, wall);
      !done)
    return done;
  joining.state = MachineState::joining;
  if (known != nullptr)
    joining.replaced_at = known->state == MachineState::joining ? known->replaced_at
                          : known->dropped_at != WallTime()     ? known->dropped_at
                                                                : wall;
  if (known != nullptr && known->is_expected()) {
    joining.tags = known->tags;
    joining.last_seen = known->last_seen;
    joining.endpoint.port = known->endpoint.port;
  }
  const std::string name = joining.name;
  auto earlier = machines_.extract(name);
  store(std::move(joining));
  if (auto saved = save ? save() : Result<void>(); !saved) {
    machines_.erase(name);
    machines_.insert(std::move(earlier));
    --revision_;
    return saved;
  }
  presumed_permanent_.erase(name);
  return {};
}

void Inventory::drop(const std::string& name, MachineState state, WallTime wall) {
  const Machine* const known = find(name);
  if (known == nullptr) return;
  Machine dropped{.name = name, .state = state, .is_ephemeral = known->is_ephemeral};
  dropped.dropped_at = wall;
  dropped.replaced_at = known->replaced_at;
  if (state == MachineState::forgotten) {
    dropped.joined_with = known->joined_with;
    dropped.shares_name = known->shares_name;
    dropped.token_use = known->token_use;
  }
  if (const auto instance = known->tags.find("inst");
      state == MachineState::removed && instance != known->tags.end())
    dropped.tags.insert(*instance);
  // The signature only lets workers tell a restored coordinator; the labels end without it too.
  if (known->labels.serial != 0 && !sign_labels(dropped, {}, known->labels.serial, wall))
    dropped.labels = {.serial = known->labels.serial};
  const bool is_ephemeral = dropped.is_ephemeral;
  presumed_permanent_.erase(name);
  store(std::move(dropped));
  drop_oldest(is_ephemeral);
}

/// The two kinds are counted apart: the entry of a forgotten permanent machine makes a later join revoke its certificate.
void Inventory::drop_oldest(bool is_ephemeral) {
  const Machine* oldest = nullptr;
  std::size_t dropped = 0;
  for (const auto& [name, machine] : machines_) {
    if (!machine.is_dropped() || machine.is_ephemeral != is_ephemeral) continue;
    ++dropped;
    if (oldest == nullptr || machine.revision < oldest->revision) oldest = &machine;
  }
  if (dropped <= max_dropped) return;
  horizon_ = std::max(horizon_, oldest->revision);
  label_horizon_ = std::max(label_horizon_, oldest->labels.serial);
  unsaved_.insert(oldest->name);
  machines_.erase(machines_.find(oldest->name));
}

std::vector<std::string> Inventory::expire_ephemeral(Instant now, WallTime wall, bool lacks_hubs) {
  const auto may_be_cut_off = [](const Machine& machine) {
    return machine.state == MachineState::dead && machine.tags.contains(dial_out_tag);
  };
  std::vector<std::string> expired;
  for (const auto& [name, machine] : machines_) {
    if (!machine.is_ephemeral || machine.is_dropped() || machine.state == MachineState::online) continue;
    if (lacks_hubs && may_be_cut_off(machine)) away_since_.erase(name);
    const auto grace = machine.state == MachineState::left   ? grace_left
                       : machine.state == MachineState::dead ? grace_dead
                                                             : grace_joining;
    if (now - away_since_.try_emplace(name, now).first->second >= grace) expired.push_back(name);
  }
  for (const std::string& name : expired) {
    // A hub that runs may still be out of the machine's reach, even right after the machine has joined through it.
    const Machine before = machines_.at(name);
    drop(name, MachineState::forgotten, wall);
    if (may_be_cut_off(before) || before.state == MachineState::joining)
      machines_.at(name).suspended_labels = before.labels;
  }
  return expired;
}

void Inventory::set_hostname(std::string_view name, const std::string& hostname) {
  const Machine* const known = find(name);
  if (known == nullptr || known->is_dropped() || known->hostname == hostname || !is_host_name(hostname))
    return;
  Machine renamed = *known;
  renamed.hostname = hostname;
  store(std::move(renamed));
}

void Inventory::set_issuer(std::string_view name, const std::string& issuer) {
  constexpr std::size_t max_hash = 64;
  const Machine* const known = find(name);
  if (known == nullptr || known->is_dropped() || known->issuer == issuer || issuer.size() > max_hash) return;
  Machine moved = *known;
  moved.issuer = issuer;
  store(std::move(moved));
}

void Inventory::set_reads_journals(std::string_view name, bool reads) {
  const auto known = machines_.find(name);
  if (known != machines_.end() && std::exchange(known->second.reads_journals, reads) != reads)
    revise(known->second);
}

void Inventory::set_permits_databases(std::string_view name, bool permits) {
  const auto known = machines_.find(name);
  if (known != machines_.end() && std::exchange(known->second.permits_databases, permits) != permits)
    revise(known->second);
}

void Inventory::seed(Machine machine) {
  if (find(machine.name) == nullptr && !is_full()) store(std::move(machine));
}

void Inventory::recover(Machine machine) {
  if (machine.is_dropped()) return;
  machine.labels = machine.suspended_labels = {};
  machine.joined_with.clear();  // it is not signed, and could prevent a revocation
  machine.token_use = {};
  machine.reads_journals = machine.permits_databases = false;
  const Machine* const known = find(machine.name);
  if (known == nullptr) return seed(std::move(machine));
  if (machine.is_expected() && is_first_start(*known, machine.tags["inst"])) {
    Machine seen = *known;
    std::tie(seen.state, seen.endpoint, seen.tags, seen.last_seen) =
        std::tie(machine.state, machine.endpoint, machine.tags, machine.last_seen);
    return store(std::move(seen));
  }
  if (!machine.is_ephemeral || presumed_permanent_.erase(machine.name) == 0) return;
  Machine corrected = *known;
  corrected.is_ephemeral = true;
  store(std::move(corrected));
}

}  // namespace p2p
