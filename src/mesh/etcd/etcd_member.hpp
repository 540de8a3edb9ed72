// EtcdMember: this node's member of an etcd group. It keeps etcd running and connected, and on the leader it keeps the group's
// members equal to the cluster's coordinators.
//
// The first three members start together. Every later one, and one that has lost its files, asks the leader to admit it as a
// learner, which has no vote until it has caught up. So a member never votes after it has forgotten its earlier votes.
//
// Threads: the main loop. Lifetime: what `Parts` refers to outlives it. After its destruction no callback runs.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "etcd/etcd_client.hpp"
#include "etcd/etcd_process.hpp"
#include "etcd/etcd_space.hpp"
#include "etcd/etcd_transport.hpp"
#include "etcd/store_plan.hpp"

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

  struct Parts {
    Loop& loop;
    Log& log;
    Peers& peers;
    ChannelHost& channels;
    std::string search_path;  ///< for etcd, as in PATH
    CoordinatorAddressOf address_of;
  };
  /// `group` outlives it, and keeps its id.
  EtcdMember(Parts parts, const StoreGroup& group, EtcdFolder folder);

  /// Starts what does not run, and asks etcd for its state. `done` gets whether it has responded.
  void refresh(std::move_only_function<void(bool is_up)> done);
  void stop() { process_.stop(); }
  [[nodiscard]] bool is_running() const noexcept { return process_.is_running(); }
  /// Why etcd does not work on this node; empty when nothing is known to be wrong.
  [[nodiscard]] std::string problem() const {
    if (!refusal_.empty()) return refusal_;
    return process_.problem().empty() ? problem_ : process_.problem();
  }
  void mark_working();

  [[nodiscard]] EtcdClient& client() noexcept { return client_; }
  [[nodiscard]] EtcdTransport& transport() noexcept { return transport_; }
  [[nodiscard]] EtcdSpace& space() noexcept { return space_; }
  // As of the last `refresh`.
  [[nodiscard]] bool is_leader() const noexcept { return status_.is_leader; }
  [[nodiscard]] const EtcdStatus& status() const noexcept { return status_; }
  /// Empty until etcd has responded.
  [[nodiscard]] const std::vector<ListedMember>& listed() const noexcept { return listed_; }
  /// Whether that member has a vote, and is this one or is connected to it.
  [[nodiscard]] bool votes(const std::string& node) const;

  // On the leader.

  /// Asks etcd to make another member its leader: `node`, or any if that is empty. False when none is connected.
  bool hand_over(const std::string& node = {});
  /// The same, also if only `node` can open connections between the two.
  void transfer_to(const std::string& node);
  /// Gives learners their vote, and removes members that are no longer coordinators.
  void update_members();
  /// For `admission_route`: replaces the member of `node`, if it has one, by a new learner.
  void admit(const std::string& node, NodeDone done);

 private:
  void keep_running();
  void request_admission();
  void take_admission(const Result<HttpFetchResponse>& response);
  void admit_among(const std::vector<ListedMember>& members, const std::string& node, NodeDone done);
  void change(std::string_view path, const Value& body);

  const Parts parts_;
  const StoreGroup& group_;
  const EtcdFolder folder_;
  EtcdClient client_;
  EtcdSpace space_{client_};
  EtcdTransport transport_;
  EtcdProcess process_;
  std::vector<ListedMember> listed_;
  EtcdStatus status_;
  bool is_requesting_ = false, is_changing_ = false;
  std::size_t admission_requests_ = 0;
  std::string problem_;
  std::string refusal_;  // why the writer does not admit this version of etcd
  const std::shared_ptr<const void> alive_ = std::make_shared<int>();
};

}  // namespace p2p
