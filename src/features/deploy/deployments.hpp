// Deployments: which version of which service is to run where, on this node and with the others. It
//
//   * keeps this node's services as the table wants them (ServiceKeeper),
//   * changes the table for administrators,
//   * runs the rollouts and replaces copies, if this node is the leader.
//
// Threads:  the main loop.
// Lifetime: the constructor's arguments outlive it. `done` may run inside the call that gets it.
#pragma once

#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "deploy/deploy_context.hpp"
#include "deploy/machine/service_keeper.hpp"
#include "deploy/maintenance/drain.hpp"
#include "deploy/maintenance/reservation_link.hpp"
#include "deploy/packages/package_copies.hpp"
#include "deploy/placement/copy_placer.hpp"
#include "deploy/plans/deployment_plan.hpp"
#include "deploy/reports/node_reports.hpp"
#include "deploy/rollouts/failover_watch.hpp"
#include "deploy/rollouts/rollout.hpp"
#include "deploy/routes/deployment_responses.hpp"
#include "deploy/table/fleet.hpp"
#include "feature/maintenance.hpp"
#include "feature/node_drain.hpp"
#include "feature/placements.hpp"
#include "fleet/replicated_table.hpp"
#include "fleet/table_file.hpp"

namespace p2p {

class Deployments final : public Placements, public Maintenance, public NodeDrain {
 public:
  using Done = std::move_only_function<void(Result<DeploymentPage>)>;

  Deployments(DeployContext& node, ServiceKeeper& keeper, PackageCopies& copies,
              std::function<void(bool)> refuse_calls);

  static constexpr std::chrono::milliseconds close_interval{100};

  /// Once a second.
  void tick();
  void cluster_changed(const ClusterViewPtr& view);
  /// The packages that nodes may need: for joining later, and for a rollback.
  [[nodiscard]] std::vector<std::string> packages() const;
  /// Whether that member of the cluster may download the package.
  [[nodiscard]] bool is_deployed(std::string_view node, std::string_view package) const;

  /// Whether its rollouts are looked at every `close_interval`, as those of programs are in a small cluster.
  [[nodiscard]] bool is_followed_closely(std::string_view service) const;

  /// These two ask the nodes for their state, unless they have just reported it.
  void list(bool is_brief, std::move_only_function<void(DeploymentList)> done);
  void read(const std::string& service, Done done);
  /// Changes. They fail with the address of the coordinator on a node that may not make them. A dry run gives the
  /// deployment as it would be.
  void deploy(const DeploymentRequest& wanted, const std::string& if_match, const Caller& by, Done done);
  void roll_back(const std::string& service, bool is_dry_run, const Caller& by, Done done);
  void remove(const std::string& service, bool is_dry_run, const std::string& if_match, const Caller& by,
              Done done);
  /// What is wrong on this node: edited files, or a table that cannot be written.
  [[nodiscard]] std::vector<FeatureProblem> problems() const;
  /// The services that are to run somewhere. One whose first rollout is under way is not expected yet.
  [[nodiscard]] std::vector<std::string> expected() const;
  [[nodiscard]] std::vector<LeftBehind> left_by(const std::string& user) const;
  /// The node `from` has this version of the table. `done` gets the state of the table's services here, and of `also`.
  void report(const std::string& from, std::uint64_t version, const std::string& also, NodeDone done);

  [[nodiscard]] std::optional<std::uint64_t> epoch(std::string_view folder,
                                                   std::string_view node) const override;
  [[nodiscard]] Choice choice(std::string_view folder) override;
  [[nodiscard]] bool has_installed(const std::string& folder) const override {
    return keeper_.has_installed(folder);
  }
  [[nodiscard]] bool has_number(std::string_view folder) const override;
  [[nodiscard]] std::function<bool(const std::string&)> placed_so_far() const override;
  [[nodiscard]] Failover failover(std::string_view folder) const override;
  [[nodiscard]] bool is_rolling(std::string_view folder) const override;
  [[nodiscard]] std::map<std::string, bool> exclusive_services() const override;
  [[nodiscard]] std::vector<Program> programs() const override;
  [[nodiscard]] bool may_be_stopping(std::string_view folder, std::string_view node) const override;
  void on_change(const std::function<void()>& changed) override { changed_ = changed; }
  [[nodiscard]] bool has_services() const override;
  [[nodiscard]] Availability availability(Instant fresh_from) const override;
  void survey(std::move_only_function<void(const Availability&)> done) override;
  void reserve(const ReservationRequest& request, std::function<void(const Clearances&)> done) override {
    link_.send(request, std::move(done));
  }
  void set_drained(bool is_drained) override;
  void drain_after_moves(const DrainOptions& options) override;
  [[nodiscard]] DrainStatus drain_status() const override;
  [[nodiscard]] std::vector<Move> moves() const override;
  void compare_table(const PeerCall& call, NodeDone reply) { table_.on_notice(call, std::move(reply)); }

 private:
  struct OpenClaims {
    std::string from;
    ReservationRequest request;
    ReservationLink::Done done;
  };
  using Store = TableFile<DeploymentTable>;
  /// The service's next entry in the table; `current` is null when it has none.
  using Plan = std::function<Result<Deployment>(const Deployment* current)>;

