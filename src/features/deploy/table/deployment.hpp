// DeploymentTable: which version of which service is to run where, with the rollout that brings it there. All nodes know
// the same table (deployment_fields.cpp); each derives from it what it has to do (`wanted_on`).
//
// Only values. `wanted_on` decides by the row of a node in /cluster/nodes.
//
// Limits: `max_*` below.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.hpp"
#include "bridge/node_selector.hpp"
#include "deploy/plans/program_facts.hpp"
#include "deploy/releases/release_run.hpp"
#include "fleet/table_document.hpp"
#include "model/batch.hpp"
#include "model/failover.hpp"
#include "model/token_origin.hpp"

namespace p2p {

enum class RolloutStatus { running, done, failed, rolled_back };
inline constexpr const char* rollout_statuses = "running|done|failed|rolled_back";
[[nodiscard]] std::string_view rollout_status_name(RolloutStatus status);

/// A node in a rollout. Its step is the one in which it gets the new version, from 1 on.
struct RolloutNode {
  enum class Outcome {
    open,
    good,
    failed,
    skipped  ///< it could not be reached; it gets the version when it returns
  };
  std::string id;
  std::size_t step = 0;
  std::string before{};  ///< the package that it had; empty: none
  Outcome outcome = Outcome::open;
  std::string error{};
  std::string output{};  ///< the last lines of a program; only of the first node that has failed
  UnknownMembers unknown{};
  static const DocumentType document;
};

struct Rollout {
  /// As `healthy_for`.
  static constexpr std::chrono::milliseconds one_check{1};

  RolloutStatus status = RolloutStatus::running;
  std::string package{};            ///< the version that is rolled out
  std::size_t step = 0, steps = 0;  ///< the running one, from 1 on; 0 until a release command has succeeded
  std::size_t max_failures = 0;     ///< the rollout stops when more nodes have failed
  std::chrono::milliseconds healthy_for{10'000};
  bool may_roll_back = true;
  bool is_rolling_back = false;  ///< the status stays `running` meanwhile
  std::string error{};           ///< why it stopped
  std::vector<RolloutNode> nodes{};
  bool is_canary = false;              ///< it changes its own nodes and no others
  std::vector<std::string> removes{};  ///< the nodes that lose the service when it is done
  std::size_t kept_steps = 0;          ///< while rolling back: the nodes of so many steps do not return yet
  std::optional<Batch>
      batch{};               ///< of the last deployment, for its rollback; release 1.4.0 does not record it
  bool is_rollback = false;  ///< `deploy rollback` has begun it
  bool is_on_trial = false;  ///< it is done, but no copy has passed yet; see TrialWatch
  bool renews_account =
      false;  ///< even unchanged files leave an inherited account; see inherited_versions.hpp
  std::vector<std::string> kept_nodes{};  ///< they have not returned, because the previous version fails
  bool is_undone_by_user = false;         ///< `deploy rollback` has undone it before it was done
  /// The nodes that have inherited this very version from a former cluster. A rollback has nothing to undo there.
  std::vector<std::string> inherited_on{};
  UnknownMembers unknown{};
  static const DocumentType document;

  [[nodiscard]] const RolloutNode* find(std::string_view node) const noexcept;
  /// Whether the node was told to take the package.
  [[nodiscard]] bool has_reached(std::string_view node) const noexcept;
  [[nodiscard]] std::size_t count(RolloutNode::Outcome outcome) const noexcept;
};

/// `deploy --copies`: the leader chooses the nodes, and puts their ids in Deployment::select.
struct Copies {
  static constexpr std::int64_t max_count = 1'000;  ///< the leader asks each holder once a second
  std::size_t count = 0;                            ///< 0: one on every node of `among`
  NodeSelector among{};
  std::chrono::milliseconds replace_after{30'000};
  bool is_exclusive = false;
  std::optional<TokenOrigin> credential{};              ///< of a user whose rules limit where new copies go
  std::chrono::milliseconds replace_unhealthy{0};       ///< 0: unhealthy copies stay
  std::optional<std::chrono::milliseconds> failover{};  ///< only if it is shorter than the default
  bool is_replace_after_given = false;
  UnknownMembers unknown{};
  static const DocumentType document;

  /// Unless the user has chosen `replace_after`, the copy is replaced when its lease expires.
  void set_failover(std::chrono::milliseconds time);
};

/// The selector of a request that the table has stored as ids. It places nothing, so nodes that do not know it act the same.
struct AskedSelector {
  Value select{};
  /// A digest of the selector that was made from it. An earlier release may have replaced that one and kept this.
  std::string resolved{};
  UnknownMembers unknown{};
  static const DocumentType document;
};

/// How far a copy is that has to leave its node. A `replaced` one only finishes its calls. A `stopping` one is being
/// stopped by its node, and keeps its epoch until then.
enum class CopyMove { moving, replaced, stuck, stopping };

struct Deployment {
  static constexpr std::size_t max_previous = 3;  ///< versions; as many as nodes keep
  static constexpr std::size_t max_history = 8;   ///< releases, which may differ only in their selection

