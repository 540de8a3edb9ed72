// TestFleet: the machines and runbooks that a service under test sees. ClusterHarness::fleet returns it.
//
//   healer.fleet().set_node("web-1", {.labels = {{"team", "shop"}}});
//   healer.fleet().grant("heal", {.duration = 5_s});
//   healer.start();
//   assert(healer.fleet().started().at(0).runbook == "heal");
//
// Limits: parameters, keys and the numbers of jobs have the limits of a node. All machines of a job end together.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include <p2p/duration.hpp>
#include <p2p/value.hpp>

namespace p2p {

class P2P_API TestFleet {
 public:
  using Strings = std::map<std::string, std::string>;

  struct Node {
    std::string status = "alive";
    Strings labels{};
    std::string address = "127.0.0.1", role = "worker";
  };
  /// How a runbook ends on one machine.
  struct Outcome {
    std::optional<int> return_code = 0;  ///< none: the machine was lost, and the outcome is unknown
    std::optional<std::string> last_line{}, error{};
  };
  struct Runbook {
    /// Called at the start of a job for each machine that is on. Without it, all succeed.
    std::function<Outcome(const std::string& node, const Strings& params)> run{};
    std::optional<std::vector<std::string>> nodes{};  ///< its selection; none: all machines
    Strings params{};                                 ///< the pattern of each parameter
    Strings defaults{};
    std::size_t batch = 0;    ///< 0: none
    Duration duration = 1_s;  ///< of each job, on the simulated clock
  };
  struct StartedJob {
    std::string id, runbook;
    std::vector<std::string> nodes;
    Strings params;   ///< with the defaults
    std::string key;  ///< generated if the service gave none
  };

  virtual ~TestFleet() = default;

  /// Adds or replaces a machine. At first there is only the service's own.
  virtual void set_node(const std::string& id, const Node& node) = 0;
  virtual void remove_node(const std::string& id) = 0;
  virtual void grant(const std::string& name, const Runbook& runbook) = 0;
  /// Also cancels the runbook's jobs.
  virtual void revoke(const std::string& name) = 0;
  /// Fails the next `times` starts with "no_writer", "not_placed" or "outcome_unknown". `applied` says whether a job
  /// with an unknown outcome starts.
  virtual void fail_start(const std::string& reason, int times, bool applied) = 0;
  void fail_start(const std::string& reason, int times = 1) { fail_start(reason, times, true); }
  [[nodiscard]] virtual std::vector<StartedJob> started() const = 0;
};

}  // namespace p2p
