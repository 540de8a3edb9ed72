// Inventory: the machines that belong to a cluster in network mode, whether they run or not. A machine enters when it
// first comes online and stays until it is forgotten.
//
// The coordinator changes it (`observe`, `enrol`, `drop`, ...), and each change gives the entry the next revision. Workers
// hold a copy and `merge` the entries after the last revision they have seen. A forgotten machine keeps an entry, so that
// workers learn of it. InventorySync stores and exchanges it; docs/adr/0028-an-inventory-of-machines.md has the reasons.
//
// Labels are the one part of an entry that decides rights, so they are signed, and no other part can change them.
//
// Threads: one at a time. No I/O.
// Limits:  `max_*` below.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <p2p/value.hpp>

#include "base/result.hpp"
#include "base/time/clock.hpp"
#include "cluster/cluster_view.hpp"
#include "inventory/signed_labels.hpp"

namespace p2p {

struct Machine {
  /// `joining`: it has a certificate and has not been online with it yet. `removed`: its certificate is revoked.
  enum class State : std::uint8_t { joining, online, dead, left, forgotten, removed };
  /// The tag `inst`, which marks a node, of a machine that is known only from the audit log of an earlier release.
  static constexpr std::string_view unknown_instance = "-";

  std::string name;
  std::string hostname{};  ///< empty: unknown
  Endpoint endpoint{};
  gossip::Tags tags{};  ///< the operator's, and those that describe the node: role, version, services
  State state = State::joining;
  bool is_ephemeral = false;
  WallTime last_seen{};  ///< zero: never
  std::uint64_t revision = 0;
  SignedLabels labels{};  ///< Inventory::labels_of says whether they count
  /// Of an ephemeral machine: the digest of the labels of its join token. Empty if there were none, or they were changed.
  std::string joined_with{};
  bool shares_name = false;  ///< an earlier ephemeral machine still has a valid certificate for this name
  std::string
      issuer{};  ///< the key hash of the CA of its certificate; empty until the CA is replaced for the first time
  /// Of an ephemeral machine that has expired while it may only have lost its hubs: the labels that it gets back.
  SignedLabels suspended_labels{};
  /// When it was dropped, and when an earlier machine of this name was dropped or replaced. Zero: never, or unknown.
  WallTime dropped_at{}, replaced_at{};
  /// The mark of its join in AccessTable::SpentToken::series, and its place there; the first is empty if it has its own row.
  std::pair<std::string, int> token_use{};
  bool reads_journals = false;     ///< of a coordinator: its state has format 4
  bool permits_databases = false;  ///< of a coordinator: it permits format 5

  [[nodiscard]] bool is_dropped() const noexcept {
    return state == State::forgotten || state == State::removed;
  }
  [[nodiscard]] bool can_be_forgotten() const noexcept {
    return !is_dropped() || !suspended_labels.values.empty();
  }
  /// Whether it is missing when it does not run.
  [[nodiscard]] bool is_expected() const noexcept {
    return !is_dropped() && !is_ephemeral && last_seen != WallTime();
  }

  [[nodiscard]] Value document() const;
  /// invalid_params when it is damaged or over a limit.
  [[nodiscard]] static Result<Machine> read(const Value& document);
};

using LabelsByMachine = std::map<std::string, SignedLabels, std::less<>>;

/// What an Inventory needs from the cluster's CA and its access table.
struct LabelNotary {
  std::function<Result<void>(std::string_view machine, SignedLabels&)> sign = [](auto, auto&) {
    return Result<void>();
  };
  std::function<bool(std::string_view machine, const SignedLabels&)> is_genuine = [](auto, const auto&) {
    return false;
  };
  std::function<std::uint64_t(std::string_view machine)> epoch_of = [](auto) { return std::uint64_t{0}; };
};

class Inventory {
 public:
  static constexpr std::size_t max_machines = 20'000;  ///< entries; about 500 bytes each
  /// Of permanent and of ephemeral machines each. A worker that has missed more gets all entries again.
  static constexpr std::size_t max_dropped = 2'000;
  static constexpr std::size_t max_text = 4096;  ///< bytes of a tag; the list of services is the longest
  /// How long an ephemeral machine keeps its entry after it has left, died, or joined without coming online.
  static constexpr std::chrono::seconds grace_left{2}, grace_dead{60}, grace_joining{600};

  /// The names of all services of a member, separated by commas; nothing when they are not known at the moment.
  using ServicesOf = std::function<std::optional<std::string>(const ClusterMember&)>;

  void use_notary(LabelNotary notary) { notary_ = std::move(notary); }

  /// None if the machine is dropped, or they were signed for an earlier owner of its name.
  [[nodiscard]] Labels labels_of(const Machine& machine) const;
  [[nodiscard]] const Machine* find(std::string_view name) const;
  [[nodiscard]] const std::map<std::string, Machine, std::less<>>& machines() const noexcept {
    return machines_;
  }
  [[nodiscard]] std::uint64_t revision() const noexcept { return revision_; }
  [[nodiscard]] bool is_full() const noexcept { return machines_.size() >= max_machines; }
  /// The members of `view` with what the inventory knows of them, and the expected machines that gossip does not know.
  [[nodiscard]] ClusterView complete(const ClusterView& view, Instant now, WallTime wall) const;
  /// The machines that were dropped or replaced, the latest first: {"node_id", "reason", "retired_at"}. The time is null if
  /// an earlier release has written the entry.
  [[nodiscard]] Array retired() const;
  /// Notes that the live members were seen. This is not a change that workers need.
  void touch(const ClusterView& view, WallTime wall);

