// OwnReports: tells other nodes the state of the deployed services on this node. NodeReports is the side that asks.
//
// Threads:  the main loop.
// Lifetime: the constructor's arguments outlive it. `done` may run inside the call that gets it.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "deploy/data/data_watch.hpp"
#include "deploy/machine/service_keeper.hpp"
#include "deploy/maintenance/drainer.hpp"
#include "deploy/table/deployment_store.hpp"

namespace p2p {

class OwnReports {
 public:
  /// Registers its route.
  OwnReports(DeployContext& node, DeploymentStore& table, const ServiceKeeper& keeper, const Drainer& drainer,
             DataWatch& data);

  /// As ServiceKeeper::report. For a folder that was installed by hand, it adds the hash that its package would have.
  void report_one(const std::string& service, std::move_only_function<void(ServiceReport)> done);

 private:
  void serve(const PeerCall& call, NodeDone reply);
  /// The node `from` has this version of the table. `done` gets the state of the table's services here, and of `also`.
  void report(const std::string& from, std::uint64_t version, const std::string& also, NodeDone done);

  DeployContext& node_;
  DeploymentStore& table_;
  const ServiceKeeper& keeper_;
  const Drainer& drainer_;
  DataWatch& data_;
  const std::shared_ptr<const void> alive_ = std::make_shared<int>();
};

}  // namespace p2p
