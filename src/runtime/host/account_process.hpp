// AccountProcess: runs a command under the account of a service, as ChildProcess does under the node's. It asks the
// launcher for a unit, and hands the command to the runner in that unit (docs/protocol/runner.md).
//
// The runner shares its account with the service, so nothing that it says decides more than that service's own fate.
//
// Threads:  the main loop's.
// Lifetime: destroying it ends the unit without calling `done`. `done` may destroy it.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/files/unique_fd.hpp"
#include "framework/confinement.hpp"
#include "framework/process_watch.hpp"
#include "framework/service_settings.hpp"
#include "net/processes/child_process.hpp"

namespace p2p {

class ProcessFence;

/// Paths inside the unit. The node must not open them.
struct AccountFolders {
  std::string data{}, cache{};  ///< shared by all units of the service, and kept
  std::string files{};          ///< of this unit alone, and deleted with it; programs in it can run
};

/// The runner of a unit, as the launcher has reported it.
struct UnitRunner {
  std::uint32_t slot = 0, uid = 0;
  std::int32_t pid = 0;
  std::string cgroup{};
};

/// The runner itself is the host of a program.
struct ProgramUnit {
  bool outlives_node = false;
  std::chrono::milliseconds stop_timeout{};
  /// From an earlier node. Nothing is started, and destroying the AccountProcess leaves it running.
  std::optional<UnitRunner> survivor{};
};

struct AccountSpec {
  /// A file as `pack_folder` makes it, which is unpacked into `files`/`name`. Its offset is not used.
  struct Archive {
    std::string name;
    std::shared_ptr<const UniqueFd> file;
  };
  std::uint16_t port = 0;  ///< of the node
  std::string service{};
  std::vector<Archive> archives{};  ///< at most four
  /// Optional. Puts the unit's paths into `argv`, `environment` and `directory`.
  std::function<void(ChildSpec&, const AccountFolders&)> complete{};

  std::optional<ProgramUnit> program{};
};

/// Both run on the loop, possibly after the AccountProcess has been destroyed.
struct UnitStopObserver {
  std::function<void()> began = [] {};
  /// `error` is empty if the launcher has confirmed that no process remains.
  std::function<void(const std::string& error)> ended = [](const std::string&) {};
};

class AccountProcess {
 public:
  struct Options {
    ProcessSettings::Limits limits{};
    /// If set, the command is a host: it gets its directory and a socket as two more arguments.
    std::function<void(UniqueFd connection)> on_connected{};
    std::shared_ptr<ProcessFence> fence{};
    UnitStopObserver on_stop{};
  };

  /// `done` runs on the loop when the command has ended or its unit is being killed.
  /// Output is not captured: set `output` or `output_file` in
  /// `command`. The node opens that file, and the command gets the descriptor. An empty `directory` means `files`.
  [[nodiscard]] static Result<std::unique_ptr<AccountProcess>> start(Loop& loop, const AccountSpec& account,
                                                                     ChildSpec command, Options options,
                                                                     ChildProcess::Done done);
  AccountProcess(const AccountProcess&) = delete;
  AccountProcess& operator=(const AccountProcess&) = delete;
  ~AccountProcess();

  /// Ends the unit; `done` runs soon after, with `cancelled` set.
  void cancel();
  /// To the command's process group. SIGKILL ends the unit, also if the runner hangs.
  void signal(int number);
  /// Leaves a program that outlives its node running when this object is destroyed.
  void detach();
  [[nodiscard]] const UnitRunner& runner() const noexcept;

  /// "used too much memory: ...", if a limit or the loss of the runner has ended the command; otherwise empty.
  [[nodiscard]] const std::string& end_reason() const noexcept;
  /// The same for a process that the kernel has just killed at the limit of memory, before the command's end is reported.
  [[nodiscard]] std::string memory_reason();
  /// Whether `end_reason` is the limit of memory.
  [[nodiscard]] bool has_ended_out_of_memory() const noexcept;
  [[nodiscard]] const AccountFolders& folders() const noexcept;
  [[nodiscard]] const Confinement& confinement() const noexcept;
  /// The latest measurement; there is one each second.
  [[nodiscard]] const ProcessSample& sample() const noexcept;
  /// How many processes of the unit the kernel has killed for lack of memory since the last call.
  [[nodiscard]] std::int64_t take_memory_kills() noexcept;

 private:
  class Impl;
  explicit AccountProcess(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

}  // namespace p2p