  // On the coordinator.

  /// Enters new members and updates the others. True when a machine has become expected.
  bool observe(const ClusterView& view, const ServicesOf& services_of, WallTime wall);
  /// Reserves the name for a machine that gets a certificate. A machine that it replaces stays expected, but
  /// loses its labels: those of `joining` are signed instead. If `save` fails, the change is undone.
  [[nodiscard]] Result<void> enrol(Machine joining, WallTime wall = {},
                                   const std::function<Result<void>()>& save = {});
  /// `state`: forgotten or removed. The machine loses its labels.
  void drop(const std::string& name, Machine::State state, WallTime wall = {});
  /// Replaces the labels of a machine that has an entry.
  [[nodiscard]] Result<void> set_labels(std::string_view name, Labels values, WallTime wall);
  /// Forgets the ephemeral machines that have been away for long enough, and returns their names. While the cluster
  /// `lacks_hubs`, it cannot tell whether those that dial out are away.
  [[nodiscard]] std::vector<std::string> expire_ephemeral(Instant now, WallTime wall = {},
                                                          bool lacks_hubs = false);
  void set_hostname(std::string_view name, const std::string& hostname);
  void set_issuer(std::string_view name, const std::string& issuer);
  void set_reads_journals(std::string_view name, bool reads);
  void set_permits_databases(std::string_view name, bool permits);
  /// Enters a machine from the time before the inventory, unless there is an entry of this name.
  void seed(Machine machine);
  /// Takes back an entry that this coordinator has lost by a restore. If gossip has shown the machine first, only the
  /// fact that it is ephemeral is taken. Its labels are ignored.
  void recover(Machine machine);
  /// Takes back labels that this coordinator has lost, if they are genuine and newer than its own.
  [[nodiscard]] Result<void> recover_labels(std::string_view name, SignedLabels offered, WallTime wall);
  /// After a coordinator of an earlier release has written the file. It may have given these names to other machines
  /// without ending their labels, so none that workers still hold must be recovered.
  [[nodiscard]] Result<void> clear_reusable_names(WallTime wall);
  /// The entries after revision `since`; all of them if that is 0 or too old. For `merge`.
  [[nodiscard]] Value changes(std::uint64_t since) const;

  // On a worker, and for the file.

  /// As `changes`, with the entries that were changed or deleted since `mark_saved`. `touch` does not count.
  [[nodiscard]] Value unsaved_changes() const;
  [[nodiscard]] std::size_t unsaved_count() const noexcept { return unsaved_.size(); }
  void mark_saved() noexcept { unsaved_.clear(); }

  /// Takes over the result of `changes`. Returns the names of machines that the coordinator has lost; they are kept. An
  /// invalid document changes nothing. Labels replace those of the copy only if they are genuine and newer, or come
  /// from this node's own file.
  [[nodiscard]] Result<std::vector<std::string>> merge(const Value& changes, bool is_own_file = false);
  /// The labels in `changes` whose signatures `merge` would verify.
  [[nodiscard]] LabelsByMachine unverified_labels(const Value& changes) const;
  /// As `merge`, for the labels of one machine. Returns whether they count now.
  [[nodiscard]] bool take_labels(std::string_view name, const SignedLabels& labels);

 private:
  void store(Machine machine);
  void revise(Machine& machine);
  [[nodiscard]] Value document_with(Array rows, bool is_complete) const;
  /// Deletes the entries that are not among the coordinator's `rows` and that it has deleted; returns those that it has lost.
  [[nodiscard]] std::vector<std::string> prune(const std::map<std::string, Machine, std::less<>>& rows,
                                               bool is_complete);
  void resume_labels(Machine& returned) const;
  void drop_oldest(bool is_ephemeral);
  /// Gives them a serial number greater than `after`.
  [[nodiscard]] Result<void> sign_labels(Machine& machine, Labels values, std::uint64_t after,
                                         WallTime wall) const;
  [[nodiscard]] SignedLabels newer_labels(const Machine& offered, const SignedLabels& held) const;

  std::map<std::string, Machine, std::less<>> machines_;
  std::uint64_t revision_ = 0;
  std::uint64_t horizon_ = 0;        // entries of dropped machines up to this revision may be deleted
  std::uint64_t label_horizon_ = 0;  // the highest serial number of the labels of those entries
  LabelNotary notary_;
  std::set<std::string> unsaved_;
  std::map<std::string, Instant> away_since_;  // of ephemeral machines
  std::set<std::string> presumed_permanent_;   // entered from gossip during this start, without a join
};

/// 1 to 253 printable ASCII characters.
[[nodiscard]] bool is_host_name(std::string_view text) noexcept;

}  // namespace p2p
