// ReplicatedTable: a signed, versioned table that the leader changes and every node copies.
//
//   TableFile<LabelTable> store(state, "labels.json", format, leadership.signer(), "there are too many labels");
//   ReplicatedTable labels(peers, leadership, log, {.format = format, .path = "/peer/labels", .tag = "labels"}, store);
//   labels.on_change([&](bool) { use(labels.snapshot()); });
//   labels.propose(edit, [](Result<Confirmations> confirmations) { ... });
//
// Each node announces its version in a gossip tag and fetches the table from a node that announces a newer one. After
// `propose` the leader also notifies every node, and learns which ones have the change. If the store can diverge, a
// worker sends the coordinator each table that the coordinator's does not include.
//
// The owner calls `tick` and `cluster_changed`.
//
// Threads:  the main loop.
// Lifetime: the constructor's arguments outlive it. After its destruction no callback runs.
#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "base/log/log.hpp"
#include "fleet/leadership.hpp"
#include "fleet/peers.hpp"
#include "fleet/table_store.hpp"
#include "model/documents/document.hpp"

namespace p2p {

struct TableSpec {
  TableFormat format;
  std::string_view path;  ///< GET returns the table; POST is the notice of a new version
  std::string_view
      tag{};  ///< its value is the version, a dot, and the beginning of the hash or the owner's suffix
  std::string_view logger = "Cluster";
  bool accepts_returning = false;  ///< as in PeerRoute
  /// False: the owner uses the POST route for a request of its own, and calls `commit` instead of `propose`.
  bool sends_notices = true;
  std::chrono::seconds retry_pause{60};  ///< until a node whose table could not be used is asked again
  /// Workers neither copy it nor may read it. It needs no tag: the coordinators compare their copies by notices.
  bool is_for_coordinators = false;

  /// As CoordinatorTable uses it.
  [[nodiscard]] constexpr TableSpec for_coordinators() const {
    TableSpec restricted = *this;
    restricted.is_for_coordinators = true;
    return restricted;
  }
  [[nodiscard]] constexpr PeerRoute read_route() const {
    return {.verb = "GET",
            .pattern = path,
            .scope = is_for_coordinators ? "admin:nodes" : "",
            .accepts_returning = accepts_returning,
            .content_type = "application/json",
            .max_response = format.max_bytes,
            .timeout = std::chrono::seconds(10)};
  }
  [[nodiscard]] constexpr PeerRoute notice_route() const {
    return {.verb = "POST",
            .pattern = path,
            .scope = read_route().scope,
            .accepts_returning = accepts_returning,
            .max_request = 2 * format.max_bytes,
            .timeout = std::chrono::seconds(10)};
  }
};

/// Which nodes have a version.
struct Confirmations {
  std::size_t confirmed = 0;
  std::vector<std::string> unreachable{};        ///< all that have not confirmed, sorted
  std::map<std::string, std::string> unsaved{};  ///< those of them that use it but cannot save it, and why
  std::set<std::string> slow{};  ///< those of them that are alive, but have not responded in time
  static const DocumentType document;
};

/// The part of ReplicatedTable that does not depend on the type of the table.
class Replication {
 public:
  /// The three changes of a key rotation must fit into the 30 seconds for which clients wait.
  static constexpr std::chrono::seconds confirm_timeout{8}, poll_interval{5};
  using Confirmed = std::move_only_function<void(Result<Confirmations>)>;
  /// A newer table that this node has fetched but could not write.
  struct Unstored {
    std::uint64_t version = 0;
    std::string why;
  };

  Replication(Peers& peers, const Leadership& leadership, Log& log, const TableSpec& spec, TableStore& store);
  Replication(const Replication&) = delete;
  Replication& operator=(const Replication&) = delete;
  ~Replication() { *alive_ = false; }

  /// `callback` runs after each change, before the new version is announced. `is_foreign`: the table came from elsewhere.
  void on_change(std::function<void(bool is_foreign)> callback) { on_change_ = std::move(callback); }
  /// What the tag has after the dot, in place of the hash.
  void set_tag_suffix(std::string suffix) { tag_suffix_ = std::move(suffix); }
  /// Call it when the store was loaded, or has changed without this object.
  void changed(bool is_foreign);

  /// Call it once a second.
  void tick();
  void cluster_changed(const ClusterView& view);
  /// Fetches the table of `node`, which has said that it has `version`, unless this node's is as new.
  void catch_up(const std::string& node, std::uint64_t version);
  /// As TableStore::accept, for a document that the owner has obtained itself.
  [[nodiscard]] Result<bool> accept(std::string_view document);
  /// Without `sends_notices`, the owner passes on the requests to the POST route that have a `hash`.
  void on_notice(const PeerCall& call, NodeDone reply);

