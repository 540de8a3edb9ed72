// What EtcdStore needs of etcd. An EtcdMember is this node's member of one group, and the EtcdHost starts such members.
// LocalEtcd runs the real program, and src/testing/cluster has a stand-in.
//
// Threads: the main loop. Lifetime: after a member's destruction none of its callbacks runs.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "etcd/etcd_client.hpp"
#include "etcd/etcd_space.hpp"
#include "etcd/store_plan.hpp"
#include "fleet/peers.hpp"

namespace p2p {

/// The coordinators that share a store, according to the access table.
struct StoreGroup {
  std::string id{};        ///< empty: there are fewer than three, or this node is not one of them
  bool is_active = false;  ///< false: etcd is still starting on them, and the files of the first one count
  std::vector<std::string> members{};
};

class EtcdMember {
 public:
  static constexpr PeerRoute admission_route{
      .verb = "POST", .pattern = "/peer/store/members", .scope = "admin:access", .accepts_returning = true};
  using Accepted = std::move_only_function<void(Result<RawConnectionHandler>)>;

  EtcdMember() = default;
  EtcdMember(const EtcdMember&) = delete;
  EtcdMember& operator=(const EtcdMember&) = delete;
  virtual ~EtcdMember() = default;

  /// Starts what does not run, and asks etcd for its state. `done` gets whether it has responded.
  virtual void refresh(std::move_only_function<void(bool is_up)> done) = 0;
  virtual void stop() = 0;
  [[nodiscard]] virtual bool is_running() const = 0;
  /// Why etcd does not work on this node; empty when nothing is known to be wrong.
  [[nodiscard]] virtual std::string problem() const = 0;
  virtual void mark_working() = 0;

  [[nodiscard]] virtual EtcdClient& client() = 0;
  [[nodiscard]] virtual EtcdSpace& space() = 0;
  /// Takes a connection of another member.
  virtual void accept(const PeerCall& call, Accepted reply) = 0;
  /// Whether that member's etcd has answered this one recently.
  [[nodiscard]] virtual bool reaches(const std::string& node) const = 0;

  // As of the last `refresh`.
  [[nodiscard]] bool is_leader() const { return status().is_leader; }
  [[nodiscard]] virtual const EtcdStatus& status() const = 0;
  /// Empty until etcd has responded.
  [[nodiscard]] virtual const std::vector<ListedMember>& listed() const = 0;
  /// Whether that member has a vote, and is this one or is connected to it.
  [[nodiscard]] virtual bool votes(const std::string& node) const = 0;

  // On the leader.
  /// Asks etcd to make another member its leader: `node`, or any if that is empty. False when none is connected.
  virtual bool hand_over(const std::string& node) = 0;
  /// The same, also if only `node` can open connections between the two.
  virtual void transfer_to(const std::string& node) = 0;
  /// Gives learners their vote, and removes members that are no longer coordinators.
  virtual void update_members() = 0;
  /// For `admission_route`: replaces the member of `node`, if it has one, by a new learner.
  virtual void admit(const std::string& node, NodeDone done) = 0;
};

class EtcdHost {
 public:
  EtcdHost() = default;
  EtcdHost(const EtcdHost&) = delete;
  EtcdHost& operator=(const EtcdHost&) = delete;
  virtual ~EtcdHost() = default;

  /// Deletes the files of all groups but `group`, which may be empty.
  virtual void remove_others(const std::string& group) = 0;
  /// `group` outlives the member, and keeps its id.
  [[nodiscard]] virtual Result<std::shared_ptr<EtcdMember>> make_member(const StoreGroup& group) = 0;
  /// The path of this machine's etcd; empty when it is not installed.
  [[nodiscard]] virtual std::string program() const = 0;
  /// Sends an HTTP request to another coordinator, on a new connection. `done` runs in a later turn of the loop.
  virtual HttpFetch send_to(const std::string& node, HttpFetchRequest request, HttpFetchCallback done) = 0;
};

}  // namespace p2p
