// InventorySync: keeps this node's Inventory on disk and equal to that of the coordinator.
//
// The coordinator records what gossip shows and announces changes with a gossip event. Workers then request the entries
// that have changed (POST /peer/inventory); they also poll, because an event may be lost. After the coordinator or the
// worker has restarted, the worker requests all entries and sends back those that the coordinator has lost.
//
// Threads:  the main loop. Writes one file, which takes milliseconds. A worker verifies the labels that it fetches on the pool.
// Lifetime: everything that `Parts` refers to outlives it.
#pragma once

#include <chrono>
#include <filesystem>
#include <functional>
#include <memory>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "auth/access_table.hpp"
#include "base/files/write_queue.hpp"
#include "base/log/log.hpp"
#include "base/threads/executor.hpp"
#include "base/time/clock.hpp"
#include "fleet/control_store.hpp"
#include "fleet/peers.hpp"
#include "fleet/table_signer.hpp"
#include "inventory/inventory.hpp"
#include "inventory/labelled_machine.hpp"
#include "model/problems/problem.hpp"
#include "state/journal.hpp"
#include "state/state_dir.hpp"

namespace p2p {

/// What an administrator wants to change.
struct LabelChange {
  std::set<std::string> nodes;
  Labels set;
  std::set<std::string> remove;
};

class InventorySync {
 public:
  static constexpr std::string_view changed_event = "inventory";
  static constexpr std::string_view shared_name = "inventory";  ///< in the ControlStore
  /// The changes since that document, one per line. They count only if they were committed after it.
  static constexpr std::string_view shared_changes_name = "inventory.changes";
  /// From this many entries on, a change is saved without the rest, if `allow_journals` agrees.
  static constexpr std::size_t min_for_journal = 64;
  /// Bounds how wrong "last seen" is after a crash of this node.
  static constexpr std::chrono::minutes save_interval{5};
  static constexpr std::chrono::seconds poll_interval{60}, retry_pause{2};
  /// In a large cluster, events and polls are spaced so that the coordinator gets about this many requests per second.
  static constexpr std::size_t requests_per_second = 50;
  static constexpr std::size_t max_returned = 100;  ///< lost entries in one request, which has a size limit
  static constexpr PeerRoute route{
      .verb = "POST",
      .pattern = "/peer/inventory",
      .max_response = StateDir::max_file_bytes,
      .response_limits = {.depth = 8, .values = 2'000'000, .string = Inventory::max_text}};

  struct Parts {
    const StateDir& state;
    const Clock& clock;
    Log& log;
    Peers& peers;
    std::string file, cluster_id, node_id, hostname;
    bool is_coordinator = false;
    Inventory::ServicesOf services_of{};
    std::function<TableSigner()> signer{};           ///< for labels; not called before `seed`
    std::function<AccessTablePtr()> access_table{};  ///< null until it has been read
    Executor* loop = nullptr;                        ///< required with `signer` on a worker
    ControlStore* store = nullptr;
  };

  explicit InventorySync(Parts parts) : parts_(std::move(parts)) { inventory_.use_notary(notary()); }
  InventorySync(const InventorySync&) = delete;
  InventorySync& operator=(const InventorySync&) = delete;

  /// Reads the file. A damaged one is an error only on the coordinator: a worker gets the content again.
  [[nodiscard]] Result<void> load();
  /// On the coordinator, after `load`: enters the machines that joined under a release without an inventory, from the
  /// audit log. It does so once for a state directory. Blocks while it reads the log.
  void seed(const std::filesystem::path& audit_file);
  /// Call it when gossip reports changes. `was_announced`: `changed_event` is among them.
  void cluster_changed(bool was_announced);
  /// Call it once a second.
  void tick();
  /// Waits a few seconds at most until this copy has all changes that the writer has made so far. `done` may run inside the call.
  void refresh(const std::function<void(bool is_current)>& done);
  /// At any time since this node started.
  [[nodiscard]] bool has_been_current() const noexcept {
    return parts_.is_coordinator || current_at_ != Instant{};
  }
  /// Call it with this machine's current name. The next `tick` passes a new one on.
  void set_hostname(const std::string& hostname) {
    if (hostname != parts_.hostname) poll_at_ = {};
    parts_.hostname = hostname;
  }
  /// The same for the key hash of the CA that has issued this node's certificate, once the CA is being replaced.
  void set_issuer(const std::string& issuer) {
    if (std::exchange(issuer_, issuer) != issuer) poll_at_ = {};
  }
  /// Another coordinator follows the writer as a worker does, until it becomes the writer.
  void set_coordinator(bool is_writer) noexcept { parts_.is_coordinator = is_writer; }
  /// Writes the file; a failure becomes one of the `problems`, and `tick` tries again.
  void save();