  /// Whether another node has sent a valid table since the start.
  [[nodiscard]] bool has_received() const noexcept { return has_received_; }
  [[nodiscard]] const Unstored& unstored() const noexcept { return unstored_; }

 protected:
  /// A standby could sign a table, but must not. The store refuses a worker.
  [[nodiscard]] Result<void> check_may_commit() const {
    return leadership_.signer().may_sign() ? leadership_.check_may_write() : Result<void>();
  }
  /// Takes the result of offering the store a foreign table, and returns it.
  Result<bool> note_accepted(Result<bool> accepted);
  /// Notifies all other nodes. `done` runs when each has confirmed or failed.
  void confirm(Confirmed done);
  [[nodiscard]] std::vector<std::uint64_t> announced_versions() const;

 private:
  struct Notice;

  [[nodiscard]] std::string tag_value() const;
  [[nodiscard]] std::uint64_t version_of(const ClusterMember& member) const;
  [[nodiscard]] const ClusterMember* choose_source(const ClusterView& view) const;
  void accept_later(std::string_view document, TableStore::Accepted done);
  void compare_with_coordinators(const ClusterView& view);
  void compare_with_writer(const ClusterView& view);
  void pull(const std::string& node, std::uint64_t version, std::string coordinators_tag);
  void fetch(const std::string& node, Peers::TextDone done);
  void send_missing(const std::string& coordinator, std::string_view its_document);
  void try_again(const std::string& node, const Error& error);
  void notify(const std::shared_ptr<Notice>& notice, const std::string& node, NodeDone done);
  [[nodiscard]] Value own_version() const;

  Peers& peers_;
  const Leadership& leadership_;
  Log& log_;
  const TableSpec spec_;
  TableStore& store_;
  std::function<void(bool)> on_change_;
  std::string tag_suffix_;
  bool is_fetching_ = false, has_received_ = false;
  Unstored unstored_;
  std::set<std::string> failed_sources_;  // starts of nodes with which tables could not be exchanged
  std::string compared_tag_;  // what the coordinator announced when this node last fetched its table
  std::map<std::string, std::string> compared_;  // by coordinator: its start, and the table that was compared
  Instant poll_at_{}, retry_at_ = Instant::max();
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

/// `Store` is a TableStore with `Edit`, `table` and `change` as in TableFile.
template <class Store>
class ReplicatedTable : public Replication {
 public:
  ReplicatedTable(Peers& peers, const Leadership& leadership, Log& log, const TableSpec& spec, Store& store)
      : Replication(peers, leadership, log, spec, store), typed_store_(store) {}

  [[nodiscard]] decltype(auto) snapshot() const { return typed_store_.table(); }

  /// Writes the next version, which the other nodes notice by gossip. After an error nothing has changed.
  [[nodiscard]] Result<void> commit(const typename Store::Edit& edit) {
    if (auto allowed = check_may_commit(); !allowed) return allowed;
    Result<void> written = typed_store_.change(edit, announced_versions());
    if (written) changed(false);
    return written;
  }
  /// Commits, and then notifies all nodes. `edit` runs inside this call, and `done` may.
  void propose(const typename Store::Edit& edit, Confirmed done) {
    if (auto committed = commit(edit); !committed) return done(fail(std::move(committed.error())));
    confirm(std::move(done));
  }

  /// As `commit` and `propose`, for timers: the loop does not wait for the disk. See the store's `change_later`.
  void commit_later(const typename Store::Edit& edit, WriteQueue::Done done) {
    if (auto allowed = check_may_commit(); !allowed) return done(allowed);
    typed_store_.change_later(edit, announced_versions(), [this] { changed(false); }, std::move(done));
  }
  void propose_later(const typename Store::Edit& edit, Confirmed done) {
    commit_later(edit, [this, done = std::move(done)](const Result<void>& committed) mutable {
      if (!committed) return done(fail(committed.error()));
      confirm(std::move(done));
    });
  }
  /// For ControlStore::Document::apply.
  [[nodiscard]] Result<void> adopt(std::string_view document) {
    if (auto accepted = note_accepted(typed_store_.adopt(document)); !accepted) return fail(accepted.error());
    if (typed_store_.save_error().empty()) return {};
    return fail(Errc::unavailable, std::string(typed_store_.save_error()));
  }

 private:
  Store& typed_store_;
};

}  // namespace p2p
