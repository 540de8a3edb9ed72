// SimEtcd: stands in for the etcd of all simulated coordinators, below the real EtcdStore.
//
// A group has one key space, which survives all crashes, and a leader while some member reaches a majority. A request is
// answered if its member reaches that leader. While it `has_faults`, some requests lose their response, take effect after
// their timeout, or arrive twice, so that their outcome is unknown.
//
// Limits: members do not join or leave a running group, and there are no alarms.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>

#include "etcd/etcd_member.hpp"
#include "testing/cluster/etcd_key_space.hpp"
#include "testing/cluster/history.hpp"
#include "testing/cluster/sim_loop.hpp"

namespace p2p::sim {

class SimEtcd {
 public:
  /// Whether both machines run, and can exchange packets. Both ids may be the same.
  using Connects = std::function<bool(const std::string& one, const std::string& other)>;

  /// Requests travel on `world`, so they can outlast their sender.
  SimEtcd(SimLoop& world, Dice& dice, History& history, Connects connects)
      : world_(world), dice_(dice), history_(history), connects_(std::move(connects)) {}

  [[nodiscard]] std::unique_ptr<EtcdHost> make_host(const std::string& node, SimLoop& loop);

  bool has_faults = false;

 private:
  class Host;
  class Member;
  struct Group {
    std::vector<std::string> members;
    std::set<std::string> running{};
    EtcdKeySpace keys{};
    std::string leader{};
    Instant election_ends{};
  };
  struct Request {
    std::string node, path;
    Value body;
    Instant deadline;
    bool may_arrive_twice = false;
    std::function<void(Result<Value>)> respond{};
  };

  [[nodiscard]] bool reaches(const Group& group, const std::string& from, const std::string& to) const;
  [[nodiscard]] bool has_majority(const Group& group, const std::string& node) const;
  /// Holds an election if one is due. Empty while there is no leader.
  const std::string& leader_of(Group& group);
  [[nodiscard]] bool reaches_leader(Group& group, const std::string& node);
  void deliver_when_led(Group& group, const Request& request);
  /// None if the sender gets no response.
  [[nodiscard]] std::optional<Result<Value>> deliver(Group& group, const Request& request);

  SimLoop& world_;
  Dice& dice_;
  History& history_;
  const Connects connects_;
  std::map<std::string, Group> groups_;
};

}  // namespace p2p::sim