  [[nodiscard]] const Inventory& inventory() const noexcept { return inventory_; }
  /// Inventory::complete for the current members. The pointer changes only when the content does.
  [[nodiscard]] ClusterViewPtr view() const;
  /// What an administrator has to fix.
  [[nodiscard]] std::vector<FeatureProblem> problems() const;

  /// For the ControlStore. It does not change as long as only time passes.
  [[nodiscard]] std::string shared_document() const { return shared_text_of(inventory_); }
  /// Takes over the `shared_document` of the writer.
  [[nodiscard]] Result<void> adopt(std::string_view document);
  [[nodiscard]] Result<void> adopt_changes();
  /// As in ControlStore.
  [[nodiscard]] bool all_read_journals() const;
  /// For ControlStore::permits_databases.
  [[nodiscard]] bool has_reported_permit(std::string_view coordinator) const;
  /// For `merge_tables`.
  [[nodiscard]] std::vector<AccessTable::SpentToken> series_uses() const;

  /// On a worker: stores the labels that the coordinator has sent for this machine.
  [[nodiscard]] Result<void> take_own_labels(const Value& document);

  // On the coordinator. Changes are on disk when the functions return, and nothing has changed after an error.

  [[nodiscard]] Result<void> enrol(Machine joining);
  [[nodiscard]] Result<void> drop(const std::string& name, Machine::State state);
  /// node_not_found; invalid_params for too many labels.
  [[nodiscard]] Result<std::vector<LabelledMachine>> change_labels(const LabelChange& change,
                                                                   bool is_dry_run = false);
  /// The same for several changes, all or none.
  [[nodiscard]] Result<std::vector<LabelledMachine>> change_labels(std::span<const LabelChange> changes,
                                                                   bool is_dry_run);
  /// Signs all labels again, with the current CA.
  [[nodiscard]] Result<void> sign_labels_again();
  /// The response to the request of a worker.
  [[nodiscard]] Result<Value> exchange(const std::string& worker, const Value& request);

 private:
  [[nodiscard]] LabelNotary notary() const;
  [[nodiscard]] static std::string shared_text_of(const Inventory& inventory);
  /// Commits it to a shared store, and returns the write of this node's file. No other write may be under way.
  [[nodiscard]] Result<WriteQueue::Write> prepare_write(const Inventory& inventory, bool is_whole);
  [[nodiscard]] bool shares() const {
    return parts_.is_coordinator && parts_.store != nullptr && parts_.store->is_shared();
  }
  /// As `save`, without waiting for the disk.
  void save_later(bool is_whole = false);
  void note_failure(const Error& error);
  [[nodiscard]] Result<void> write(Inventory& inventory, bool is_whole = false);
  [[nodiscard]] Result<void> share(const Inventory& inventory, const std::string& change);
  [[nodiscard]] std::string_view shared_changes() const;
  void begin_journal_when_due();
  void check_own_permit();
  [[nodiscard]] Result<void> commit(Inventory changed);
  void observe();
  void changed();
  void announce_when_due();
  void request_when_due();
  void await_refresh(Instant asked, const std::function<void(bool)>& done);
  void verify_labels(const Result<Value>& changes, Job done);
  void finish_request(const Result<Value>& response, const std::string& instance, std::size_t returned);
  [[nodiscard]] Result<void> take_response(const Result<Value>& changes);
  void find_lost_labels(const Value& rows);
  void find_lost(const std::vector<std::string>& of_copy);
  [[nodiscard]] std::chrono::seconds spacing() const;

  Parts parts_;
  Inventory inventory_;
  Journal journal_{parts_.state, parts_.file};
  bool uses_journal_ = false;
  bool reports_permit_ = false;  // this is one of several coordinators, and permits state format 5
  std::string shared_term_;      // in which this node has last committed the whole inventory
  std::string adopted_changes_;  // the `shared_changes` that it has merged
  mutable ClusterViewPtr view_,
      view_source_;                    // the result of `view`, and the gossip view that it was made from
  mutable AccessTablePtr view_table_;  // its epochs decide which labels count
  bool is_unsaved_ = false;
  bool is_save_due_ = false;              // as soon as the running write has ended
  bool is_from_earlier_release_ = false;  // the file that `load` has read
  std::string save_error_, issuer_;
  Instant saved_at_{};

  std::uint64_t announced_revision_ = 0;  // on the coordinator
  Instant announced_at_{};

  std::string synced_instance_;  // on a worker: the writer and its term, to which the revision belongs
  std::vector<Machine> lost_;    // what the coordinator lacks
  bool is_requesting_ = false;
  Instant poll_at_{}, not_before_{}, loaded_at_{}, requested_at_{};
  Instant current_at_{};      // when the last successful request was sent, or this node was last the writer
  LabelsByMachine verified_;  // the genuine labels of the response that is being merged
  std::shared_ptr<const bool> alive_ = std::make_shared<const bool>(true);
  WriteQueue writes_{parts_.loop};  // they use `journal_`
};

}  // namespace p2p
