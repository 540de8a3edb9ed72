// LocalEtcd: the EtcdHost that runs this machine's etcd, with its files in the state directory.
//
// Threads: the main loop. Lifetime: what the arguments refer to outlives it.
#pragma once

#include "etcd/local_etcd_member.hpp"

namespace p2p {

class LocalEtcd final : public EtcdHost {
 public:
  LocalEtcd(LocalEtcdMember::Parts parts, const StateDir& state) : parts_(std::move(parts)), state_(state) {}

  void remove_others(const std::string& group) override { EtcdFolder::remove_others(state_, group); }
  [[nodiscard]] Result<std::shared_ptr<EtcdMember>> make_member(const StoreGroup& group) override;
  [[nodiscard]] std::string program() const override;
  HttpFetch send_to(const std::string& node, HttpFetchRequest request, HttpFetchCallback done) override;

 private:
  const LocalEtcdMember::Parts parts_;
  const StateDir& state_;
};

}  // namespace p2p
