// The feature `control` runs an operator's commands for nodes (drain, resume, forget) and for services (reload, restart,
// enable, disable), on this node or on others. It also serves the pages that services bring, wherever they run,
// and reports the copies of each service with their metrics, their crashes and the problems that they raise. Services get the list of machines here.
#pragma once

#include "control/control_context.hpp"
#include "control/node_commands.hpp"
#include "control/page_fetches.hpp"

namespace p2p {

class NodeMethods;

[[nodiscard]] Installed install_control(ControlContext& node, NodeMethods& methods);

struct ServicePages {
  NodeContext& node;
  PageFetches fetches;
  std::shared_ptr<const void> alive = std::make_shared<int>();  ///< for files that are being read
};

void add_node_command_routes(NodeContext& node, NodeCommands& commands);
void add_service_command_routes(ControlContext& node);
void add_copy_routes(NodeContext& node);
void add_process_routes(NodeContext& node);
void add_service_page_routes(ServicePages& pages);

}  // namespace p2p