  /// A version and the nodes that it was deployed to.
  struct Release {
    std::string package;
    NodeSelector select{};
    NodeSelector by_labels{};
    std::optional<Copies> copies{};
    std::optional<AskedSelector> asked{};
    UnknownMembers unknown{};
    static const DocumentType document;
  };
  using Moves = std::map<std::string, CopyMove, std::less<>>;        ///< by node id
  using Canaries = std::map<std::string, std::string, std::less<>>;  ///< packages by node id

  /// What was wanted before the running rollout.
  struct Before {
    std::string package;
    NodeSelector select;
    std::vector<Release> history;
    Canaries canaries{};
    bool replace = false;
    NodeSelector by_labels{};
    std::optional<Copies> copies{};
    std::optional<AskedSelector> asked{};
    std::vector<std::string> stored_previous{};
    UnknownMembers unknown{};
    static const DocumentType document;

    [[nodiscard]] Result<void> validate();
  };

  std::string service;
  std::string package;  ///< empty: it is to run nowhere
  NodeSelector select{};
  Canaries canaries{};             ///< these nodes run another package, whether they are selected or not
  std::vector<Release> history{};  ///< what a rollback returns to, the last one first
  bool replace = false;            ///< also where a folder was put there by hand
  std::vector<std::string> replace_on{};  ///< the same for single canaries, by node id
  std::string by{}, at{};                 ///< who deployed it, and when (RFC 3339)
  std::optional<Before> before{};
  Rollout rollout{};
  std::optional<TokenOrigin> credential{};  ///< of `by`; the rollout stops when it is revoked
  /// The selector with labels from which the ids in `select` were made, or an empty one. It places nothing, so nodes that
  /// do not know it act the same.
  NodeSelector by_labels{};
  std::optional<Copies> copies{};
  std::optional<AskedSelector> asked{};
  std::map<std::string, std::uint64_t, std::less<>> epochs{};  ///< by node id; only with a number of copies
  Moves moves{};
  std::map<std::string, ProgramFacts, std::less<>> programs{};  ///< by package
  std::map<std::string, std::string, std::less<>> files{};      ///< by package, if it was packed with --file
  std::vector<std::string> stored_previous{};                   ///< only until `validate`
  std::optional<std::chrono::milliseconds> earlier_failover{};  ///< see FailoverWatch
  /// Sorted ids that are stored as names or canaries, but were chosen by what the machines said about themselves.
  std::vector<std::string> claimed_nodes{};
  std::optional<ReleaseRun> release{};  ///< of this rollout, or of an earlier one if it may still be running
  std::vector<std::string> stop_first_packages{};  ///< those with reload = "stop-first"
  std::vector<std::string> stateful_packages{};    ///< those with stateful = true
  std::vector<std::string> stateless_packages{};   ///< those with stateful = false
  /// Those that a user has deployed by the rule `own:`. They never run under a node's account; see owner_checks.hpp.
  std::vector<std::string> owner_packages{};
  /// Sorted ids of the nodes on which it has or had data, also those that are off or hold no copy. See data_record.hpp.
  std::vector<std::string> data_nodes{};
  std::vector<std::string>
      data_lost_on{};  ///< those of them whose copy has since started with an empty folder
  std::vector<std::string> data_left_on{};  ///< those of them whose copy was replaced by one on another node
  /// The nodes whose loss an administrator has accepted. Files that are still there do not count as data.
  std::vector<std::string> data_given_up_on{};
  /// False while the row says only what release 1.5.0 has recorded about data: it was not deployed since, and has lost no data.
  bool is_renewed = false;
  /// The nodes from which an administrator has moved a stateful copy. Their data is outdated, so they get no copy.
  std::vector<std::string> moved_from{};
  std::uint64_t last_move = 0;        ///< when `moved_from` was last changed, in milliseconds; it only grows
  std::vector<std::string> recent{};  ///< see recent_deployments.hpp
  bool is_recent_cut = false;         ///< it has lost entries for lack of room
  UnknownMembers unknown{};
  static const DocumentType document;