  [[nodiscard]] static std::string_view folder_in(const ClusterMember& member);
  [[nodiscard]] std::string unstored_problem() const;
  /// As ServiceKeeper::report. Of a folder that was put there by hand it also tells the package that it would make.
  void report_one(const std::string& service, std::move_only_function<void(ServiceReport)> done);
  void read_known(const std::string& service, Done done);
  [[nodiscard]] std::vector<std::string> nodes_to_ask() const;
  void ask_all(const std::string& also, Job done);
  [[nodiscard]] Result<void> check_canaries_survive(const FleetNodes& nodes) const;
  void plan_and_start(const DeploymentRequest& request, const std::string& if_match, const Caller& by,
                      Done done);
  /// Stores what `plan` makes, unless it is a dry run, and returns its page.
  [[nodiscard]] Result<DeploymentPage> change(const std::string& service, const FleetNodes& nodes,
                                              bool is_dry_run, const Caller& by, const Plan& plan);
  /// As ReplicatedTable::commit_later; `then` runs after a success. A failure is logged once and kept in `stalled_`.
  void save(const Store::Edit& edit, Job then = [] {});
  /// Reads the table's file if it has changed, and returns whether the table has. Requests begin with this: in local mode
  /// another node may have written the file since the last `tick`.
  bool refresh_table();
  void share_table();
  void table_changed();
  void keep_services();
  /// A report that is younger than `fresh` is not asked for again.
  void run_rollouts(std::chrono::milliseconds fresh);
  void follow_closely();
  [[nodiscard]] Result<void> check_program(const Deployment& next, const FleetNodes& nodes) const;
  [[nodiscard]] std::vector<std::string> warn_of_program(const Deployment& next,
                                                         const FleetNodes& nodes) const;
  void advance_rollouts();
  [[nodiscard]] NodeProgress progress_of(const std::string& node, const std::string& service) const;
  [[nodiscard]] NodeProgress reported_progress(const std::string& node, const std::string& service) const;
  [[nodiscard]] NodeRows neighbours_of(const ClusterMember& member) const;

  /// Also assigns epochs to new placements, and keeps failover times that are shortened.
  [[nodiscard]] Store::Edit with_epochs(Store::Edit edit);
  [[nodiscard]] Result<void> commit(const Store::Edit& edit) { return table_.commit(with_epochs(edit)); }
  [[nodiscard]] Result<void> raise_format();
  [[nodiscard]] Result<void> check_copies_survive(const Copies& copies, const FleetNodes& nodes) const;
  /// Whether the rules with which the copies were deployed allow that node.
  [[nodiscard]] bool may_place(const Deployment& deployment, const std::string& node) const;
  /// Raises the state format for a short failover time, if that is allowed.
  [[nodiscard]] Result<void> permit_failover(const Deployment& next, bool is_dry_run);
  /// Returns whether the table has an earlier failover time that it no longer needs.
  bool watch_failovers();
  void keep_copies();
  void replace_copies(FleetNodes& nodes, Instant now);
  void stop_if_replaced(const Deployment& deployment, const Wanted& wanted);
  /// Asks for reports, unless one is awaited already. `done` may run inside the call.
  void poll(const std::set<std::string>& nodes, Job done);
  void restore_dropped_options();
  void renew_epochs_after_recovery();

  void decide_claims(const std::string& from, const ReservationRequest& request, ReservationLink::Done done);
  void begin_claim_round();
  void end_claim_round(std::size_t count);
  [[nodiscard]] Availability reported_copies(Instant fresh_from) const;
  Drain& begin_drain(const DrainOptions& options);
  void continue_drain();
  void refuse_calls_after_drain();
  [[nodiscard]] DrainStage drain_stage() const;

  /// All machines with their last reports. `own` takes the place of this node's report about that service.
  [[nodiscard]] FleetNodes fleet(const ServiceReport* own = nullptr) const;

  DeployContext& node_;
  ServiceKeeper& keeper_;
  PackageCopies& copies_;
  const std::string folder_;  // the same on all nodes with this services folder, and on no others
  Store store_;
  ReplicatedTable<Store> table_;
  WriteQueue option_writes_{&node_.loop}, format_writes_{&node_.loop};
  DeploymentTable applied_;  // as of the last `table_changed`
  NodeReports reports_;
  std::map<std::string, RolloutWatch> watches_;  // by service
  CopyPlacer placer_{node_.facts.node_id, std::bind_front(&Deployments::may_place, this)};
  FailoverWatch failovers_;
  std::string failover_term_;
  bool has_failover_format_ = false;
  ReservationLink link_{node_, std::bind_front(&Deployments::decide_claims, this)};
  std::set<std::string> polled_;       // the holders whose report is awaited
  std::set<std::string> stopped_;      // by stop_if_replaced
  std::uint64_t options_checked_ = 0;  // the last version in which no dropped options were found
  std::uint64_t highest_epoch_ = 0;    // of all tables since the start
  std::list<OpenClaims> open_claims_;  // a round is under way unless it is empty
  std::shared_ptr<Drain> drain_;
  std::weak_ptr<Drain> asking_drain_;     // while its request is in flight
  std::weak_ptr<Drain> unlisting_drain_;  // for which the proxies were asked
  std::function<void(bool)> refuse_calls_;
  std::function<void()> changed_ = [] {};
  bool is_asking_ = false, is_following_ = false, has_raised_format_ = false, was_shared_ = false;
  std::string problem_;  // of the table's file, already logged
  std::string stalled_;  // why the last `save` failed
  const std::shared_ptr<const void> alive_ = std::make_shared<int>();
};

/// The audit record deploy.end, which the leader writes.
[[nodiscard]] AuditRecord rollout_end_record(const Deployment& deployment);

}  // namespace p2p
