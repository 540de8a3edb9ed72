// Placements: which nodes a service is deployed to, by this node's table of deployments. Only the writer's is always current.
//
// Threads: the main loop.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "model/failover.hpp"

namespace p2p {

class Placements {
 public:
  /// The epoch of the service's copy on `node`; later placements have higher ones. It is 0 if the service was deployed
  /// without a number of copies, and none if the service is not deployed there or that copy has been replaced.
  [[nodiscard]] virtual std::optional<std::uint64_t> epoch(std::string_view folder,
                                                           std::string_view node) const = 0;

  /// How a deployment chooses its machines.
  enum class Choice {
    never_deployed,
    removed,
    claimed,  ///< by something that a machine says about itself, such as a tag
    assigned  ///< by exact names, `*` or labels
  };
  [[nodiscard]] virtual Choice choice(std::string_view folder) = 0;
  /// Whether a deployment has installed the folder on this node.
  [[nodiscard]] virtual bool has_installed(const std::string& folder) const = 0;

  /// Whether no deployment of this cluster has replaced or removed the copies that a former cluster has left running.
  [[nodiscard]] virtual bool keeps_inherited(std::string_view /*folder*/) const { return false; }

  /// Whether it is deployed with a number of copies.
  [[nodiscard]] virtual bool has_number(std::string_view folder) const = 0;
  /// The result tells whether a folder may have had an epoch at any time before this call.
  [[nodiscard]] virtual std::function<bool(const std::string&)> placed_so_far() const = 0;

  [[nodiscard]] virtual Failover failover(std::string_view folder) const = 0;
  [[nodiscard]] virtual bool is_rolling(std::string_view folder) const = 0;
  /// Whether `status` reports data_lost for the copy on `node`, or data_left_behind on another node.
  [[nodiscard]] virtual bool has_missed_data(std::string_view folder, std::string_view node) const = 0;
  /// The folders of exclusive services, and for each whether a drain, a rollout or the orderly stop of its node is moving the copy.
  [[nodiscard]] virtual std::map<std::string, bool> exclusive_services() const = 0;

  /// A deployment of which some version that may be running has a [program].
  struct Program {
    std::string folder;
    std::uint16_t relay = 0;  ///< 0: none. A changed port takes effect when its rollout is done
    bool has_port = false, is_http = false;
    std::chrono::milliseconds replace_after{};
  };
  [[nodiscard]] virtual std::vector<Program> programs() const = 0;
  /// Whether the signed deployment puts a copy on `node`. One that moves stays selected until it has stopped.
  [[nodiscard]] bool selects(std::string_view folder, std::string_view node) const {
    return epoch(folder, node).has_value();
  }
  /// Whether a program that was removed from `node` is still within its time to stop.
  [[nodiscard]] virtual bool may_be_stopping(std::string_view folder, std::string_view node) const = 0;
  /// `changed` runs after each change of the table. There is one listener.
  virtual void on_change(const std::function<void()>& changed) = 0;

 protected:
  ~Placements() = default;
};

}  // namespace p2p
