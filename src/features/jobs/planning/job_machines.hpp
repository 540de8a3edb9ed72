// JobMachines: what jobs need to know about the nodes of the cluster at one moment. No I/O. Threads: one.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "model/node_row.hpp"

namespace p2p {

struct JobMachine {
  std::string id{}, hostname{};
  std::string address{};     ///< empty if it dials out: other machines may have the same one
  std::string off_status{};  ///< "dead" or "left"; empty when it is up or unknown
  std::int64_t protocol_level = 1;
  std::vector<std::string> via{};  ///< the hubs to which it has a tunnel
  bool is_up = false;
  bool is_expected = false;  ///< it has not been forgotten
  bool dials_out = false, roams = false;
  bool is_coordinator = false, is_hub = false;

  /// A reboot or an installation restarts all nodes of a machine.
  [[nodiscard]] bool shares_machine(const JobMachine& other) const;
};

class JobMachines {
 public:
  /// Each of three or more coordinators, and whether it takes part in their store at the moment.
  using Voters = std::map<std::string, bool>;

  JobMachines() = default;
  explicit JobMachines(const NodeRows& rows, const std::vector<std::string>& hubs = {}, Voters voters = {});

  /// An unknown node is neither up nor off.
  [[nodiscard]] const JobMachine& operator[](const std::string& id) const;
  /// The node that has given the rows, and keeps the job.
  [[nodiscard]] const std::string& self() const noexcept { return self_; }
  [[nodiscard]] const Voters& voters() const noexcept { return voters_; }
  /// The coordinators and hubs.
  [[nodiscard]] const std::vector<std::string>& central() const noexcept { return central_; }
  /// Those of them that are on the machine of this node, which may be one itself.
  [[nodiscard]] std::vector<std::string> central_beside(const std::string& id) const;
  /// The other live nodes that a restart of this one's machine stops, or cuts off from their only hub.
  [[nodiscard]] std::vector<std::string> dependants_of(const std::string& id) const;
  /// The tunnels that end on the machine of this node.
  [[nodiscard]] std::size_t tunnels_to(const std::string& id) const;
  /// Adds the nodes of this object for which `other` has another `is_up` or `is_expected`.
  void add_differing(const JobMachines& other, std::set<std::string>& ids) const;

 private:
  /// A coordinator that has lost the majority, for example on a full disk, cannot tell who takes part. If the others are
  /// enough for one, it assumes that they have it. Otherwise the next majority needs this coordinator.
  void correct_voters();

  std::map<std::string, JobMachine> nodes_;
  std::multimap<std::string, std::string> by_address_, by_only_hub_;  // the live nodes
  JobMachine unknown_;
  std::string self_;
  std::vector<std::string> central_;
  Voters voters_;
};

}  // namespace p2p