  /// Completes a row of protocol level 1, which has no `history`.
  [[nodiscard]] Result<void> validate();

  [[nodiscard]] bool has_number() const noexcept { return copies && copies->count > 0; }
  [[nodiscard]] bool is_exclusive() const noexcept { return copies && copies->is_exclusive; }
  [[nodiscard]] bool has_short_failover() const noexcept { return copies && copies->failover; }
  [[nodiscard]] Failover failover() const;
  [[nodiscard]] std::optional<CopyMove> move_of(std::string_view node) const {
    const auto found = moves.find(node);
    return found == moves.end() ? std::nullopt : std::optional(found->second);
  }
  /// The nodes that have the service or may get it.
  [[nodiscard]] const NodeSelector& candidates() const noexcept { return copies ? copies->among : select; }
  /// Whether the node with this row is to run some version, if only until the rollout is done.
  [[nodiscard]] bool is_placed_on(const NodeRow& node) const;
  /// Whether a machine could get a copy by the tags, role or name that it chooses, if only until the rollout is done.
  [[nodiscard]] bool can_be_claimed() const;
  /// Updates `claimed_nodes` after a request has selected these nodes.
  void note_choice(const std::vector<std::string>& ids, bool is_claimed);
  [[nodiscard]] bool is_rolling() const noexcept { return rollout.status == RolloutStatus::running; }
  /// Whether its rollout is running or has stopped halfway, and there is no deployment to return to.
  [[nodiscard]] bool is_first_unfinished() const noexcept;
  /// Whether such a rollout is being rolled back, or has been.
  [[nodiscard]] bool was_first_undone() const noexcept;
  /// The file that was packed as the service.toml of `package`; empty if it is that file itself.
  [[nodiscard]] std::string file() const { return files.contains(package) ? files.at(package) : ""; }
  /// Whether the rollout waits for its release command, and so has reached no node yet.
  [[nodiscard]] bool awaits_release() const noexcept {
    return is_rolling() && !rollout.is_rolling_back && rollout.step == 0 && release;
  }
  /// Null unless a release command is about to start, or may be running.
  [[nodiscard]] const ReleaseRun* active_release() const noexcept {
    return release && release->is_active() ? &*release : nullptr;
  }
  /// Whether a folder that was put on this node by hand may be replaced.
  [[nodiscard]] bool may_replace(std::string_view node) const;
  /// The other packages of `history`, the last one first.
  [[nodiscard]] std::vector<std::string> previous() const;
  /// The versions that may be running, beginning with the one that has completed its rollout.
  [[nodiscard]] std::vector<std::string> live_packages() const;
  [[nodiscard]] std::vector<const ProgramFacts*> live_programs() const;
  /// Whether a running copy stops before this version starts. Of the copies' data, it knows only `data_nodes`.
  [[nodiscard]] bool stops_first(std::string_view version) const;
  /// Whether that is so for one of `live_packages`.
  [[nodiscard]] bool stops_first() const;
  /// Whether one of `live_packages` has stateful = true.
  [[nodiscard]] bool is_stateful() const;
  /// Whether the deployed version has stateful = false, and is not still replacing a stateful one.
  [[nodiscard]] bool is_stateless() const;
  /// Whether the copy on this node is neither moved nor replaced. Every plan and placement decides that here.
  [[nodiscard]] bool is_pinned_on(std::string_view node, bool has_data) const;
  [[nodiscard]] bool is_from_owner(std::string_view version) const;
  [[nodiscard]] bool had_data_on(std::string_view node) const;
  [[nodiscard]] bool was_moved_from(std::string_view node) const;
  /// What a version on trial is rolled back to; none if it is the first one.
  [[nodiscard]] std::optional<Before> before_trial() const;
  /// The time that is added to the limits of rollouts and moves. It is zero unless the service is a program.
  [[nodiscard]] std::chrono::milliseconds extra_time() const;
};

struct DeploymentTable {
  static constexpr std::size_t max_deployments = 1'000;
  static constexpr std::size_t max_bytes =
      4 * 1024 * 1024;  ///< of the text; a rollout has about 150 for each node

