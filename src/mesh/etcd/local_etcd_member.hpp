// LocalEtcdMember: this node's member of an etcd group. It keeps etcd running and connected, and on the leader it keeps the group's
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

#include "etcd/etcd_gateway.hpp"
#include "etcd/etcd_member.hpp"
#include "etcd/etcd_process.hpp"
#include "etcd/etcd_space.hpp"
#include "etcd/etcd_transport.hpp"
#include "etcd/store_plan.hpp"

namespace p2p {

class LocalEtcdMember final : public EtcdMember {
 public:
  struct Parts {
    Loop& loop;
    Log& log;
    Peers& peers;
    ChannelHost& channels;
    std::string search_path;  ///< for etcd, as in PATH
    CoordinatorAddressOf address_of;
  };
  /// `group` outlives it, and keeps its id.
  LocalEtcdMember(Parts parts, const StoreGroup& group, EtcdFolder folder);

  void refresh(std::move_only_function<void(bool is_up)> done) override;
  void stop() override { process_.stop(); }
  [[nodiscard]] bool is_running() const override { return process_.is_running(); }
  [[nodiscard]] std::string problem() const override {
    if (!refusal_.empty()) return refusal_;
    return process_.problem().empty() ? problem_ : process_.problem();
  }
  void mark_working() override;

  [[nodiscard]] EtcdClient& client() override { return client_; }
  [[nodiscard]] EtcdSpace& space() override { return space_; }
  void accept(const PeerCall& call, Accepted reply) override { transport_.accept(call, std::move(reply)); }
  [[nodiscard]] bool reaches(const std::string& node) const override { return transport_.reaches(node); }

  [[nodiscard]] const EtcdStatus& status() const override { return status_; }
  [[nodiscard]] const std::vector<ListedMember>& listed() const override { return listed_; }
  [[nodiscard]] bool votes(const std::string& node) const override;

  bool hand_over(const std::string& node) override;
  void transfer_to(const std::string& node) override;
  void update_members() override;
  void admit(const std::string& node, NodeDone done) override;

 private:
  void keep_running();
  void request_admission();
  void take_admission(const Result<HttpFetchResponse>& response);
  void admit_among(const std::vector<ListedMember>& members, const std::string& node, NodeDone done);
  void change(std::string_view path, const Value& body);

  const Parts parts_;
  const StoreGroup& group_;
  const EtcdFolder folder_;
  EtcdGateway client_;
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
