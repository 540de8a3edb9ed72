// MachineList: `_node/nodes`, from this node's copy of the inventory, so that it also works while the coordinators are off.
// After the node's start that copy may lack machines, so calls wait for the writer's.
//
// Threads: the main loop.
#pragma once

#include "bridge/node_methods.hpp"
#include "control/control_context.hpp"

namespace p2p {

class MachineList {
 public:
  MachineList(ControlContext& node, NodeMethods& methods);

 private:
  void serve(const NodeMethods::Call& call, NodeMethods::Reply reply);
  void reply_when_known(Instant deadline, NodeMethods::Reply reply);
  [[nodiscard]] bool knows_statuses() const;
  [[nodiscard]] Value rows() const;

  ControlContext& node_;
  const Instant started_ = node_.clock.now();
};

}  // namespace p2p