  static constexpr std::size_t max_values = max_bytes / 4;

  std::uint64_t version = 0;
  RowList<Deployment> deployments{};
  std::uint64_t last_epoch = 0;  ///< 0: copies have never been used
  bool has_options = false;      ///< without it, release 1.5.0 would take options from another file
  UnknownMembers unknown{};
  static const DocumentType document;

  /// Gives new placements an epoch, and all of them if this table has not seen the epoch `highest`. Epochs are at least
  /// the time in milliseconds, because versions repeat after a backup is restored.
  void assign_epochs(std::uint64_t highest, WallTime now);
  [[nodiscard]] const Deployment* find(std::string_view service) const noexcept;
  [[nodiscard]] Deployment* find(std::string_view service) noexcept;
  /// Adds a service that the table does not have. If the table is full, the service that was removed longest ago makes
  /// room, preferably one without a record of data. Returns conflict if no service has been removed.
  [[nodiscard]] Result<void> add(Deployment deployment);

  /// The names of the services in `deployments`, followed by those of the skipped rows.
  [[nodiscard]] std::vector<std::string> services() const;
  /// conflict if this release cannot read the service's row. Such a service is neither deployed nor removed.
  [[nodiscard]] Result<void> check_readable(std::string_view service) const;
  /// Every hash in the skipped rows, since any of them may name a package.
  [[nodiscard]] std::vector<std::string> skipped_packages() const;

  [[nodiscard]] static std::vector<TableRows> rows();
  /// After a merge, no placement has a lower epoch than one that it replaces.
  void reconcile(const DeploymentTable& replica);
};

/// What a node is to do about a service.
struct Wanted {
  enum class Kind {
    as_it_is,  ///< nothing: a rollout has not reached the node yet
    package,
    nothing,    ///< the service does not belong here
    own_before  ///< the version that this node had before `package`, or nothing
  };
  Kind kind = Kind::as_it_is;
  std::string package{};

  bool operator==(const Wanted&) const = default;
};

/// `node`: its row of /cluster/nodes. `neighbours`: the rows of the nodes that share its services folder.
[[nodiscard]] Wanted wanted_on(const Deployment& deployment, const NodeRow& node,
                               const NodeRows& neighbours = {});

/// Whether the node with this row may download the package: it is to run there, a rollout is bringing it there, or the
/// node returns to it if that rollout fails.
[[nodiscard]] bool is_deployed_to(const Deployment& deployment, const NodeRow& node,
                                  std::string_view package);

/// Whether a machine could match by the tags, role, facts or name that it chooses.
[[nodiscard]] bool is_claimable(const NodeSelector& select);

/// Selects exactly these nodes, also if there are none.
[[nodiscard]] NodeSelector selector_of_ids(std::vector<std::string> ids);

/// A selector in the table. Unlike that of a request, it may name any number of nodes. An unknown member makes its row
/// unreadable, because ignoring it would select other nodes.
struct DeployedSelector {
  NodeSelector select{};
  static const DocumentType document;
};
/// Its stored form.
[[nodiscard]] Value selector_value(const NodeSelector& select);

/// The tag by which nodes announce the version of their table and their services folder: "12.9f2c41d0".
inline constexpr std::string_view deployments_tag = "deploy_version";

}  // namespace p2p
