// ClusterVars: the coordinator's side of variables. It holds the table, gives machines and jobs their values, and drives
// the running change.
//
// Threads: the main loop.
#pragma once

#include <set>

#include "feature/variables.hpp"
#include "fleet/coordinator_table.hpp"
#include "model/differences.hpp"
#include "vars/machine_vars.hpp"
#include "vars/var_listing.hpp"
#include "vars/var_request.hpp"
#include "vars/vars_context.hpp"

namespace p2p {

class ClusterVars final : public Variables {
 public:
  /// Does not use `own` before the first tick.
  ClusterVars(VarsContext& node, MachineVars& own);

  void tick();
  [[nodiscard]] std::vector<FeatureProblem> problems() const;
  [[nodiscard]] std::vector<LeftBehind> left_by(const std::string& user) const;
  /// The response of `own_vars_route`.
  [[nodiscard]] Result<Value> serve(const std::string& machine, const Value& request);

  // The routes of /vars.
  using Listed = std::move_only_function<void(const Result<VarListing>&)>;
  using Shown = std::move_only_function<void(const Result<VarChangePage>&)>;
  // They admit users with rules themselves.
  void list(const CallerPtr& by, const std::string& machine, const std::string& service, Listed done);
  /// The caller of `change`, who names the rules that allow the request.
  [[nodiscard]] Result<CallerPtr> admit(const VarRequest& request, const CallerPtr& by);
  /// `differences` gets the old and new values, also unless it is a dry run.
  void change(const VarRequest& request, const CallerPtr& by, const std::shared_ptr<Differences>& differences,
              Shown done);
  void show(const std::string& id, const CallerPtr& by, Shown done);
  void cancel(const std::string& id, const CallerPtr& by, const Preview& preview, Shown done);

  [[nodiscard]] Result<ResolvedVar> resolve(const std::string& machine, const std::string& name) override;
  [[nodiscard]] std::size_t count_missing(const std::string& machine,
                                          const std::string& service) const override;
  [[nodiscard]] bool is_trying(const std::string& folder) const override {
    return own_.services().is_trying(folder);
  }
  [[nodiscard]] Result<void> check_restart(const std::string& folder) const override {
    return own_.services().check_restart(folder);
  }
  [[nodiscard]] std::vector<std::string> secrets_of(const RuleMachine& machine) const override;
  [[nodiscard]] std::vector<SharedSecret> shared_secrets(
      const std::string& service, const std::vector<std::string>& machines) const override;
  [[nodiscard]] bool has_value(const RuleMachine& machine, const std::string& service,
                               const std::string& name) const override;
  [[nodiscard]] std::vector<std::string> warn_of_labels(
      const std::vector<NodeRow>& relabelled) const override;
  void follow_labels(std::function<void(Result<void>)> done) override { own_.follow_labels(std::move(done)); }
  void erase_own() override { own_.erase(); }

 private:
  using Reported = std::move_only_function<void(VarReports)>;

  [[nodiscard]] std::vector<RuleMachine> machines() const;
  [[nodiscard]] bool may_see(const Caller& user, const VarChange& change) const;
  [[nodiscard]] std::vector<std::string> warn_of_owners(const VarEntries& changed) const;
  void note_lost(const std::string& machine, const Value& stamps);
  [[nodiscard]] bool is_lost(const std::string& name, const std::string& machine,
                             const VarEntries& own) const;
  /// Asks the machines among `ids` that are switched on.
  void ask(std::vector<std::string> ids, const Value& request, Reported done);
  void start(const VarRequest& request, const VarRequest::Cluster& cluster, Differences& differences,
             Shown done);
  void drive();
  void advance(const VarReports& reports);
  [[nodiscard]] VarProgress progress_of(const VarReports& reports, const std::string& id) const;
  void record_end(const VarChange& change) const;

  VarsContext& node_;
  MachineVars& own_;
  CoordinatorTable<VarTable> table_;
  VarRollout rollout_;
  std::map<std::string, std::map<std::string, std::int64_t>>
      lost_;  // by machine and key: stamps above the table's
  std::string stalled_;
  const Instant started_ = node_.clock.now();
  bool is_asking_ = false;
};

[[nodiscard]] std::vector<Route> var_routes(ClusterVars& vars);

}  // namespace p2p
