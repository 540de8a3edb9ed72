// The kit's machines, runbooks and jobs: each request takes the parameters of its method of `_node`, and throws Error.
// Limits and errors follow the node's, which tests/api/fleet_kits_test.py checks.
#pragma once

#include <p2p/cluster.hpp>
#include <p2p/testing_fleet.hpp>

namespace p2p::detail {

class SimulatedFleet final : public TestFleet {
 public:
  explicit SimulatedFleet(std::function<Duration()> now) : now_(std::move(now)) {}

  [[nodiscard]] Value nodes(const Value& params) const;
  Value start_runbook(const Value& params);
  /// Returns at once; SimulatedNode does the waiting.
  [[nodiscard]] Value job(const Value& params) const;

  void set_node(const std::string& id, const Node& node) override;
  void remove_node(const std::string& id) override;
  void grant(const std::string& name, const Runbook& runbook) override { runbooks_[name] = runbook; }
  void revoke(const std::string& name) override;
  void fail_start(const std::string& reason, int times, bool applied) override;
  [[nodiscard]] std::vector<StartedJob> started() const override;

 private:
  struct Job {
    StartedJob start;
    Value request;
    Duration began, ends;
    std::vector<cluster::MachineResult> results{};
    std::size_t reached = 0;  ///< machines that were on
    bool is_cancelled = false;
  };

  [[nodiscard]] bool is_running(const Job& job) const { return now_() < job.ends; }
  [[nodiscard]] bool is_of_last_day(const Job& job) const;
  [[nodiscard]] const Job* find_kept(const std::string& id) const;
  [[nodiscard]] const Job* find_repeated(const Value& request) const;
  [[nodiscard]] std::vector<std::string> select(const std::string& name, const Value& wanted) const;
  [[nodiscard]] std::string status_of(const Job& job) const;
  const Job& begin(const Value& request);
  void check_limits(const StartedJob& start) const;
  void fail_as_planned(const Value& key);

  std::function<Duration()> now_;
  std::map<std::string, cluster::Machine> machines_;
  std::map<std::string, Runbook> runbooks_;
  std::vector<Job> jobs_;
  std::size_t requests_ = 0;
  std::optional<Error> failure_;
  int failures_left_ = 0;
  bool is_applied_ = false;
};

}  // namespace p2p::detail
