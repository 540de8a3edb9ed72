// AuditView: what the routes need of the node to check audit logs across nodes.
//
// Threads: the main loop. `done` is called once, perhaps inside the function.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "service_layer/node_view.hpp"

namespace p2p {

struct Route;

class AuditView {
 public:
  using Done = std::function<void(Result<Value>)>;

  /// Remembers the head that `node` reports. `done` gets all heads of that node once they are on disk.
  virtual void witness(const std::string& node, const Value& report, Done done) = 0;
  /// Verifies this node's log, and records `event` with the faults that it has found.
  virtual void acknowledge(AuditEvent event, std::string reason, Done done) = 0;
  /// The same on another node, whose audit log names `by` as the actor.
  virtual void forward_acknowledgement(const std::string& node, const Caller& by, const std::string& reason,
                                       Done done) = 0;

 protected:
  ~AuditView() = default;
};

/// The routes that use it, in audit_check_routes.cpp.
[[nodiscard]] std::vector<Route> audit_check_routes();

}  // namespace p2p
