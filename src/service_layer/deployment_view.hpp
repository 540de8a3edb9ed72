// DeploymentView: what the HTTP API needs to deploy services and to show where they run. Implemented by Deployments
// (src/node).
//
// Threads: the main loop. `done` may run inside the call.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include <p2p/value.hpp>

#include "base/result.hpp"
#include "model/caller.hpp"

namespace p2p {

class DeploymentView {
 public:
  using Done = std::move_only_function<void(Result<Value>)>;

  /// The deployments, each with its nodes; with `service` only that one, not_found when there is none. Asks the nodes
  /// how they are, unless they have told it within the last second.
  virtual void read(const std::string& service, Done done) = 0;

  /// Changes. They give `unavailable` with the address of the coordinator on a node that may not make them. A dry
  /// run gives the deployment as it would be, and changes nothing.
  virtual void deploy(const Value& request, const Caller& by, Done done) = 0;
  virtual void roll_back(const std::string& service, bool is_dry_run, const Caller& by, Done done) = 0;
  virtual void remove(const std::string& service, const Caller& by, Done done) = 0;

  /// What is wrong on this node, one line each: edited files, or a table that cannot be written.
  [[nodiscard]] virtual std::vector<std::string> problems() const = 0;

  /// For another node: the table of deployments.
  [[nodiscard]] virtual std::string_view document() const = 0;
  /// The node `from` has this version of the table. `done` gets how the services are here: those of the table, and `also`.
  virtual void report(const std::string& from, std::uint64_t version, const std::string& also, Done done) = 0;

 protected:
  ~DeploymentView() = default;
};

}  // namespace p2p
