// Variables: the stored variables and secrets of the cluster.
//
// Threads: the main loop.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "base/result.hpp"

namespace p2p {

struct NodeRow;
struct RuleMachine;

struct ResolvedVar {
  std::string name, value;
  bool is_secret = false;
};

struct SharedSecret {
  std::string name, other_service;
  std::string machine;  ///< one that receives it

  /// For a user who owns `service`, but not the other one.
  [[nodiscard]] Error refusal(const std::string& service) const {
    return {Errc::forbidden,
            "this version reads the secret " + name + ", which is shared with " + other_service +
                ", and you do not own that service; ask an administrator to give " + service +
                " a secret of its own",
            Value{{"reason", "rule"}}};
  }
};

class Variables {
 public:
  /// The value for a job on this machine. Errors name the variable. A worker has no values.
  [[nodiscard]] virtual Result<ResolvedVar> resolve(const std::string& machine, const std::string& name) = 0;
  /// The secrets that select a machine, with their selectors. Without an id: one that joins under a name of its choice.
  [[nodiscard]] virtual std::vector<std::string> secrets_of(const RuleMachine& machine) const = 0;
  /// The secrets that the service receives on these machines, once for each other service that they are set for.
  [[nodiscard]] virtual std::vector<SharedSecret> shared_secrets(
      const std::string& service, const std::vector<std::string>& machines) const = 0;
  /// How many of the variables that are set for a service have no value on a machine.
  [[nodiscard]] virtual std::size_t count_missing(const std::string& machine,
                                                  const std::string& service) const = 0;
  /// Whether the service would get a value of this variable on the machine.
  [[nodiscard]] virtual bool has_value(const RuleMachine& machine, const std::string& service,
                                       const std::string& name) const = 0;
  /// Warnings about the services that lose a variable if these machines get the labels of their rows.
  [[nodiscard]] virtual std::vector<std::string> warn_of_labels(
      const std::vector<NodeRow>& relabelled) const = 0;
  /// Fetches this machine's own values after its labels have changed. `done` may run inside the call.
  virtual void follow_labels(std::function<void(Result<void>)> done) = 0;
  /// Whether this machine's copy of the service is trying a change, or is about to. Stopping it would undo that change.
  [[nodiscard]] virtual bool is_trying(const std::string& folder) const = 0;
  /// conflict if this machine's running copy would not get the values that it has now if it started again.
  [[nodiscard]] virtual Result<void> check_restart(const std::string& folder) const = 0;
  /// Deletes this machine's own values. Call it when the machine learns that it was removed from the cluster.
  virtual void erase_own() = 0;

 protected:
  ~Variables() = default;
};

}  // namespace p2p
