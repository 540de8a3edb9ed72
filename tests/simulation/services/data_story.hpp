// DataStory: what the stories about one service that writes files have in common: the passing of time, the administrator's
// requests, and machines that are switched off. Once the seed has failed, no more time passes.
#pragma once

#include <functional>
#include <string>

#include "deploy/routes/deployment_responses.hpp"
#include "tests/simulation/services/drains.hpp"
#include "tests/simulation/services/faults.hpp"

namespace p2p::sim {

class DataStory {
 public:
  DataStory(const DataStory&) = delete;
  DataStory& operator=(const DataStory&) = delete;
  virtual ~DataStory() = default;

 protected:
  using Page = Result<DeploymentPage>;
  using Done = std::function<void(const Page&)>;

  static constexpr const char* vault = "vault";

  DataStory(std::uint64_t its_seed, History& history, std::size_t copies, Data data);

  [[nodiscard]] bool has_failed() const { return world.history.has_failed(); }
  [[nodiscard]] const Workload& workload() const { return world.workloads.front(); }
  /// Counts the situation for this kind of service.
  void count(const std::string& situation);

  virtual void step();
  void pass(std::chrono::nanoseconds time);
  /// Fails the seed unless `difference` soon stays empty for `calm`.
  void await(const std::string& failure, std::chrono::seconds calm,
             const std::function<std::string()>& difference);
  void add_coordinators(std::uint64_t number);

  [[nodiscard]] Machine& home() const;
  [[nodiscard]] Machine& worker_without_data();
  void switch_off(Machine& machine);
  void switch_on(const Machine& machine) { world.site(machine).back_at = world.now(); }

  /// Makes a request to the writer, and waits for the response. `what` is for the history.
  Page ask(const std::string& what, const std::function<void(const Host& writer, Done done)>& request);
  /// Uploads that version first. The request accepts every risk but `data`, unless it says so itself.
  Page deploy(const std::string& what, const Version& version, DeploymentRequest request);
  Page accept_loss(const Machine& machine);
  void expect_success(const Page& page);
  [[nodiscard]] static bool is_refused_for_data(const Page& page);
  /// Fails the seed unless the host lists the problem with that machine, and otherwise counts the situation.
  void expect_problem(const Host* host, ProblemCode code, const Machine& machine,
                      const std::string& situation);

  const std::uint64_t seed;
  World world;
  Dice& dice = world.cluster.dice;
  Faults faults{world};
  Drains drains{world};
};

}  // namespace p2p::sim
