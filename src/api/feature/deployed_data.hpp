// DeployedData: what the deployment of a service says about its data folder on this node.
//
// Threads: the main loop.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "base/time/clock.hpp"
#include "hosting/tasks/data_place.hpp"

namespace p2p {

class DeployedData {
 public:
  /// Whether the service is stateful and had data here. Its copy then starts as soon as its folder has any file.
  [[nodiscard]] virtual bool expects_files(std::string_view folder) const = 0;
  /// Whether its release command is running here, or is about to.
  [[nodiscard]] virtual bool is_releasing(std::string_view folder) const = 0;
  /// Whether its copies are on other nodes, and move with their data.
  [[nodiscard]] virtual bool stays_elsewhere(std::string_view folder) const = 0;
  /// Asks the writer, because this node may not be allowed to download the package.
  virtual void find_place(const std::string& folder, std::function<void(Result<DataPlace>)> done) = 0;

  /// Call it before the data is replaced. From then on, the copy starts only after its release command has succeeded, also
  /// after a restart of the node.
  [[nodiscard]] virtual Result<void> expect_restore(const std::string& folder) = 0;
  /// Call it when the service is no longer held. If the data was replaced and the service is installed, the command starts.
  virtual void end_restore(const std::string& folder, bool is_replaced) = 0;
  /// False while that command runs, and an error if it has not succeeded.
  [[nodiscard]] virtual Result<bool> has_released(const std::string& folder) const = 0;

  /// These two are as `is_trying` and `check_restart` in Variables.
  [[nodiscard]] virtual bool is_trying_variables(const std::string& folder) const = 0;
  [[nodiscard]] virtual Result<void> check_variables(const std::string& folder) const = 0;

  /// Whether the version that is deployed for that node has a release command.
  std::function<bool(std::string_view folder, const std::string& node)> has_release_command;
  /// Call it when a restore has replaced the data. An archive from before a loss on this node ends the report `data_lost`.
  /// `archived_at`: none unless a manifest of this service gives it. Returns a warning if the report stays, or nothing.
  std::function<std::string(const std::string& folder, std::optional<WallTime> archived_at)> note_restore;
  /// Whether the copy has started without its data, and this node's table does not say so yet.
  std::function<bool(const std::string& folder)> has_unrecorded_loss;
  /// Whether the writer has yet to end the report `data_lost`.
  std::function<bool(const std::string& folder)> is_ending_loss;

 protected:
  ~DeployedData() = default;
};

}  // namespace p2p
