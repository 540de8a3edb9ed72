// The nodes of the package, as commands outside their units see them: their user, their systemd units, and their
// settings.
//
//   const PackagedUnit unit = PackagedUnit::read("worker");
//   const ActingAsNode acting;                          // root now reads and writes files as the node would
//   const Result<Config> config = unit.sources().read();
//
// Threads: one, since the user and the working directory belong to the whole process.
#pragma once

#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <sys/types.h>

#include "base/result.hpp"
#include "cli/settings/config_sources.hpp"

namespace p2p {

inline constexpr const char* root_socket_unit = "p2p-admin-root.socket";

struct PackagedUser {
  uid_t uid = 0;
  gid_t gid = 0;
};
/// The user p2p_admin, if there is one.
[[nodiscard]] std::optional<PackagedUser> packaged_user();

/// Whether this program is the one that the package has installed.
[[nodiscard]] bool is_packaged_program();

/// Runs systemctl and returns its output.
[[nodiscard]] Result<std::string> systemctl(std::vector<std::string> arguments);

/// What systemd says about a unit. Without a running systemd, it is the unit as shipped, and stopped.
struct PackagedUnit {
  std::string role, name;                ///< "worker", "p2p-admin@worker"
  std::string state = "inactive";        ///< "active", "activating", "failed", ...
  bool is_enabled = false;               ///< starts at boot
  std::vector<std::string> environment;  ///< NAME=VALUE
  std::uint64_t open_files = 0;          ///< the limit; 0: not known
  std::vector<std::string> hidden;       ///< folders that its sandbox hides

  [[nodiscard]] static PackagedUnit read(const std::string& role);

  [[nodiscard]] bool is_active() const { return state == "active"; }
  [[nodiscard]] bool is_in_use() const { return is_enabled || state != "inactive"; }
  [[nodiscard]] ConfigSources sources() const;
};

/// The unit that `doctor` and `config check` are about: the coordinator's, unless only the worker's is in use. Nothing if
/// this is not the packaged program, or the user runs nodes by hand, or is not root and no unit is in use.
[[nodiscard]] std::optional<PackagedUnit> find_packaged_unit(const Environment& environment);

[[nodiscard]] bool is_root_socket_on();

/// While it lives, a process of root has the user, the groups and the working directory of the packaged nodes.
class ActingAsNode {
 public:
  ActingAsNode();
  ActingAsNode(const ActingAsNode&) = delete;
  ActingAsNode& operator=(const ActingAsNode&) = delete;
  ~ActingAsNode();

  /// An error when the change has failed.
  [[nodiscard]] const Result<void>& status() const noexcept { return status_; }

 private:
  [[nodiscard]] Result<void> begin();

  gid_t group_;
  std::filesystem::path folder_;
  Result<void> status_;
};

}  // namespace p2p
